#!/usr/bin/env python3
"""What a list of one empty second costs, without writers and with many.

    unshare -rn sh -c 'ip link set lo up; tests/bench/list_cost.py [--writers 5000] [--lists 600]'

Three nodes take the lists in turn. The bytes are those of the loopback device, so the run needs a
network namespace of its own. The two buckets alternate, and the best of three rounds counts.
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import time

from harness.node import Node
from nodes import cpu_seconds, three_nodes

CONNECTIONS = 30


def loopback_bytes() -> int:
    lines = pathlib.Path("/proc/net/dev").read_text(encoding="ascii").splitlines()
    return next(int(line.split()[1]) for line in lines if line.split()[0] == "lo:")


def seal(node: Node, numbers: range, second: int) -> None:
    with node.client() as client:
        for number in numbers:
            while client.request("PUT", f"/v1/writers/web{number}/{second}",
                                 bucket="many").status != 200:
                time.sleep(0.05)


def cost(nodes: list[Node], bucket: str, second: int, lists: int) -> tuple[float, float]:
    """CPU milliseconds and bytes of one list."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(node.client()) for node in nodes]
        cpu, sent = cpu_seconds(*nodes), loopback_bytes()
        for number in range(lists):
            answer = clients[number % len(clients)].get("/v1/seconds", bucket=bucket, from_=second,
                                                        to=second + 1)
            assert answer.status == 200, answer
        return 1000 * (cpu_seconds(*nodes) - cpu) / lists, (loopback_bytes() - sent) / lists


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--writers", type=int, default=5000)
    parser.add_argument("--lists", type=int, default=600)
    options = parser.parse_args()
    with three_nodes() as nodes:
        for bucket in ("none", "many"):
            nodes[0].output("bucket", "create", bucket)
        time.sleep(2)  # until all nodes know them
        second = int(time.time()) - 5
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(lambda k: seal(nodes[k % 3], range(k, options.writers, CONNECTIONS),
                                         second), range(CONNECTIONS)))
        rounds = [[cost(nodes, bucket, second, options.lists) for bucket in ("none", "many")]
                  for _ in range(3)]
        with nodes[0].client() as client:
            listed = client.get("/v1/writers", bucket="many").json()["writers"]
    none, many = (min(costs) for costs in zip(*rounds))
    print(f"no writer: {none[0]:.2f} CPU ms, {none[1]:.0f} bytes")
    print(f"{sum(one['state'] == 'live' for one in listed)} live writers: {many[0]:.2f} CPU ms "
          f"({many[0] / none[0]:.2f} x), {many[1]:.0f} bytes ({many[1] / none[1]:.2f} x)")


if __name__ == "__main__":
    main()
