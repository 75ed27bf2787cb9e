"""Prints what a hook costs on five nodes in namespaces, at 200 chunks a second.

Each node has a program in its own namespace, which sleeps 0.8 s for each chunk.

* TrafficCase delivers stored seconds, so that the interfaces between the nodes carry no writes. A
  hook on one node would need 160 s for each second, so its programs do not sleep.
* LagCase delivers seconds as they are written, for CARILLON_HOOK_SECONDS, by default 120. Its
  figures need an idle machine.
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
CONNECTIONS = 20  # of the logger, for each second
SLEEP_PER_CHUNK = 0.8
SECONDS = int(os.environ.get("CARILLON_HOOK_SECONDS", 120))
STORED_SECONDS = 10
ALL_NODES = ("--all-nodes", "--parallel", 64)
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

    def put_chunks(self, second, connection):
        """Stores that connection's part of a second, and returns its lines of the commit."""
        chunks = []
        with self.members[connection % NODES].client() as client:
            for number in range(connection, CHUNKS_PER_SECOND, CONNECTIONS):
                key = f"{second}:1:c:WEB::chunk{number + 1 << 32}"
                answer = client.put_chunk(key, self.value, "shop")
                self.assertEqual(answer.status, 201, answer)
                chunks.append({"key": key, "events": 1, "raw_bytes": len(self.event),
                               "value_bytes": len(self.value),
                               "value_crc32c": answer.json()["value_crc32c"]})
        return chunks

    def write_second(self, second):
        """Sends a second while it lasts. Returns how long after its end it was committed."""
        time.sleep(max(0, second - time.time()))
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            parts = pool.map(self.put_chunks, [second] * CONNECTIONS, range(CONNECTIONS))
            body = json.dumps({"chunks": [chunk for part in parts for chunk in part]})
        with self.members[second % NODES].client() as client:
            answer = client.request("POST", f"/v1/seconds/{second}-1", body, bucket="shop")
        self.assertEqual(answer.status, 201, answer)
        return max(0, time.time() - second - 1)

    def write(self, seconds):
        """Returns the longest lag of a commit."""
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            return max(pool.map(self.write_second, seconds))

    def create_hook(self, name, seconds, sleep, *flags):
        for program in self.programs:
            program.sleep, program.calls = sleep, []
        self.output("--bucket", "shop", "hook", "create", name, f"http://127.0.0.1:{PORT}/",
                    "--events", "--store", f"sums:{name}", "--since", seconds[0], *flags)

    def await_results(self, name, seconds):
        """Returns the chunks that each program has had."""
        def chunks():
            return [sum(program.calls) for program in self.programs]

        self.wait_until(lambda: sum(chunks()) >= len(seconds) * CHUNKS_PER_SECOND,
                        "the programs have had all chunks", 300)
        self.wait_until(
            lambda: self.stored_chunks(name) == dict.fromkeys(seconds, CHUNKS_PER_SECOND),
            "every chunk is counted once")
        return chunks()

    def stored_chunks(self, name):
        time.sleep(1)
        text = f"SELECT epoch, sum(chunks) AS n FROM sums WHERE type = '{name}' GROUP BY 1"
        done = self.members[0].cli("sql", "--all", "--as", "ndjson", text)
        return {row["epoch"]: row["n"] for row in map(json.loads, done.stdout.splitlines())}

    def watch_results(self, lags):
        """Notes how long after its end each second's result can be read."""
        tail = subprocess.Popen([support.CLI, "--endpoint", self.members[0].grpc, "--bucket",
                                 "sums", "tail"], stdout=subprocess.PIPE,
                                preexec_fn=support.die_with_parent)
        self.addCleanup(tail.stdout.close)
        self.addCleanup(tail.wait)
        self.addCleanup(tail.kill)

        def note():
            for line in tail.stdout:
                second = json.loads(line)["second"]
                lags.setdefault(second, time.time() - second - 1)

        threading.Thread(target=note, daemon=True).start()

    def prepare(self, n_val):
        self.make_cluster(NODES)
        self.output("bucket", "create", "shop", "--n-val", n_val)
        self.output("bucket", "create", "sums")
        self.event = b'{"noise":"%s"}\n' % base64.b64encode(self.random.randbytes(CHUNK_BYTES))
        with self.members[0].client() as client:
            key = f"{int(time.time())}:1:c:WEB::chunk{1 << 32}"
            client.request("PUT", f"/v1/chunks/{key}", self.event, commit=1)
            self.value = client.get_chunk(key).body
        with concurrent.futures.ThreadPoolExecutor(1) as pool:  # its thread enters the namespaces
            self.programs = list(pool.map(Program, self.namespaces.values()))
        for program in self.programs:
            self.addCleanup(program.server_close)
            self.addCleanup(program.shutdown)


class TrafficCase(ArithmeticCase):
    def measure(self, n_val):
        self.prepare(n_val)
        seconds = range(int(time.time()) - STORED_SECONDS, int(time.time()))[:STORED_SECONDS]
        for second in seconds:
            self.write_second(second)
        self.await_well()
        for name, sleep, flags in (("one", 0, ()), ("all", SLEEP_PER_CHUNK, ALL_NODES)):
            before = self.bytes_between_nodes()
            self.create_hook(name, seconds, sleep, *flags)
            chunks = self.await_results(name, seconds)
            moved = self.bytes_between_nodes() - before
            self.output("hook", "remove", name)
            traffic = moved / (len(seconds) * CHUNKS_PER_SECOND * len(self.value))
            imbalance = max(chunks) * NODES / sum(chunks)
            self.say(f"n_val {n_val}, hook on {name}: {traffic:.1%} of the chunks' bytes between "
                     f"nodes; the busiest node has {imbalance:.2f} x the mean")
        self.assertLess(traffic, MAX_TRAFFIC)
        self.assertLessEqual(imbalance, MAX_IMBALANCE)

    def test_one_replica(self):
        self.measure(1)

    def test_three_replicas(self):
        self.measure(3)


class LagCase(ArithmeticCase):
    def measure(self, n_val):
        self.prepare(n_val)
        lags, first = {}, int(time.time()) + 3
        seconds = range(first, first + SECONDS)
        self.watch_results(lags)
        self.create_hook("all", seconds, SLEEP_PER_CHUNK, *ALL_NODES)
        write_lag = self.write(seconds)
        self.await_results("all", seconds)
        self.wait_until(lambda: len(lags) == SECONDS, "the tail has all results")
        ordered = sorted(lags.values())
        self.say(f"n_val {n_val}, {SECONDS} s: a result is read {ordered[SECONDS // 2]:.1f} s "
                 f"after its second, at most {ordered[-1]:.1f} s; a commit ends after at most "
                 f"{write_lag:.1f} s")

    def test_one_replica(self):
        self.measure(1)

    def test_three_replicas(self):
        self.measure(3)


if __name__ == "__main__":
    cluster.main()
