#!/usr/bin/env python3
"""What history costs as a table and as a backup: bytes stored, the export, and each query.

    tests/bench/history_cost.py [--events 1000000]     needs the programs, and DuckDB

One node holds two hours of the shop of `carillon bench query`. DuckDB reads the table through the
printed view, and `carillon sql --backup` reads the backup. Their answers must agree.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
from typing import Callable

from harness import engines
from harness.node import Node
from harness.programs import CLI, cli_output

MB = 1e6


@dataclasses.dataclass
class Cost:
    cpu_seconds: float
    read_mb: float


def spent() -> Cost:
    """By the child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    read = pathlib.Path("/proc/self/io").read_text(encoding="ascii").split()[1]
    return Cost(usage.ru_utime + usage.ru_stime, int(read) / MB)


def cost_of(ask: Callable[[], object]) -> tuple[object, Cost]:
    """Returns the answer, and the cheapest of three runs."""
    costs = []
    for _ in range(3):
        before = spent()
        answer = ask()
        after = spent()
        costs.append(Cost(after.cpu_seconds - before.cpu_seconds, after.read_mb - before.read_mb))
    return answer, min(costs, key=lambda cost: cost.cpu_seconds)


def stored_mb(folder: str) -> float:
    files = (path for path in pathlib.Path(folder).rglob("*") if path.is_file())
    return sum(path.stat().st_size for path in files) / MB


def fill(node: Node, folder: str, events: int) -> tuple[list[dict], float]:
    """Returns the queries, and the MB of the chunks."""
    path = f"{folder}/events.ndjson"
    queries = engines.save_shop(path, events)
    node.output("load", path, cwd=folder)
    os.remove(path)
    buckets = json.loads(node.output("--format", "json", "bucket", "list", "--sizes"))
    return queries, next(one["value_bytes"] for one in buckets if one["name"] == "events") / MB


def export(node: Node, table: str, every: str, chunks_mb: float) -> None:
    command = [CLI, "--endpoint", node.grpc, "export", table, "--table", "--every", every,
               "--from", "-4h", "--to", "now"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as child:
        _, status, usage = os.wait4(child.pid, 0)
    if status != 0:
        sys.exit(f"{command} has failed")
    cores = 25 * (usage.ru_utime + usage.ru_stime) / chunks_mb
    print(f"table, windows of {every}: {stored_mb(table) / chunks_mb:.2f} times the chunks, "
          f"{cores:.1f} cores for 25 MB/s of chunks, at most {usage.ru_maxrss / 1000:.0f} MB")


def compare(queries: list[dict], table: str, backup: str) -> None:
    view = cli_output("export", table, "--schema-for", "duckdb").decode()
    print(f"{'':32}{'table: CPU s':>14}{'MB read':>9}{'backup: CPU s':>15}{'MB read':>9}")
    rows = []
    for query in queries:
        sql = query["sql"]
        theirs, of_table = cost_of(lambda: engines.duckdb(view, [sql])[0])
        ours, of_backup = cost_of(
            lambda: json.loads(cli_output("sql", "--backup", backup, "--as", "json", sql)))
        if difference := engines.first_difference(query, ours, theirs):
            sys.exit(f"{query['name']}: DuckDB has {difference}")
        rows.append((*dataclasses.astuple(of_table), *dataclasses.astuple(of_backup)))
        print("{:32}{:14.2f}{:9.1f}{:15.2f}{:9.1f}".format(query["name"], *rows[-1]))
    print("{:32}{:14.2f}{:9.1f}{:15.2f}{:9.1f}".format(
        "geometric mean", *map(statistics.geometric_mean, zip(*rows))))


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--events", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        table, backup = f"{folder}/table", f"{folder}/backup"
        node = Node(f"{folder}/node")
        try:
            queries, chunks_mb = fill(node, folder, options.events)
            node.output("backup", backup, "--once")
            print(f"chunks: {chunks_mb:.1f} MB; backup: {stored_mb(backup) / chunks_mb:.2f} times")
            export(node, f"{folder}/small", "5m", chunks_mb)
            export(node, table, "1h", chunks_mb)
        finally:
            node.stop()
        compare(queries, table, backup)


if __name__ == "__main__":
    main()
