"""What a hook posts to, in tests."""

import http.server
import json
import threading
import urllib.parse


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128  # a hook on all nodes makes many calls at once


class Program:
    """Notes the events that it gets. `answer` says with which status, and what.

    It responds with 503 if `fails` is true of the query. `note` sees each other request first."""

    def __init__(self, answer=lambda epoch, events: (200, b""), fails=lambda query: False):
        self.fails = fails
        self.note = lambda query, events: None
        self.events = []
        self.seconds = []  # with what came behind ?epoch=
        program = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):  # noqa: N802 (named by http.server)
                query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
                body = self.rfile.read(int(self.headers["Content-Length"]))
                events = [json.loads(line) for line in body.splitlines()]
                status, text = 503, b"broken"
                if not program.fails(query):
                    program.note(query, events)
                    status, text = program.answer(int(query["epoch"]), events)
                if status == 200:
                    program.events += events
                    program.seconds.append(query)
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *_):
                pass

        self.answer = answer
        self.server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/in"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def numbers(self):
        return {event["n"] for event in self.events}

    def stop(self):
        self.server.shutdown()
        self.server.server_close()
