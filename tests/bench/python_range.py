#!/usr/bin/env python3
"""The rate at which the Python client reads ranges of 100 KB chunks, beside the C++ client's.

    tests/bench/python_range.py [--runs 5]      needs the targets carillond and carillon

`carillon bench range` stores the chunks on three nodes and reads them with the C++ client. The
Python client then reads the same chunks. Both verify checksums, and neither decompresses.
"""

import argparse
import json
import statistics
import tempfile
import time

from harness import debian_python  # noqa: F401
from harness.node import LocalCluster
from harness.programs import cli_output

import carillon

BUCKET = "bench-n1-w0-always"
SECONDS, CHUNKS, CHUNK_BYTES = 10, 100, 100_000
FIGURES = ("mb_per_second", "client_cpu_seconds_per_gb", "server_cpu_seconds_per_gb")


def read_in_cpp(cluster, duration, folder):
    report = json.loads(cli_output(
        "bench", "range", "--n-val", 1, "--range-seconds", SECONDS, "--chunks", CHUNKS, "--seconds",
        duration, "--dir", folder, "--format", "json", endpoint=cluster.grpc))
    return [report[name] for name in FIGURES]


def read_in_python(cluster, duration):
    with carillon.Client(cluster.grpc) as client:
        run = carillon.Key.parse(next(client.chunks("-1h", bucket=BUCKET)).key).subtype
        size, began = 0, time.monotonic()
        own, nodes = time.process_time(), cluster.cpu_seconds()
        while time.monotonic() < began + duration:
            size += sum(len(one.value) for one in client.chunks("-1h", bucket=BUCKET, subtype=run))
        assert size % (SECONDS * CHUNKS * CHUNK_BYTES) == 0
        return [size / 1e6 / (time.monotonic() - began), (time.process_time() - own) * 1e9 / size,
                (cluster.cpu_seconds() - nodes) * 1e9 / size]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2, help="of each client in a run")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, \
            LocalCluster(f"{folder}/ring") as cluster:
        pairs = [(read_in_cpp(cluster, options.seconds, folder),
                  read_in_python(cluster, options.seconds)) for _ in range(options.runs)]
    for client, runs in zip(("C++", "Python"), zip(*pairs)):
        medians = map(statistics.median, zip(*runs))
        print(client, *(f"{name}={value:.2f}" for name, value in zip(FIGURES, medians)))
    ratios = [python[0] / cpp[0] for cpp, python in pairs]
    print(f"Python has {statistics.median(ratios):.2f} of the rate of C++, "
          f"{min(ratios):.2f} to {max(ratios):.2f}")


if __name__ == "__main__":
    main()
