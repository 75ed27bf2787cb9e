#!/usr/bin/env python3
"""What the column files of a busy hour cost one node with little memory, and a query on them.

    tests/bench/column_cost.py FILE FIELD... [--rate 8.3] [--seconds 3600] [--memory-mib 1024]

The events of FILE become the chunks of one second, by their `type`. Each second of a past hour gets
these chunks. The FIELDs are pinned, and the query groups by the first. Needs `zstd`.
`carillon bench query --parts wide --save FILE` writes such a file.
"""

import argparse
import collections
import json
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from harness import http_client, process, waiting
from harness.node import Node

CHUNK_RAW_BYTES = 1_200_000
Chunk = tuple[str, bytes, dict[str, int]]  # the type, the value, and what a commit says


def chunks_of(path: str, total_bytes: float) -> list[Chunk]:
    chunks: list[Chunk] = []
    lines: dict[str, bytearray] = collections.defaultdict(bytearray)
    with open(path, "rb") as file:
        for line in file:
            kind = json.loads(line).get("type", "event")
            lines[kind] += line
            if len(lines[kind]) < CHUNK_RAW_BYTES:
                continue
            raw = lines.pop(kind)
            value = subprocess.run(["zstd", "-1c", "--no-check", f"--stream-size={len(raw)}"],
                                   input=raw, capture_output=True, check=True).stdout
            chunks.append((kind, value, {
                "events": raw.count(b"\n"), "raw_bytes": len(raw), "value_bytes": len(value),
                "value_crc32c": http_client.crc32c(value)}))
            total_bytes -= len(value)
            if total_bytes <= 0:
                return chunks
    raise SystemExit(f"{path} has too few events for one second")


def store_second(node: Node, epoch: int, chunks: list[Chunk]) -> None:
    listed = []
    with node.client() as client:
        for number, (kind, value, info) in enumerate(chunks):
            key = f"{epoch}:1:cell0:{kind}::chunk{number}"
            assert client.put_chunk(key, value).status < 300
            listed.append({"key": key, **info})
        answer = client.request("POST", f"/v1/seconds/{epoch}-1", json.dumps({"chunks": listed}))
        assert answer.status < 300, answer


def measure_query(node: Node, what: str, field: str, first: int, seconds: int) -> None:
    before, began = node.cpu_seconds(), time.monotonic()
    node.output("sql", f"SELECT {field}, count(*) FROM events WHERE epoch >= {first} AND "
                f"epoch < {first + seconds} GROUP BY 1 ORDER BY 2 DESC LIMIT 3")
    print(f"top 3 of {seconds} seconds {what}: {node.cpu_seconds() - before:.2f} CPU s, "
          f"{time.monotonic() - began:.2f} s")


def await_columns(node: Node, field: str, first: int) -> None:
    sql = f"EXPLAIN ANALYZE SELECT max({field}) FROM events WHERE epoch >= {first} AND dc = ''"

    def is_built() -> bool:
        time.sleep(2)
        with node.client() as client:
            if client.metric("carillon_column_lag_seconds") > 0:
                return False
        return b"1 hours come from column files" in node.output("sql", sql)

    waiting.wait_until(is_built, "the hour has its columns", 3600)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file")
    parser.add_argument("fields", nargs="+")
    parser.add_argument("--rate", type=float, default=8.3, help="MB of chunks in each second")
    parser.add_argument("--seconds", type=int, default=3600)
    parser.add_argument("--memory-mib", type=int, default=1024)
    options = parser.parse_args()
    chunks = chunks_of(options.file, options.rate * 1e6)
    gigabytes = sum(len(value) for _, value, _ in chunks) * options.seconds / 1e9
    raw = sum(info["raw_bytes"] for _, _, info in chunks) * options.seconds / 1e9
    first, field = int(time.time()) // 3600 * 3600 - 7200, options.fields[0]
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, \
            Node(f"{folder}/data", f"memory_mib = {options.memory_mib}\n") as node:
        # Off during the load, so that the costs stand apart.
        node.output("bucket", "set", "events", "--columns", "off",
                    "--pinned-fields", ",".join(options.fields))
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: store_second(node, first + n, chunks), range(options.seconds)))
        print(f"{gigabytes:.1f} GB of chunks hold {raw:.1f} GB of events")
        measure_query(node, "from events", field, first, 60)
        before = node.cpu_seconds()
        node.output("bucket", "set", "events", "--columns", "on")
        await_columns(node, field, first)
        with node.client() as client:
            share = client.metric("carillon_column_bytes") / 1e9 / gigabytes
        print(f"columns: {(node.cpu_seconds() - before) / gigabytes:.1f} CPU s for each GB of "
              f"chunks, and {share:.3f} of their size")
        measure_query(node, "from columns", field, first + 60, 60)
        measure_query(node, "from columns", field, first, options.seconds)
        print(f"peak memory of the node: {process.peak_bytes(node.process.pid) / 1e6:.0f} MB")


if __name__ == "__main__":
    main()
