#!/usr/bin/env python3
"""The answers of three nodes to first_queries.sql, and their CPU time.

    tests/bench/first_queries.py [--events 1200000] [--memory-mib 2048] [--judge postgres]

It needs DuckDB, which also makes the events (web_service.sql). Each query runs once. With
--directory, a second run finds the events and the other engines' results there.
"""

import argparse
import contextlib
import datetime
import functools
import json
import math
import os
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Callable

from harness import peers, ports, process, support, waiting
from harness.node import Node, commit_ring
from nodes import come_to_rest, cpu_seconds, metric

HERE = os.path.dirname(os.path.abspath(__file__))
TYPES = {
    "request": "user_id int, session_id text, path text, service text, host text, status int, "
               "ms int, bytes int, country text, device text, referrer text",
    "signup": "user_id int, plan text, source text",
    "purchase": "user_id int, session_id text, amount int, items jsonb",
    "deploy": "service text, version text"}
JOINS_OR_WINDOWS = re.compile(r"\b(JOIN|OVER|LATERAL|EXISTS)\b|IN \(SELECT|LIMIT 1\)")
SHORT_QUERY = "SELECT version FROM deploy ORDER BY time DESC LIMIT 1"
POSTGRES_SETTINGS = "SET work_mem = '1GB'; SET jit = off; SET max_parallel_workers_per_gather = 0;"
Rows = list[list[Any]]


def text_of(name: str, day: str) -> str:
    with open(os.path.join(HERE, name), encoding="utf-8") as file:
        return file.read().replace("$DAY", f"timestamptz '{day} 00:00:00+00'")


def read_queries(name: str, day: str) -> dict[str, str]:
    return dict(re.findall(r"\n\n-- (.*)\n((?s:.*?));", text_of(name, day)))


def kept(root: str, name: str, make: Callable[[], Any]) -> Any:
    """The result of `make`, which is stored for later runs."""
    path = os.path.join(root, name + ".json")
    if not os.path.exists(path):
        made = make()
        with open(path, "w", encoding="utf-8") as file:
            json.dump(made, file)
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def duckdb(root: str, script: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(peers.DUCKDB), "-list", "-noheader", "-bail", f"{root}/web.duckdb"],
                          input="SET TimeZone = 'UTC';\n" + script, capture_output=True, text=True,
                          check=False)


def load(root: str, node: Node, events: int, script: str, types: dict[str, str]) -> None:
    duckdb(root, script.replace("$EVENTS", str(events))).check_returncode()
    for name in types:
        path = f"{root}/{name}.ndjson"
        duckdb(root, f"COPY (SELECT epoch_us(time) AS timestamp, '{name}' AS type, * EXCLUDE time "
                     f"FROM {name}) TO '{path}' (FORMAT json)").check_returncode()
        node.output("load", path)
        os.remove(path)


def ask_duckdb(root: str, sql: str) -> tuple[Rows, float] | None:
    """The rows and the CPU seconds; None if its dialect differs."""
    sql = sql.replace("::numeric", "::decimal(38, 12)")  # its numeric rounds to three places
    done = duckdb(root, f".timer on\nSELECT json_array(*COLUMNS(*)) FROM ({sql});")
    if done.returncode != 0:
        return None
    *rows, timer = done.stdout.splitlines()
    return [json.loads(row) for row in rows], sum(map(float, timer.split()[-3::2]))


def fill_postgres(root: str, judge: peers.Postgres, types: dict[str, str]) -> None:
    for name, columns in types.items():
        rows = duckdb(root, f"COPY {name} TO '/dev/stdout' (FORMAT csv, HEADER false)").stdout
        judge.run(f"CREATE UNLOGGED TABLE {name} (time timestamptz, {columns})")
        judge.run(f"COPY {name} FROM STDIN (FORMAT csv)", stdin=rows.encode())


def ask_postgres(root: str, queries: dict[str, str]) -> dict[str, Rows]:
    owner = support.NodeTest()
    try:
        judge = peers.Postgres(owner)
        fill_postgres(root, judge, TYPES)
        judge.run("CREATE INDEX ON request (user_id, time); CREATE INDEX ON request (time);"
                  "CREATE INDEX ON purchase (user_id, time); ANALYZE")
        return {name: [[value for _, value in json.loads(row[0], object_pairs_hook=list)]
                       for row in judge.ask(
                           f"{POSTGRES_SETTINGS} SELECT row_to_json(q) FROM ({sql}) q")]
                for name, sql in queries.items()}
    finally:
        owner.doCleanups()


def is_same(ours: Any, theirs: Any) -> bool:
    if isinstance(ours, list):
        return len(ours) == len(theirs) and all(map(is_same, ours, theirs))
    if isinstance(ours, (int, float)) and isinstance(theirs, (int, float)):
        return math.isclose(ours, theirs, rel_tol=1e-9)
    if isinstance(ours, str) and re.match(r"\d{4}-\d\d-\d\d", ours):
        first, second = (datetime.datetime.fromisoformat(one).replace(tzinfo=None)
                         for one in (ours, theirs))
        return first == second
    return bool(ours == theirs)


def send(node: Node, sql: str) -> Any:
    connection = node.connect()
    connection.timeout = 3600
    connection.request("POST", "/v1/query", json.dumps({"sql": sql, "all": True}))
    return connection


def ask(node: Node, sql: str) -> tuple[dict[str, Any], float]:
    """The answer, and the seconds that it took."""
    began = time.monotonic()
    with contextlib.closing(send(node, sql)) as connection:
        return json.load(connection.getresponse()), time.monotonic() - began


def held_bytes(node: Node) -> float:
    return metric(node, 'budget_used_bytes{budget="queries"}')


def measure_beside(node: Node, sql: str) -> None:
    """A short query beside `sql`, and the end of `sql` when its client leaves."""
    alone = [ask(node, SHORT_QUERY)[1] for _ in range(20)]
    beside = []
    long_query = threading.Thread(target=ask, args=(node, sql))
    began = time.monotonic()
    long_query.start()
    while long_query.is_alive():
        beside.append(ask(node, SHORT_QUERY)[1])
        time.sleep(0.1)
    seconds = time.monotonic() - began
    print(f"a short query: {statistics.median(alone) * 1e3:.0f} ms alone, "
          f"{statistics.median(beside) * 1e3:.0f} ms beside a long one ({max(beside) * 1e3:.0f} "
          f"at most; alone {max(alone) * 1e3:.0f})")
    for share in (0.3, 0.7):
        with contextlib.closing(send(node, sql)):
            time.sleep(seconds * share)
            held = held_bytes(node)
        left = time.monotonic()
        waiting.wait_until(lambda: held_bytes(node) == 0, "the query has ended")
        print(f"cancelled after {seconds * share:.1f} s: its {held / 2**20:.0f} MiB were free "
              f"{(time.monotonic() - left) * 1e3:.0f} ms later")


def start_nodes(root: str, memory_mib: int, stack: contextlib.ExitStack) -> list[Node]:
    addresses = kept(root, "addresses", lambda: [ports.free_address() for _ in range(3)])
    nodes = [stack.enter_context(Node(
        f"{root}/node{number}", f"memory_mib = {memory_mib}\nballast_mib = 0\n", listen=address,
        arguments=["--name", f"node{number}", *(["--join", addresses[0]] if number else [])]))
        for number, address in enumerate(addresses)]
    kept(root, "ring", lambda: commit_ring(nodes))
    return nodes


def wait_for_columns(nodes: list[Node]) -> None:
    waiting.wait_until(lambda: all(metric(node, "column_bytes") > 0 and
                                   metric(node, "column_lag_seconds") == 0 for node in nodes),
                       "the column files are built", 3600)
    come_to_rest(*nodes, seconds=4)


def run(root: str, options: argparse.Namespace, stack: contextlib.ExitStack) -> bool:
    day = kept(root, "day", lambda: time.strftime("%F", time.gmtime(time.time() - 4 * 86400)))
    queries = read_queries("first_queries.sql", day)
    nodes = start_nodes(root, options.memory_mib, stack)
    script = text_of("web_service.sql", day)
    kept(root, "loaded", lambda: load(root, nodes[0], options.events, script, TYPES))
    of_duckdb = {name: kept(root, f"duckdb {name}", functools.partial(ask_duckdb, root, sql))
                 for name, sql in queries.items() if re.search(options.only, name)}
    judged = {name: answer[0] for name, answer in of_duckdb.items() if answer}
    if options.judge == "postgres":
        judged = kept(root, "postgres", lambda: ask_postgres(root, queries))
    wait_for_columns(nodes)
    costs: dict[str, float] = {}
    ratios, verdicts = [], []
    for number, (name, sql) in enumerate(queries.items()):
        if name not in of_duckdb:
            continue
        before = cpu_seconds(*nodes)
        answer, seconds = ask(nodes[number % 3], sql)
        costs[name] = cpu_seconds(*nodes) - before
        theirs = of_duckdb[name][1] if of_duckdb[name] else math.nan
        verdicts.append("refused" if "rows" not in answer else "not judged" if name not in judged
                        else "right" if is_same(answer["rows"], judged[name]) else "wrong")
        if "rows" in answer and of_duckdb[name] and JOINS_OR_WINDOWS.search(sql):
            ratios.append(costs[name] / theirs)
        print(f"{name:45}{costs[name]:7.2f} CPU s{seconds:7.2f} s   DuckDB{theirs:6.2f} CPU s  ",
              verdicts[-1], answer.get("detail") or answer["warnings"] or "", flush=True)
    print(", ".join(f"{verdicts.count(one)} {one}" for one in sorted(set(verdicts))),
          f"in {sum(costs.values()):.1f} CPU s; the largest node had "
          f"{max(process.peak_bytes(node.process.pid) for node in nodes) >> 20} MiB")
    if ratios:
        print(f"{len(ratios)} with joins or windows against DuckDB: geometric mean "
              f"{statistics.geometric_mean(ratios):.2f}, worst {max(ratios):.1f}")
    if "length of sessions by a pause" in costs:
        measure_beside(nodes[0], queries["length of sessions by a pause"])
    return "wrong" not in verdicts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--events", type=int, default=1_200_000)
    parser.add_argument("--memory-mib", type=int, default=2048)
    parser.add_argument("--judge", choices=["postgres", "duckdb"], default="postgres")
    parser.add_argument("--only", default="", help="a regular expression for names of queries")
    parser.add_argument("--directory", help="keeps the nodes' data")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        root = options.directory or stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
        os.makedirs(root, exist_ok=True)
        is_right = run(root, options, stack)
    sys.exit(0 if is_right else 1)


if __name__ == "__main__":
    main()
