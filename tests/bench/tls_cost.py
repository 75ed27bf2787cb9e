#!/usr/bin/env python3
"""What TLS costs: CPU seconds a GB of puts and gets, with it and without.

    tests/bench/tls_cost.py [--runs 3] [--seconds 4]     needs the targets carillond and carillon

Two nodes on this machine take the same load in turn.
"""

import argparse
import json
import os
import statistics
import sys
import tempfile

from harness.node import Node
from harness.programs import cli_output


def measure(node: Node, workload: str, seconds: int, *arguments: str) -> float:
    """CPU seconds a GB of both ends."""
    run = json.loads(node.output("--format", "json", *arguments, "bench", workload,
                                 "--n-val", 1, "--seconds", seconds))
    return float(run["server_cpu_seconds_per_gb"]) + float(run["client_cpu_seconds_per_gb"])


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as root:
        certs = os.path.join(root, "certs")
        for order in (["init"], ["node", "n1", "--host", "127.0.0.1"]):
            cli_output("certs", *order, "--dir", certs)
        with (Node(f"{root}/plain", http_listen="") as plain,
              Node(f"{root}/tls", http_listen="",
                   arguments=["--certs", os.path.join(certs, "n1")]) as encrypted):
            for workload in ("put", "get"):
                costs: "dict[str, list[float]]" = {"without": [], "with": []}
                for _ in range(options.runs):
                    costs["without"].append(measure(plain, workload, options.seconds))
                    costs["with"].append(measure(
                        encrypted, workload, options.seconds,
                        "--certs", os.path.join(certs, "user-admin")))
                before, tls = (statistics.median(costs[way]) for way in ("without", "with"))
                print(f"{workload}: {before:.2f} CPU s/GB without TLS, {tls:.2f} with it: "
                      f"{tls - before:+.2f}, ratio {tls / before:.2f}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
