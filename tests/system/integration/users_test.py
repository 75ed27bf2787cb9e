"""Users of real nodes: the first one closes the ring, and logins open it again."""

import base64
import concurrent.futures
import http.client
import json
import os
import signal
import socket
import stat
import time
import unittest

from harness import collector, http_client, support

PASSWORD = "correct horse"
KEY = f"{int(time.time())}:1:cell0:WEB:app:chunk1"
IN_FORCE_SECONDS = 2
TRUST_SECONDS = 4  # RightsWatch::kTrustFor
NOBODY = 65534
CALL, REFUSAL = 4, 3  # kinds of frames
DESCRIBE_MEMBER = b"\x06"
UNAUTHENTICATED = 16


def basic(user, password=PASSWORD):
    pair = base64.b64encode(f"{user}:{password}".encode()).decode()
    return {"Authorization": f"Basic {pair}"}


class UsersTest(support.NodeTest):
    def create(self, node, *arguments):
        return node.cli("user", "create", *arguments, stdin=PASSWORD.encode() + b"\n")

    def ask(self, node, path, headers=None, method="GET", body=None):
        with node.client() as client:
            return client.request(method, path, body=body, headers=headers or {})

    def environment(self, token=None):
        """Of `carillon` as the user of a token, or as ann."""
        if token is not None:
            return {"CARILLON_TOKEN": token}
        file = os.path.join(self.root, "of-ann")
        with open(file, "w", encoding="utf-8") as out:
            out.write(PASSWORD + "\n")
        return {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": file}

    def token_of_new_user(self, node, name, *rights):
        ann = self.environment()
        node.output("user", "create", name, "--no-password", *rights, environment=ann)
        return self.new_token(node, name)

    def new_token(self, node, name):
        return node.output("user", "token", name, environment=self.environment()).decode().strip()

    def audit(self, node):
        path = os.path.join(node.directory, "audit.log")
        self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
        with open(path, encoding="utf-8") as file:
            return [json.loads(line) for line in file]

    def test_the_first_user_closes_a_node(self):
        node = self.start()
        put = ("/v1/chunks/" + KEY, None, "PUT", b"value")
        self.assertEqual(self.ask(node, *put).status, 201)
        created = self.assert_done(self.create(node, "ann"))
        self.assertIn(b"admin of everything", created.stdout)

        refused = self.ask(node, *put)
        self.assertEqual(refused.status, 401)
        self.assertIn("Basic", refused.headers["WWW-Authenticate"])
        self.assertNotIn(b"node1", refused.body)
        self.assertEqual(node.cli("bucket", "list").returncode, 1)
        self.assertEqual(node.cli("put", KEY, "-", stdin=b"value").returncode, 1)
        self.assertEqual(self.ask(node, "/v1/chunks/" + KEY, basic("ann")).body, b"value")
        self.assertEqual(self.ask(node, "/v1/chunks/" + KEY, basic("ann", "wrong")).status, 401)
        self.assertEqual(self.ask(node, "/metrics").status, 401)
        for path in ("/livez", "/readyz"):
            self.assertEqual(self.ask(node, path).status, 200)
            self.assertEqual(self.ask(node, path, basic("ann", "wrong")).status, 200)

        # Users outlive their node's process.
        self.stop(node)
        node = self.start()
        self.assertEqual(self.ask(node, "/v1/buckets").status, 401)
        self.assertEqual(self.ask(node, "/v1/buckets", basic("ann")).status, 200)
        self.stop(node)

        lines = self.audit(node)
        self.assertEqual([line["note"] for line in lines if line["call"] == "CreateUser"],
                         ["user ann created"])
        self.assertIn(("put_chunk", "events", "UNAUTHENTICATED"),
                      [(line["call"], line.get("object"), line["result"]) for line in lines])
        text = json.dumps(lines)
        for secret in (PASSWORD, "wrong", "SCRAM", basic("ann")["Authorization"].split()[1]):
            self.assertNotIn(secret, text)

    def test_passwords_do_not_come_from_the_command_line(self):
        node = self.start()
        short = node.cli("user", "create", "ann", stdin=b"short\n")
        self.assertEqual(short.returncode, 2)
        self.assertIn(b"must have 8 to", short.stderr)
        self.assertEqual(node.cli("user", "create", "ann", "--password", "x").returncode, 2)
        file = os.path.join(self.root, "password")
        with open(file, "w", encoding="utf-8") as out:
            out.write(PASSWORD + "\r\n")
        self.assert_done(node.cli("user", "create", "ann", "--password-file", file))
        # The processes that make a load log in, too.
        self.assert_done(node.cli("--user", "ann", "bench", "put", "--seconds", "1", "--size", "4k",
                                  environment={"CARILLON_PASSWORD_FILE": file}))
        self.assertEqual(self.ask(node, "/v1/buckets", basic("ann")).status, 200)

    def test_programs_do_what_their_users_may(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann = self.environment()

        def done(*arguments, who=None, code=0, stdin=b""):
            result = node.cli(*arguments, environment=who or ann, stdin=stdin)
            return self.assert_done(result, code).stdout.decode()

        done("bucket", "create", "shop")
        done("user", "create", "logger", "--write", "shop", "--no-password")
        done("user", "create", "reader", "--read", "shop", "--no-password")
        made = json.loads(done("--format", "json", "user", "token", "logger", "--note", "test"))
        logger = self.environment(made["token"])
        reader = self.environment(
            json.loads(done("--format", "json", "user", "token", "reader"))["token"])

        events = b"".join(b'{"type":"WEB","n":%d}\n' % n for n in range(100))
        load = ("--bucket", "shop", "load", "--time", "now", "-")
        done(*load, who=logger, stdin=events)
        self.assertEqual(done("--bucket", "shop", "read", who=reader).encode(), events)
        count = "SELECT count(*) FROM shop WHERE time > '-1h'"
        counted = done("--format", "json", "sql", count, who=reader)
        self.assertEqual(json.loads(counted), [[100]])

        done(*load, who=reader, stdin=events, code=1)
        done("--bucket", "shop", "read", who=logger, code=1)
        done("sql", count, who=logger, code=1)
        done("sql", "SELECT count(*) FROM events WHERE time > '-1h'", who=reader, code=1)
        done("ring", "status", who=reader, code=1)
        names = [one["name"] for one in json.loads(done("--format", "json", "bucket", "list",
                                                        who=reader))]
        self.assertNotIn("events", names)
        self.assertIn("shop", names)

        done("user", "token", "logger", "--revoke", made["id"])
        done(*load, who=logger, stdin=events, code=1)
        done("user", "revoke", "reader", "--read", "shop")
        done("--bucket", "shop", "read", who=reader, code=1)

    def test_a_login_is_for_all_further_calls(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        profile = os.path.join(self.root, "home", "profile.json")
        kept = {"CARILLON_PROFILE": profile}
        login = ("login", "ann", "--expires", "1d")
        self.assert_done(node.cli(*login, environment={**self.environment(), **kept}))
        self.assertEqual(stat.S_IMODE(os.stat(profile).st_mode), 0o600)

        def tokens():
            listed = self.assert_done(node.cli("user", "list", "--format", "json",
                                               environment=kept))
            return [token["id"] for token in json.loads(listed.stdout)[0]["tokens"]]

        first = tokens()
        others = node.cli("user", "list", "--endpoint", "127.0.0.1:1,127.0.0.1:2",
                          "--timeout", "1", environment=kept)
        self.assertEqual(others.returncode, 1)
        self.assertEqual(len(first), 1)
        self.assert_done(node.cli(*login, environment={**self.environment(), **kept}))
        self.assertEqual(len(tokens()), 1)  # the former one has ended
        self.assertNotEqual(tokens(), first)
        with open(profile, encoding="utf-8") as file:
            token = json.load(file)["token"]
        self.assert_done(node.cli("logout", environment=kept))
        self.assertFalse(os.path.exists(profile))
        old = self.environment(token)
        self.assertEqual(node.cli("user", "list", environment=old).returncode, 1)
        self.assertEqual(node.cli("logout", environment=kept).returncode, 1)

    def test_a_new_password_ends_the_logins_of_the_old_one(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann, kept = self.environment(), {"CARILLON_PROFILE": f"{self.root}/profile.json"}
        password = ("--password-file", ann["CARILLON_PASSWORD_FILE"])
        node.output("user", "create", "bob", "--read", "events", *password, environment=ann)
        program = self.environment(self.new_token(node, "bob"))
        self.assert_done(node.cli("user", "token", "bob", "--note", "carillon login on ci",
                                  environment=ann), 2)
        node.output("login", "bob", environment={**ann, **kept})
        node.output("read", environment=kept)
        node.output("user", "password", "bob", *password, environment=ann)
        self.wait_until(lambda: node.cli("read", environment=kept).returncode == 1, "it ends")
        node.output("read", environment=program)
        node.output("login", "bob", environment={**ann, **kept})
        node.output("read", environment=kept)

    def test_a_reader_logs_out_and_its_token_can_do_no_more_than_that(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann = self.environment()
        node.output("user", "create", "bob", "--read", "events", "--password-file",
                    ann["CARILLON_PASSWORD_FILE"], environment=ann)
        other = self.new_token(node, "bob")
        kept = {"CARILLON_PROFILE": os.path.join(self.root, "profile.json")}
        node.output("login", "bob", environment={**ann, **kept})
        with open(kept["CARILLON_PROFILE"], encoding="utf-8") as file:
            token = json.load(file)["token"]
        for words in (("token", "bob"), ("token", "bob", "--revoke", other),
                      ("password", "bob", "--no-password")):
            refused = self.assert_done(node.cli("user", *words, environment=kept), 1)
            self.assertIn(b"carillon --user bob", refused.stderr)
        node.output("logout", environment=kept)
        self.assert_done(node.cli("read", environment=self.environment(token)), 1)
        self.assert_done(node.cli("read", environment=self.environment(other)))

    def test_a_token_is_trimmed_or_refused(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        token = self.token_of_new_user(node, "bob", "--read", "events")
        for text in (token + "\n", token + "\r", f" {token}\r\n"):
            self.assert_done(node.cli("read", environment=self.environment(text)))
        for text in (f"{token}\n{token}", token + "\x01", token + "ü", "\n"):
            refused = node.cli("read", environment=self.environment(text))
            self.assertIn(refused.returncode, (1, 2), refused)
            self.assertIn(b"token", refused.stderr)
            self.assertNotIn(token.encode(), refused.stderr)

    def test_running_programs_follow_their_token_file(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann = self.environment()
        old = self.token_of_new_user(node, "edge", "--write", "*", "--read", "events")
        path, config = (os.path.join(self.root, name) for name in ("token", "edge.toml"))
        with open(path, "w", encoding="utf-8") as file:
            file.write(old)
        with open(config, "w", encoding="utf-8") as file:
            file.write(f'open = "acme"\ntoken_file = "{path}"\n')
        edge = collector.Collector(os.path.join(self.root, "spool"), node.grpc, "--config", config)
        self.addCleanup(edge.kill)

        def stores(number):
            self.assertEqual(edge.post({"type": "WEB", "n": number}).status, 200)
            self.wait_until(lambda: b'"n":%d' % number in node.output(
                "read", "--from", "-1h", environment={"CARILLON_TOKEN_FILE": path}), edge.log)

        stores(1)
        with open(path, "wb") as file:  # as `carillon user token edge > token`
            file.write(node.output("user", "token", "edge", environment=ann))
        node.output("user", "token", "edge", "--revoke", old, environment=ann)
        stores(2)

    def test_rights_end_with_their_bucket_or_view(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann = self.environment()
        owner = self.environment(self.token_of_new_user(node, "owner", "--admin", "shop"))
        viewer = self.environment(self.token_of_new_user(node, "viewer", "--read", "pages"))
        create = ("view", "create", "pages", "SELECT date_trunc('hour', time) AS t, count(*) AS n "
                  "FROM shop GROUP BY t", "--since", "now")
        query = ("sql", "SELECT n FROM pages WHERE t > '-1h'")
        node.output("bucket", "create", "shop", environment=owner)
        node.output(*create, environment=owner)
        node.output(*query, environment=viewer)
        node.output("view", "remove", "pages", "--yes", environment=owner)
        node.output("bucket", "remove", "shop", "--yes", environment=owner)

        node.output("bucket", "create", "shop", environment=ann)
        node.output(*create, environment=ann)
        for who, words in ((owner, ("read", "--bucket", "shop")), (viewer, query)):
            refused = self.assert_done(node.cli(*words, environment=who), 1)
            self.assertRegex(refused.stderr, b"PERMISSION_DENIED|that you may use")

    def test_a_collector_says_that_the_ring_does_not_know_it(self):
        node = self.start()
        self.assert_done(self.create(node, "ann"))
        ann = self.environment()
        spool = os.path.join(self.root, "spool")
        edge = collector.Collector(spool, node.grpc, "--open", "acme")
        self.addCleanup(edge.kill)
        self.assertEqual(edge.post({"type": "WEB", "n": 1}).status, 200)
        told = edge.await_status(lambda status: status["ring"]["trouble"])
        self.assertIn("UNAUTHENTICATED", told["ring"]["trouble"])
        shown = node.cli("collector", "status", edge.http)
        self.assertIn(b"UNAUTHENTICATED", shown.stdout)
        self.assertEqual(shown.returncode, 3)
        edge.kill()

        self.assert_done(node.cli("user", "create", "edge", "--write", "*", "--no-password",
                                  environment=ann))
        made = self.assert_done(node.cli("--format", "json", "user", "token", "edge",
                                         environment=ann))
        with open(os.path.join(self.root, "token"), "w", encoding="utf-8") as file:
            file.write(json.loads(made.stdout)["token"])
        with open(os.path.join(self.root, "edge.toml"), "w", encoding="utf-8") as file:
            file.write(f'open = "acme"\ntoken_file = "{self.root}/token"\n')
        edge = collector.Collector(spool, node.grpc, "--config", file.name)
        self.addCleanup(edge.kill)
        edge.await_status(lambda status: status["totals"]["requests"] == 0
                          and status["spool"]["chunks_waiting"] == 0
                          and status["ring"]["reachable"])
        self.assertEqual(edge.stop(), 0)
        read = self.assert_done(node.cli("read", "--from", "-1h", environment=ann))
        self.assertEqual([json.loads(line)["n"] for line in read.stdout.splitlines()], [1])

    @unittest.skipUnless(os.getuid() == 0, "needs another account")
    def test_another_account_of_the_machine_is_no_node(self):
        node = self.start()
        self.assertNotEqual(self.describe_as(node, NOBODY), UNAUTHENTICATED)
        self.assert_done(self.create(node, "ann"))
        self.assertEqual(self.describe_as(node, NOBODY), UNAUTHENTICATED)
        self.assertNotEqual(self.describe_as(node, 0), UNAUTHENTICATED)

    @staticmethod
    def describe_as(node, account):
        """How a node answers what only nodes ask: gRPC's code, 0 if it is well."""
        host, _, port = node.grpc.rpartition(":")
        os.seteuid(account)
        try:
            connection = socket.socket()
        finally:
            os.seteuid(0)
        connection.settimeout(support.HTTP_SECONDS)
        connection.connect((host, int(port)))
        with connection, connection.makefile("rb") as replies:
            head = (len(DESCRIBE_MEMBER).to_bytes(4, "little") + CALL.to_bytes(4, "little")
                    + (7).to_bytes(8, "little"))
            crc = bytes.fromhex(support.crc32c(head))[::-1]
            connection.sendall(b"CARILLON" + (1).to_bytes(4, "little") + bytes(4)
                               + head + crc + DESCRIBE_MEMBER)
            replies.read(16)
            reply = replies.read(20)
            body = replies.read(int.from_bytes(reply[:4], "little"))
        return body[0] if int.from_bytes(reply[4:8], "little") == REFUSAL else 0

    def test_every_node_of_a_ring_hears_of_a_user_soon(self):
        nodes = self.start_ring(3)
        self.assert_done(self.create(nodes[1], "ann"))
        self.wait_until(lambda: all(self.ask(node, "/v1/buckets").status == 401 for node in nodes),
                        "every node asks for a login", support.promised(IN_FORCE_SECONDS))
        for node in nodes:
            self.assertEqual(self.ask(node, "/v1/buckets", basic("ann")).status, 200)

    def first_verdict(self, address, token):
        """Asks without a pause until the node at `address` has decided about the token."""
        deadline = time.monotonic() + support.START_SECONDS
        while time.monotonic() < deadline:
            try:
                with support.HttpClient(http_client.connect(address)) as client:
                    status = client.request("GET", "/v1/buckets",
                                            headers={"Authorization": f"Bearer {token}"}).status
                if status != 503:
                    return status
            except (OSError, http.client.HTTPException):
                time.sleep(0.002)
        return None

    def test_a_node_does_not_serve_a_user_that_was_removed_while_it_did_not_run(self):
        nodes = self.start_ring(3)
        first, last = nodes[0], nodes[2]
        self.assert_done(self.create(first, "ann"))
        tokens = [self.token_of_new_user(first, name, "--read", "events") for name in ("a", "b")]
        self.wait_until(lambda: self.first_verdict(last.http, tokens[1]) == 200, "it knows both")
        address = support.free_address()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.stop(last)
            first.output("user", "remove", "a", environment=self.environment())
            self.wait_until(lambda: self.first_verdict(nodes[1].http, tokens[0]) == 401, "removed")
            verdict = pool.submit(self.first_verdict, address, tokens[0])
            last = self.start(last.directory, http_listen=address)
            self.assertEqual(verdict.result(), 401)

            last.process.send_signal(signal.SIGSTOP)
            self.addCleanup(last.process.send_signal, signal.SIGCONT)
            first.output("user", "remove", "b", environment=self.environment())
            self.wait_until(lambda: self.first_verdict(nodes[1].http, tokens[1]) == 401, "removed")
            verdict = pool.submit(self.first_verdict, address, tokens[1])
            time.sleep(TRUST_SECONDS + 0.5)
            last.process.send_signal(signal.SIGCONT)
            self.assertEqual(verdict.result(), 401)

        # Without a majority, a node serves the users that it knows.
        for node in (first, nodes[1], last):
            self.stop(node)
        self.assertEqual(self.ask(self.start(last.directory), "/v1/buckets", basic("ann")).status,
                         200)


if __name__ == "__main__":
    support.main()
