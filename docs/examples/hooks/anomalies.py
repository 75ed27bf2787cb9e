#!/usr/bin/env python3
"""Reports event types whose count differs widely from that of the last two minutes.

  ./anomalies.py 9000 &
  carillon hook create anomalies http://127.0.0.1:9000/ --events --store events:ANOMALY

It responds with events of type ANOMALY, which the node stores. Run it on every node's machine."""

import collections
import http.server
import json
import statistics
import sys
import urllib.parse
from collections.abc import Iterator
from typing import Any

WINDOW = 120  # seconds
LEAST = 30    # seconds of history needed before the first report
FAR = 6       # the threshold, in standard deviations of a Poisson count

# The counts of each type, by second.
history: dict[str, collections.OrderedDict[int, int]] = collections.defaultdict(
    collections.OrderedDict)


def look(epoch: int, events: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yields an event for each unusual count in this second."""
    counts = collections.Counter(event.get("type", "") for event in events)
    for kind in set(history) | set(counts):
        seconds = history[kind]
        usual = [count for second, count in seconds.items() if epoch - WINDOW <= second < epoch]
        seconds[epoch] = counts[kind]
        while len(seconds) > 2 * WINDOW:
            seconds.popitem(last=False)
        if len(usual) < LEAST:
            continue
        middle = statistics.median(usual)
        if abs(counts[kind] - middle) > FAR * max(middle, 1) ** 0.5:
            yield {"timestamp": epoch, "type": "ANOMALY", "of": kind, "count": counts[kind],
                   "usual": middle}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # noqa: N802 (named by http.server)
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)
        body = self.rfile.read(int(self.headers["Content-Length"]))
        found = []
        if "late" not in query and "replay" not in query:
            events = [json.loads(line) for line in body.splitlines()]
            found = list(look(int(query["epoch"][0]), events))
        answer = "".join(json.dumps(one) + "\n" for one in found).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_: Any) -> None:  # one line a second is too much
        pass


if __name__ == "__main__":
    http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
