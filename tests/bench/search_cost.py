#!/usr/bin/env python3
"""What searches in application logs cost Carillon, and VictoriaLogs beside it.

    tests/bench/search_cost.py [--victoria PROGRAM] [--earlier CARILLOND] [--events 5000000]
                               [--hours 24] [--nodes 3] [--only TEXT] [--live]

Each engine gets the same generated events by HTTP, and finishes its background work. Each search
then runs with three values, so that no cache of results answers it. The table has the median CPU
time of the servers, with the wall time in parentheses, and marks the searches whose answers differ.
Carillon gets the SQL of the dashboard. A cold search begins with none of the engine's files in the
page cache. With --live, 46 services have logged 200 events a second for 15 minutes, each under its
own type, and go on logging between the searches.
"""

import argparse
import contextlib
import dataclasses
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

from harness import http_client, ports, process, programs, waiting
from harness.node import Node, commit_ring, start_at_free_port, start_member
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
KEPT_IDS = 12  # three for each search of an id
LIVE_SECONDS, LIVE_RATE, LIVE_TYPES = 900, 200, 46
PAGE = 100  # rows
STRINGS = ["_msg", "level", "service", "pod", "logger", "trace_id", "span_id", "user_id",
           "http.route"]


class Logs:
    """Writes the events to `path`, and keeps some of their ids."""

    def __init__(self, path: str, events: int, hours: int, is_live: bool = False) -> None:
        self.path, self.is_live = path, is_live
        self.events = LIVE_SECONDS * LIVE_RATE if is_live else events
        self.end = int(time.time()) if is_live else int(time.time()) // 3600 * 3600 - 3600
        self.first = self.end - (LIVE_SECONDS if is_live else hours * 3600)
        self.traces: list[str] = []
        self.users: list[str] = []
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(self.make())

    def make(self) -> Iterator[str]:
        some = random.Random(1)
        forms = [(level, json.dumps(form)) for level, weight, form in MESSAGES
                 for _ in range(weight)]
        durations = [str(round(some.lognormvariate(2.6, 1.1), 1)) for _ in range(100_000)]
        stamp, stamped = "", -1
        for n in range(self.events):
            if n % 5 == 0:
                trace, user = f"{some.getrandbits(128):032x}", f"u{some.randrange(40_000):08}"
            if n % (self.events // KEPT_IDS) == self.events // KEPT_IDS // 2:
                self.traces.append(trace)
                self.users.append(user)
            bits = some.getrandbits(160)
            level, form = forms[(bits >> 136 & 0x3fffff) % len(forms)]
            if n % 30_000 == 77:
                level, form = "ERROR", f'"{RARE[n // 30_000 % 3]} in {{noun}} {{number}}"'
            noun = NOUNS[(bits >> 120 & 0xffff) % len(NOUNS)]
            service = SERVICES[(bits >> 112 & 0xff) % len(SERVICES)]
            span, ms = f"{bits & 2**64 - 1:016x}", durations[(bits >> 88 & 0xffffff) % 100_000]
            message = form.format(noun=noun, number=(bits >> 64 & 0xffffff) % 10**7, user=user,
                                  ms=ms, trace=trace, span=span)
            second, milli = divmod((self.end - self.first) * 1000 * n // self.events, 1000)
            if second != stamped:
                stamp, stamped = time.strftime("%FT%T", time.gmtime(self.first + second)), second
            typed = f'"type":"service{bits % LIVE_TYPES}",' if self.is_live else ""
            yield (f'{{"timestamp":"{stamp}.{milli:03}Z",{typed}"level":"{level}",'
                   f'"service":"{service}",'
                   f'"pod":"{service}-5f7c9d-{bits >> 158}",'
                   f'"logger":"com.example.{service}.{noun}.{noun.title()}Service",'
                   f'"message":{message},"trace_id":"{trace}","span_id":"{span}",'
                   f'"user_id":"{user}",'
                   f'"http":{{"route":"/api/v2/{noun}s/{{id}}","duration_ms":{ms}}}}}\n')


def post(address: str, path: str, body: bytes | str, content_type: str) -> bytes:
    with http_client.HttpClient(http_client.connect(address)) as client:
        answer = client.request("POST", path, body, {"Content-Type": content_type})
    assert answer.status < 300, answer
    return bytes(answer.body)


class Carillon:
    insert_path = "/v1/events"

    def __init__(self, stack: contextlib.ExitStack, root: str, logs: Logs, count: int,
                 program: str = programs.DAEMON) -> None:
        self.logs, self.root = logs, root
        self.servers: list[Node] = []
        start = functools.partial(start_at_free_port, program=program)
        for _ in range(count):
            stack.enter_context(start_member(root, self.servers, "ballast_mib = 0\n", start))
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
        order = f"ORDER BY time DESC, random() DESC LIMIT {PAGE}"
        return len(self.rows("time, event", f"{where} {order}"))

    def by_level(self, where: str) -> int:
        rows = self.rows("epoch - epoch % 600, _level, count(*)", f"{where} GROUP BY 1, 2")
        return sum(row[2] for row in rows)

    def page(self, where: str) -> int:
        """The page Search computes its chart from the list if that has all matches."""
        listed = self.newest(where)
        return listed if listed < PAGE else self.by_level(where)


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
        return len(self.rows(where, limit=PAGE))

    def by_level(self, where: str) -> int:
        rows = self.rows(f"{where} | stats by (_time:600s, level) count() n")
        return sum(int(row["n"]) for row in rows)

    def page(self, where: str) -> int:
        """Its own page asks for a list and a chart."""
        self.newest(where)
        return self.by_level(where)


Engine = Carillon | Victoria
NEWEST, COLD = "a common word, the newest 100", "a trace id anywhere, cold"
FIRST_LEVELS = "the first chart by level, once"
ERASURE = "erasing a user, with the rebuild"


@dataclasses.dataclass
class Figure:
    value: float  # CPU milliseconds, or bytes
    wall_ms: float | None = None
    answers: list[int] | None = None

    def __str__(self) -> str:
        return f"{self.value:.1f}" + ("" if self.wall_ms is None else f" ({self.wall_ms:.0f})")


def searches(engine: Engine) -> dict[str, tuple[list[str], Callable[[str], int]]]:
    """By name: the values, and a function that returns the number of matches of one."""
    def newest(text: str, is_word: bool = True) -> int:
        return engine.newest(engine.anywhere(text, is_word))

    def page(text: str) -> int:
        return engine.page(engine.anywhere(text))

    traces, common = engine.logs.traces, ["retrying", "declined", "throttled"]
    return {
        "a trace id anywhere": (traces[0::4], newest),
        "trace_id:ID": (traces[1::4], lambda one: engine.newest(engine.term("trace_id", one))),
        "an absent word": (["ETXTBSY", "corrupted", "rollback"], newest),
        "a number of eight digits": (["48151623", "31415926", "27182818"], newest),
        "a rare word": (RARE, newest),
        "part of a word": ([one[1:-1] for one in RARE], functools.partial(newest, is_word=False)),
        NEWEST: (common, newest),
        "a common word, by level": (common, lambda one: engine.by_level(engine.anywhere(one))),
        "the page for a trace id": (traces[2::4], page),
        "the page for a common word": (["peer", "client", "save"], page),
        COLD: (traces[3::4], newest)}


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


def files_in(root: str) -> Iterator[str]:
    return filter(os.path.isfile, glob.glob(f"{root}/**", recursive=True))


def disk_bytes(root: str) -> int:
    total = 0
    for path in files_in(root):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


def drop_from_page_cache(root: str) -> None:
    for path in files_in(root):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(engine: Engine, is_wanted: Callable[[str], bool]) -> dict[str, Figure]:
    figures = {"ingest": Figure(settled_cost(engine, lambda: load(engine)))}
    if is_wanted(FIRST_LEVELS):
        for name, word in ((FIRST_LEVELS, "published"), ("the second chart by level", "payload")):
            before = cpu_seconds(*engine.servers)
            engine.by_level(engine.anywhere(word))
            figures[name] = Figure((cpu_seconds(*engine.servers) - before) * 1000)
    for name, (values, search) in searches(engine).items():
        if not is_wanted(name):
            continue
        costs, walls, answers = [], [], []
        for value in values:
            if name == COLD:
                drop_from_page_cache(engine.root)
            before, began = cpu_seconds(*engine.servers), time.monotonic()
            answers.append(search(value))
            walls.append((time.monotonic() - began) * 1000)
            costs.append((cpu_seconds(*engine.servers) - before) * 1000)
        figures[name] = Figure(statistics.median(costs), statistics.median(walls), answers)
    figures["bytes on disk, an event"] = Figure(disk_bytes(engine.root) / engine.logs.events)
    if isinstance(engine, Carillon):
        logs, nodes = engine.logs, engine.servers
        size = sum(metric(node, "column_bytes") for node in nodes)
        figures["bytes of columns, an event"] = Figure(size / logs.events)
        erase = functools.partial(nodes[0].output, "delete", "--from", logs.first, "--to", logs.end,
                                  "--where", f"user_id = '{logs.users[0]}'", "--yes", seconds=3600)
        if is_wanted(ERASURE):  # a node waits 15 seconds before it rebuilds blocks
            figures[ERASURE] = Figure(settled_cost(engine, erase, rest=25))
    return figures


def measure_live(engine: Engine) -> dict[str, Figure]:
    """The first query of each kind is left out: an open dashboard repeats its queries."""
    logs = engine.logs
    figures = {"ingest": Figure(settled_cost(engine, lambda: load(engine), rest=25))}
    with open(logs.path, encoding="utf-8") as file:
        second = [json.loads(file.readline()) for _ in range(LIVE_RATE)]
    everything = "true" if isinstance(engine, Carillon) else "*"
    queries: dict[str, Callable[[str], int]] = {
        "an id, live": lambda one: engine.newest(engine.anywhere(one)),
        "the chart by level, live": lambda _: engine.by_level(everything)}
    for name, query in queries.items():
        costs = []
        for trace in logs.traces:
            stamp = time.strftime("%FT%TZ", time.gmtime())
            post(engine.address, engine.insert_path,
                 "".join(json.dumps({**one, "timestamp": stamp}) + "\n" for one in second),
                 "application/x-ndjson")
            time.sleep(1)
            logs.end = int(time.time()) + 1
            before = cpu_seconds(*engine.servers)
            assert query(trace) > 0
            costs.append((cpu_seconds(*engine.servers) - before) * 1000)
        figures[name] = Figure(statistics.median(costs[1:]))
    return figures


def print_table(results: dict[str, dict[str, Figure]]) -> None:
    """The first engine has all figures. A ratio compares it with the engine to the ratio's left."""
    (first, ours), *others = results.items()
    print(f"{'CPU ms (wall ms)':34}{first:>16}" + "".join(f"{one:>18}  ratio" for one, _ in others))
    for name, figure in ours.items():
        line, difference = f"{name:34}{figure!s:>16}", ""
        for _, theirs in others:
            if (other := theirs.get(name)) is None:
                line += " " * 25
                continue
            line += f"{other!s:>18}{figure.value / other.value:7.2f}"
            if other.answers != figure.answers:
                difference = f"  DIFFERENT: {figure.answers}, {other.answers}"
        print(line.rstrip() + difference)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--victoria", metavar="PROGRAM", help="the path of victoria-logs")
    parser.add_argument("--earlier", metavar="CARILLOND",
                        help="a node of an earlier release, for what must not get worse")
    parser.add_argument("--events", type=int, default=5_000_000)
    parser.add_argument("--hours", type=int, default=24)
    parser.add_argument("--nodes", type=int, default=1, help="of Carillon")
    parser.add_argument("--only", metavar="TEXT", default="", help="the rows whose name has TEXT")
    parser.add_argument("--live", action="store_true", help="search the last 15 minutes")
    options = parser.parse_args()
    results: dict[str, dict[str, Figure]] = {}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root:
        logs = Logs(f"{root}/logs.ndjson", options.events, options.hours, options.live)

        def run(name: str, start: Callable[[contextlib.ExitStack, str], Engine],
                rows: tuple[str, ...] = ()) -> None:
            with tempfile.TemporaryDirectory(dir=root) as data, contextlib.ExitStack() as stack:
                engine = start(stack, data)
                results[name] = measure_live(engine) if options.live else measure(
                    engine, lambda row: options.only in row and (not rows or row in rows))

        run("Carillon", lambda stack, data: Carillon(stack, data, logs, options.nodes))
        if options.victoria:
            run("VictoriaLogs", lambda stack, data: Victoria(stack, data, logs, options.victoria))
        if options.earlier:
            run("earlier release", lambda stack, data: Carillon(
                stack, data, logs, options.nodes, options.earlier), (NEWEST, ERASURE))
    print_table(results)


if __name__ == "__main__":
    main()
