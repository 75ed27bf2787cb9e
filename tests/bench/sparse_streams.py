#!/usr/bin/env python3
"""Streams of a few events a second through a real collector to a real node: bytes stored an event
with dictionaries and without, what the collector's packing costs, and what idle streams cost it.

    CARILLON_BIN=build/release/bin tests/bench/sparse_streams.py FILE... [--a-second 1,3,10]
        [--events 10000] [--idle 10000] [--busy 100] [--dir /var/tmp]

FILE: an event a line, or an array of them; lines that are no JSON object become {"line": ...}. Line n becomes an event of
second n // A_SECOND; files with fewer lines are taken whole. They are sent some at a time, each time
when the ones before are stored: what is packed before there is a dictionary counts in. Everything runs on loopback, under a
temporary directory of --dir, and is stopped in the end.
"""

import argparse
import json
import os
import sys
import tempfile
import time

from harness.collector import Collector
from harness.node import Node

A_REQUEST = 250
MAX_BODY = 700_000
BUSY_EVENTS = 1000


def ask(server, method, path, body=None):
    with server.client() as client:
        answer = client.request(method, path, body)
    if answer.status not in (200, 201):
        raise SystemExit(f"{method} {path}: {answer}")
    return answer.body


def events_of(path, most):
    events = []
    with open(path, encoding="utf-8", errors="replace") as file:
        for line in file:
            try:
                event = json.loads(line)
            except ValueError:
                event = None
            found = event if isinstance(event, list) else [event]
            for one in found:
                if not isinstance(one, dict):
                    one = {"line": line.rstrip("\n")}
                for name in ("timestamp", "type", "subtype", "id", "time"):
                    one.pop(name, None)  # not ours: an id would be de-duplicated
                events.append(one)
    return events[:most]


class Ring:
    def __init__(self, root, node):
        self.root = root
        self.node = node

    def collector(self, bucket, dictionaries):
        ask(self.node, "PUT", f"/v1/buckets/{bucket}", "{}")
        config = os.path.join(self.root, bucket + ".toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write(f"dictionaries = {dictionaries}\nopen = 'acme'\nlateness_ms = 0\n"
                       f"[tenants.acme]\nbucket = '{bucket}'\n")
        return Collector(os.path.join(self.root, bucket), self.node.grpc, "--config", config)

    def stored(self, bucket, from_, to):
        total = 0
        while from_ is not None:
            page = json.loads(ask(self.node, "GET",
                                  f"/v1/seconds?bucket={bucket}&from={from_}&to={to}"))
            total += sum(second["value_bytes"] for second in page["seconds"])
            from_ = page["next_from"]
        return total


def post(collector, events, at_once=A_REQUEST):
    before = collector.metric("events_committed_total")
    texts = [json.dumps(event, separators=(",", ":")) for event in events]
    at = 0
    while at < len(texts):
        count = at_once
        while count > 1 and sum(map(len, texts[at:at + count])) > MAX_BODY:
            count //= 2
        ask(collector, "POST", "/v1/events", "\n".join(texts[at:at + count]))
        at = min(at + count, len(texts))
        collector.await_metric("events_committed_total", before + at)


def measure_file(ring, path, a_second, most):
    events = events_of(path, most)
    seconds = (len(events) + a_second - 1) // a_second
    first = int(time.time()) - seconds - 60
    for number, event in enumerate(events):
        event.update(timestamp=first + number // a_second, type="T")
    raw = sum(len(json.dumps(event, separators=(",", ":"))) + 1 for event in events)
    result = {"file": os.path.basename(path), "events": len(events), "a_second": a_second,
              "raw_bytes": raw // len(events)}
    for mode in ("false", "true"):
        bucket = f"{os.path.basename(path).partition('.')[0]}-{a_second}-{mode}".replace("_", "-")
        collector = ring.collector(bucket, mode)
        post(collector, events)
        result["off" if mode == "false" else "on"] = {
            "stored_bytes": round(ring.stored(bucket, first, first + seconds) / len(events), 1),
            "cpu_us": round(collector.cpu_seconds() * 1e6 / len(events), 1),
            "chunks_with": int(collector.metric("dictionary_chunks_total"))}
        collector.stop()
    return result


def measure_memory(ring, streams, events):
    """So many events of each, one a second."""
    first = int(time.time()) - 100_000
    result = {"streams": streams, "events_of_each": events}
    for mode in ("false", "true"):
        collector = ring.collector(f"memory-{streams}-{events}-{mode}", mode)
        post(collector, [{"timestamp": first + n, "type": f"T{i}", "page": f"/{i}/{n * 7919 % 100_003}",
                        "text": "a word or two that is the same in each of them, " * 3}
                       for n in range(events) for i in range(streams)], 2000)
        result["off" if mode == "false" else "on"] = {
            "resident_mib": round(collector.metric("resident_bytes") / 2**20, 1),
            "dictionaries": int(collector.metric("dictionaries"))}
        collector.stop()
    return result


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("files", nargs="*")
    parser.add_argument("--a-second", default="1,3,10")
    parser.add_argument("--events", type=int, default=10_000)
    parser.add_argument("--idle", type=int, default=10_000, help="streams of one event ever")
    parser.add_argument("--busy", type=int, default=100, help="streams that go on")
    parser.add_argument("--dir", default="/var/tmp")
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory(prefix="carillon-sparse-", dir=options.dir) as root,
          Node(os.path.join(root, "data")) as node):
        ring = Ring(root, node)
        for path in map(os.path.abspath, options.files):
            for a_second in map(int, options.a_second.split(",")):
                print(json.dumps(measure_file(ring, path, a_second, options.events)), flush=True)
        for streams, events in ((options.idle, 1), (options.busy, BUSY_EVENTS)):
            if streams:
                print(json.dumps(measure_memory(ring, streams, events)), flush=True)


if __name__ == "__main__":
    sys.exit(main())
