#!/usr/bin/env python3
"""What `carillon riak` costs: its CPU seconds for each GB of JSON that clients put and get.

    tests/bench/riak_cost.py [--megabytes 300]     needs the targets carillond and carillon

Four connections put values of 540 KB into three nodes, a list after every 20, and get them again.
"""

import argparse
import concurrent.futures
import json
import subprocess
import sys
import tempfile
import time

import aims
from harness import riak
from harness.node import LocalCluster

CONNECTIONS = 4
VALUES_A_SECOND = 20
TO_SEREAL = "local $/; print Sereal::Encoder::encode_sereal(decode_json(<STDIN>), {compress => 2})"


def put_second(client, epoch, value):
    keys = [f"{epoch}:1:cell0:WEB:app:chunk{number}" for number in range(VALUES_A_SECOND)]
    for key in keys:
        client.put("data", key, value)
    client.put("metadata", f"{epoch}-1", "|".join(keys))


def get_second(client, epoch, _):
    for key in client.get("metadata", f"{epoch}-1").decode().split("|"):
        assert client.get("data", key)


def measure(gateway, work, epochs, value):
    """The gateway's CPU seconds, and the elapsed ones."""
    def run(share):
        with riak.Client(gateway.protobuf) as client:
            for epoch in epochs[share::CONNECTIONS]:
                work(client, epoch, value)

    before, began = gateway.cpu_seconds(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(run, range(CONNECTIONS)))
    return gateway.cpu_seconds() - before, time.monotonic() - began


def main():
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--megabytes", type=int, default=300)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        aims.EVENTS = 2000
        aims.write_events(f"{folder}/events.ndjson")
        with open(f"{folder}/events.ndjson", encoding="utf-8") as file:
            text = json.dumps(list(map(json.loads, file)), separators=(",", ":")).encode()
        sereal = subprocess.run(["perl", "-MJSON::PP", "-MSereal::Encoder", "-e", TO_SEREAL],
                                input=text, stdout=subprocess.PIPE, check=True).stdout
        seconds = max(1, options.megabytes * 10 ** 6 // (len(text) * VALUES_A_SECOND))
        megabytes = seconds * VALUES_A_SECOND * len(text) / 1e6
        first = int(time.time()) - 2 * seconds
        with LocalCluster(f"{folder}/data") as nodes:
            for name, value, flags in (("JSON", text, []), ("Sereal", sereal, ["--sereal"])):
                epochs, first = range(first, first + seconds), first + seconds
                with riak.Gateway(f"{folder}/riak.log", nodes.grpc, *flags) as gateway:
                    for verb, work in (("put", put_second), ("get", get_second)):
                        cpu, elapsed = measure(gateway, work, epochs, value)
                        print(f"{verb} as {name}: {megabytes:.0f} MB of JSON, "
                              f"{1000 * cpu / megabytes:.1f} CPU s/GB, {megabytes / cpu:.0f} MB/s "
                              f"for each core, {megabytes / elapsed:.0f} MB/s elapsed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
