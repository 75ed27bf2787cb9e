"""A process that keeps failing its users says so, whatever the cause; and no other does."""

import contextlib
import http.client
import itertools
import json
import os
import resource
import shutil
import signal
import socket
import subprocess
import threading
import time

from harness import cluster, collector, process, small_disk, support
from harness.problem_kinds import summary_in
from harness.slow_disk import is_ready

LASTING_SECONDS = 30


def put_blob(client, number, bucket="events"):
    key = f"{int(time.time())}:1:web:WEB::chunk{number}"
    return client.request("PUT", f"/v1/chunks/{key}?commit=1&bucket={bucket}", b'{"a":1}\n')


class OutcomesTest(cluster.ClusterTest):
    """Each test has several faults at once, because each must last for half a minute."""

    def repeat(self, attempt):
        """Calls `attempt` with 1, 2, ... twice a second, until the test ends."""
        stop = threading.Event()

        def run():
            for number in itertools.count(1):
                with contextlib.suppress(OSError, http.client.HTTPException):
                    attempt(number)
                if stop.wait(0.5):
                    return

        threading.Thread(target=run, daemon=True).start()
        self.addCleanup(stop.set)

    def repeat_through(self, server, request):
        def attempt(number):
            with server.client() as client:
                request(client, number)

        self.repeat(attempt)

    def start_collector(self, spool, node, *arguments):
        edge = collector.Collector(spool, node.grpc, "--open", "app", *arguments)
        self.addCleanup(edge.kill)
        return edge

    def await_problems(self, member, *patterns):
        """Waits until `ring status` prints all patterns, and exits with 3."""
        def status():
            return member.cli("ring", "status")

        found = support.poll(
            status, lambda it: all(one.encode() in it.stdout for one in patterns), 90)
        for pattern in patterns:
            self.assertIn(pattern, found.stdout.decode())
        self.assertEqual(found.returncode, 3)

    def test_refused_connections_and_unknown_causes_are_reported_until_they_end(self):
        self.config += "max_connections = 12\n"
        first, crowded, starved = self.make_cluster(3)
        edge = self.start_collector(os.path.join(self.root, "spool"), first)
        with contextlib.ExitStack() as loggers:
            for client in [loggers.enter_context(crowded.client()) for _ in range(12)]:
                client.get("/livez")
                self.repeat(lambda _, it=client: it.connection.sock and it.get("/livez"))
            self.repeat_through(crowded, put_blob)
            pid = starved.node.process.pid
            limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
            taken = {int(name) for name in os.listdir(f"/proc/{pid}/fd")}
            lowest_free = min(set(range(len(taken) + 1)) - taken)
            resource.prlimit(pid, resource.RLIMIT_NOFILE, (lowest_free, limits[1]))
            self.repeat_through(starved, put_blob)
            resource.prlimit(edge.process.pid, resource.RLIMIT_NOFILE, (8, limits[1]))
            self.repeat(lambda number: edge.post({"n": number}))
            self.await_problems(
                first, "new connections to node2 have failed", "raise max_connections",
                "new connections to node3 have failed", "out of file descriptors",
                ", new connections have failed")
            with first.client() as client:
                self.assertIn(b'carillon_problems{kind="connections_refused",node="node2"',
                              client.get("/metrics").body)
            self.wait_until(lambda: "problem connections_refused on node2" in crowded.node.log(),
                            "the log has the problem")
            for starving in (pid, edge.process.pid):
                resource.prlimit(starving, resource.RLIMIT_NOFILE, limits)
        self.await_well()

    def test_failing_blobs_name_their_bucket(self):
        first, second, _ = self.make_cluster(3)
        first.node.output("bucket", "create", "twice", "--n-val", "2")
        self.await_well()
        second.kill()
        for logger in range(4):
            self.repeat_through(first, lambda client, _, n=logger: put_blob(client, n, "twice"))
        self.await_problems(first, "writes to node1 have failed", "(bucket twice)")
        second.start()
        self.await_well()

    def test_a_collector_that_cannot_store_is_not_ready(self):
        node, = self.make_cluster(1)
        disk = small_disk.mount(self, os.path.join(self.root, "disk"), 64 << 20)
        os.symlink(os.path.join(self.root, "edge.log"), os.path.join(disk, "spool.log"))
        edge = self.start_collector(os.path.join(disk, "spool"), node)
        self.assertEqual(edge.post({"n": 1}).status, 200)
        collector.await_events(node, 1)
        other = os.path.join(disk, "other.log")

        def fill_and_post():
            with contextlib.suppress(OSError), open(other, "ab", buffering=0) as file:
                while file.write(bytes(1 << 20)):
                    pass
            return edge.post({"pad": "0" * 900_000}).status == 503

        self.wait_until(fill_and_post, "the reserved space is used up")
        self.await_problems(node, "the spool cannot be written")
        self.assertFalse(is_ready(edge))
        self.assert_done(node.cli("collector", "status", "--all"), 3)
        self.assertEqual(edge.metric("problems", kind="disk_full", severity="critical"), 1)
        self.assertIn("problem disk_full: the spool cannot be written", edge.log())
        os.remove(other)
        self.wait_until(lambda: is_ready(edge), "it is ready without a request")
        self.await_well()
        self.assertEqual(edge.post({"n": 2}).status, 200)
        shutil.rmtree(edge.spool)
        self.assertEqual(edge.process.wait(60), 1)
        self.assertIn("was removed or unmounted", edge.log())

    def test_bad_clients_quotas_and_restarts_raise_no_alarm(self):
        first, *others = self.make_cluster(3)
        first.node.output("bucket", "create", "small", "--quota", "1")
        edge = self.start_collector(os.path.join(self.root, "spool"), first)

        def hang_up(_):
            with socket.create_connection((first.host, first.http_port)) as reader:
                reader.sendall(b"GET /v1/events?from=-1h HTTP/1.1\r\nHost: localhost\r\n\r\n")

        junk = f"/v1/chunks/{int(time.time())}:1:web:JUNK::chunk1?bucket=junk"
        first.node.output("bucket", "create", "junk")
        with first.client() as client:
            self.assertLess(client.request("PUT", junk, b"junk").status, 300)
        self.repeat_through(first, lambda client, _: client.request(
            "GET", junk, None, {"Accept": "application/x-ndjson"}))
        self.repeat(hang_up)
        self.repeat(lambda _: edge.post("{broken"))
        for request in (
                put_blob, lambda client, number: put_blob(client, number, "small"),
                lambda client, number: put_blob(client, number, "absent"),
                lambda client, _: client.request("POST", "/v1/events", "{broken"),
                lambda client, _: client.request("POST", "/v1/query", json.dumps({"sql": "x"}))):
            self.repeat_through(first, request)
        end = time.monotonic() + LASTING_SECONDS + 8
        for member in itertools.cycle(others):
            member.stop()
            member.start()
            self.wait_until(lambda it=member: is_ready(it), "it is ready")
            cluster.pause(4)
            if time.monotonic() > end:
                break
        for log in (first.node.log(), edge.log()):
            self.assertNotRegex(log, "problem (writes_fail|reads_fail|connections_refused)")
        first.node.output("bucket", "set", "small", "--quota", "0")
        self.await_well()
        self.assertEqual(summary_in(first.cli("ring", "status").stdout), "all is well")

    def test_an_unread_log_stops_no_write(self):
        config = os.path.join(self.root, "node.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write(self.config + "slow_request_ms = 1\n")
        member = self.make_member("node1")
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while os.write(writer, b"\n"):
                pass
        os.set_blocking(writer, True)
        node = self.spawn(
            support.DAEMON, "--config", config, "--data", member.directory, "--listen", member.grpc,
            "--http", f"127.0.0.1:{member.http_port}", stdout=subprocess.DEVNULL,
            stderr=writer)
        os.close(writer)
        self.wait_until(member.view, "the node answers")
        with member.client() as client:
            self.assertEqual({put_blob(client, n).status for n in range(30)}, {200})
        self.assertEqual(process.end(node, signal.SIGTERM), 0)


if __name__ == "__main__":
    cluster.main()
