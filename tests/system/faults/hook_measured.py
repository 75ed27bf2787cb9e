"""Prints what a hook costs on five nodes in namespaces, at 200 chunks a second.

Each node has a program in its own namespace, which sleeps 0.8 s for each chunk. The traffic is that
of the interfaces between the nodes, less that of the same writes without a hook. A hook on one node
cannot keep up with such a program, so its programs do not sleep.

CARILLON_HOOK_SECONDS: how long the hook on all nodes runs; by default 120.
"""

import base64
import concurrent.futures
import http.server
import json
import os
import re
import subprocess
import threading
import time

from harness import cluster, namespaces, network, support

NODES = 5
CHUNKS_PER_SECOND = 200
CHUNK_BYTES = 50_000
SLEEP_PER_CHUNK = 0.8
SECONDS = int(os.environ.get("CARILLON_HOOK_SECONDS", 120))
SHORT_SECONDS = min(SECONDS, 15)  # without a hook, and of the hook on one node
MAX_TRAFFIC = 0.05
MAX_IMBALANCE = 1.5
PORT = 9000
support.TEST_SECONDS = 900


class Program(http.server.ThreadingHTTPServer):
    """Listens on the loopback of a namespace. Every chunk has one event."""

    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # noqa: N802 (named by http.server)
            chunks = self.rfile.read(int(self.headers["Content-Length"])).count(b"\n")
            time.sleep(chunks * self.server.sleep)
            self.server.calls.append(chunks)
            second = int(re.search(r"epoch=(\d+)", self.path)[1])
            answer = b'{"second":%d,"chunks":%d}' % (second, chunks)
            self.send_response(200)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        def log_message(self, *_):
            pass

    def __init__(self, space):
        namespaces.enter(space.descriptor)
        super().__init__(("127.0.0.1", PORT), self.Handler)
        self.sleep, self.calls = 0, []
        threading.Thread(target=self.serve_forever, daemon=True).start()


class ArithmeticCase(network.NetworkTest):
    config = "ballast_mib = 0\nallocate_mib = 1\nclock_settle_seconds = 0\ncolumns_percent = 0\n"

    def output(self, *arguments):
        return self.assert_done(self.members[0].cli(*arguments)).stdout.decode()

    def bytes_between_nodes(self):
        """All that the nodes have received, less what the test has sent."""
        def counters(space):
            link = json.loads(namespaces.run("ip", "-n", space, "-s", "-j", "link", "show", "eth0"))
            return link[0]["stats64"]

        received = sum(counters(space.name)["rx"]["bytes"] for space in self.namespaces.values())
        return received - counters(f"{self.network.name}test")["tx"]["bytes"]

    def write_second(self, client, second):
        chunks = []
        for number in range(CHUNKS_PER_SECOND):
            key = f"{second}:1:c:WEB::chunk{number + 1 << 32}"
            answer = client.put_chunk(key, self.value, "shop")
            self.assertEqual(answer.status, 201, answer)
            stored = answer.json()
            chunks.append({"key": key, "events": 1, "raw_bytes": len(self.event),
                           "value_bytes": len(self.value), "value_crc32c": stored["value_crc32c"]})
        answer = client.request("POST", f"/v1/seconds/{second}-1", json.dumps({"chunks": chunks}),
                                bucket="shop")
        self.assertEqual(answer.status, 201, answer)

    def write(self, first, seconds):
        """Sends each second while it lasts. The nodes take turns."""
        def write_through(index):
            with self.members[index].client() as client:
                for second in range(first + index, first + seconds, NODES):
                    time.sleep(max(0, second - time.time()))
                    self.write_second(client, second)
                    self.write_lag = max(self.write_lag, time.time() - second - 1)

        self.write_lag = 0
        with concurrent.futures.ThreadPoolExecutor(NODES) as pool:
            list(pool.map(write_through, range(NODES)))

    def run_phase(self, name, seconds, *flags):
        """Returns the bytes between the nodes for each byte of a chunk. No name: no hook."""
        first = int(time.time()) + 3
        if name:
            self.output("--bucket", "shop", "hook", "create", name, f"http://127.0.0.1:{PORT}/",
                        "--events", "--store", f"sums:{name}", "--since", first, *flags)
        before = self.bytes_between_nodes()
        self.write(first, seconds)
        if name:
            self.wait_until(lambda: self.stored_chunks(name) ==
                            dict.fromkeys(range(first, first + seconds), CHUNKS_PER_SECOND),
                            "every chunk is counted once")
            self.output("hook", "remove", name)
        else:
            time.sleep(3)  # as long as a hook needs for the last second
        moved = self.bytes_between_nodes() - before
        return moved / (seconds * CHUNKS_PER_SECOND * len(self.value))

    def stored_chunks(self, name):
        time.sleep(1)
        text = f"SELECT epoch, sum(chunks) AS n FROM sums WHERE type = '{name}' GROUP BY 1"
        done = self.members[0].cli("sql", "--all", "--as", "ndjson", text)
        return {row["epoch"]: row["n"] for row in map(json.loads, done.stdout.splitlines())}

    def watch_results(self, lags):
        """Notes how long after its end each second's result can be read."""
        tail = subprocess.Popen([support.CLI, "--endpoint", self.members[0].grpc, "--bucket",
                                 "sums", "tail"], stdout=subprocess.PIPE)
        self.addCleanup(tail.stdout.close)
        self.addCleanup(tail.wait)
        self.addCleanup(tail.kill)

        def note():
            for line in tail.stdout:
                second = json.loads(line)["second"]
                lags.setdefault(second, time.time() - second - 1)

        threading.Thread(target=note, daemon=True).start()

    def measure(self, n_val):
        self.make_cluster(NODES)
        self.output("bucket", "create", "shop", "--n-val", n_val)
        self.output("bucket", "create", "sums")
        self.event = b'{"noise":"%s"}\n' % base64.b64encode(self.random.randbytes(CHUNK_BYTES))
        with self.members[0].client() as client:
            key = f"{int(time.time())}:1:c:WEB::chunk{1 << 32}"
            client.request("PUT", f"/v1/chunks/{key}", self.event, commit=1)
            self.value = client.get_chunk(key).body
        with concurrent.futures.ThreadPoolExecutor(1) as pool:  # its thread enters the namespaces
            programs = list(pool.map(Program, self.namespaces.values()))
        for program in programs:
            self.addCleanup(program.server_close)
            self.addCleanup(program.shutdown)
        lags = {}
        self.watch_results(lags)
        writes = self.run_phase(None, SHORT_SECONDS)
        figures = {}
        for name, sleep, seconds, flags in (
                ("one", 0, SHORT_SECONDS, []),
                ("all", SLEEP_PER_CHUNK, SECONDS, ["--all-nodes", "--parallel", 64])):
            lags.clear()
            for program in programs:
                program.sleep, program.calls = sleep, []
            added = self.run_phase(name, seconds, *flags) - writes
            chunks = [sum(program.calls) for program in programs]
            figures[name] = added, max(chunks) * NODES / sum(chunks)
            ordered = sorted(lags.values())
            self.say(f"n_val {n_val}, hook on {name}, {seconds} s: adds {added:.1%} of the chunks' "
                     f"bytes to {writes:.1%}; busiest node {figures[name][1]:.2f} x the mean; "
                     f"{sum(chunks) / seconds / CHUNKS_PER_SECOND:.2f} deliveries a chunk; results "
                     f"after {ordered[len(ordered) // 2]:.1f} s, at most {ordered[-1]:.1f} s; "
                     f"commits after at most {self.write_lag:.1f} s")
        self.assertLess(figures["all"][0], MAX_TRAFFIC)
        self.assertLessEqual(figures["all"][1], MAX_IMBALANCE)

    def test_one_replica(self):
        self.measure(1)

    def test_three_replicas(self):
        self.measure(3)


if __name__ == "__main__":
    cluster.main()
