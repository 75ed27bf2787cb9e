"""When everything is slow alike, no node gives up its disk, and no write fails."""

import os
import signal

from harness import cluster, debian_python, process  # noqa: F401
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


if __name__ == "__main__":
    cluster.main()
