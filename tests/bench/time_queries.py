#!/usr/bin/env python3
"""The CPU time of three nodes for time_queries.sql, against PostgreSQL with indexes, and against a
tenth of the events.

    tests/bench/time_queries.py [--events 1200000] [--memory-mib 2048]

PostgreSQL judges each answer, and DuckDB makes the events (host_logs.sql). Each query runs once.
With --directory, a second run finds the events and PostgreSQL's results there.
"""

import argparse
import contextlib
import json
import os
import re
import statistics
import sys
import tempfile
import time
from typing import NamedTuple

import first_queries as first
from harness import peers, support
from nodes import cpu_seconds

TYPES = {"log": "host text, service text, level text, ms int, user_id int",
         "restart": "host text, version text"}
INDEXES = ["log (time)", "log (host, time)", "log (service, time)", "log (level, time)",
           "log (level, host, time)", "restart (host, time)"]
# PostgreSQL's own choice for EXISTS is a join by the host alone, which is quadratic.
BY_INDEXES = "SET random_page_cost = 1.1; SET enable_hashjoin = off; SET enable_mergejoin = off;"


class Cost(NamedTuple):
    ours: float  # CPU seconds
    theirs: float
    verdict: str


def ask_postgres(root: str, queries: dict[str, str]) -> dict[str, tuple[first.Rows, float]]:
    """The rows and the CPU seconds of each query."""
    owner = support.NodeTest()
    try:
        judge = peers.Postgres(owner)
        first.fill_postgres(root, judge, TYPES)
        judge.run(";".join(f"CREATE INDEX ON {index}" for index in INDEXES))
        judge.run("VACUUM ANALYZE")
        answers = {}
        for name, sql in queries.items():
            done = judge.run(f"{first.POSTGRES_SETTINGS} {BY_INDEXES}"
                             "SET client_min_messages = log; SET log_executor_stats = on;"
                             f"SELECT json_agg(q) FROM ({sql}) q")
            usage = re.findall(rb"!\s+([\d.]+) s user, ([\d.]+) s system", done.stderr)[-1]
            rows = json.loads(done.stdout, object_pairs_hook=lambda row: [one for _, one in row])
            answers[name] = rows, sum(map(float, usage))
        return answers
    finally:
        owner.doCleanups()


def measure(root: str, events: int, options: argparse.Namespace) -> dict[str, Cost]:
    os.makedirs(root, exist_ok=True)
    day = first.kept(root, "day", lambda: time.strftime("%F", time.gmtime(time.time() - 2 * 86400)))
    queries = first.read_queries("time_queries.sql", day)
    costs = {}
    with contextlib.ExitStack() as stack:
        nodes = first.start_nodes(root, options.memory_mib, stack)
        script = first.text_of("host_logs.sql", day)
        first.kept(root, "loaded", lambda: first.load(root, nodes[0], events, script, TYPES))
        judged = first.kept(root, "postgres", lambda: ask_postgres(root, queries))
        first.wait_for_columns(nodes)
        for number, (name, sql) in enumerate(queries.items()):
            before = cpu_seconds(*nodes)
            answer, _ = first.ask(nodes[number % 3], sql)
            rows, theirs = judged[name]
            verdict = (f"refused: {answer['detail']}" if "rows" not in answer
                       else "wrong" if not first.is_same(answer["rows"], rows)
                       else f"warned: {answer['warnings']}" if answer["warnings"] else "right")
            costs[name] = Cost(cpu_seconds(*nodes) - before, theirs, verdict)
    return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--events", type=int, default=1_200_000)
    parser.add_argument("--memory-mib", type=int, default=2048)
    parser.add_argument("--directory", help="keeps the nodes' data")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as temporary:
        tenth, whole = (measure(f"{options.directory or temporary}/{events}", events, options)
                        for events in (options.events // 10, options.events))
    ratios = {name: cost.ours / cost.theirs for name, cost in whole.items()}
    growths = {name: cost.ours / tenth[name].ours for name, cost in whole.items()}
    print(f"{'CPU s':46} Carillon PostgreSQL  ratio  to a tenth")
    for name, cost in whole.items():
        print(f"{name:46}{cost.ours:9.2f}{cost.theirs:11.2f}{ratios[name]:7.2f}"
              f"{growths[name]:12.1f} ", *{cost.verdict, tenth[name].verdict})
    for title, figures in (("PostgreSQL", ratios), ("a tenth of the events", growths)):
        print(f"against {title}: geometric mean {statistics.geometric_mean(figures.values()):.2f}, "
              f"worst {max(figures.values()):.1f}")
    sys.exit(any(cost.verdict != "right" for cost in (*tenth.values(), *whole.values())))


if __name__ == "__main__":
    main()
