#!/usr/bin/env python3
"""What an export to S3 costs: CPU seconds a GB of events, of its own and of the nodes.

    tests/bench/export_cost.py [--loads 8] [--runs 3]     needs the targets carillond and carillon

Three nodes hold a GB of events. `carillon export` writes them to a server on loopback.
"""

import argparse
import http.server
import os
import subprocess
import sys
import tempfile
import threading
import time

import aims
from harness.node import LocalCluster
from harness.programs import CLI

GB = 1e9


class Sink(http.server.BaseHTTPRequestHandler):
    """Takes everything, and checks nothing."""

    protocol_version = "HTTP/1.1"

    def do_PUT(self) -> None:  # noqa: N802 (named by http.server)
        left = int(self.headers["Content-Length"])
        while left > 0:
            left -= len(self.rfile.read(min(left, 1 << 20)))
        self.send_response(200)
        self.send_header("ETag", '"0"')
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--loads", type=int, default=8)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--port", type=int, help="by default a free one")
    options = parser.parse_args()
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sink)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    environment = {**os.environ, "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b",
                   "AWS_ENDPOINT_URL": f"http://127.0.0.1:{server.server_port}",
                   "no_proxy": "127.0.0.1"}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        with LocalCluster(f"{folder}/data", options.port) as nodes:
            carillon = [CLI, "--endpoint", nodes.grpc]
            events = f"{folder}/events.ndjson"
            aims.EVENTS = 500_000
            aims.write_events(events)
            before = nodes.cpu_seconds()
            for _ in range(options.loads):  # shifted events are stored again each time
                subprocess.run([*carillon, "load", "--shift-to", "now", events], check=True,
                               stderr=subprocess.DEVNULL)
            written = nodes.cpu_seconds() - before
            size = os.path.getsize(events) * options.loads / GB
            for number in range(options.runs):
                before = nodes.cpu_seconds()
                began = time.monotonic()
                with subprocess.Popen([*carillon, "export", f"s3://sink/{number}", "--from", "-1d"],
                                      env=environment) as export:
                    _, _, usage = os.wait4(export.pid, 0)
                seconds = time.monotonic() - began
                served = nodes.cpu_seconds() - before
                print(f"{size:.2f} GB of events: {1000 * size / seconds:.0f} MB/s, "
                      f"{(usage.ru_utime + usage.ru_stime) / size:.2f} CPU s/GB of the export, "
                      f"{served / size:.2f} of the nodes; storing them took these "
                      f"{written / size:.2f}")
    server.shutdown()
    return 0


if __name__ == "__main__":
    sys.exit(main())
