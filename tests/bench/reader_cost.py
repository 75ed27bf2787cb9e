#!/usr/bin/env python3
"""What readers of complete seconds cost beside many writers, without events.

    tests/bench/reader_cost.py [--writers 5000] [--readers 100] [--seconds 10]

The writers have sealed ahead, and one more seals each second. One of three nodes serves the
readers, which begin at random times. The figure is the CPU of all nodes, and the best of two rounds
counts.
"""

import argparse
import concurrent.futures
import contextlib
import random
import time

from harness import http_client
from harness.node import Node
from list_cost import CONNECTIONS, seal
from nodes import cpu_seconds, three_nodes


def tick(node: Node) -> int:
    """Seals the current second just after its end, and returns it."""
    second = int(time.time())
    time.sleep(second + 1.1 - time.time())
    seal(node, range(1), second)
    return second


def cores_with(nodes: list[Node], readers: int, seconds: int) -> float:
    with contextlib.ExitStack() as stack:
        streams = []
        for _ in range(readers):
            link = stack.enter_context(contextlib.closing(http_client.connect(nodes[0].http)))
            link.request("GET", "/v1/events?bucket=many&complete=1")
            streams.append(link.getresponse())
            time.sleep(random.uniform(0, 0.02))
        for _ in range(2):
            tick(nodes[1])
        cpu, began = cpu_seconds(*nodes), time.time()
        last = max(tick(nodes[1]) for _ in range(seconds))
        cores = (cpu_seconds(*nodes) - cpu) / (time.time() - began)
        for lines in streams:
            assert any(line.startswith(b'{"second":%d,"count":0,"cursor"' % last) for line in lines)
        return cores


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--writers", type=int, default=5000)
    parser.add_argument("--readers", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=10)
    options = parser.parse_args()
    with three_nodes() as nodes:
        nodes[0].output("bucket", "create", "many")
        time.sleep(2)  # until all nodes know it
        ahead = int(time.time()) + 200
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(lambda k: seal(nodes[k % 3], range(k + 1, options.writers, CONNECTIONS),
                                         ahead), range(CONNECTIONS)))
        tick(nodes[1])
        rounds = [[cores_with(nodes, readers, options.seconds)
                   for readers in (0, 1, options.readers)] for _ in range(2)]
    none, one, many = (min(costs) for costs in zip(*rounds))
    print(f"cores with no reader: {none:.4f}; one: {one:.4f}; {options.readers}: {many:.4f} "
          f"({many / one:.2f} x)")


if __name__ == "__main__":
    main()
