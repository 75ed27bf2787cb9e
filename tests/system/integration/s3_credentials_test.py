"""Where exports and archives get their keys for S3. Every address is a server on loopback."""

import os
import pathlib
import subprocess
import time

from harness import aws_roles, collector, programs, s3_server, support

ARN = "arn:aws:iam::123456789012:role/"
USER_KEYS = f"aws_access_key_id = {s3_server.KEY_ID}\naws_secret_access_key = {s3_server.SECRET}\n"


class CredentialsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.s3 = s3_server.S3Server()
        self.addCleanup(self.s3.stop)
        self.roles = aws_roles.RoleServer(self.s3)
        self.addCleanup(self.roles.stop)
        self.environment = self.roles.environment(self.root)
        self.container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.roles.url + "/container",
                          "AWS_CONTAINER_AUTHORIZATION_TOKEN": aws_roles.CONTAINER_TOKEN}
        os.mkdir(os.path.join(self.root, ".aws"))

    def write(self, name, text):
        path = pathlib.Path(self.root, name)
        path.with_suffix(".new").write_text(text, encoding="utf-8")
        return str(path.with_suffix(".new").replace(path))

    def start_with_an_event(self):
        node = self.start()
        self.assert_done(node.cli("load", "-", stdin=b'{"type":"WEB","timestamp":%d}\n'
                                  % (time.time() - 3600)))
        return node

    def export(self, node, prefix, **environment):
        return node.cli("export", f"s3://logs/{prefix}", "--from", "-2h", "--to", "-30m",
                        environment={**self.environment, **environment})

    def writers(self, node, prefix, **environment):
        """Whose keys an export writes with."""
        self.s3.writers.clear()
        self.assert_done(self.export(node, prefix, **environment))
        return {key_id.partition("-")[0] for key_id in self.s3.writers}

    def start_archive(self, **environment):
        config = self.write("collector.toml", 'open = "acme"\narchive = "s3://logs/a"\n'
                            "archive_seconds = 1\nlateness_ms = 0\ndrain_seconds = 1\n")
        environment = {**self.environment, **environment}
        spool = os.path.join(self.root, "spool")
        self.assert_done(subprocess.run(
            [programs.COLLECTOR, "config", "check", "--config", config, "--spool", spool],
            env=environment, capture_output=True, check=False))
        running = collector.Collector(spool, "", "--config", config, environment=environment)
        self.addCleanup(running.kill)
        self.assertEqual(running.post({"type": "WEB"}).status, 200)
        return running

    def test_each_kind_of_role_is_found(self):
        node = self.start_with_an_event()
        refused = self.export(node, "none")
        self.assertIn(b"CARILLON_AWS_INSTANCE_ROLE=true", refused.stderr)
        self.assertEqual(self.roles.paths, [], "nobody has asked for the instance's role")
        self.assertEqual(self.writers(node, "a", CARILLON_AWS_INSTANCE_ROLE="true"), {"instance"})
        self.assertEqual(self.writers(node, "b", **self.container), {"container"})
        token = self.write("token", aws_roles.WEB_TOKEN + "\n")
        self.assertEqual(self.writers(node, "c", AWS_ROLE_ARN=ARN + "pod",
                                      AWS_WEB_IDENTITY_TOKEN_FILE=token), {"pod"})
        self.write(".aws/credentials", "[default]\n" + USER_KEYS)
        self.write(".aws/config", f"[default]\nrole_arn = {ARN}first\nsource_profile = default\n")
        self.assertEqual(self.writers(node, "d"), {"first"})
        self.write(".aws/config",
                   f"[profile a]\nrole_arn = {ARN}first\nsource_profile = default\n"
                   f"[profile b]\nrole_arn = {ARN}second\nsource_profile = a\n")
        self.assertEqual(self.writers(node, "e", AWS_PROFILE="b"), {"second"})

    def test_the_checksum_can_be_switched_off(self):
        node = self.start_with_an_event()
        self.write(".aws/credentials", "[default]\n" + USER_KEYS)
        self.s3.takes_checksums = False
        self.assertIn(b"AWS_REQUEST_CHECKSUM_CALCULATION", self.export(node, "a").stderr)
        self.assertEqual(self.writers(node, "b", AWS_REQUEST_CHECKSUM_CALCULATION="when_required"),
                         {s3_server.KEY_ID})

    def test_a_wrong_region_names_its_setting(self):
        self.write(".aws/credentials", "[default]\n" + USER_KEYS)
        error = b"<Error><Code>AuthorizationHeaderMalformed</Code></Error>"  # as from Garage
        self.s3.page = lambda method, path: (400, self.s3.own_headers, error)
        self.assertIn(b"if the bucket is not in us-east-1, set AWS_REGION",
                      self.export(self.start_with_an_event(), "a").stderr)

    def test_a_server_that_only_takes_uploads_gets_the_events(self):
        self.write(".aws/credentials", "[default]\n" + USER_KEYS)
        self.s3.returns_objects = False
        self.s3.own_headers = {}
        done = self.assert_done(self.export(self.start_with_an_event(), "a"))
        self.assertIn(b"missing files are not noticed", done.stderr)
        self.assertEqual(sum(name.endswith(".zst") for name in self.s3.objects), 1)

    def test_keys_are_renewed_before_s3_refuses_them(self):
        self.roles.seconds = 3  # and this S3 would take them for ever
        running = self.start_archive(**self.container)

        def has_used_two_keys():
            running.post({"type": "WEB"})
            return len(set(self.s3.writers)) >= 2

        self.wait_until(has_used_two_keys, running.log)
        self.assertEqual(self.s3.refused, 0)

    def test_a_key_that_is_denied_is_read_again(self):
        self.write(".aws/credentials", "[default]\n" + USER_KEYS)
        running = self.start_archive()
        self.wait_until(lambda: self.s3.writers, running.log)
        self.write(".aws/credentials", "[default]\naws_access_key_id=new\naws_secret_access_key=s")
        self.s3.keys = {"new": ("s", None)}
        running.post({"type": "WEB"})
        self.wait_until(lambda: "new" in self.s3.writers, running.log)

    def test_a_collector_starts_while_its_program_fails(self):
        keys = os.path.join(self.root, "keys.json")
        self.write(".aws/config", f"[default]\ncredential_process = cat {keys}\n")
        running = self.start_archive()
        self.assertIn("credential_process", running.await_status(
            lambda status: status["archive"]["trouble"])["archive"]["trouble"])
        self.write("keys.json", f'{{"Version":1,"AccessKeyId":"{s3_server.KEY_ID}",'
                   f'"SecretAccessKey":"{s3_server.SECRET}"}}')
        self.wait_until(lambda: any(name.endswith(".zst") for name in list(self.s3.objects)),
                        running.log)

    def test_a_collector_starts_and_stops_while_its_program_hangs(self):
        began = os.path.join(self.root, "began")
        self.write(".aws/config", f"[default]\ncredential_process = touch {began}; sleep 600\n")
        running = self.start_archive()
        self.wait_until(lambda: os.path.exists(began), running.log)
        self.assertEqual(running.stop(), 0, running.log())


if __name__ == "__main__":
    support.main()
