#!/usr/bin/env python3
"""The CPU time that POST /v1/events costs a node, beside `carillon load` and its node together.

    tests/bench/post_cost.py [--runs 5] [--events 300000]

Both store the same events of 270 bytes on one node. Each request has an Idempotency-Key. The
node builds no column files, whose cost would fall to whichever way is measured at the time.
"""

import argparse
import gzip
import resource
import statistics
import tempfile

import aims
from harness.node import Node


def cost_of_load(node, bucket, path):
    def spent():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime + node.cpu_seconds()
    before = spent()
    node.output("load", "--bucket", bucket, path)
    return spent() - before


def cost_of_posts(node, bucket, bodies, encoding):
    before = node.cpu_seconds()
    accepted = 0
    with node.client() as client:
        for number, body in enumerate(bodies):
            headers = {"Idempotency-Key": str(number), "Content-Encoding": encoding}
            answer = client.request("POST", "/v1/events", body, headers, bucket=bucket)
            accepted += answer.json()["accepted"]
    assert accepted == aims.EVENTS
    return node.cpu_seconds() - before


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--events", type=int, default=300_000)
    options = parser.parse_args()
    aims.EVENTS = options.events
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, \
            Node(f"{folder}/data", "columns_percent = 0\n") as node:
        path = f"{folder}/events.ndjson"
        aims.write_events(path)
        with open(path, "rb") as file:
            lines = file.readlines()
        with gzip.open(f"{path}.gz", "wb", 1) as file:
            file.write(b"".join(lines))

        def posts(count, encoding="identity"):
            bodies = [b"".join(lines[at:at + count]) for at in range(0, len(lines), count)]
            if encoding == "gzip":
                bodies = [gzip.compress(body, 1) for body in bodies]
            return lambda bucket: cost_of_posts(node, bucket, bodies, encoding)

        ways = {"carillon load and the node": lambda bucket: cost_of_load(node, bucket, path),
                "requests of 10,000 events": posts(10_000),
                "carillon load and the node, gzip":
                    lambda bucket: cost_of_load(node, bucket, f"{path}.gz"),
                "requests of 10,000 events, gzip": posts(10_000, "gzip"),
                "requests of 1,000 events": posts(1000), "requests of 100 events": posts(100)}
        costs = {name: [] for name in ways}
        for run in range(options.runs):
            for number, (name, way) in enumerate(ways.items()):
                bucket = f"b{run}-{number}"
                node.output("bucket", "create", bucket, "--ttl", "forever")
                costs[name].append(way(bucket))
    for name, seconds in costs.items():
        print(f"{name}: {statistics.median(seconds) * 1e6 / options.events:.2f} CPU µs per event")
    for packing in ("", ", gzip"):
        pairs = zip(costs[f"requests of 10,000 events{packing}"],
                    costs[f"carillon load and the node{packing}"])
        ratios = [post / load for post, load in pairs]
        print(f"against load{packing}: {statistics.median(ratios):.2f}, "
              f"{min(ratios):.2f} to {max(ratios):.2f}")


if __name__ == "__main__":
    main()
