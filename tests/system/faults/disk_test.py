"""Disks that fail and disks that are full: what they cost is one home, never an acknowledged byte."""

import contextlib
import os
import resource
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import cluster, shim, small_disk, support

FAULT_SECONDS = 5
QUIET_SECONDS = 2
DISK_MB = 96
MOUNTED = os.geteuid() == 0
RESTARTS = 8


class FailingDiskTest(shim.ShimTest):
    config = cluster.CONFIG + "anti_entropy_seconds = 5\n"

    def under_fault(self, member, what, *kinds):
        begin = cluster.now()
        before = member.failed()
        member.fail(*kinds)
        self.watch(member, begin + FAULT_SECONDS)
        member.fail()
        writes = self.history.between(begin, cluster.now())
        self.say(f"{what}: {member.failed() - before} calls failed, {len(writes)} writes, p99 "
                 f"{cluster.quantile(writes, 0.99):.3f} s, longest "
                 f"{cluster.quantile(writes, 1):.2f} s")
        self.assertGreater(member.failed(), before)

    def watch(self, member, deadline):
        """As whatever supervises it: what ended is started again, a few times."""
        starts = 0
        while cluster.now() < deadline:
            if not member.running() and starts < RESTARTS:
                starts += 1
                try:
                    member.start()
                except support.NodeDidNotStart as error:
                    self.assertIn("Input/output error", error.log)
            cluster.pause(0.5)
        self.assertLess(starts, 4, "it ends again and again")
        self.say(f"started again {starts} times")

    def check_healed(self, member):
        """With the disk whole again and a restart, all homes agree. Syncs that failed twice are not
        forgotten before the admin says so."""
        member.kill()
        suspects = os.path.join(member.directory, "SUSPECTS")
        if os.path.exists(suspects):
            os.unlink(suspects)
        member.start()
        self.loads[-1].stop()
        self.check_operations()
        self.finish()
        self.check_homes_agree()

    def test_reads_fail(self):
        _, second, _ = self.make_cluster(3)
        self.start_load()
        cluster.pause(QUIET_SECONDS)
        self.drop_page_cache_use(second)
        self.under_fault(second, "reads", shim.READS)
        self.assertTrue(second.running())
        self.check_healed(second)

    def drop_page_cache_use(self, member):
        """What is in memory is served from there: a restart makes it read the disk."""
        member.kill()
        member.start()

    def test_writes_fail(self):
        _, second, _ = self.make_cluster(3)
        self.start_load()
        cluster.pause(QUIET_SECONDS)
        self.under_fault(second, "writes", shim.WRITES)
        self.assertTrue(second.running())
        with second.client() as client:
            self.wait_until(lambda: client.get("/readyz").status == 200, "it takes writes again")
        self.check_healed(second)

    def test_syncs_fail(self):
        _, second, _ = self.make_cluster(3)
        self.start_load()
        cluster.pause(QUIET_SECONDS)
        self.under_fault(second, "syncs", shim.SYNCS)
        self.check_healed(second)


class FewDescriptorsTest(cluster.ClusterTest):
    """For a while a node may open no more files, and its index has to be flushed."""
    config = cluster.CONFIG + "index_buffer_mib = 4\n"

    def load(self, member, name, events, epoch):
        """Each event is a chunk of its own, so that the index grows fast."""
        path = os.path.join(self.root, name)
        with open(path, "w", encoding="utf-8") as file:
            for i in range(events):
                file.write('{"timestamp":%d,"type":"T%d"}\n' % (epoch + i // 2000, i % 2000))
        return member.cli("load", path)

    def test_its_first_connection_of_frames_may_take_the_last_descriptor(self):
        alone = self.make_member("alone").start()
        process = alone.node.process.pid
        _, most = resource.prlimit(process, resource.RLIMIT_NOFILE)
        host, _, port = alone.node.grpc.rpartition(":")

        def is_greeted():
            used = set(map(int, os.listdir(f"/proc/{process}/fd")))
            free = min(set(range(len(used) + 1)) - used)
            resource.prlimit(process, resource.RLIMIT_NOFILE, (free + 1, most))
            with socket.create_connection((host, int(port)), timeout=30) as connection, \
                    contextlib.suppress(ConnectionResetError):  # a file took the descriptor
                connection.sendall(b"CARILLON\1\0\0\0\0\0\0\0")
                return connection.recv(8) == b"CARILLON"
            return False

        self.wait_until(is_greeted, "the node answers the preamble")

    def test_it_takes_writes_again_when_it_may_open_files(self):
        alone = self.make_member("alone").start()
        process = alone.node.process.pid
        epoch = int(time.time()) - 3600
        self.assert_done(self.load(alone, "before", 20_000, epoch))
        limit = resource.prlimit(process, resource.RLIMIT_NOFILE)
        # The end of the load frees descriptors, with which the node may reopen its disk. So the
        # test looks during the load, on a connection that it already has.
        with alone.client() as client, ThreadPoolExecutor() as pool:
            def is_suspended():
                ready = client.get("/readyz")
                return ready.status == 503 and b"Too many open files" in ready.body

            self.assertEqual(client.get("/readyz").status, 200)
            spare = len(os.listdir(f"/proc/{process}/fd")) + 6  # for connections
            resource.prlimit(process, resource.RLIMIT_NOFILE, (spare, limit[1]))
            refused = pool.submit(self.load, alone, "meanwhile", 60_000, epoch + 100)
            self.wait_until(is_suspended, "it is not ready")
        self.assertNotEqual(refused.result().returncode, 0)
        resource.prlimit(process, resource.RLIMIT_NOFILE, limit)
        with alone.client() as client:
            self.wait_until(lambda: client.get("/readyz").status == 200, "it takes writes")
        self.assert_done(self.load(alone, "after", 2000, epoch + 200))
        alone.kill()
        alone.start()
        with alone.client() as client:
            listed = client.seconds(from_=epoch, to=epoch + 10)
        self.assertEqual(sum(map(len, listed.values())), 20_000)


@unittest.skipUnless(MOUNTED, "not root: no disk of its own")
class FullDiskTest(cluster.ClusterTest):
    config = cluster.CONFIG + "anti_entropy_seconds = 5\n"

    def make_member(self, name):
        member = super().make_member(name)
        if name == "node2":
            small_disk.mount(self, member.directory, DISK_MB << 20)
        return member

    def fill(self, member):
        """All but a little less than the node wants to be free (5 %); it writes meanwhile."""
        path = os.path.join(member.directory, "filler")
        free = os.statvfs(member.directory)
        size = int(free.f_bavail * free.f_frsize * 0.97)
        with open(path, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, size)
        return path

    def test_a_full_disk_refuses_and_the_others_go_on(self):
        _, second, _ = self.make_cluster(3)
        load = self.start_load()
        cluster.pause(QUIET_SECONDS)
        filler = self.fill(second)
        self.wait_until(lambda: second.metric("carillon_disk_full") == 1, "it knows",
                        support.promised(30))
        begin = cluster.now()
        cluster.pause(FAULT_SECONDS)
        writes = self.history.between(begin, cluster.now())
        self.say(f"full: {len(writes)} writes, p99 {cluster.quantile(writes, 0.99):.3f} s, longest "
                 f"{cluster.quantile(writes, 1):.2f} s")
        self.assertGreater(len(writes), 100)
        self.assertEqual(second.metric("carillon_disk_failed"), 0)
        with second.client() as client:
            self.assertEqual(client.get("/readyz").status, 200, "a full disk is still read")
        os.unlink(filler)
        self.wait_until(lambda: second.metric("carillon_disk_full") == 0, "it took it up again",
                        support.promised(30))
        cluster.pause(QUIET_SECONDS)
        load.stop()
        self.check_operations()
        self.finish()
        self.check_homes_agree()


    def test_one_node_alone_says_that_its_disk_is_full(self):
        alone = self.make_member("node2").start()
        self.members.append(alone)
        load = self.start_load()
        cluster.pause(1)
        load.stop()
        filler = self.fill(alone)
        self.wait_until(lambda: alone.metric("carillon_disk_full") == 1, "it knows",
                        support.promised(30))
        key = f"{load.first_epoch}:1:cell0:T::chunk1"
        with alone.client() as client:
            answer = client.put_chunk(key, b"x" * 1000, cluster.BUCKET)
            self.assertIn(answer.status, (429, 503, 507), answer)
            self.assertIn(b"full", answer.body)
            self.say(f"{answer}")
            os.unlink(filler)
            self.wait_until(lambda: alone.metric("carillon_disk_full") == 0, "it goes on",
                            support.promised(30))
            value = self.history.add_value(key, 1, 1000)
            self.assertEqual(client.put_chunk(key, value, cluster.BUCKET).status, 201)
        alone.kill()
        alone.start()
        with alone.client() as client:
            for key in sorted(self.history.stored):
                self.assertEqual(client.get_chunk(key, cluster.BUCKET).body,
                                 self.history.value(key))


if __name__ == "__main__":
    cluster.main()
