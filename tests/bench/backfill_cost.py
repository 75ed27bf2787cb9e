#!/usr/bin/env python3
"""What a backfill of one event a second costs three nodes, and the live seconds beside it.

    tests/bench/backfill_cost.py [--seconds 30000] [--live-seconds 20]

Loads so many seconds, and ten times as many, each into a new cluster with the default
configuration. The figures end with the load, before most column files are built. Then
`carillon bench second` and `bench tail` run alone, beside one load after another, beside a load
whose input comes slowly, and beside programs that only keep all cores busy.
"""

import argparse
import contextlib
import itertools
import json
import os
import tempfile
import threading
import time
from typing import Iterator

from harness import process
from harness.node import Node, commit_ring, start_member
from harness.programs import CLI

LIVE = {"20 MB of a second are committed": ["second", "--rate", "2", "--connections", "4"],
        "a committed second is read": ["tail", "--rate", "10"]}

PACED_SECONDS_PER_SECOND = 500


@contextlib.contextmanager
def three_nodes() -> Iterator[list[Node]]:
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root, contextlib.ExitStack() as stack:
        nodes: list[Node] = []
        for _ in range(3):
            stack.enter_context(start_member(root, nodes))
        commit_ring(nodes)
        yield nodes


def write_events(path: str, seconds: int) -> None:
    first = int(time.time()) - 7200 - seconds
    with open(path, "w", encoding="utf-8") as file:
        for n in range(seconds):
            print(json.dumps({"timestamp": first + n, "type": "WEB", "path": f"/item/{n % 977}",
                              "status": 200, "ms": n * 7919 % 900, "n": n}), file=file)


def start_load(node: Node, path: str) -> process.Process:
    bucket = f"b{time.monotonic_ns()}"
    node.output("bucket", "create", bucket, "--ttl", "forever")
    return process.Process([CLI, "--endpoint", node.grpc, "--bucket", bucket, "load", path],
                           f"{path}.log")


def paced(path: str) -> str:
    """Returns a pipe that gives the lines of a file once, slowly, so that the cores have room."""
    pipe = f"{path}.{time.monotonic_ns()}.ndjson"
    os.mkfifo(pipe)

    def feed() -> None:
        with open(path, "rb") as lines, contextlib.suppress(BrokenPipeError), \
                open(pipe, "wb", buffering=0) as out:
            while some := b"".join(itertools.islice(lines, PACED_SECONDS_PER_SECOND // 10)):
                out.write(some)
                time.sleep(0.1)

    threading.Thread(target=feed, daemon=True).start()
    return pipe


def measure_load(path: str, seconds: int) -> None:
    write_events(path, seconds)
    with three_nodes() as nodes:
        before, began = sum(node.cpu_seconds() for node in nodes), time.monotonic()
        load = start_load(nodes[0], path)
        _, status, usage = os.wait4(load.process.pid, 0)
        assert status == 0, load.log()
        took = time.monotonic() - began
        cpu = sum(node.cpu_seconds() for node in nodes) - before
        peak = max(process.peak_bytes(node.process.pid) for node in nodes) / 1e6
    print(f"{seconds} seconds: {took:.1f} s; load {usage.ru_utime + usage.ru_stime:.1f} CPU s, "
          f"{usage.ru_maxrss / 1000:.0f} MB; nodes {cpu:.1f} CPU s, at most {peak:.0f} MB")


def live_p99(node: Node, command: list[str], folder: str, backfill: str = "") -> float:
    with process.Process([CLI, "--endpoint", node.grpc, "--format", "json", "bench", *command],
                         f"{folder}/{time.monotonic_ns()}.log") as bench:
        while backfill and bench.process.poll() is None:
            with start_load(node, backfill) as load:
                while load.process.poll() is None and bench.process.poll() is None:
                    time.sleep(0.05)
        assert bench.process.wait() == 0, bench.log()
        return float(json.loads(bench.log().splitlines()[-1])["latency_ms"]["p99"])


def measure_live(name: str, command: list[str], folder: str, backfill: str) -> None:
    with three_nodes() as nodes:
        alone = live_p99(nodes[0], command, folder)
        with contextlib.ExitStack() as stack:
            for _ in os.sched_getaffinity(0):
                stack.enter_context(process.Process(["sha256sum", "/dev/zero"], f"{folder}/busy"))
            busy = live_p99(nodes[0], command, folder)
        with start_load(nodes[0], paced(backfill)) as load:
            # A load keeps some thousand seconds open before it stores the first.
            while load.process.poll() is None and load.cpu_seconds() < 0.2:
                time.sleep(0.1)
            slow = live_p99(nodes[0], command, folder)
            assert load.process.poll() is None, load.log()
        beside = live_p99(nodes[0], command, folder, backfill)
    print(f"p99 until {name}: {alone:.1f} ms alone, {beside:.1f} ms beside a backfill, "
          f"{slow:.1f} ms beside a slow one, {busy:.1f} ms on busy cores")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=int, default=30_000)
    parser.add_argument("--live-seconds", type=int, default=20)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        path = f"{folder}/events.ndjson"
        measure_load(path, options.seconds)
        measure_load(path, options.seconds * 10)
        for name, command in LIVE.items() if options.live_seconds else ():
            measure_live(name, [*command, "--seconds", str(options.live_seconds)], folder, path)


if __name__ == "__main__":
    main()
