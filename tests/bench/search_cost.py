#!/usr/bin/env python3
"""What searches in application logs cost Carillon, and VictoriaLogs beside it.

    tests/bench/search_cost.py [--victoria PROGRAM] [--events 5000000] [--hours 24] [--nodes 3]
                               [--cold]

Each engine gets the same generated events by HTTP, and finishes its background work. Each search
then runs with three values, so that no cache of results answers it. The table has the median CPU
time of the servers, and marks the searches whose answers differ. Carillon gets the SQL of the
dashboard. --cold drops the engines' files from the page cache before each search.
"""

import argparse
import contextlib
import functools
import glob
import json
import os
import random
import statistics
import tempfile
import time
import urllib.parse
from typing import Callable, Iterator

from harness import http_client, ports, process, waiting
from harness.node import Node, commit_ring, start_member
from nodes import come_to_rest, cpu_seconds, metric

NOUNS = "order cart invoice shipment coupon review product address refund parcel".split()
SERVICES = "gateway catalog checkout search identity payments inventory pricing".split()
MESSAGES = [  # with their level and weight
    ("INFO", 30, "loaded {noun} {number} for customer {user}"),
    ("INFO", 25, "GET /api/v2/{noun}s/{number} answered after {ms} ms"),
    ("INFO", 15, "published {noun}.changed at offset {number}"),
    ("INFO", 5, "calling the {noun} service, traceparent 00-{trace}-{span}-01"),
    ("DEBUG", 15, '{noun} payload: {{"id":{number},"qty":2}}'),
    ("WARN", 3, "call failed (connection reset by peer), retrying in {ms} ms"),
    ("WARN", 2, "payment for {noun} {number} was declined"),
    ("WARN", 2, "client {user} is throttled"),
    ("ERROR", 1, "could not save {noun} {number}\n\tat com.example.{noun}.Store.save(Store.java)")]
RARE = ["OutOfMemoryError", "deadlock", "quarantined"]
STRINGS = ["_msg", "level", "service", "pod", "logger", "trace_id", "span_id", "user_id",
           "http.route"]


class Logs:
    """Writes the events to `path`, and keeps some of their ids."""

    def __init__(self, path: str, events: int, hours: int) -> None:
        self.path, self.events = path, events
        self.end = int(time.time()) // 3600 * 3600 - 3600
        self.first = self.end - hours * 3600
        self.traces: list[str] = []
        self.users: list[str] = []
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(json.dumps(one, separators=(",", ":")) + "\n" for one in self.make())

    def make(self) -> Iterator[dict[str, object]]:
        some = random.Random(1)
        weights = [weight for _, weight, _ in MESSAGES]
        for n in range(self.events):
            if n % 5 == 0:
                trace, user = f"{some.getrandbits(128):032x}", f"u{some.randrange(40_000):08}"
            if n % (self.events // 4) == self.events // 8:
                self.traces.append(trace)
                self.users.append(user)
            level, _, form = some.choices(MESSAGES, weights)[0]
            if n % 30_000 == 77:
                level, form = "ERROR", RARE[n // 30_000 % 3] + " in {noun} {number}"
            noun, service = some.choice(NOUNS), some.choice(SERVICES)
            span, ms = f"{some.getrandbits(64):016x}", round(some.lognormvariate(2.6, 1.1), 1)
            second, milli = divmod((self.end - self.first) * 1000 * n // self.events, 1000)
            stamp = time.strftime("%FT%T", time.gmtime(self.first + second))
            yield {"timestamp": f"{stamp}.{milli:03}Z", "level": level, "service": service,
                   "pod": f"{service}-5f7c9d-{some.randrange(4)}",
                   "logger": f"com.example.{service}.{noun}.{noun.title()}Service",
                   "message": form.format(noun=noun, number=some.randrange(10**7), user=user, ms=ms,
                                          trace=trace, span=span),
                   "trace_id": trace, "span_id": span, "user_id": user,
                   "http": {"route": f"/api/v2/{noun}s/{{id}}", "duration_ms": ms}}


def post(address: str, path: str, body: bytes | str, content_type: str) -> bytes:
    with http_client.HttpClient(http_client.connect(address)) as client:
        answer = client.request("POST", path, body, {"Content-Type": content_type})
    assert answer.status < 300, answer
    return bytes(answer.body)


class Carillon:
    insert_path = "/v1/events"

    def __init__(self, stack: contextlib.ExitStack, root: str, logs: Logs, count: int) -> None:
        self.logs, self.root = logs, root
        self.servers: list[Node] = []
        for _ in range(count):
            stack.enter_context(start_member(root, self.servers, "ballast_mib = 0\n"))
        if count > 1:
            commit_ring(self.servers)
        self.address = self.servers[0].http

    def is_behind(self) -> bool:
        return any(metric(node, "column_lag_seconds") > 0 for node in self.servers)

    def rows(self, select: str, rest: str) -> list[list[int]]:
        sql = (f"SELECT {select} FROM events WHERE epoch >= {self.logs.first} "
               f"AND epoch < {self.logs.end} AND {rest}")
        answer = post(self.address, "/v1/query", json.dumps({"sql": sql}), "application/json")
        return list(json.loads(answer)["rows"])

    def anywhere(self, text: str, is_word: bool = True) -> str:
        return f"event::text ILIKE '%{text}%'"

    def term(self, field: str, value: str) -> str:
        return f"any_element({field}, {field}::text = '{value}')"

    def newest(self, where: str) -> int:
        return len(self.rows("time, event", f"{where} ORDER BY time DESC, random() DESC LIMIT 100"))

    def by_level(self, where: str) -> int:
        rows = self.rows("epoch - epoch % 600, level, count(*)", f"{where} GROUP BY 1, 2")
        return sum(row[2] for row in rows)


class Victoria:
    """It matches whole words. Version 1.26 must be told each field of strings."""
    insert_path = "/insert/jsonline?_msg_field=message&_time_field=timestamp&_stream_fields=pod"

    def __init__(self, stack: contextlib.ExitStack, root: str, logs: Logs, program: str) -> None:
        self.logs, self.root, port = logs, root, ports.free_port()
        self.address = f"127.0.0.1:{port}"
        self.servers = [stack.enter_context(process.Process(
            [program, f"-httpListenAddr={self.address}", f"-storageDataPath={root}/data",
             "-retentionPeriod=1y", "-search.maxQueryDuration=400s"], f"{root}/log"))]
        waiting.wait_until(lambda: ports.is_listening(port), "VictoriaLogs listens")

    def is_behind(self) -> bool:
        return False

    def rows(self, query: str, **more: int) -> list[dict[str, str]]:
        form = urllib.parse.urlencode(
            {"query": query, "start": self.logs.first, "end": self.logs.end, **more})
        lines = post(self.address, "/select/logsql/query", form,
                     "application/x-www-form-urlencoded")
        return [json.loads(line) for line in lines.splitlines()]

    def anywhere(self, text: str, is_word: bool = True) -> str:
        sign = "" if is_word else "~"
        return "(" + " OR ".join(f'"{field}":{sign}"{text}"' for field in STRINGS) + ")"

    def term(self, field: str, value: str) -> str:
        return f'"{field}":="{value}"'

    def newest(self, where: str) -> int:
        return len(self.rows(where, limit=100))

    def by_level(self, where: str) -> int:
        rows = self.rows(f"{where} | stats by (_time:600s, level) count() n")
        return sum(int(row["n"]) for row in rows)


Engine = Carillon | Victoria


def searches(engine: Engine) -> dict[str, tuple[list[str], Callable[[str], int]]]:
    """By name: the values, and a function that returns the number of matches of one."""
    def newest(text: str, is_word: bool = True) -> int:
        return engine.newest(engine.anywhere(text, is_word))

    traces, common = engine.logs.traces[:3], ["retrying", "declined", "throttled"]
    return {
        "a trace id anywhere": (traces, newest),
        "trace_id:ID": (traces, lambda one: engine.newest(engine.term("trace_id", one))),
        "an absent word": (["ETXTBSY", "corrupted", "rollback"], newest),
        "a rare word": (RARE, newest),
        "part of a word": ([one[1:-1] for one in RARE], functools.partial(newest, is_word=False)),
        "a common word, the newest 100": (common, newest),
        "a common word, by level": (common, lambda one: engine.by_level(engine.anywhere(one)))}


def settled_cost(engine: Engine, work: Callable[[], object], rest: int = 7) -> float:
    """The CPU milliseconds of `work`, and of the background work that follows it."""
    before = cpu_seconds(*engine.servers)
    work()
    come_to_rest(*engine.servers, seconds=rest)
    while engine.is_behind():
        come_to_rest(*engine.servers, seconds=rest)
    return (cpu_seconds(*engine.servers) - before) * 1000


def load(engine: Engine) -> None:
    with open(engine.logs.path, "rb") as file:
        while body := file.read(1 << 20) + file.readline():
            post(engine.address, engine.insert_path, body, "application/x-ndjson")


def drop_from_page_cache(root: str) -> None:
    for path in filter(os.path.isfile, glob.glob(f"{root}/**", recursive=True)):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(engine: Engine, is_cold: bool) -> dict[str, tuple[float, list[int]]]:
    """By name: the CPU milliseconds, and the answers."""
    results: dict[str, tuple[float, list[int]]] = {
        "ingest": (settled_cost(engine, lambda: load(engine)), [])}
    for name, (values, search) in searches(engine).items():
        costs, answers = [], []
        for value in values:
            if is_cold:
                drop_from_page_cache(engine.root)
            before = cpu_seconds(*engine.servers)
            answers.append(search(value))
            costs.append((cpu_seconds(*engine.servers) - before) * 1000)
        results[name] = (statistics.median(costs), answers)
    if isinstance(engine, Carillon):
        logs, nodes = engine.logs, engine.servers
        size = sum(metric(node, "column_bytes") for node in nodes)
        print(f"Carillon's columns take {size / logs.events:.1f} bytes an event")
        erase = functools.partial(nodes[0].output, "delete", "--from", logs.first, "--to", logs.end,
                                  "--where", f"user_id = '{logs.users[0]}'", "--yes", seconds=3600)
        # A node waits 15 seconds before it rebuilds blocks.
        results["erasing a user, with the rebuild"] = (settled_cost(engine, erase, rest=25), [])
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--victoria", metavar="PROGRAM", help="the path of victoria-logs")
    parser.add_argument("--events", type=int, default=5_000_000)
    parser.add_argument("--hours", type=int, default=24)
    parser.add_argument("--nodes", type=int, default=1, help="of Carillon")
    parser.add_argument("--cold", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root:
        logs = Logs(f"{root}/logs.ndjson", options.events, options.hours)
        os.mkdir(f"{root}/carillon")
        os.mkdir(f"{root}/victoria")
        with contextlib.ExitStack() as stack:
            ours = measure(Carillon(stack, f"{root}/carillon", logs, options.nodes), options.cold)
        theirs = {}
        if options.victoria:
            with contextlib.ExitStack() as stack:
                peer = Victoria(stack, f"{root}/victoria", logs, options.victoria)
                theirs = measure(peer, options.cold)
    print(f"{'CPU ms':34}{'Carillon':>10}" + (f"{'VictoriaLogs':>14}  ratio" if theirs else ""))
    for name, (cost, answers) in ours.items():
        line = f"{name:34}{cost:10.1f}"
        if name in theirs:
            other, expected = theirs[name]
            line += f"{other:14.1f}{cost / other:7.2f}"
            line += "" if answers == expected else f"  DIFFERENT: {answers}, {expected}"
        print(line)


if __name__ == "__main__":
    main()
