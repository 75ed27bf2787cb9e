"""Certificates are checked at the start and at each reload, and are named when they fail."""

import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import time
from unittest import mock

from harness import collector, programs, shim, support
from readme_test import blocks

DAY = 86_400
PROBLEMS = 3  # the exit code of `ring status`
PREAMBLE = b"CARILLON" + struct.pack("<II", 1, 0)  # of frames
AUTHORITY = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign"
OF_NODE = "subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth"


class CertificatesTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.certs = pathlib.Path(self.root, "certs")
        self.live = pathlib.Path(self.root, "live")  # the node's own copy
        self.admin = self.certs / "user-admin"
        self.issue("init")

    def issue(self, *arguments):
        return self.assert_done(support.run_cli("certs", *arguments, "--dir", self.certs))

    def issue_node(self, *arguments):
        self.issue("node", "n1", "--host", "127.0.0.1", "--again", *arguments)
        shutil.copytree(self.certs / "n1", self.live, dirs_exist_ok=True)

    def openssl(self, *arguments, stdin=b""):
        return subprocess.run(["openssl", *map(str, arguments)], input=stdin, cwd=self.root,
                              capture_output=True, check=True).stdout

    def sign(self, path, issuer, name, extensions, days=100):
        """Writes PATH.crt and PATH.key."""
        pathlib.Path(self.root, "extensions").write_text(extensions, encoding="ascii")
        request = self.openssl("req", "-new", "-nodes", "-keyout", f"{path}.key",
                               "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                               "-subj", f"/CN={name}")
        signer = (["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"] if issuer
                  else ["-key", f"{path}.key"])
        self.openssl("x509", "-req", *signer, "-days", days, "-extfile", "extensions",
                     "-out", f"{path}.crt", stdin=request)

    def start_node(self, *arguments, **options):
        return self.start(arguments=["--name", "n1", "--certs", self.live, *arguments], **options)

    def ask(self, node, *arguments, certs=None, **options):
        return node.cli("--certs", certs or self.admin, *arguments, **options)

    def await_status(self, node, code, text):
        def has_it():
            status = self.ask(node, "ring", "status")
            return status.returncode == code and text.encode() in status.stdout

        self.wait_until(has_it, lambda: f"'{text}' in {self.ask(node, 'ring', 'status')}")

    def check_config(self):
        return subprocess.run(
            [support.DAEMON, "--data", self.directory, "--certs", self.live, "--check-config"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def connect(self, address, protocol=None, greeting=b""):
        context = ssl.create_default_context(cafile=self.admin / "ca.crt")
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.load_cert_chain(self.admin / "user.crt", self.admin / "user.key")
        context.set_alpn_protocols([protocol] if protocol else [])
        host, _, port = address.rpartition(":")
        plain = socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS)
        plain.sendall(greeting)
        return context.wrap_socket(plain, server_hostname=host)

    def shown(self, node):
        """The certificates of gRPC, frames, and HTTPS."""
        certificates = set()
        for way in ((node.grpc, "h2"), (node.grpc, None, b"CARILTLS"), (node.http,)):
            with self.connect(*way) as connection:
                certificates.add(connection.getpeercert(binary_form=True))
        return certificates

    def live_certificate(self):
        return ssl.PEM_cert_to_DER_cert((self.live / "node.crt").read_text())

    def date(self, path, which):
        text = self.openssl("x509", "-in", path, "-noout", f"-{which}date").decode()
        return ssl.cert_time_to_seconds(text.strip().partition("=")[2])

    def test_aes_128_is_preferred_unless_the_system_forbids_it(self):
        self.issue_node()
        policy = pathlib.Path(self.root, "openssl.cnf")
        for rule, suite in (("MinProtocol = TLSv1.2", "TLS_AES_128_GCM_SHA256"),
                            ("Ciphersuites = TLS_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384")):
            policy.write_text("openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\n"
                              f"system_default = rules\n[rules]\n{rule}\n", encoding="ascii")
            with mock.patch.dict(os.environ, OPENSSL_CONF=str(policy)):
                node = self.start_node()
            with self.connect(node.grpc, None, b"CARILTLS") as connection:
                self.assertEqual(connection.cipher()[0], suite)
            node.stop()

    def test_a_certificate_lasts_at_most_825_days(self):
        self.issue_node()
        path = self.live / "node.crt"
        self.assertIn(self.date(path, "end") - self.date(path, "start"),
                      range(824 * DAY, 825 * DAY))

    def test_each_fault_is_named_by_the_check_and_keeps_a_node_from_joining(self):
        self.issue_node()
        self.assertEqual(self.check_config().returncode, 0)
        node, authority = self.live / "node", self.certs / "ca"
        self.sign("other", None, "other", AUTHORITY)
        faults = {"node.crt expired at": (authority, "node:n1", OF_NODE, -1),
                  "a node needs 'node:NAME'": (authority, "n1", OF_NODE),
                  "(clientAuth)": (authority, "node:n1", OF_NODE.replace(",clientAuth", "")),
                  "(serverAuth)": (authority, "node:n1", OF_NODE.replace("serverAuth,", "")),
                  "for the host 127.0.0.1": (authority, "node:n1", OF_NODE.replace(".0.1", ".0.2")),
                  "not signed by an authority in": ("other", "node:n1", OF_NODE)}
        for cause, how in faults.items():
            with self.subTest(cause):
                self.sign(node, *how)
                checked = self.check_config()
                self.assertNotEqual(checked.returncode, 0)
                self.assertIn(cause, checked.stderr)
                with self.assertRaises(support.NodeDidNotStart) as refused:
                    self.start_node("--join", support.free_address())
                self.assertIn(cause, refused.exception.log)
        self.issue_node()
        self.openssl("pkey", "-in", self.certs / "n1/node.key", "-aes128",
                     "-passout", "pass:secret", "-out", f"{node}.key")
        self.assertRegex(self.check_config().stderr, r"^carillond: \S+node.key has a passphrase")

    def test_a_single_node_starts_with_a_certificate_that_serves_its_clients(self):
        self.issue_node()
        self.sign(self.live / "node", self.certs / "ca", "n1", OF_NODE)
        node = self.start_node()
        self.await_status(node, PROBLEMS, "a node needs 'node:NAME'")
        self.issue_node()
        self.await_status(node, 0, "")

    def test_an_expiry_is_announced_until_the_certificate_is_renewed(self):
        self.issue_node("--days", 20)
        node = self.start_node()
        self.assertIn("node.crt expires in", node.log())
        self.await_status(node, PROBLEMS, "node.crt expires in 19 days")
        with node.client() as client:
            ends = re.findall(r'^carillon_certificate_expiry_timestamp_seconds\S+"(\w+)"} (\S+)',
                              client.get("/metrics").body.decode(), re.MULTILINE)
        self.assertEqual({name: float(end) for name, end in ends},
                         {name: self.date(self.live / f"{name}.crt", "end")
                          for name in ("node", "ca")})
        self.issue_node()
        self.await_status(node, 0, "")
        self.issue("user", "admin", "--again", "--days", 5)
        self.assertIn(b"user.crt expires in", self.assert_done(
            self.ask(node, "bucket", "list")).stderr)

    def test_certs_warning_days_sets_when_an_expiry_is_announced(self):
        for lifetime, days, code in ((20, 10, 0), (20, 0, 0), (50, 60, PROBLEMS)):
            self.issue_node("--days", lifetime)
            node = self.start_node(config=f"{support.SMALL_SEGMENTS}certs_warning_days = {days}\n")
            self.await_status(node, code, "node.crt expires in 49 days" if code else "")
            self.assertEqual("node.crt expires in" in node.log(), bool(code))
            self.stop(node)

    def test_a_certificate_that_expires_in_a_running_node_is_critical(self):
        self.issue_node("--days", 40)
        member = shim.ShimmedMember(self.root, "n1", support.SMALL_SEGMENTS, shim.build(self.root))
        member.arguments = ["--certs", self.live]
        self.addCleanup(member.kill)
        node = member.start().node
        member.set_clock_ahead(41 * DAY)  # OpenSSL's own clock stays, so we can still ask
        self.await_status(node, PROBLEMS, "node.crt expired at")
        with node.client() as client:
            self.assertEqual(client.get("/readyz").status, 503)
        self.wait_until(lambda: "node.crt expired at" in node.log(), node.log)
        self.issue_node()
        self.wait_until(lambda: b"node.crt" not in self.ask(node, "ring", "status").stdout,
                        node.log)
        with node.client() as client:
            self.assertEqual(client.get("/readyz").status, 200)

    def await_failure(self, node, cause):
        def said():
            return self.ask(node, "--timeout", 1, "bucket", "list",
                            environment={"LD_PRELOAD": ""}).stderr.decode()

        self.wait_until(lambda: cause in said(), said)

    def test_the_command_line_names_its_own_expired_certificate(self):
        self.issue_node()
        self.sign(self.admin / "user", self.certs / "ca", "user:admin",
                  "extendedKeyUsage=clientAuth", days=-1)
        self.await_failure(self.start_node(), "user.crt expired at")

    def test_the_command_line_names_the_expired_certificate_of_a_node(self):
        shutil.rmtree(self.certs)
        self.live_at(int(time.time()) - 50 * DAY)  # all but the command that fails
        self.issue("init")
        self.issue_node("--days", 40)
        self.await_failure(self.start_node(), "not trusted: certificate has expired")

    def test_all_protocols_keep_the_old_pair_until_the_new_one_is_whole(self):
        self.issue_node()
        node = self.start_node()
        old = self.live_certificate()
        self.issue("node", "n1", "--host", "127.0.0.1", "--again")
        shutil.copy(self.certs / "n1/node.crt", self.live)
        self.await_status(node, PROBLEMS, "node.key does not belong to the certificate")
        self.assertEqual(self.shown(node), {old})
        shutil.copy(self.certs / "n1/node.key", self.live)
        self.await_status(node, 0, "")
        self.assertEqual(self.shown(node), {self.live_certificate()})

    def test_an_issuing_authority_is_trusted_and_its_sibling_is_not(self):
        self.sign("company", None, "company", AUTHORITY)
        for name in ("issuing", "sibling"):
            self.sign(name, "company", name, AUTHORITY)
        self.issue_node()
        for folder in (self.live, self.admin):
            shutil.copy(os.path.join(self.root, "issuing.crt"), folder / "ca.crt")
        self.sign(self.live / "node", "issuing", "node:n1", OF_NODE)
        self.sign(self.admin / "user", "issuing", "user:admin", "extendedKeyUsage=clientAuth")
        node = self.start_node()
        self.assert_done(self.ask(node, "load", "--time", "now", "-", stdin=b'{"type":"WEB"}\n'))
        self.start(os.path.join(self.root, "second"),
                   arguments=["--name", "n2", "--certs", self.live, "--join", node.grpc])
        self.sign(self.admin / "user", "sibling", "node:x", OF_NODE)
        with open(self.admin / "user.crt", "ab") as chain:
            chain.write(pathlib.Path(self.root, "sibling.crt").read_bytes())
        self.assertNotEqual(self.ask(node, "--timeout", 1, "bucket", "list").returncode, 0)
        with self.connect(node.grpc, None, b"CARILTLS") as connection:
            self.assertRaisesRegex(ssl.SSLError, "unknown ca", connection.recv, 1)

    def test_a_renewed_authority_keeps_its_certificates_valid(self):
        self.sign(self.certs / "ca", None, "old", AUTHORITY, days=10)
        self.assertIn(b"the CA expires first", self.issue("user", "admin", "--again").stderr)
        self.issue_node()
        node = self.start_node()
        self.await_status(node, PROBLEMS, "the CA certificate 'old' in")
        self.issue("renew-ca")
        shutil.copy(self.certs / "n1/ca.crt", self.live)
        self.await_status(node, 0, "")

    def test_a_collector_reports_its_certificates_and_follows_a_new_authority(self):
        self.issue_node()
        node = self.start_node()
        login = pathlib.Path(self.root, "login")
        shutil.copytree(self.admin, login)
        ports = os.path.join(self.root, "ports")
        self.sign(ports, None, "collector", OF_NODE, days=-1)
        config = pathlib.Path(self.root, "collector.toml")
        config.write_text(f"open = 'acme'\ncerts = '{login}'\nadmin = '127.0.0.1:0'\n"
                          f"tls_certificate = '{ports}.crt'\ntls_key = '{ports}.key'\n")
        spool = os.path.join(self.root, "spool")
        checked = subprocess.run(
            [programs.COLLECTOR, "config", "check", "--config", config, "--spool", spool],
            capture_output=True, text=True, check=False)
        self.assertNotEqual(checked.returncode, 0)
        self.assertIn("ports.crt expired at", checked.stderr)
        running = collector.Collector(spool, node.grpc, "--config", config)
        self.addCleanup(running.kill)
        self.await_status(node, PROBLEMS, "ports.crt expired at")
        for name, path in (("ports", f"{ports}.crt"), ("user", login / "user.crt")):
            end = running.metric("certificate_expiry_timestamp_seconds", certificate=name)
            self.assertEqual(end, self.date(path, "end"))
        # Only the new authority is left, and the node's restart ends the old connections.
        shutil.rmtree(self.certs)
        self.issue("init")
        self.issue_node()
        shutil.copytree(self.admin, login, dirs_exist_ok=True)
        self.sign(ports, None, "collector", OF_NODE, days=10)
        self.stop(node)
        self.await_status(self.start_node(), PROBLEMS, "ports.crt expires in 9 days")

    def test_a_collectors_certificate_is_no_login(self):
        """Until a cluster has users, any client certificate of its authority may do everything."""
        self.issue_node()
        self.issue("collector", "edge1", "--host", "127.0.0.1")
        own = self.certs / "collector-edge1"
        self.assertCountEqual(os.listdir(own), ["ca.crt", "collector.crt", "collector.key"])
        self.assertEqual((own / "collector.key").stat().st_mode & 0o777, 0o600)
        self.assertIn(b"collector:edge1", self.issue("list").stdout)
        self.assert_done(support.run_cli("certs", "collector", "edge2", "--dir", self.certs), 2)
        node = self.start_node()
        for suffix in ("crt", "key"):
            shutil.copy(own / f"collector.{suffix}", self.admin / f"user.{suffix}")
        self.assertNotEqual(self.ask(node, "--timeout", 1, "bucket", "list").returncode, 0)
        with self.connect(node.grpc, None, b"CARILTLS") as connection:
            self.assertRaisesRegex(ssl.SSLError, "unsupported certificate", connection.recv, 1)

    def write_config(self, name, text):
        """Puts the manual's directories below this test's, and checks the configuration."""
        path = pathlib.Path(self.root, f"{name}.toml")
        text = text.replace("/etc/carillon/edge1", f"{self.certs}/collector-edge1")
        path.write_text(re.sub(r"/(etc|var)/", rf"{self.root}/\1/", text))
        self.assert_done(subprocess.run([programs.COLLECTOR, "config", "check", "--config", path],
                                        capture_output=True, check=False))
        return path

    def start_collector(self, config, node):
        running = collector.Collector(str(config.with_suffix("")), node.grpc, "--config", config,
                                      "--admin", "127.0.0.1:0")
        self.addCleanup(running.kill)
        return running

    def test_an_agent_reaches_a_collector_that_is_set_up_by_the_manual(self):
        self.issue_node()
        node = self.start_node()
        password = pathlib.Path(self.root, "password")
        password.write_text("a long enough password")
        self.assert_done(self.ask(node, "user", "create", "admin", "--password-file", password))
        page = "docs/operating/COLLECTORS.md"
        (commands,) = blocks(page, "sh", "certs collector")
        self.assert_done(subprocess.run(
            ["bash", "-ec", commands.replace("10.0.0.9", "127.0.0.1")], cwd=self.root,
            env={**os.environ, "PATH": f"{programs.BINARIES}:{os.environ['PATH']}",
                 "CARILLON_ENDPOINT": node.grpc, "CARILLON_CERTS": str(self.admin)},
            capture_output=True, check=False))
        tenant = pathlib.Path(self.root, "tenant.toml")
        tenant.write_text("packed_chunks = true\n")
        self.assert_done(self.ask(node, "tenant", "create", "acme", "--file", tenant))
        made = self.assert_done(self.ask(node, "--format", "json", "key", "create", "acme"))
        (config,) = blocks(page, "toml", "tls_certificate")
        edge = self.start_collector(self.write_config("edge", config), node)

        etc = pathlib.Path(self.root, "etc/carillon")
        etc.mkdir(parents=True)
        (etc / "write-key").write_text(json.loads(made.stdout)["key"])
        shutil.copy(self.certs / "collector-edge1/ca.crt", etc)
        (send,) = blocks("docs/operating/AGENT.md", "toml", "[send]")
        send = re.sub(r"(?m)^to = .*", f"to = ['https://{edge.http}']", send)
        # The keys that MONITORING gives an agent which Prometheus scrapes.
        head = ("spool = '/var/spool'\nadmin = '10.0.0.8:7491'\ninsecure_listen = true\n"
                "stream_tenant = 'acme'\n[tenants.acme]\n"
                "[[tail]]\npaths = '/etc/carillon.log'\nstart = 'beginning'\n")
        etc.with_suffix(".log").write_text("one line\n")
        agent = self.start_collector(
            self.write_config("agent", head + re.sub("ca_file.*", "", send)), node)
        self.wait_until(lambda: "`ca_file` must have its authority" in agent.log(), agent.log)
        agent.kill()
        agent = self.start_collector(self.write_config("agent", head + send), node)
        self.wait_until(lambda: b"one line" in self.ask(node, "read").stdout, agent.log)

    def test_a_users_certificate_opens_no_requests_between_nodes(self):
        self.issue_node()
        with self.connect(self.start_node().grpc, None, b"CARILTLS") as connection:
            header = struct.pack("<IIQ", 0, 1, 1)  # an empty request
            connection.sendall(PREAMBLE + header + bytes.fromhex(support.crc32c(header))[::-1])
            answer = b""
            while b"only nodes of the cluster may send this request" not in answer:
                piece = connection.recv(4096)
                self.assertTrue(piece, answer)
                answer += piece


if __name__ == "__main__":
    support.main()
