"""The ledger of complete seconds with the long faults: an outage of three minutes, writers that are
killed, a rebalance, and a split of the partitions, beside 150 named loggers. Short faults at random
fill the rest of CARILLON_LEDGER_SECONDS (540).

For 20 minutes, set it to 1200, and CARILLON_FAULT_SECONDS to 2000.
"""

import collections
import os
import time

from harness import cluster, complete_seconds, support

from complete_ledger import GIVE_UP_SECONDS, STALL_SECONDS, CompleteLedger

SECONDS = int(os.environ.get("CARILLON_LEDGER_SECONDS", "540"))
OUTAGE_SECONDS = 180
MOVE_SECONDS = 400  # only stops a hang
support.TEST_SECONDS = SECONDS + 600


class CompleteLongTest(CompleteLedger):
    LOGGERS = 50

    def setUp(self):
        super().setUp()
        self.killed = {}  # by dc: the second in which its writer was killed
        self.given_up = collections.defaultdict(dict)  # by dc and writer: the last seal

    def play(self, fault, *arguments):
        super().play(fault, *arguments)
        self.note_who_is_given_up()

    def note_who_is_given_up(self):
        for node in self.addresses:
            listed = self.wait_until(
                lambda node=node: complete_seconds.ask(node, "GET", "/v1/writers"), "the writers")
            for writer in listed["writers"]:
                if writer["state"] == "given_up":
                    self.given_up[writer["dc"]][writer["writer"]] = writer["sealed"]
        self.assertFalse({dc: listed for dc, listed in self.given_up.items()
                          if len(listed) > (dc in self.killed)},
                         f"given up, and not killed: {self.faults}")

    def may_be_late(self, key):
        dc, epoch = complete_seconds.second_of(key)
        return any(sealed < epoch <= self.killed[dc] for sealed in self.given_up[dc].values())

    def kill_the_writers(self):
        """They die with a backlog. One collector returns only after it was given up."""
        absent, *others = self.writers
        with self.stalled([member.node for member in (*self.members, self.far)]):
            time.sleep(STALL_SECONDS)
            self.replication.kill()
            for writer in self.writers:
                writer.kill()
                self.killed[writer.dc] = int(time.time())
        self.start_replication()
        self.start_writers(others)
        self.watcher.await_complete(self.dcs, 2 * GIVE_UP_SECONDS)
        self.note_who_is_given_up()  # its return makes it live again
        self.start_writers([absent])

    def kill_a_node(self):
        self.kill_nodes([self.random.choice(self.members)], self.random.uniform(1, 15))

    def kill_all_nodes(self):
        self.kill_nodes(self.members, self.random.uniform(1, 20))

    def kill_the_far_node(self):
        self.kill_nodes([self.far], self.random.uniform(1, 10))

    def stall_a_node(self):
        with self.stalled([self.random.choice(self.members).node]):
            time.sleep(self.random.uniform(1, 15))

    def rebalance(self):
        self.await_well(MOVE_SECONDS)
        node = self.add_node("node4")
        self.change_ring(self.members[0], wait=False)
        self.members.append(node)
        self.await_well(MOVE_SECONDS)
        self.addresses.append(node.http)

    def split(self):
        self.await_well(MOVE_SECONDS)
        self.change_ring(self.members[0], "split")
        self.await_well(MOVE_SECONDS)

    def test_no_complete_second_grows_unless_its_writer_was_given_up(self):
        end = time.monotonic() + SECONDS
        short = [self.stall_the_nodes, self.stall_the_writers, self.slow_down_the_spools,
                 self.restart_the_writers, self.kill_a_node, self.kill_all_nodes,
                 self.kill_the_far_node, self.stall_a_node]
        self.play(self.kill_nodes, self.members, OUTAGE_SECONDS)
        self.play(self.rebalance)
        self.play(self.split)
        self.play(self.kill_the_writers)
        self.assertTrue(self.given_up[self.writers[0].dc], "the absent collector is listed")
        while time.monotonic() < end:
            self.random.shuffle(short)
            for fault in short:
                if time.monotonic() < end:
                    self.play(fault)
        self.check()


if __name__ == "__main__":
    cluster.main()
