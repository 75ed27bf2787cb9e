#!/usr/bin/env python3
"""What columns of hours that are over cost and save: the same questions to events and to columns.

    tests/bench/column_cost.py [--hours 3] [--runs 3]            needs carillond and carillon

One node holds the hours, with as many events a second as 50 million a day. It answers from events,
makes columns, and answers from them. DuckDB is asked the same over a table of its own if `duckdb`
is on PATH. Then writes are timed while columns are made, and while they are not.
"""

import argparse
import glob
import json
import os
import random
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

from harness.node import Node
from harness.programs import CLI
from harness.waiting import wait_until

HOUR = 3600
RATE = 579  # events a second
WANTED = "feedfacefeedface"
QUESTIONS = {
    "errors by page": "SELECT page, count(*) FROM events WHERE {} status >= {} GROUP BY page",
    "average by page": "SELECT page, count(*), avg(ms) FROM events WHERE {} status >= {} "
                       "GROUP BY page",
    "p99 of slow ones": "SELECT page, percentile_cont(0.99) WITHIN GROUP (ORDER BY ms) FROM events "
                        "WHERE {} ms > {} GROUP BY page",
    "one id": f"SELECT page, count(*) FROM events WHERE {{}} request = '{WANTED}' "
              "AND status <> {} GROUP BY page",
}

Answers = dict[tuple[str, int], list[Any]]  # by question and run


def start(folder: str, percent: int) -> Node:
    """With the data of `folder`, and so many percent of the disks for columns."""
    return Node(f"{folder}/data", f"columns_percent = {percent}\n")


def query(node: Node, sql: str) -> dict[str, Any]:
    with node.client() as client:
        client.connection.timeout = 600
        answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
    if answer.status != 200:
        raise SystemExit(str(answer))
    return answer.json()


def ask(node: Node, sql: str) -> tuple[list[Any], float, float]:
    """Rows, seconds of the processors, and on the clock."""
    began, before = time.monotonic(), node.cpu_seconds()
    rows = query(node, sql)["rows"]
    return sorted(rows), node.cpu_seconds() - before, time.monotonic() - began


def load(node: Node, path: str) -> None:
    """From standard input, because `carillon load` stores a named file only once."""
    with open(path, "rb") as source:
        subprocess.run([CLI, "--endpoint", node.grpc, "load", "-"], stdin=source, check=True,
                       stdout=subprocess.DEVNULL)


def write_events(path: str, first: int, seconds: int, events: int) -> None:
    chance = random.Random(1)
    pages, statuses = ["home", "search", "hotel", "checkout"], [200, 200, 200, 404, 500]
    rests = [f'"type":"WEB","user":"u{chance.randrange(100_000)}",'
             f'"page":"{chance.choice(pages)}","status":{chance.choice(statuses)},'
             f'"ms":{chance.randrange(1000) * chance.randrange(1000) / 1000},'
             f'"geo":{{"country":"nl","city":"Amsterdam"}},'
             f'"browser":"Mozilla/5.0 (X11; Linux) Firefox/{100 + chance.randrange(40)}.0"}}\n'
             for _ in range(200_000)]
    with open(path, "w", encoding="ascii", buffering=1 << 20) as file:
        for number in range(events):
            request = WANTED if number == events // 2 else f"{chance.getrandbits(64):016x}"
            file.write(f'{{"timestamp":{first + number * seconds // events},"request":"{request}",'
                       f"{rests[number % len(rests)]}")


def await_columns(node: Node, folder: str, hours: int) -> float:
    """The processors' seconds for all of them."""
    before = node.cpu_seconds()
    wait_until(lambda: len(glob.glob(f"{folder}/data/columns/events-*.columns")) >= hours,
               "the columns are made", hours * HOUR)
    return node.cpu_seconds() - before


def ask_all(node: Node, first: int, runs: int, answers: Answers) -> dict[str, tuple[float, float]]:
    """The medians of CPU time and time, by question. Each run asks something slightly different, so
    that nothing is known from before."""
    medians = {}
    for name, sql in QUESTIONS.items():
        costs: list[tuple[float, float]] = []
        for run in range(runs):
            rows, cpu, clock = ask(node, sql.format(f"epoch >= {first} AND", 500 - run))
            costs.append((cpu, clock))
            if answers.setdefault((name, run), rows) != rows:
                raise SystemExit(f"{name}: {rows} instead of {answers[name, run]}")
        medians[name] = (statistics.median(cpu for cpu, _ in costs),
                         statistics.median(clock for _, clock in costs))
    return medians


def ask_duckdb(path: str, folder: str, runs: int) -> dict[str, float]:
    """CPU time, from a table."""
    def run(sql: str) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(["duckdb", f"{folder}/duck.db", "-csv", "-c", sql], check=True,
                       stdout=subprocess.DEVNULL)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    run(f"CREATE TABLE events AS SELECT * FROM read_ndjson('{path}')")
    idle = statistics.median(run("SELECT 1") for _ in range(runs))
    asked = {name: sql.replace("percentile_cont(0.99) WITHIN GROUP (ORDER BY ms)",
                               "quantile_cont(ms, 0.99)") for name, sql in QUESTIONS.items()}
    return {name: statistics.median(run(sql.format("", 500 - i)) for i in range(runs)) - idle
            for name, sql in asked.items()}


def time_writes(folder: str, runs: int) -> list[float]:
    """Seconds to load the same events while columns are made, as parts of those without."""
    write_events(f"{folder}/new.ndjson", int(time.time()) // HOUR * HOUR, 60, 2_000_000)
    ratios = []
    for run in range(2 * runs):
        shutil.rmtree(f"{folder}/data/columns", ignore_errors=True)
        times = {}
        for percent in (10, 0) if run % 2 else (0, 10):
            with start(folder, percent) as node:
                time.sleep(10)  # by then they are being made
                began = time.monotonic()
                load(node, f"{folder}/new.ndjson")
                times[percent] = time.monotonic() - began
        ratios.append(times[10] / times[0])
    return ratios


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--hours", type=int, default=3)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--dir", default="/var/tmp")
    options = parser.parse_args()
    seconds = options.hours * HOUR
    events = seconds * RATE
    millions = events / 1e6
    first = int(time.time()) // HOUR * HOUR - seconds - HOUR
    with tempfile.TemporaryDirectory(dir=options.dir) as folder:
        path = f"{folder}/events.ndjson"
        write_events(path, first, seconds, events)
        answers: Answers = {}
        with start(folder, 0) as node:
            load(node, path)
            count = f"SELECT count(n) FROM events WHERE epoch >= {first}"
            value_bytes = query(node, count)["read"]["value_bytes"]
            by_events = ask_all(node, first, options.runs, answers)
        with start(folder, 10) as node:
            making = await_columns(node, folder, options.hours)
            by_columns = ask_all(node, first, options.runs, answers)
        files = glob.glob(f"{folder}/data/columns/*.columns")
        size = sum(os.path.getsize(file) for file in files)
        peer = ask_duckdb(path, folder, options.runs) if shutil.which("duckdb") else {}
        print(f"{millions:.1f} million events; CPU seconds a million events, and seconds")
        for name, (cpu, clock) in by_columns.items():
            events_cpu, events_seconds = by_events[name]
            print(f"{name:18} columns {cpu / millions:.4f}, {clock:.2f} s; events "
                  f"{events_cpu / millions:.4f}, {events_seconds:.2f} s; "
                  f"ratio {cpu / events_cpu:.3f}"
                  + (f"; DuckDB's table {peer[name] / millions:.4f}" if peer else ""))
        print(f"made in {making / millions:.2f} CPU s a million; {size / value_bytes:.3f} of the "
              f"chunks' {value_bytes / events:.1f} bytes an event")
        os.remove(path)
        ratios = time_writes(folder, options.runs)
        print(f"writes while they are made take {statistics.median(ratios):.3f} of the time, "
              f"{min(ratios):.2f} to {max(ratios):.2f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
