#!/usr/bin/env python3
"""Forwards events to a webhook on another host, such as a chat server.

  ./webhook.py 9001 https://chat.example/hooks/T0/B0 &
  carillon hook create alarms http://127.0.0.1:9001/ --events --type ANOMALY

If the webhook fails, this program responds with 503, and the node delivers the second again."""

import http.server
import json
import sys
import urllib.error
import urllib.request
from typing import Any


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # noqa: N802 (named by http.server)
        status = 200
        for line in self.rfile.read(int(self.headers["Content-Length"])).splitlines():
            text = json.dumps({"text": line.decode()}).encode()
            request = urllib.request.Request(
                sys.argv[2], text, {"Content-Type": "application/json"})
            try:
                urllib.request.urlopen(request, timeout=10).close()
            except (urllib.error.URLError, TimeoutError) as error:
                print(f"webhook: {error}", file=sys.stderr, flush=True)
                status = 503
                break
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: Any) -> None:  # one line a second is too much
        pass


if __name__ == "__main__":
    http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
