#!/usr/bin/env python3
"""The CPU time that an event costs the collector, the agent, and `carillon load`, in this build
and in another one.

    tests/bench/ingest_cost.py OTHER_BIN [--runs 5] [--events 200000]

Both builds work at the same time, so that a busy machine slows them alike. They send to one node
of the other build, whose CPU time does not count.
"""

import argparse
import concurrent.futures
import json
import os
import statistics
import subprocess
import tempfile
import time
from typing import Callable

from harness import process, programs
from harness.collector import Collector
from harness.node import Node
from nodes import cpu_seconds

# Takes a directory of programs and an empty directory, and returns CPU seconds per event.
Way = Callable[[str, str], float]


def json_line(number: int) -> str:
    return json.dumps({
        "ts": round(time.time(), 3), "level": "info" if number % 50 else "error",
        "msg": "request completed", "host": f"web-{number % 97}.example", "status": 200,
        "path": f"/hotel/{number * 7919 % 50_000}", "request": f"{number * 2654435761:016x}",
        "agent": "Mozilla/5.0 (X11; Linux x86_64)", "tags": ["a", "search", f"v{number % 7}"]})


def text_line(number: int) -> str:
    return (f"{time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime())},{number % 1000:03} INFO "
            f"shop.orders: order {number * 7919 % 50_000} of web-{number % 97} is paid")


def posts(node: Node, requests: int, size: int) -> Way:
    def run(binaries: str, directory: str) -> float:
        body = "\n".join(json_line(number) for number in range(size))
        with Collector(f"{directory}/spool", node.grpc, "--open", "demo",
                       program=f"{binaries}/carillon-collector") as collector:
            before = cpu_seconds(collector)
            with collector.client() as client:
                for _ in range(requests):
                    client.request("POST", "/v1/events", body)
            collector.await_metric("events_committed_total", requests * size)
            return (cpu_seconds(collector) - before) / (requests * size)
    return run


def tail(node: Node, path: str, events: int, file_format: str) -> Way:
    def run(binaries: str, directory: str) -> float:
        with open(f"{directory}/agent.toml", "w", encoding="utf-8") as file:
            file.write(f'[[tail]]\npaths = ["{path}"]\nformat = "{file_format}"\n'
                       'start = "beginning"\n')
        with Collector(f"{directory}/spool", node.grpc, "--open", "demo", "--config", file.name,
                       program=f"{binaries}/carillon-collector") as collector:
            collector.await_metric("events_committed_total", events)
            return cpu_seconds(collector) / events
    return run


def load(node: Node, path: str, events: int) -> Way:
    def run(binaries: str, directory: str) -> float:
        bucket = os.path.basename(directory).replace("_", "0")
        node.output("bucket", "create", bucket)
        child = process.spawn(f"{binaries}/carillon", "load", "--bucket", bucket, path,
                              environment={"CARILLON_ENDPOINT": node.grpc},
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(child.pid, 0)
        assert status == 0, status
        return (usage.ru_utime + usage.ru_stime) / events
    return run


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("other")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--events", type=int, default=200_000)
    options = parser.parse_args()
    events = options.events
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root, \
            Node(f"{root}/node", "columns_percent = 0\n",
                 program=f"{options.other}/carillond") as node, \
            concurrent.futures.ThreadPoolExecutor(2) as pool:
        for name, line in (("events.ndjson", json_line), ("app.log", text_line)):
            with open(f"{root}/{name}", "w", encoding="utf-8") as file:
                file.writelines(line(number) + "\n" for number in range(events))
        ways = {"collector, 1 event a request": posts(node, events // 100, 1),
                "collector, 100 events a request": posts(node, events // 100, 100),
                "agent, JSON": tail(node, f"{root}/events.ndjson", events, "json"),
                "agent, text": tail(node, f"{root}/app.log", events, "line"),
                "load, JSON": load(node, f"{root}/events.ndjson", events),
                "load, text": load(node, f"{root}/app.log", events)}
        for name, way in ways.items():
            pairs = [list(pool.map(way, (programs.BINARIES, options.other),
                                   [tempfile.mkdtemp(dir=root) for _ in range(2)]))
                     for _ in range(options.runs)]
            ours, theirs = (statistics.median(costs) * 1e6 for costs in zip(*pairs))
            ratios = [this / other for this, other in pairs]
            print(f"{name}: {ours:.2f} CPU µs per event, other {theirs:.2f}; ratio "
                  f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
                  flush=True)


if __name__ == "__main__":
    main()
