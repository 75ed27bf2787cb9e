#!/usr/bin/env python3
"""Estimates the disks, cores, and nodes of a cluster with the default configuration.

docs/operating/SIZING.md explains the model.
"""
import argparse
import contextlib
import math
import sys

# The cores of all nodes at this write rate, with TLS, expiry, and six readers: "A dashboard and
# followers" in docs/MEASUREMENTS.md. Take both from a run that leaves some CPU idle.
STEADY_CORES = 1.03
STEADY_WRITE_GB_PER_SECOND = 0.002
# The columns of five fields, beside the eight of the run above (tests/bench/column_cost.py).
COLUMN_CPU_SECONDS_PER_JSON_GB = 3.4
# A request between two nodes, on both of them (`carillon bench scale --nodes 30`).
CPU_SECONDS_PER_REQUEST = 0.0003

# A node that runs a view, a hook, or a consumer group polls every other node so often.
POLLS_PER_SECOND = 4
# For its column files, every node lists the newest 75 seconds of each bucket every 15 seconds.
LISTS_PER_BUCKET_SECOND = 1 / 15
LISTS_OF_EACH_CHUNK = 5
CPU_SECONDS_PER_LISTED_CHUNK = 4e-6

# The share of one copy of the chunks that the columns of all fields took for application logs.
COLUMN_SHARE = 0.7
# The log's records and the index, for each replica: as in base/model/disk_overhead.h.
OVERHEAD_BYTES_PER_CHUNK = 190
OVERHEAD_BYTES_PER_COMMIT = 80
CHUNK_BYTES = 100e3
# The shares of a node's cores and network that the peak may use.
CPU_USE = 0.5
NETWORK_USE = 0.6
# The payload of a network, in GB/s for each Gb/s.
NETWORK_GB_PER_GBIT = 0.115
PARTITIONS_PER_NODE = 10
DEFAULT_PARTITIONS = 64
MAX_PARTITIONS = 4096
TESTED_NODES = 30
MAX_NODES = 1024


def number(text: str) -> float:
    with contextlib.suppress(ValueError):
        if 0 <= float(text) <= 1e9:
            return float(text)
    raise argparse.ArgumentTypeError(f"'{text}' is not a plain number from 0 to 1000000000")


def positive(text: str) -> float:
    if number(text) == 0:
        raise argparse.ArgumentTypeError("must be a positive number")
    return number(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json-gb", type=positive, required=True, metavar="N",
                        help="GB of events an hour, before compression")
    parser.add_argument("--stored-gb", type=positive, required=True, metavar="N",
                        help="GB of chunks an hour: the same events after compression")
    parser.add_argument("--chunks", type=positive, metavar="N",
                        help="chunks an hour (default: one for each 100 KB)")
    parser.add_argument("--replicas", type=int, choices=range(1, 8), default=3, metavar="N",
                        help="the bucket's n_val (default: %(default)s)")
    for flag, default, meaning in (
            ("--days", 8, "the bucket's ttl"),
            ("--peak", 2.5, "the peak rate, as a multiple of the mean"),
            ("--readers", 6, "programs that read every event"),
            ("--buckets", 10, "buckets that get events all the time"),
            ("--followers", 10, "views, hooks, and consumer groups"),
            ("--cores", 16, "cores of a node"),
            ("--disk-tb", 15, "TB of disk in a node"),
            ("--disk-mb", 1000, "MB/s that the disks of a node write"),
            ("--network-gbit", 10, "Gb/s of a node's network"),
            ("--fill", 70, "percent of the disks that the data may fill"),
            ("--sync-mib", 64, "the nodes' sync_mib_per_second")):
        parser.add_argument(flag, type=number if flag == "--followers" else positive,
                            default=default, metavar="N",
                            help=f"{meaning} (default: %(default)s)")
    arguments = parser.parse_args()
    if not 1 <= arguments.fill <= 95:
        parser.error("--fill must be 1 to 95 percent; nodes keep 5 % of a disk free")
    if arguments.peak < 1:
        parser.error("--peak must be at least 1")
    if arguments.stored_gb > arguments.json_gb:
        parser.error("--stored-gb is the size after compression, and cannot exceed --json-gb")
    arguments.chunks = arguments.chunks or arguments.stored_gb * 1e9 / CHUNK_BYTES
    return arguments


def format_size(terabytes: float) -> str:
    return f"{terabytes:,.1f} TB" if terabytes >= 0.1 else f"{terabytes * 1e3:,.1f} GB"


def background_cores(given: argparse.Namespace, nodes: int) -> float:
    """Returns the cores that each node needs for work that grows with the cluster."""
    polls = POLLS_PER_SECOND * min(given.followers / nodes, 1)
    requests = (polls + given.buckets * LISTS_PER_BUCKET_SECOND) * (nodes - 1)
    listed_chunks = given.chunks / 3600 * LISTS_OF_EACH_CHUNK
    return float(requests * CPU_SECONDS_PER_REQUEST + listed_chunks * CPU_SECONDS_PER_LISTED_CHUNK)


def nodes_for_cpu(given: argparse.Namespace, cores: float) -> int:
    for nodes in range(1, MAX_NODES + 1):
        if cores / nodes + background_cores(given, nodes) <= given.cores * CPU_USE:
            return nodes
    sys.exit(f"no cluster of up to {MAX_NODES} such nodes has enough cores: raise --cores")


def estimate(given: argparse.Namespace) -> tuple[int, dict[str, str]]:
    """Returns the number of nodes, and the lines of the report."""
    one_copy_tb = given.stored_gb * 24 * given.days / 1e3
    overhead_bytes = (given.chunks * OVERHEAD_BYTES_PER_CHUNK
                      + min(given.chunks, 3600) * OVERHEAD_BYTES_PER_COMMIT)
    chunks_tb = (one_copy_tb + overhead_bytes * 24 * given.days / 1e12) * given.replicas
    columns_tb = one_copy_tb * COLUMN_SHARE
    disks_tb = (chunks_tb + columns_tb) / (given.fill / 100)

    peak_gb_per_second = given.stored_gb / 3600 * given.peak
    # Nodes build column files when they are idle, so that cost follows the mean rate.
    cores = (peak_gb_per_second / STEADY_WRITE_GB_PER_SECOND * STEADY_CORES
             + given.json_gb / 3600 * COLUMN_CPU_SECONDS_PER_JSON_GB)
    # Each replica receives a chunk once. Nodes send it to the other replicas, and to each reader.
    network_gb_per_second = peak_gb_per_second * max(given.replicas,
                                                     given.replicas - 1 + given.readers)
    nodes_for: dict[str, float] = {
        "disk space": disks_tb / given.disk_tb,
        "CPU": nodes_for_cpu(given, cores),
        "network": network_gb_per_second / (given.network_gbit * NETWORK_GB_PER_GBIT * NETWORK_USE),
        "disk writes": peak_gb_per_second * given.replicas / (given.disk_mb / 1e3),
        "replicas": given.replicas,
    }
    limit = max(nodes_for, key=lambda resource: nodes_for[resource])
    nodes = math.ceil(nodes_for[limit])
    partitions = 2 ** math.ceil(math.log2(nodes * PARTITIONS_PER_NODE))
    refill_hours = chunks_tb * 1e12 / nodes / (given.sync_mib * 2**20) / 3600
    return nodes, {
        "one copy of the chunks": format_size(one_copy_tb),
        "all replicas, with the index": format_size(chunks_tb),
        "column files": format_size(columns_tb),
        "disks": format_size(disks_tb),
        "busy cores of all nodes": f"{cores:,.1f}",
        "background cores of a node": f"{background_cores(given, nodes):,.2f}",
        "nodes": f"{nodes:,}, set by {limit}",
        "partitions": f"{min(max(partitions, DEFAULT_PARTITIONS), MAX_PARTITIONS)}",
        "time to refill a node": f"{refill_hours:,.1f} h",
    }


def main() -> None:
    nodes, report = estimate(parse_arguments())
    for name, value in report.items():
        print(f"{name:30}{value}")
    if nodes > TESTED_NODES:
        print(f"warning: only clusters of up to {TESTED_NODES} nodes have been tried")


if __name__ == "__main__":
    main()
