#!/usr/bin/env python3
"""Sums one field over the events of each share that a hook on all nodes delivers.

  ./sums.py 9002 bytes &
  carillon bucket create sums
  carillon hook create sums http://127.0.0.1:9002/ --all-nodes --events --store sums:SUM

It responds with one event for each share, and keeps no state. Run it on every node's machine."""

import http.server
import json
import sys
from typing import Any


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # noqa: N802 (named by http.server)
        body = self.rfile.read(int(self.headers["Content-Length"]))
        values = [json.loads(line).get(sys.argv[2]) for line in body.splitlines()]
        total = sum(value for value in values if type(value) in (int, float))
        answer = json.dumps({"events": len(values), "total": total}).encode() if values else b""
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_: Any) -> None:  # one line a share is too much
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64  # the node opens up to --parallel connections at once


if __name__ == "__main__":
    Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
