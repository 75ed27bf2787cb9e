#!/usr/bin/env python3
"""The CPU time of each interface, against the bare steps that its job needs.

    tests/bench/floors.py [--events 600000] [--chunks 300,3000] [--only NAME...]

Needs the build target bare_steps. One node without column files stores generated logs of a CDN,
with so many events in each second's chunk. A figure is the CPU time of the node and of Carillon's
own client, without the start of that client. The floor of a Python interface includes the module
json. `--file` takes your own NDJSON instead, and replaces its `timestamp` and `type`.
"""

import argparse
import contextlib
import dataclasses
import functools
import gzip
import http.server
import itertools
import json
import os
import random
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from harness import debian_python  # noqa: F401
from harness import process, programs, waiting
from harness.collector import Collector
from harness.node import Node
from nodes import come_to_rest, cpu_seconds

import carillon
import zstandard

# Runs an interface once, and returns the CPU seconds of Carillon's client.
Work = Callable[[], float]


def generated_events() -> Iterator[dict[str, Any]]:
    source = random.Random(20270109)
    paths = [f"/{source.choice(['img', 'video', 'api/v2', 'static'])}/{source.getrandbits(40):x}"
             for _ in range(20_000)]
    agents = [f"Player/{major}.{minor} ({system})" for major in range(3, 9) for minor in range(12)
              for system in ("Android 14", "iOS 18.2", "Tizen 7", "Windows NT 10.0")]
    while True:
        yield {"request": f"{source.getrandbits(96):024x}", "edge": f"pop{source.randrange(40)}",
               "client": {"ip": f"10.{source.randrange(256)}.{source.randrange(256)}.7",
                          "agent": source.choice(agents), "asn": source.randrange(64512, 64900)},
               "path": paths[int(source.paretovariate(0.4)) % len(paths)],
               "status": source.choices([200, 206, 304, 404, 503], [60, 20, 12, 7, 1])[0],
               "cache": source.choice(["hit", "hit", "hit", "miss"]),
               "bytes": int(source.lognormvariate(10, 2)), "ms": round(source.expovariate(0.05), 1)}


def events_of_file(path: str) -> Iterator[dict[str, Any]]:
    with open(path, encoding="utf-8") as file:
        yield from map(json.loads, file)


def cpu_of_child(*command: object) -> float:
    child = process.spawn(*command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(child.pid, 0)
    assert status == 0, command
    return usage.ru_utime + usage.ru_stime


def own_cpu(work: Callable[[], object]) -> float:
    before = time.process_time()
    work()
    return time.process_time() - before


class HookProgram(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    events = 0

    def do_POST(self) -> None:  # noqa: N802 (named by http.server)
        HookProgram.events += self.rfile.read(int(self.headers["Content-Length"])).count(b"\n")
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


@dataclasses.dataclass
class Interfaces:
    """The readers use the bucket `zstd`, which the first row fills."""

    node: Node
    root: str
    first: int
    seconds: list[bytes]

    @functools.cached_property
    def lines(self) -> list[bytes]:
        return [line for second in self.seconds for line in second.splitlines()]

    @property
    def limit(self) -> int:
        return self.first + len(self.seconds)

    def put(self, bucket: str, encode: Callable[[bytes], bytes]) -> float:
        with self.node.client() as client:
            for epoch, lines in enumerate(self.seconds, self.first):
                answer = client.request("PUT", f"/v1/writers/edge/{epoch}", encode(lines),
                                        bucket=bucket)
                assert answer.status == 200, answer
        return 0

    def post(self) -> float:
        with self.node.client() as client:
            for lines in self.seconds:
                assert client.request("POST", "/v1/events", lines, bucket="post").status == 200
        return 0

    def collect(self) -> float:
        with Collector(f"{self.root}/spool", self.node.grpc, "--open", "demo") as collector:
            before = cpu_seconds(collector)
            with collector.client() as client:
                for lines in self.seconds:
                    assert client.request("POST", "/v1/events", lines).status == 200
            collector.await_metric("events_committed_total", len(self.lines))
            return cpu_seconds(collector) - before

    def get(self, **query: object) -> float:
        with self.node.client() as client:
            answer = client.request("GET", "/v1/events", headers={"Accept-Encoding": "zstd"},
                                    bucket="zstd", from_=self.first, to=self.limit, **query)
            assert answer.status == 200, answer
        return 0

    def command(self, *words: object, bucket: str = "zstd", has_range: bool = True) -> float:
        start = (programs.CLI, "--endpoint", self.node.grpc, "--bucket", bucket)
        seconds = ("--from", self.first, "--to", self.limit) if has_range else ()
        return cpu_of_child(*start, *words, *seconds) - cpu_of_child(*start, "bucket", "list")

    def consume(self) -> float:
        child = process.spawn(programs.CLI, "--endpoint", self.node.grpc, "--bucket", "zstd",
                              "consume", "all", "--from", self.first, stdout=subprocess.PIPE)
        assert child.stdout and sum(1 for _ in zip(self.lines, child.stdout)) == len(self.lines)
        cost = process.cpu_seconds(child.pid)
        process.end(child, signal.SIGTERM)
        return cost - cpu_of_child(programs.CLI, "--endpoint", self.node.grpc, "bucket", "list")

    def hook(self) -> float:
        HookProgram.events = 0
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), HookProgram) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.node.output("hook", "create", "all", f"http://127.0.0.1:{server.server_port}/",
                             "--events", "--bucket", "zstd", "--since", self.first)
            waiting.wait_until(lambda: HookProgram.events >= len(self.lines), "the hook ends", 600)
            self.node.output("hook", "remove", "all")
            server.shutdown()
        return 0

    def write_in_python(self) -> float:
        events = list(map(json.loads, self.lines))

        def write() -> None:
            with carillon.Client(self.node.grpc) as client, client.writer("python") as writer:
                for event in events:
                    writer.write(event)
        return own_cpu(write)

    def read_in_python(self, method: str) -> float:
        with carillon.Client(self.node.grpc) as client:
            items = getattr(client, method)(self.first, self.limit, bucket="zstd")
            return own_cpu(lambda: sum(1 for _ in items))

    def rows(self) -> dict[str, tuple[str, Work]]:
        """The steps of each interface's floor, and its work."""
        call, root = functools.partial, self.root
        store, read = "parse compress store", "send_frames decompress"
        return {
            "PUT, zstd": ("send_frames decompress parse store",
                          call(self.put, "zstd", zstandard.ZstdCompressor(1).compress)),
            "PUT, plain": (f"send_lines {store}", call(self.put, "plain", bytes)),
            "PUT, gzip": (f"{read} {store}",
                          call(self.put, "gzip", call(gzip.compress, compresslevel=1))),
            "POST": (f"send_lines {store}", self.post),
            "collector": (f"send_lines store send_frames {store}", self.collect),
            "load": (f"send_frames {store}", call(self.command, "load", f"{root}/events.ndjson",
                                                  bucket="load", has_range=False)),
            "Python write": ("dumps compress send_frames store", self.write_in_python),
            "range, compress=1": ("send_frames", call(self.get, compress=1)),
            "complete=1&compress=1": ("send_frames", call(self.get, complete=1, compress=1)),
            "complete=1": ("decompress send_lines", call(self.get, complete=1)),
            "range": ("decompress send_lines", self.get),
            "range, with=key": ("decompress send_lines", call(self.get, with_="key")),
            "range, where": ("decompress parse", call(self.get, where="status = 503")),
            "read": (read, call(self.command, "read")),
            "tail --complete": (read, call(self.command, "tail", "--complete")),
            "consume": (read, self.consume),
            "hook": ("decompress send_lines", self.hook),
            "Python read": (f"{read} loads", call(self.read_in_python, "read")),
            "Python follow_seconds": (f"{read} loads", call(self.read_in_python, "follow_seconds")),
            "export, zstd": ("send_frames store", call(self.command, "export", f"{root}/zstd")),
            "export, table": (f"{read} {store}",
                              call(self.command, "export", f"{root}/table", "--table")),
            "backup": ("send_frames store",
                       call(self.command, "backup", f"{root}/backup", "--once", has_range=False)),
            "restore": ("send_frames store", call(self.command, "restore", f"{root}/backup",
                                                  "--into", "restored", has_range=False)),
            "delete 7 %": (f"decompress {store}",
                           call(self.command, "delete", "--where", "status = 404", "--yes"))}


def measure_floors(interfaces: Interfaces, events_of_chunk: int) -> dict[str, float]:
    path, lines = f"{interfaces.root}/events.ndjson", interfaces.lines
    with open(path, "wb") as file:
        file.writelines(interfaces.seconds)
    floors: dict[str, float] = json.loads(subprocess.check_output(
        [f"{programs.BINARIES}/bare_steps", path, str(events_of_chunk)]))
    texts = [line.decode() for line in lines[:50_000]]
    events = list(map(json.loads, texts))
    floors["loads"] = own_cpu(lambda: sum(1 for _ in map(json.loads, texts))) / len(texts) * 1e9
    floors["dumps"] = own_cpu(lambda: sum(1 for _ in map(json.dumps, events))) / len(texts) * 1e9
    return floors


def measure(events: Iterator[dict[str, Any]], events_of_chunk: int,
            only: list[str]) -> Iterator[tuple[str, float, float]]:
    """Yields the name of each interface, its nanoseconds for an event, and its floor."""
    chunks = list(iter(lambda: list(itertools.islice(events, events_of_chunk)), []))
    first = int(time.time()) - len(chunks) - 60
    seconds = ["".join(json.dumps({**event, "timestamp": epoch, "type": "cdn"},
                                  separators=(",", ":")) + "\n" for event in chunk).encode()
               for epoch, chunk in enumerate(chunks, first)]
    del chunks
    with contextlib.ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
        node = stack.enter_context(Node(f"{root}/node", "columns_percent = 0\n"))
        for bucket in ("zstd", "plain", "gzip", "post", "load", "python"):
            node.output("bucket", "create", bucket)
        interfaces = Interfaces(node, root, first, seconds)
        floors = measure_floors(interfaces, events_of_chunk)
        for number, (name, (steps, work)) in enumerate(interfaces.rows().items()):
            if number > 0 and only and not any(word in name for word in only):
                continue
            come_to_rest(node, seconds=1)
            before = cpu_seconds(node)
            cost = work() + cpu_seconds(node) - before
            floor = sum(floors[step] for step in steps.split())
            yield name, cost / len(interfaces.lines) * 1e9, floor


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--events", type=int, default=600_000)
    parser.add_argument("--chunks", default="300,3000", help="events in a chunk, for each run")
    parser.add_argument("--file")
    parser.add_argument("--only", nargs="*", default=[], help="parts of the rows' names")
    options = parser.parse_args()
    for size in map(int, options.chunks.split(",")):
        print(f"{f'{size} events a chunk':24} ns an event   floor   ratio")
        events = events_of_file(options.file) if options.file else generated_events()
        for name, cost, floor in measure(itertools.islice(events, options.events), size,
                                         options.only):
            print(f"{name:24} {cost:11.0f} {floor:7.0f} {cost / floor:7.1f}", flush=True)


if __name__ == "__main__":
    main()
