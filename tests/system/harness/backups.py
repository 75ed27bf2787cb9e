"""Destinations of backups that a test can look into, and events whose fate it can follow."""

import collections
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import threading
import time
import urllib.parse

from harness import peers, support

HOUR = 3600
START = int(time.time())


class Directory:
    """`text` is for the command line, and `environment` what the command needs."""

    def __init__(self, path):
        self.text = path
        self.environment = {}

    def names(self, prefix=""):
        root = pathlib.Path(self.text)
        found = (str(path.relative_to(root)) for path in root.rglob("*") if path.is_file())
        return sorted(name for name in found if name.startswith(prefix))

    def read(self, name):
        return pathlib.Path(self.text, name).read_bytes()

    def write(self, name, data):
        pathlib.Path(self.text, name).write_bytes(data)

    def remove(self, name):
        os.remove(os.path.join(self.text, name))


class S3Prefix:
    """The same for a prefix in a peers.SeaweedFs. Commands reach it through `proxy`."""

    def __init__(self, test, server, prefix):
        self.server, self.prefix, self.scratch = server, prefix + "/", test.root + "/upload"
        self.proxy = S3Proxy(server.url)
        test.addCleanup(self.proxy.stop)
        self.text = f"s3://logs/{prefix}"
        self.environment = {**server.environment, "AWS_ENDPOINT_URL": self.proxy.url}

    def names(self, prefix=""):
        return sorted(name[len(self.prefix):] for name in self.server.names()
                      if name.startswith(self.prefix + prefix) and not name.endswith("/"))

    def ask(self, name, *arguments):
        done = peers.SeaweedFs.ask(*arguments, f"{self.server.url}/logs/{self.prefix}{name}")
        done.check_returncode()
        return done.stdout

    def read(self, name):
        return self.ask(name)

    def write(self, name, data):
        pathlib.Path(self.scratch).write_bytes(data)
        self.ask(name, "-X", "PUT", "--data-binary", "@" + self.scratch,
                 "-H", "Content-Type: application/octet-stream",
                 "-H", "x-amz-content-sha256: " + hashlib.sha256(data).hexdigest())

    def remove(self, name):
        self.ask(name, "-X", "DELETE")


class S3Proxy:
    """Passes requests on to an S3 server on loopback, and counts them.

    `on_request(method, is_done)` is called before and after the server gets a request. If it
    returns true, the client gets no answer. `refused` are methods that get 403. If
    `false_success(method, path)` returns a body, the client gets it with 200, and the server gets
    nothing."""

    def __init__(self, url):
        self.methods = collections.Counter()
        self.stored = []  # the path of each PUT that the server has accepted
        self.on_request = lambda method, is_done: False
        self.refused = set()
        self.false_success = lambda method, path: None
        proxy = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def relay(self):
                size = int(self.headers.get("Content-Length", 0))
                body = self.rfile.read(size)
                proxy.methods[self.command] += 1
                self.close_connection = True
                if len(body) < size or proxy.on_request(self.command, False):
                    return
                status, headers, answer = 403, [], b"<Error><Code>AccessDenied</Code></Error>"
                if false_body := proxy.false_success(self.command, self.path):
                    status, answer = 200, false_body
                elif self.command not in proxy.refused:
                    status, headers, answer = self.forward(body)
                    if self.command == "PUT" and status == 200:
                        proxy.stored.append(self.path)
                if proxy.on_request(self.command, True):
                    return
                self.send_response_only(status)
                for name, value in headers:
                    if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)
                self.close_connection = False

            def forward(self, body):
                server = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc,
                                                    timeout=support.HTTP_SECONDS)
                try:
                    server.request(self.command, self.path, body, {
                        name: value for name, value in self.headers.items() if name != "Expect"})
                    answer = server.getresponse()
                    return answer.status, answer.getheaders(), answer.read()
                finally:
                    server.close()

            do_GET = do_PUT = do_DELETE = relay  # noqa: N815 (named by http.server)

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 64

            def handle_error(self, request, client_address):
                pass  # clients are killed while they send

        self.server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


def past_hour(hours_ago):
    """The first second of an hour that began so many hours before that of the tests' start."""
    return (START // HOUR - hours_ago) * HOUR


def visits(first, seconds, each=4, step=1):
    """Lines of events, of which no two are equal. Ann, Bob, Cat, and Dan take turns."""
    users = ("ann", "bob", "cat", "dan")
    return [json.dumps({"timestamp": first + second * step, "type": "WEB" if i < 3 else "API",
                        "user": users[(second + i) % 4], "n": second * each + i,
                        "agent": "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0"})
            for second in range(seconds) for i in range(each)]


class BackupTest(support.NodeTest):
    """Runs commands on a node and a destination."""

    def directory_destination(self, name="backup"):
        return Directory(os.path.join(self.root, name))

    def start_other(self, name):
        return self.start(os.path.join(self.root, name))

    def load(self, node, lines, bucket="events", dictionaries="off"):
        """The same lines get the same keys in every cluster."""
        text = "\n".join(lines).encode()
        path = pathlib.Path(self.root, hashlib.sha256(text).hexdigest() + ".ndjson")
        path.write_bytes(text)
        node.output("--bucket", bucket, "load", "--dictionaries", dictionaries, path, cwd=self.root)
        return lines

    def assert_events(self, node, lines, bucket="events", **options):
        read = node.output("--bucket", bucket, "read", "--from", 0, "--to", "now+1h", **options)
        found, wanted = map(collections.Counter, (read.decode().splitlines(), lines))
        self.assertEqual((list(wanted - found)[:3], list(found - wanted)[:3]), ([], []),
                         f"missing and surplus, of {len(lines)} events")

    def delete(self, node, *arguments, bucket="events"):
        node.output("--bucket", bucket, "delete", "--yes",
                    *(arguments if "--from" in arguments
                      else ("--from", 0, "--to", "now+1h", *arguments)))

    def run_on(self, node, destination, command, *arguments, code=0):
        """Returns all that the command has printed. `node` may be None."""
        done = support.run_cli(*command.split(), destination.text, *arguments,
                               endpoint=node.grpc if node else "127.0.0.1:1",
                               environment=destination.environment)
        self.assert_done(done, code)
        return (done.stdout + done.stderr).decode()

    def back_up(self, node, destination, *arguments):
        return json.loads(self.run_on(node, destination, "backup", "--once", "--format", "json",
                                      *arguments))

    def next_second(self):
        """Returns a time after all that has happened, and before all that follows."""
        second = int(time.time()) + 1
        self.wait_until(lambda: time.time() >= second + 1, "the next second has passed")
        return second
