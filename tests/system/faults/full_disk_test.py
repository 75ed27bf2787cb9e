"""Each remedy that `ring status` names for a full disk frees space, and a refusal has its cause."""

import base64
import contextlib
import itertools
import json
import os
import shutil
import time
import unittest

from harness import cluster, small_disk

CONFIG = "ballast_mib = 0\nallocate_mib = 1\npartitions = 8\ncolumns_percent = 0\n"
DISK_BYTES = 100 << 20
BLOB_BYTES = 3000  # too small for a hole
BLOBS = 3000


class FullDiskCase(cluster.ClusterTest):
    config = CONFIG
    numbers = itertools.count(1 << 40)
    disk_options = ""

    def make_member(self, name):
        member = super().make_member(name)
        small_disk.mount(self, member.directory, DISK_BYTES, self.disk_options)
        return member

    def load(self, member, count=BLOBS, type_of=lambda n: "web" if n % 5 else "debug"):
        """One blob for each second."""
        first = int(time.time()) - 7200
        events = "".join(
            json.dumps({"timestamp": first + n, "type": type_of(n),
                        "pad": self.pad(BLOB_BYTES)}) + "\n" for n in range(count))
        self.assert_done(member.cli("--timeout", "60s", "load", "-", stdin=events.encode()))

    def pad(self, size):
        return base64.b64encode(self.random.randbytes(size)).decode()

    def put(self, member, size=10, second=None, kind="web", bucket="events"):
        key = f"{second or int(time.time())}:1:cell0:{kind}::chunk{next(self.numbers)}"
        with member.client() as client:
            return client.request("PUT", f"/v1/chunks/{key}", json.dumps({"pad": self.pad(size)}),
                                  commit=1, bucket=bucket)

    @staticmethod
    def free(member):
        return shutil.disk_usage(member.directory).free

    def leave_free(self, member, size):
        with open(os.path.join(member.directory, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, self.free(member) - size)

    def fill(self, *members):
        """Lets another file take the space, until slightly less than 5 % is free."""
        for member in members:
            self.leave_free(member, DISK_BYTES * 48 // 1000)
        for member in members:
            self.wait_until(lambda one=member: one.metric("carillon_disk_full") == 1, "it is full")

    def problem(self, member, kind="disk_full"):
        status = json.loads(member.cli("ring", "status", "--format", "json").stdout)
        return next((one["text"] for one in status["problems"] if one["kind"] == kind), "")

    def await_text(self, member, text):
        self.wait_until(lambda: text in self.problem(member), lambda: self.problem(member))

    def await_writes(self, member, **options):
        self.wait_until(lambda: self.put(member, **options).status == 200, "writes work", 90)

    def count(self, member, bucket="events"):
        return len(member.node.output("--bucket", bucket, "read", "--from", "-1d",
                                      "--to", str(int(time.time()) + 60)).splitlines())


@unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
class MergeTest(FullDiskCase):
    def test_deleting_what_the_problem_names_frees_it(self):
        node, = self.make_cluster(1)
        self.load(node)
        self.fill(node)
        self.assertIn(b"less than 5 % is free", self.put(node).body)
        self.await_text(node, "the largest buckets: events 9.")
        self.assertNotIn("add a node", self.problem(node), "it would hold a further replica")
        node.node.output("bucket", "set", "events", "--ttl", "10m", "--yes")
        self.await_text(node, "deleting the events that a shorter ttl hides frees: events 9.")
        before = self.free(node)
        node.node.output("delete", "--from", "0", "--to", "now", "--type", "debug", "--yes")
        self.wait_until(lambda: self.free(node) > before + BLOBS * BLOB_BYTES // 10,
                        "half of the deleted bytes are free", 90)
        self.await_writes(node)

    def test_an_added_node_frees_the_others(self):
        old = list(self.make_cluster(3))
        self.load(old[0])
        self.fill(*old)
        self.await_text(old[0], "a further node takes about 2.")
        before = [self.free(member) for member in old]
        self.members.append(self.add_node("node4"))
        self.change_ring(old[0])
        for member, free in zip(old, before):
            self.wait_until(
                lambda one=member, was=free: self.free(one) > was + BLOBS * BLOB_BYTES // 8,
                "half of the quarter that it gave away is free", 90)
        self.assertEqual(self.count(old[0]), BLOBS)
        self.await_writes(old[0])

    def test_a_lower_n_val_waits_for_room_on_a_node_that_lacks_many_events(self):
        first, _, early = self.make_cluster(3)
        first.node.output("bucket", "create", "bulk", "--columns", "off")
        self.fill(early)
        start = int(time.time()) - 3000
        for second in range(start, start + 300):
            self.assertEqual(self.put(first, 100_000, second, bucket="bulk").status, 200)
        first.node.output("bucket", "set", "bulk", "--n-val", "1", "--yes")

        def status():
            return first.cli("ring", "status").stdout.decode()
        self.wait_until(lambda: "; waits for node3; " in status(), status)
        cluster.pause(5)  # two more pulls
        self.assertIn("; waits for node3; ", status())
        os.remove(os.path.join(early.directory, "other"))
        self.wait_until(lambda: "settling" not in status(), status, 90)
        self.assertEqual(self.count(first, "bulk"), 300)


@unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
class RefusalTest(FullDiskCase):
    def test_a_lower_n_val_frees_disks_of_which_one_has_filled_first(self):
        first, second, early = self.make_cluster(3)
        first.node.output("bucket", "create", "bulk", "--columns", "off")
        seconds = itertools.count(int(time.time()) - 3000)
        for number in range(80):
            if number == 60:
                self.fill(early)
            self.assertEqual(self.put(first, 100_000, next(seconds), bucket="bulk").status, 200)
        self.assertEqual(self.put(first, 100_000).status, 200, "it lacks another bucket, too")
        self.fill(first, second)
        first.node.output("bucket", "set", "bulk", "--n-val", "1", "--yes")
        for member in self.members:
            self.wait_until(lambda one=member: one.metric("carillon_disk_full") == 0,
                            "the surplus copies are gone", 90)
        self.assertEqual(self.count(first, "bulk"), 80)
        self.await_writes(first, bucket="bulk")

    def test_a_disk_without_inodes_says_so_until_it_has_some(self):
        self.disk_options = "nr_inodes=300"
        self.config += "segment_mib = 1\n"
        node, = self.make_cluster(1)
        other = os.path.join(node.directory, "other")
        os.mkdir(other)
        with contextlib.suppress(OSError):
            for number in range(300):
                os.mknod(os.path.join(other, str(number)))
        self.wait_until(lambda: self.put(node, 200_000).status == 429, "a segment is full")
        self.assertIn(b"no free inodes", self.put(node).body)
        cluster.pause(2.5)  # two looks at the disk
        self.assertIn("no free inodes; delete other files", self.problem(node))
        self.assertNotIn("accepting new data", node.node.log())
        shutil.rmtree(other)
        self.await_writes(node, size=200_000)


@unittest.skipUnless(os.geteuid() == 0 and shutil.which("mkfs.btrfs"), "needs root and btrfs")
class BtrfsTest(FullDiskCase):
    def test_the_node_warns_and_merges_the_holes_away(self):
        node = cluster.ClusterTest.make_member(self, "node1")
        small_disk.ImageDisk(self, node.directory, "btrfs", 600 << 20)
        node.start()
        self.assertIn("on this file system, holes in files free no space", node.node.log())
        node.node.output("bucket", "create", "goes")
        for number in range(80):
            bucket = "goes" if number % 4 else "events"
            self.assertEqual(self.put(node, 140_000, bucket=bucket).status, 200)
        node.node.output("bucket", "remove", "goes", "--yes")
        self.wait_until(lambda: node.metric("carillon_segments_merged_total") > 0, "a merge", 90)
        self.assertEqual(self.count(node), 20)


if __name__ == "__main__":
    cluster.main()
