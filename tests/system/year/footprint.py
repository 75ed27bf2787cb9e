"""What each process of a deployment uses: disk, files, index keys, memory, descriptors, and CPU.

A footprint is a dict whose keys are pairs of a process's name and one of FIGURES. CONNECTIONS is
the largest number of connections from a client to one node. DESCRIPTORS counts all the others.
"""

import collections
import contextlib
import ctypes
import json
import os
import shutil
import signal
import statistics
import tempfile
import time

from harness import process, support

DISK, FILES, KEYS, HEAP, DESCRIPTORS, CONNECTIONS, CPU = FIGURES = (
    "disk KiB", "files", "index keys", "heap KiB", "descriptors", "connections", "idle CPU ms")
CONTROL = "control"
MIN_CPU_MS = 10  # less is the noise of a few wakeups
# Caches fill slowly and the allocator keeps free memory, so a heap has a bound instead of a ratio.
MAX_HEAP_MIB = 64
# A connection is made at its first use, which can come on any day, so connections have a bound too.
# A Client makes three to a node: one for gRPC, and frames for writes and for reads. Each other user
# of gRPC makes one: a Catalog, a ClusterAdmin, the cluster's clock, or the search for a bucket.
CLIENT = 3
MAX_CONNECTIONS = {
    "top": 1, "ring-transfers": 2,
    **dict.fromkeys(("host", "tail", "consume", "consume-exec"), CLIENT),
    **dict.fromkeys(("collector", "agent", "load-json", "load-log", "graphite"), CLIENT + 1),
    **dict.fromkeys(("export", "export-table", "replicate"), CLIENT + 2),
    "backup": CLIENT + 4, "riak": 2 * CLIENT + 2}


def heap_kib(pid):
    """Resident memory that no file backs: the heap and the stacks, without shared libraries."""
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("RssAnon:"))


def cpu_ms(pid):
    """Exact, while process.cpu_seconds counts ticks of 10 ms."""
    clock = ctypes.c_int()
    process.LIBC.clock_getcpuclockid(pid, ctypes.byref(clock))
    return time.clock_gettime(clock.value) * 1000


def descriptors(pid, ports):
    """Returns how many descriptors are connections to each of these ports, and how many are not."""
    targets = []
    for name in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            targets.append(os.readlink(f"/proc/{pid}/fd/{name}"))
    port_of = {}
    for table_name in ("tcp", "tcp6"):
        with (contextlib.suppress(FileNotFoundError),  # without IPv6
              open(f"/proc/{pid}/net/{table_name}", encoding="utf-8") as file):
            for row in map(str.split, list(file)[1:]):
                remote, inode = row[2], row[9]
                port_of[f"socket:[{inode}]"] = int(remote.split(":")[1], 16)
    connections = collections.Counter(port for port in map(port_of.get, targets) if port in ports)
    return connections, len(targets) - connections.total()


def file_sizes_kib(directory):
    """A node's open segment counts without the space that is reserved ahead of its records."""
    sizes = []
    for path in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_dir():
                continue
            size = path.stat().st_blocks * 512
            if path.parent == directory / "segments":
                size = min(size, len(path.read_bytes().rstrip(b"\0")))
            sizes.append(size / 1024)
    return sizes


def index_keys(node):
    """The chunks, manifest entries, and claims in a copy of the node's data directory."""
    with tempfile.TemporaryDirectory() as copy:
        node.signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, node.node.process.pid, os.WSTOPPED)
            shutil.copytree(node.directory, copy, dirs_exist_ok=True)
        finally:
            node.signal(signal.SIGCONT)
        report = json.loads(support.run_cli("--format", "json", "check", copy).stdout)
    return max(report["chunks"], report["index_entries"]) + report["manifests"] + report["claims"]


def running(deployment):
    return {name: one.process.pid for name, one in deployment.all_processes().items()
            if one.process.poll() is None}


def measure(deployment):
    """All figures but CPU."""
    figures = {}
    nodes = (*deployment.nodes, deployment.replica)
    for name, pid in running(deployment).items():
        sizes = file_sizes_kib(deployment.root / name)
        is_client = name in deployment.processes
        connections, others = descriptors(pid, [one.grpc_port for one in nodes if is_client])
        figures.update({(name, DISK): sum(sizes), (name, FILES): len(sizes),
                        (name, HEAP): heap_kib(pid), (name, DESCRIPTORS): others})
        if is_client:
            figures[name, CONNECTIONS] = max(connections.values(), default=0)
    for node in nodes:
        figures[node.name, KEYS] = index_keys(node)
    return figures


def measure_cpu(deployment, control, idle):
    """The CPU that each process uses during the call `idle()`.

    `control` is a new and empty node. Its CPU shows how fast the machine is at the moment."""
    pids = {**running(deployment), CONTROL: control.process.pid}
    before = {name: cpu_ms(pid) for name, pid in pids.items()}
    idle()
    return {(name, CPU): cpu_ms(pid) - before[name] for name, pid in pids.items()}


def combine(footprints):
    """Makes one footprint of several that were taken an hour apart.

    A figure gets its least value, because a passing connection or a busy machine can only raise it.
    HEAP gets its greatest, and FILES its mean. Each hour adds segments, so the least FILES would be
    the first, which depends on how many counts are built, and on when the index last compacted."""
    def value(key):
        values = [one[key] for one in footprints if key in one]
        return {FILES: statistics.mean, HEAP: max}.get(key[1], min)(values)

    return {key: value(key) for key in footprints[-1]}


def growth(early, late, factor):
    """Describes each figure but HEAP and CONNECTIONS that has grown by more than `factor`."""
    def baseline(name, figure):
        if figure != CPU:
            return early[name, figure]
        slowdown = max(1, late[CONTROL, CPU] / early[CONTROL, CPU])
        return max(early[name, figure], MIN_CPU_MS) * slowdown

    return [f"{name}: {figure} grew from {early[name, figure]:.0f} to {value:.0f}"
            for (name, figure), value in late.items()
            if figure not in (HEAP, CONNECTIONS) and value > factor * baseline(name, figure)]


def large_heaps(deployment, figures, node_mib=MAX_HEAP_MIB):
    """Describes each heap that exceeds its bound."""
    def bound(name):
        return MAX_HEAP_MIB if name in deployment.processes else node_mib

    return [f"{name}: its heap of {kib / 1024:.0f} MiB exceeds {bound(name)} MiB"
            for (name, figure), kib in figures.items()
            if figure == HEAP and kib > 1024 * bound(name)]


def many_connections(figures):
    """Describes each client that keeps more connections to a node than it can use."""
    return [f"{name}: {count} connections to one node exceed {MAX_CONNECTIONS[name]}"
            for (name, figure), count in figures.items()
            if figure == CONNECTIONS and count > MAX_CONNECTIONS[name]]


def table(early, late):
    """In Markdown. A cell has the early and the late value."""
    figures = [one for one in FIGURES if any(figure == one for _, figure in late)]
    rows = [["process", *figures]]
    for name in dict.fromkeys(name for name, _ in late):
        rows.append([name, *(f"{early[key]:.0f}, {late[key]:.0f}"
                             if early.get(key := (name, figure)) or late.get(key) else ""
                             for figure in figures)])
    widths = [max(map(len, column)) for column in zip(*rows)]
    rows.insert(1, ["-" * width for width in widths])
    return "\n".join("| " + " | ".join(map(str.ljust, row, widths)) + " |" for row in rows)
