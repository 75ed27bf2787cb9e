"""Rules that hold for every command: empty options, control characters, and SIGTERM."""

import http.server
import json
import os
import signal
import subprocess
import threading
import time

from harness import collector, process, support

USAGE = 2


def catches_sigterm(pid: int) -> bool:
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        caught = next(int(line.split()[1], 16) for line in file if line.startswith("SigCgt:"))
    return bool(caught >> (signal.SIGTERM - 1) & 1)


class EmptyOptionTest(support.NodeTest):
    def test_an_empty_option_selects_no_default(self) -> None:
        node = self.start()
        node.output("bucket", "create", "orders")
        remove = ("bucket", "remove", "orders", "--yes")
        for arguments in (("--context", "", *remove), (*remove[:3], "--context=", "--yes"),
                          ("--endpoint", "", *remove), ("read", "--bucket", ""),
                          ("certs", "node", "a", "--dir", ""), ("init", "--data", "")):
            refused = self.assert_done(node.cli(*arguments, cwd=self.root), USAGE)
            self.assertIn(b"is empty", refused.stderr)
        self.assertIn(b"orders", node.output("names", "buckets"))

    def test_an_empty_http_address_or_configuration_gets_a_warning(self) -> None:
        # The directory cannot be created, so no server starts.
        done = support.run_cli("psql", "--http", "", "--data", "/dev/null/psql",
                               endpoint="127.0.0.1:1")
        self.assertIn(b"warning: --http is empty", done.stderr)
        self.assertNotEqual(done.returncode, USAGE, done.stderr)
        plain, empty = (subprocess.run([collector.COLLECTOR, *flags, "--print-config"],
                                       capture_output=True, check=True)
                        for flags in ((), ("--config", "")))
        self.assertEqual(empty.stdout, plain.stdout)
        self.assertIn(b"--config is empty", empty.stderr)

    def test_an_empty_variable_gets_a_warning_unless_the_cluster_is_named(self) -> None:
        empty = {"CARILLON_CONTEXT": "", "CARILLON_PROFILE": os.path.join(self.root, "profile")}
        for endpoint, warns in (("", True), ("127.0.0.1:1", False)):
            done = support.run_cli("context", "list", endpoint=endpoint, environment=empty)
            self.assertEqual(b"CARILLON_CONTEXT is empty" in self.assert_done(done).stderr, warns)


class SecretTest(support.NodeTest):
    def test_no_error_of_a_destination_quotes_a_secret(self) -> None:
        class Echo(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:  # noqa: N802 (named by http.server)
                token = self.headers["x-amz-security-token"]
                body = f"<Code>InvalidToken</Code><Message>bad: {token}</Message>".encode()
                self.send_response(400)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        environment = {"AWS_ENDPOINT_URL": url, "AWS_ENDPOINT_URL_S3": url, "no_proxy": "*",
                       "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key",
                       "AWS_SESSION_TOKEN": "very-s3cret", "AWS_EC2_METADATA_DISABLED": "true"}
        for place, word in (("s3://safe/a", b"InvalidToken"), ("s3://id:s3cret@safe", b"***@safe"),
                            ("https://127.0.0.1:1/a?sig=s3cret", b"is neither")):
            printed = support.run_cli("backup", "verify", place, environment=environment).stderr
            self.assertIn(word, printed)
            self.assertNotIn(b"s3cret", printed)


class ControlCharacterTest(support.NodeTest):
    def test_only_a_pipe_of_data_gets_them(self) -> None:
        node = self.start()
        event = {"type": "WEB", "timestamp": int(time.time()) - 5, "a\x1b[2Jb": "\x9b2J",
                 "c\nforged": 2}
        line = json.dumps(event, ensure_ascii=False).encode() + b"\n"
        node.output("load", "-", stdin=line)
        node.output("alert", "create", "a", "SELECT 1 AS up", "--summary", "\x1b[2J\x9b")
        node.output("view", "create", "v",
                    "SELECT epoch, count(*) /* \x1b */ FROM events GROUP BY 1")
        for command in (("types", "WEB"), ("alert", "show", "a"), ("view", "show", "v"),
                        ("sql", "SELECT event AS \"\x1b\" FROM events WHERE time > '-1h'")):
            self.assertNotRegex(node.output(*command).decode(), "[\x1b\x9b]|\nforged", command)
        shown = json.loads(node.output("alert", "show", "a", "--format", "json"))
        self.assertEqual(shown["summary"], "\x1b[2J\x9b")
        self.assertEqual(node.output("read"), line)

        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        reader = self.spawn(support.CLI, "--endpoint", node.grpc, "read", stdout=terminal)
        self.assertEqual(reader.wait(), 0)
        seen = os.read(screen, 4096).decode()
        self.assertNotIn("\x9b", seen)
        self.assertEqual(json.loads(seen), event)


class StopTest(support.NodeTest):
    """Without the signal, each call would be retried for an hour."""

    def start_services(self, endpoint: str) -> dict[str, subprocess.Popen[bytes]]:
        services = {
            command[0]: self.spawn(support.CLI, "--endpoint", endpoint, "--timeout", "1h", *command,
                                   cwd=self.root, stdout=subprocess.DEVNULL)
            for command in (("backup", "safe", "--every", "1s"), ("consume", "readers"), ("tail",),
                            ("export", "lake", "--every", "1m"), ("host",))}
        for name, service in services.items():
            self.wait_until(lambda pid=service.pid: catches_sigterm(pid), name)
        return services

    def test_services_stop_while_the_cluster_is_down(self) -> None:
        node = self.start()
        services = self.start_services(node.grpc)
        node.kill()
        for service in services.values():
            service.terminate()
        for name, service in services.items():
            self.assertGreaterEqual(service.wait(process.STOP_SECONDS), 0, name)

    def test_services_stop_while_the_cluster_hangs(self) -> None:
        node = self.start()
        services = self.start_services(node.grpc)
        node.process.send_signal(signal.SIGSTOP)
        for service in services.values():
            service.terminate()
        codes = [service.wait(process.STOP_SECONDS) for service in services.values()]
        self.assertIn(-signal.SIGTERM, codes)  # a consumer waits to leave its group
        node.kill()


if __name__ == "__main__":
    support.main()
