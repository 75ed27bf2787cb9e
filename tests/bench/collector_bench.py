#!/usr/bin/env python3
"""The collector against nginx that answers 204 to the same requests, in one run, in turn; then at
half of the rate that it took at most; then events that are accepted and stored by three nodes, with
the spool's backlog.

    CARILLON_BIN=build/release/bin tests/bench/collector_bench.py [--runs 3] [--seconds 5]
        [--stored-seconds 60] [--connections 64,256] [--touch-memory GB] [--format json]

Needs Debian's `wrk` and `nginx-light`. Everything runs on loopback, under a temporary directory of
--dir, and is stopped in the end.
"""

import argparse
import contextlib
import json
import mmap
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from harness import ports, waiting
from harness.collector import Collector
from harness.node import LocalCluster
from harness.process import Process

HERE = os.path.dirname(os.path.abspath(__file__))
EVENTS_A_REQUEST = 100
NGINX = """
worker_processes 2; daemon off; pid {root}/nginx.pid; error_log {root}/nginx.log;
events {{ worker_connections 4096; }}
http {{ access_log off; keepalive_requests 1000000000; client_body_temp_path {root}/body;
  proxy_temp_path {root}/p; fastcgi_temp_path {root}/f; uwsgi_temp_path {root}/u;
  scgi_temp_path {root}/s;
  server {{ listen 127.0.0.1:{port} backlog=8192 reuseport;
    location / {{ client_max_body_size 8m; return 204; }} }} }}
"""


def touch_memory(gigabytes):
    """The host hands memory out page by page, late: pays for that before anything is measured."""
    if gigabytes:
        mmap.mmap(-1, gigabytes << 30, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS |
                  mmap.MAP_POPULATE).close()


class Servers:
    """They stop when `stack` ends."""

    def __init__(self, root, stack):
        self.nginx_port, self.http_port = ports.free_port(), ports.free_port()
        self.nodes = stack.enter_context(LocalCluster(os.path.join(root, "nodes")))
        self.collector = stack.enter_context(Collector(
            os.path.join(root, "spool"), self.nodes.grpc, "--open", "demo",
            listen=f"127.0.0.1:{self.http_port}"))
        path, log = os.path.join(root, "nginx.conf"), os.path.join(root, "nginx.log")
        with open(path, "w", encoding="utf-8") as file:
            file.write(NGINX.format(root=root, port=self.nginx_port))
        nginx = stack.enter_context(Process(["nginx", "-c", path, "-e", log], log))
        waiting.wait_until(lambda: ports.is_listening(self.nginx_port), nginx.log)


def wrk(port, script, connections, seconds, **environment):
    """(requests/s, p99 ms). Fails on any answer that is not 2xx."""
    done = subprocess.run(
        ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--latency", "-s",
         os.path.join(HERE, script), f"http://127.0.0.1:{port}/v1/events"],
        capture_output=True, check=True, text=True, env={**os.environ, **environment}).stdout
    if "Non-2xx" in done or "Socket errors" in done:
        raise RuntimeError(done)
    rate = float(re.search(r"Requests/sec:\s+([\d.]+)", done)[1])
    value, unit = re.search(r"99%\s+([\d.]+)(us|ms|s)", done).groups()
    return rate, float(value) * {"us": 0.001, "ms": 1.0, "s": 1000.0}[unit]


def compare(servers, connections, arguments):
    ratios, rates, theirs, p99 = [], [], [], []
    for _ in range(arguments.runs):
        nginx, _ = wrk(servers.nginx_port, "one_event.lua", connections, arguments.seconds)
        began = servers.collector.cpu_seconds()
        rate, late = wrk(servers.http_port, "one_event.lua", connections, arguments.seconds)
        used = servers.collector.cpu_seconds() - began
        ratios.append(rate / nginx)
        rates.append(rate)
        theirs.append(nginx)
        p99.append(late)
        print(f"  {connections} connections: nginx {nginx:,.0f}/s, collector {rate:,.0f}/s, ratio "
              f"{rate / nginx:.2f}, p99 {late:.1f} ms, {used / rate / arguments.seconds * 1e6:.1f} "
              "us of CPU a request", file=sys.stderr, flush=True)
    return {"connections": connections, "nginx_requests_per_second": statistics.median(theirs),
            "requests_per_second": statistics.median(rates), "ratio": statistics.median(ratios),
            "p99_ms": statistics.median(p99)}


def pace(servers, at_most, seconds):
    """What clients wait for at half of `at_most` requests/s, each pausing between its requests."""
    connections = 1024
    pause = round(connections / (at_most / 2) * 1000)
    rate, p99 = wrk(servers.http_port, "paced_event.lua", connections, seconds,
                    PAUSE_MS=str(pause))
    return {"connections": connections, "requests_per_second": rate, "p99_ms": p99,
            "share_of_most": rate / at_most}


def store(servers, seconds):
    before = servers.collector.metric("events_committed_total")
    began = time.monotonic()
    cpu = [servers.collector.cpu_seconds(), servers.nodes.cpu_seconds()]
    rate, p99 = wrk(servers.http_port, "hundred_events.lua", 32, seconds)
    accepted = time.monotonic() - began
    backlog = servers.collector.metric("spool_bytes")
    lag = servers.collector.metric("lag_seconds")
    stored = servers.collector.metric("events_committed_total") - before
    cpu = [servers.collector.cpu_seconds() - cpu[0], servers.nodes.cpu_seconds() - cpu[1]]
    return {"seconds": accepted, "accepted_events_per_second": rate * EVENTS_A_REQUEST,
            "stored_events_per_second": stored / accepted, "p99_ms": p99, "spool_bytes": backlog,
            "lag_seconds": lag, "collector_cpu_seconds": cpu[0], "nodes_cpu_seconds": cpu[1]}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--stored-seconds", type=int, default=60)
    parser.add_argument("--connections", default="64,256")
    parser.add_argument("--touch-memory", type=int, default=0)
    parser.add_argument("--dir", default="/var/tmp")
    parser.add_argument("--format", choices=("table", "json"), default="table")
    arguments = parser.parse_args()
    for program in ("wrk", "nginx"):
        if shutil.which(program) is None:
            sys.exit(f"{program} is not installed: apt-get install wrk nginx-light")
    touch_memory(arguments.touch_memory)
    with contextlib.ExitStack() as stack:
        servers = Servers(stack.enter_context(tempfile.TemporaryDirectory(
            prefix="carillon-collector-bench.", dir=arguments.dir)), stack)
        report = {"one_event_a_request": [
            compare(servers, int(count), arguments) for count in arguments.connections.split(",")]}
        most = max(one["requests_per_second"] for one in report["one_event_a_request"])
        report["half_rate"] = pace(servers, most, arguments.seconds)
        if arguments.stored_seconds:
            time.sleep(3)
            report["hundred_events_a_request"] = store(servers, arguments.stored_seconds)
    if arguments.format == "json":
        return print(json.dumps(report, indent=2))
    for one in report["one_event_a_request"]:
        print(f"{one['connections']:4} connections, one event a request: nginx "
              f"{one['nginx_requests_per_second']:,.0f}/s, collector "
              f"{one['requests_per_second']:,.0f}/s, ratio {one['ratio']:.2f}, "
              f"p99 {one['p99_ms']:.1f} ms")
    half = report["half_rate"]
    print(f"{half['connections']:4} connections that pause: {half['requests_per_second']:,.0f}/s, "
          f"{half['share_of_most']:.2f} of the most above, p99 {half['p99_ms']:.1f} ms")
    if stored := report.get("hundred_events_a_request"):
        print(f"100 events a request, {stored['seconds']:.0f} s: accepted "
              f"{stored['accepted_events_per_second']:,.0f} events/s, stored "
              f"{stored['stored_events_per_second']:,.0f}/s, p99 {stored['p99_ms']:.0f} ms; spool "
              f"{stored['spool_bytes'] / 1e6:.0f} MB, lag {stored['lag_seconds']:.1f} s; CPU s: "
              f"collector {stored['collector_cpu_seconds']:.0f}, nodes "
              f"{stored['nodes_cpu_seconds']:.0f}")


if __name__ == "__main__":
    main()
