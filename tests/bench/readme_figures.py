#!/usr/bin/env python3
"""Takes the comparisons of docs/MEASUREMENTS.md in one run, on an idle machine.

    tools/setup test && tests/system/install_peers && tests/system/install_peers engines
    cmake --preset release -D CARILLON_TESTS=ON
    cmake --build --preset release --target carillond carillon carillon-bench peers_bench
    tests/bench/readme_figures.py --victoria PROGRAM [--suite EVENTS QUERIES TIME_FIELD]...

It runs the benchmarks one after the other, and prints each command with its output. The section
"Beside other servers" of docs/MEASUREMENTS.md names the packages that peers_bench needs. Each
--suite adds a comparison on other events and queries, such as those in the shapes of JSONBench and
ClickBench. The events and queries of ClickBench are not in this repository:

    tests/bench/social_events.py social.ndjson 1000000
    --suite hits.ndjson queries.sql /EventTime
    --suite social.ndjson tests/bench/social_events.sql /time_us

Exit code 1: a benchmark or some of its operations failed. If the readers of the steady load fall
behind, lower its rate with --steady. 3: other programs ran beside a benchmark, so take it again.
"""

import argparse
import os
import re
import resource
import shlex
import shutil
import subprocess
import sys
import time

from harness import engines, peers, programs

HERE = os.path.dirname(os.path.abspath(__file__))
PEERS_BENCH = os.path.join(programs.BINARIES, "peers_bench")
# Of all cores. The kernel's threads that write a benchmark's files count as other programs too.
MAX_OTHER_SHARE = 0.15
# `carillon bench steady` and aims.py count failed operations, and still exit with 0.
FAILED_OPERATIONS = re.compile(r": failed +[1-9]|\d operations failed")


def commands(options: argparse.Namespace) -> list[tuple[str, list[str]]]:
    """The benchmarks, each with the name of its part."""
    def size(full: str, small: str) -> list[str]:
        return (small if options.small else full).split()

    bench = [programs.CLI, "bench"]
    return [
        ("steady", [*bench, "steady", "--tls", *size(
            options.steady, "--seconds 4 --rate 200k --readers 2 --chunks 10000 "
            "--expire-every 1 --segment-size 100k")]),
        ("range", [f"{HERE}/aims.py", "--only", "range",
                   *size("--seconds 4", "--seconds 1 --runs 1")]),
        ("search", [f"{HERE}/search_cost.py", "--victoria", options.victoria,
                    *size("", "--events 6000 --hours 1 --only word")]),
        ("queries", [*bench, "query", *size("--events 2000000 --parts closed,wide,deep,week",
                                            "--events 3000 --parts closed")]),
        *(("queries", [*bench, "query", "--file", events, "--queries", queries,
                       "--time-field", field]) for events, queries, field in options.suite),
        ("servers", [PEERS_BENCH, *size("--rounds 3 --seconds 1.2", "--rounds 1 --seconds 0.1")])]


def missing_programs(parts: set[str], victoria: str) -> list[str]:
    """Without its other side, a benchmark would print no ratio, and still succeed."""
    runner = shutil.which(os.path.join(programs.BINARIES, "carillon-bench"))
    needs = [("carillon-bench", {"steady", "range", "queries"}, runner),
             ("bare_put", {"range"}, shutil.which(os.path.join(programs.BINARIES, "bare_put"))),
             ("VictoriaLogs (--victoria)", {"search"}, shutil.which(victoria)),
             ("DuckDB", {"queries"}, peers.DUCKDB),
             ("chDB", {"queries"}, os.path.isdir(f"{engines.CHDB}/chdb")),
             ("peers_bench", {"servers"}, shutil.which(PEERS_BENCH)),
             ("redis-server", {"servers"}, shutil.which("redis-server"))]
    return [name for name, users, is_there in needs if users & parts and not is_there]


def others_cpu_seconds() -> float:
    """The machine's CPU time since its start, less that of the benchmarks that have ended."""
    with open("/proc/stat", encoding="ascii") as file:
        user, nice, system, _, _, _, _, steal = map(int, file.readline().split()[1:9])
    ours = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (user + nice + system + steal) / os.sysconf("SC_CLK_TCK") - ours.ru_utime - ours.ru_stime


def run(command: list[str]) -> tuple[bool, float]:
    """Returns whether it succeeded, and the share of the machine that other programs used."""
    os.sync()  # what the benchmark before has left to write
    before, began = others_cpu_seconds(), time.monotonic()
    done = subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "PATH": peers.PATH, "NODE_PATH": engines.CHDB})
    available = (time.monotonic() - began) * (os.cpu_count() or 1)
    print(done.stdout, end="")
    succeeded = done.returncode == 0 and not FAILED_OPERATIONS.search(done.stdout)
    return succeeded, max(0, others_cpu_seconds() - before) / available


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--victoria", metavar="PROGRAM", default="victoria-logs")
    parser.add_argument("--suite", nargs=3, metavar=("EVENTS", "QUERIES", "TIME_FIELD"),
                        action="append", default=[], help="files for `carillon bench query --file`")
    parser.add_argument("--steady", metavar="FLAGS", default="--seconds 10m --rate 8M",
                        help="of `carillon bench steady` (default: %(default)s)")
    parser.add_argument("--only", nargs="+", metavar="PART",
                        choices=["steady", "range", "search", "queries", "servers"],
                        help="of %(choices)s")
    parser.add_argument("--small", action="store_true",
                        help="tiny sizes, which only check the setup")
    options = parser.parse_args()
    chosen = [one for one in commands(options) if not options.only or one[0] in options.only]
    if missing := missing_programs({part for part, _ in chosen}, options.victoria):
        parser.error(f"install {', '.join(missing)}, or choose parts with --only")
    print(f"{programs.cli_output('version').decode().strip()}, on {os.cpu_count()} cores")
    failed, disturbed = [], []
    for part, command in chosen:
        print(f"\n== {part}: {shlex.join(command)}", flush=True)
        succeeded, other_share = run(command)
        print(f"== {'ok' if succeeded else 'FAILED'}; "
              f"other programs used {other_share:.0%} of the machine")
        if not succeeded:
            failed.append(part)
        elif other_share > MAX_OTHER_SHARE:
            disturbed.append(part)
    if failed:
        print(f"\nfailed: {' '.join(failed)}")
    if disturbed:
        print(f"\nthe machine was busy; repeat with --only {' '.join(dict.fromkeys(disturbed))}")
    return 1 if failed else 3 if disturbed else 0


if __name__ == "__main__":
    sys.exit(main())
