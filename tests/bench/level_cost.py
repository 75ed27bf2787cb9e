#!/usr/bin/env python3
"""The CPU time of counting by `_level`, beside that of counting by a plain field with the same
values, once column files hold both.

    tests/bench/level_cost.py [--runs 5] [--events 300000]
"""

import argparse
import json
import statistics
import tempfile
import time

from harness.node import Node
from nodes import await_columns, cpu_seconds

QUERIES = 10  # of each kind in a run
LEVELS = {30: "info", 40: "warning", 50: "error"}


def count_by(node: Node, column: str, number: int) -> dict[str, int]:
    """Each `number` gives another query, so that no cache has its result."""
    sql = f"SELECT coalesce({column}, 'none {number}'), count(*) FROM events GROUP BY 1"
    with node.client() as client:
        answer = client.request("POST", "/v1/query", json.dumps({"sql": sql, "all": True}))
    return dict(answer.json()["rows"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--events", type=int, default=300_000)
    options = parser.parse_args()
    first = int(time.time()) // 3600 * 3600 - 7200
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root, Node(f"{root}/node") as node:
        with open(f"{root}/events.ndjson", "w", encoding="utf-8") as file:
            for number in range(options.events):
                level = 50 if number % 50 == 0 else 40 if number % 7 == 0 else 30
                print(json.dumps({"timestamp": first + number * 300 // options.events,
                                  "level": level, "msg": f"order {number} is paid",
                                  "plain": LEVELS[level]}), file=file)
        node.output("load", file.name)
        assert count_by(node, "_level", 0) == count_by(node, "plain", 0)
        await_columns(node)
        costs: dict[str, list[float]] = {"_level": [], "plain": []}
        for run in range(options.runs):
            for column, seconds in costs.items():
                before = cpu_seconds(node)
                for number in range(QUERIES):
                    count_by(node, column, 1 + run * QUERIES + number)
                seconds.append((cpu_seconds(node) - before) / QUERIES)
    level_ms, plain_ms = (statistics.median(seconds) * 1e3 for seconds in costs.values())
    print(f"_level {level_ms:.2f} CPU ms, plain {plain_ms:.2f}; ratio {level_ms / plain_ms:.2f}")


if __name__ == "__main__":
    main()
