"""The programs that a deployment sends to. Each serves during a `with` block."""

import http.server
import json
import socketserver
import threading

from harness import hook_program


class Hook(hook_program.Program):
    """`by_second` has the last delivery of each second, which replaces the earlier ones."""

    def __init__(self):
        self.by_second = {}
        super().__init__(self._replace)

    def _replace(self, epoch, events):
        self.by_second[epoch] = events
        return 200, b""

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.stop()


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        self.server_close()


class Webhook(Server):
    """`changes` has the state and the label `round` of each change of an alert, by its id."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # noqa: N802 (named by http.server)
            for one in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["changes"]:
                if "round" in one["labels"]:  # not a report that the query fails
                    self.server.changes[one["id"], one["state"]] = one["labels"]["round"]
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self):
        self.changes = {}
        super().__init__(self.Handler)
        self.url = f"http://{self.address}/"


class Carbon(Server):
    """`values` has the last value of each path and time."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                path, value, second = line.decode().split()
                self.server.values[path, second] = int(value)

    def __init__(self):
        self.values = {}
        super().__init__(self.Handler)

    def total(self, wanted_path):
        return sum(value for (path, _), value in self.values.copy().items() if path == wanted_path)
