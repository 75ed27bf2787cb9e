"""A few cells of hang_table_test.py, and a disk that hangs where no other replica can help."""

import concurrent.futures
import json
import time

from harness import cluster, collector, slow_disk
from harness.slow_disk import HANGS, is_ready


def post(member, numbers):
    now = int(time.time())
    lines = "".join(json.dumps({"timestamp": now - n, "n": n}) + "\n" for n in numbers)
    with member.client() as client:
        return client.request("POST", "/v1/events", lines)


def query(member, factor, bucket="events"):
    """Another factor defeats the cache of results."""
    sql = f"SELECT sum(n * {factor}) FROM {bucket} WHERE time > '-1h'"
    with member.client() as client:
        return client.request("POST", "/v1/query", json.dumps({"sql": sql}))


class HungDiskTest(slow_disk.SlowDiskCluster):
    def test_other_replicas_do_the_work_until_the_disk_returns(self):
        healthy, sick, _ = self.make_cluster(3)
        self.assertEqual(post(healthy, range(25)).status, 200)
        sick.disk.delay(reads=HANGS, syncs=HANGS)
        for factor, member in enumerate((healthy, sick), 1):
            self.assertEqual(query(member, factor).json()["rows"], [[300 * factor]])
        self.assertEqual(post(sick, [100]).status, 200)
        self.await_named(healthy, f"the disk of {sick.directory} on node2 hangs")
        self.await_named(healthy, "other replicas do its work")
        self.wait_until(lambda: not is_ready(sick), "the node is not ready")
        self.assertIn(b"may be outdated", self.assert_done(sick.cli("ring", "wait"), 1).stderr)
        self.assertEqual(post(sick, [120]).status, 200)
        sick.disk.delay()
        self.await_well()
        self.assertTrue(is_ready(sick))
        self.assertEqual(query(sick, 3).json()["rows"], [[1560]])

    def test_a_withdrawn_node_serves_the_only_copies(self):
        healthy, sick, _ = self.make_cluster(3)
        healthy.node.output("bucket", "create", "once", "--n-val", "1")
        self.await_well()
        now = int(time.time())
        lines = "".join(json.dumps({"timestamp": now - n, "n": n}) + "\n" for n in range(25))
        with healthy.client() as client:
            self.assertEqual(client.request("POST", "/v1/events?bucket=once", lines).status, 200)
        sick.disk.delay(syncs=HANGS)
        self.assertEqual(post(healthy, range(25)).status, 200)
        self.await_named(healthy, "other replicas do its work")
        self.await_named(healthy, "node2 is degraded")
        for factor, member in enumerate((healthy, sick, healthy), 1):
            self.assertEqual(len(collector.read_events(member, "once")), 25)
            self.assertEqual(query(member, factor, "once").json().get("rows"), [[300 * factor]])
            self.assertIn(b"node2 is degraded", healthy.cli("ring", "status").stdout)
        sick.disk.delay()
        self.await_well()

    def test_a_single_node_and_a_collector_fail_clearly(self):
        node, = self.make_cluster(1)
        edge = self.start_collector(node.grpc)
        self.assertEqual(post(node, [1]).status, 200)
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        edge.disk.delay(syncs=HANGS)
        node.disk.delay(reads=HANGS)
        pool.submit(edge.post, {"n": 2})  # it completes late
        self.assertIn(b"a disk of node1 hangs", query(node, 1).body)
        self.wait_until(lambda: not is_ready(node) and not is_ready(edge), "neither is ready")
        self.assertEqual(edge.post({"n": 3}).status, 503)
        for disk in (node.disk, edge.disk):
            self.await_named(node, f"the disk of {disk.directory}")
            disk.delay()
        self.await_well()
        self.assertEqual(sorted(one["n"] for one in collector.await_events(node, 2)), [1, 2])


if __name__ == "__main__":
    cluster.main()
