#!/usr/bin/env python3
"""The bytes that an event takes on one node, and the CPU time of its ingest.

    tests/bench/disk_space.py [--earlier BIN] [--events 150000] [NAME=FILE,FILE...]...

Each row loads its logs into a new node with `carillon load`, and waits for the column files. The
rows `busy` and `quiet` are generated. Each NAME is a row of your own log files, each under a type
of its own. The bytes are those of the records, the index, and the column files, without reserved
space. ClickHouse gets the same events in a JSON column with ZSTD(1), if NODE_PATH has the npm
package chdb. BIN is a directory with the programs of another build.
"""

import argparse
import dataclasses
import glob
import os
import pathlib
import resource
import subprocess
import tempfile

from harness import programs
from harness.node import Node
from nodes import await_columns, cpu_seconds
from search_cost import Logs

CLICKHOUSE = """
const session = new (require('chdb').Session)(process.argv[1]);
session.query(`CREATE TABLE t (event JSON CODEC(ZSTD(1))) ENGINE = MergeTree ORDER BY tuple()
  AS SELECT * FROM file('${process.argv[2]}', JSONAsObject, 'event JSON')`);
session.query('OPTIMIZE TABLE t FINAL');
console.log(session.query(`SELECT sum(bytes_on_disk) / sum(rows) FROM system.parts
  WHERE active AND table = 't'`, 'CSV'));
session.cleanup();"""


@dataclasses.dataclass
class Cost:
    """Of one event."""
    parts: list[float]  # bytes of the records, the index, and the column files
    cpu_us: float

    def __str__(self) -> str:
        parts = " + ".join(f"{part:.0f}" for part in self.parts)
        return f"{sum(self.parts):.0f} bytes ({parts}), {self.cpu_us:.0f} us"


def generate(path: str, events: int, rate: int, types: int) -> list[str]:
    logs = Logs(path, events, 1)
    logs.first = logs.end - events // rate
    with open(path, "w", encoding="utf-8") as file:
        for number, line in enumerate(logs.make()):
            file.write(f'{{"type":"t{number % types}",{line[1:]}')
    return [path]


def cpu_of_commands() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(binaries: str, files: list[str], dump: str) -> Cost:
    """Also writes the stored events to the file `dump`."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root:
        with Node(f"{root}/data", "ballast_mib = 0\nallocate_mib = 1\n",
                  program=f"{binaries}/carillond") as node:
            def run(*arguments: str) -> bytes:
                command = [f"{binaries}/carillon", "--endpoint", node.grpc, "--bucket", "logs"]
                return subprocess.run([*command, *arguments], cwd=root, capture_output=True,
                                      check=True).stdout

            run("bucket", "create", "logs", "--ttl", "forever")
            before = cpu_of_commands() + cpu_seconds(node)
            for path in map(pathlib.Path, files):
                typed = ["--date-order", "ymd", "--type", path.stem]
                run("load", str(path.resolve()), *(typed if path.suffix == ".log" else []))
            await_columns(node)
            cpu = cpu_of_commands() + cpu_seconds(node) - before
            events = run("read", "--from", "1", "--to", "now")
        pathlib.Path(dump).write_bytes(events)
        count = events.count(b"\n")
        sizes = [sum(len(pathlib.Path(path).read_bytes().rstrip(b"\0"))
                     for pattern in patterns for path in glob.glob(f"{root}/data/{pattern}"))
                 for patterns in (["segments/*.seg"], ["index/*.sst"], ["columns/*.columns"])]
    return Cost([size / count for size in sizes], cpu / count * 1e6)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--earlier")
    parser.add_argument("--events", type=int, default=150_000)
    parser.add_argument("logs", nargs="*")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root:
        rows = {"busy": generate(f"{root}/busy.ndjson", options.events, 2000, 1),
                "quiet": generate(f"{root}/quiet.ndjson", options.events, 14, 3)}
        for row in options.logs:
            name, _, paths = row.partition("=")
            rows[name] = paths.split(",")
        dump = f"{root}/dump.ndjson"
        for name, files in rows.items():
            cost = measure(os.path.dirname(programs.DAEMON), files, dump)
            print(f"{name}: {cost}", flush=True)
            if options.earlier:
                earlier = measure(options.earlier, files, dump)
                print(f"  earlier: {earlier}; ratios {sum(cost.parts) / sum(earlier.parts):.2f}, "
                      f"{cost.cpu_us / earlier.cpu_us:.2f}")
            if os.environ.get("NODE_PATH"):
                size = float(subprocess.run(["node", "-e", CLICKHOUSE, f"{root}/{name}", dump],
                                            capture_output=True, check=True).stdout)
                print(f"  ClickHouse: {size:.0f} bytes; ratio {sum(cost.parts) / size:.1f}")


if __name__ == "__main__":
    main()
