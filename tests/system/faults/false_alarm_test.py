"""When everything is slow alike, no node gives up its disk, and no write fails. Writers that
restart, end, or backfill cause no problem in `ring status`."""

import json
import os
import signal
import subprocess
import time

from harness import cluster, debian_python, process, support, writers  # noqa: F401
from harness.slow_disk import is_ready

from hang_columns import ColumnsTest, now

# These are not retried, so they fail when a replica takes more than 5 s, whatever the cause.
POSTS = {"POST", "POST to the node"}
WRITERS = {"load", "Python writer", "collector", *POSTS}


class FalseAlarmTest(ColumnsTest):
    def setUp(self):
        super().setUp()
        self.start_columns()
        self.servers = [*self.members, self.edge]
        self.processes = [*(member.node for member in self.members), self.edge]
        self.began = now()

    def check_ready_for(self, seconds):
        for _ in range(2 * seconds):
            self.assertTrue(all(map(is_ready, self.servers)))
            cluster.pause(0.5)

    def check_end(self, row, is_disk_innocent=False, may_fail=()):
        self.check_ledger()
        self.print_row(row, self.began)
        self.assertFalse(WRITERS & set(self.errors(but=may_fail)))
        self.assertNotIn("hangs", str(self.errors()))
        for one in self.processes if is_disk_innocent else ():
            self.assertNotIn("the disk hangs", one.log())

    def delay_all(self, **delays):
        for server in self.servers:
            server.disk.delay(**delays)

    def test_all_disks_are_slow(self):
        self.delay_all(syncs=0.6)
        self.check_ready_for(15)
        self.delay_all()
        self.check_end("all syncs take 0.6 s")

    def test_all_disks_stall_again_and_again(self):
        self.delay_all(syncs=8)
        self.check_ready_for(18)
        self.delay_all()
        self.check_end("all syncs take 8 s", may_fail=POSTS)
        self.assertIn("the disk hangs", self.sick.node.log())

    def test_the_cores_are_saturated(self):
        spinners = [self.spawn("sh", "-c", "while :; do :; done")
                    for _ in range(8 * len(os.sched_getaffinity(0)))]
        self.check_ready_for(10)
        for spinner in spinners:
            process.end(spinner)
        self.check_end("the cores are saturated", is_disk_innocent=True)

    def test_the_machine_is_suspended(self):
        """Slow syncs make sure that the suspension begins within a call."""
        self.delay_all(syncs=0.6)
        self.check_ready_for(3)
        for one in self.processes:
            one.process.send_signal(signal.SIGSTOP)
        cluster.pause(16)
        for one in self.processes:
            one.process.send_signal(signal.SIGCONT)
        self.check_ready_for(3)
        self.delay_all()
        self.check_end("suspended for 16 s", is_disk_innocent=True, may_fail=POSTS)


class WritersTest(cluster.ClusterTest):
    # More than the minute after which a standing watermark is advice, and the 120 s of a writer.
    WATCHED_SECONDS = 130

    def status(self, member):
        done = member.cli("ring", "status")
        return done.returncode, done.stdout.decode().splitlines()[-1]

    def test_restarts_a_backfill_and_buckets_without_writers_are_no_problem(self):
        nodes = self.make_cluster(3)
        for bucket in ("unused", "loaded", "backfill"):
            nodes[0].node.output("bucket", "create", bucket)
        first = int(time.time()) - 3 * 3600
        nodes[0].node.output("--bucket", "loaded", "load", "-", "--time", first, "--type", "app",
                             stdin=b"{}\n")
        backfill = self.spawn(support.CLI, "--endpoint", ",".join(node.grpc for node in nodes),
                              "--bucket", "backfill", "load", "-", "--type", "app",
                              stdin=subprocess.PIPE, bufsize=0, cwd=self.root)
        logger = writers.Logger(self, "logger", nodes)
        for writer in (writers.Collector(self, "edge", nodes), logger):
            writer.start()
            writer.await_live()
        self.await_well()
        well = self.status(nodes[0])
        self.assertRegex(well[1], "all is well")
        logger.stop()
        logger.start()
        logger.await_live()
        self.assertEqual(self.status(nodes[0]), well)
        for node in nodes:
            self.assertEqual(node.stop(), 0)
            node.start()
            self.await_well()
        self.wait_until(lambda: all(self.status(node) == well for node in nodes), "all is well")
        for n in range(self.WATCHED_SECONDS // 2):
            backfill.stdin.write(json.dumps({"timestamp": first + n}).encode() + b"\n")
            time.sleep(2)
            self.assertEqual(self.status(nodes[n % 3]), well)
        backfill.stdin.close()
        self.assertEqual(backfill.wait(support.CLI_SECONDS), 0)


if __name__ == "__main__":
    cluster.main()
