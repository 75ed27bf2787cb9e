#!/usr/bin/env python3
"""What a program on the installed C++ client takes to read a range, beside `carillon read`.

    tests/bench/range_ratio.py [--runs 7]      needs the targets carillond, carillon, client_library

One node serves a million events to both in turn. Ratios compare runs that follow each other, so a
busy machine disturbs them little.
"""

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time

import aims
from harness.node import Node
from harness.programs import BINARIES, CLI

PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "range_program")
EVENTS, LOADS = 1_000_000, 5


def build(folder: str) -> str:
    """The program, against what is installed in `folder`."""
    made = f"{folder}/build"
    ours = os.path.dirname(BINARIES)
    for arguments in (["--install", ours, "--component", "dev", "--prefix", folder],
                      ["-S", PROGRAM, "-B", made, f"-DCMAKE_PREFIX_PATH={folder}"],
                      ["--build", made]):
        subprocess.run(["cmake", *arguments], check=True, stdout=subprocess.DEVNULL)
    return f"{made}/range_program"


def measure(*command: str) -> tuple[float, float]:
    """Seconds on the clock, and of the processors."""
    def spent() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime
    began, before = time.monotonic(), spent()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - began, spent() - before


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--runs", type=int, default=7)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        program = build(folder)
        aims.EVENTS = EVENTS // LOADS
        aims.write_events(f"{folder}/events.ndjson")
        with Node(f"{folder}/data") as node:
            for _ in range(LOADS):  # shifted events are stored again each time
                node.output("load", "--shift-to", "now", f"{folder}/events.ndjson")
            pairs = [(measure(program, node.grpc),
                      measure(CLI, "--endpoint", node.grpc, "read", "--from", "-1d"))
                     for _ in range(options.runs + 1)][1:]  # the first one warms up
    for place, what in enumerate(("time", "CPU time")):
        ratios = [theirs[place] / own[place] for theirs, own in pairs]
        print(f"{what}: {statistics.median(ratios):.2f} of that of `carillon read`, "
              f"{min(ratios):.2f} to {max(ratios):.2f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
