"""A ring of a released version is upgraded to this build, one member after another, under load.

The programs of released versions are in ../shared/released beside the checkout; without them these
tests are skipped.
"""

import os
import subprocess
import time

from harness import cluster, collector, support

RELEASED = "3b61c2c"
PROGRAMS = os.path.join(support.REPOSITORY, "..", "shared", "released", RELEASED, "bin.tar.zst")
MIXED_SECONDS = 4 * cluster.ROUNDS
EVENTS = 50


class UpgradeTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        if not os.path.exists(PROGRAMS):
            self.skipTest(f"{os.path.normpath(PROGRAMS)} is not there")
        programs = os.path.join(self.root, "released")
        os.mkdir(programs)
        subprocess.run(["tar", "--zstd", "-xf", PROGRAMS, "-C", programs], check=True)
        self.released = {name: os.path.join(programs, name)
                         for name in ("carillond", "carillon", "carillon-collector")}

    def make_member(self, name):
        """Of the released version, until it is upgraded."""
        member = super().make_member(name)
        member.program = self.released["carillond"]
        return member

    def restart_as(self, member, program):
        self.assertEqual(member.stop(), 0, member.node.log())
        member.program = program
        member.start()
        self.await_well()
        cluster.pause(MIXED_SECONDS)

    def ask_upgrade(self, *arguments, code=0):
        """Of the member that was upgraded first."""
        result = self.assert_done(self.members[0].cli("ring", "upgrade", *arguments), code)
        return (result.stdout + result.stderr).decode()

    def test_members_are_upgraded_and_one_goes_back(self):
        first, second, third = self.make_cluster(3)
        load = self.start_load()
        cluster.pause(MIXED_SECONDS)
        self.restart_as(first, support.DAEMON)
        with first.node.client() as client:
            said = {one["name"]: one.get("error") for one in client.get("/v1/nodes").json()}
        older = "it runs an older version"
        self.assertEqual(said, {"node1": None, "node2": older, "node3": older})
        self.restart_as(second, support.DAEMON)
        self.assertIn("missing: node3 runs version 0.1", self.ask_upgrade(code=3))
        self.assertIn("node3 runs version 0.1", self.ask_upgrade("--finish", code=1))
        self.restart_as(second, self.released["carillond"])
        self.restart_as(second, support.DAEMON)
        self.restart_as(third, support.DAEMON)
        self.assertIn("carillon ring upgrade --finish", self.ask_upgrade())
        too_early = self.members[0].cli("delete", "--from", "-1h", "--to", "-30m", "--yes")
        self.assertIn(b"carillon ring upgrade --finish", self.assert_done(too_early, 1).stderr)
        self.assertIn("works as version 0.2", self.ask_upgrade("--finish"))
        cluster.pause(MIXED_SECONDS)
        load.stop()
        self.check_operations()
        self.finish()
        self.assertEqual({member.metric("carillon_ring_level") for member in self.members}, {2})
        self.refuse_a_released_newcomer(first)
        for member in self.members:  # each reads the state with its level from its disk
            self.assertEqual(member.stop(), 0, member.node.log())
            member.start()
        self.finish()
        self.check_disks()

    def refuse_a_released_newcomer(self, seed):
        newcomer = self.make_member("node4")
        with self.assertRaises(support.NodeDidNotStart) as refused:
            newcomer.start(join=seed)
        self.assertIn("start it with version 0.2", refused.exception.log)
        self.assertEqual(len(seed.view()["members"]), 3)

    def test_a_new_member_joins_a_ring_of_the_released_version(self):
        first = self.make_member("node1").start()
        second = self.make_member("node2").start(join=first)
        third = self.make_member("node3")
        third.program = support.DAEMON
        self.members += [first, second, third.start(join=first)]
        load = self.start_load()
        self.change_ring(first)
        load.stop()
        self.check_operations()
        self.finish()
        self.check_disks()

    def send_and_read(self, node_program, collector_program, reader):
        """Every event once, though each is sent twice."""
        member = self.make_member("node1")
        member.program = node_program
        member.start()
        sender = collector.Collector(os.path.join(self.root, "spool"), member.grpc,
                                     "--open", "shop", program=collector_program)
        self.addCleanup(sender.kill)
        for _ in range(2):
            events = [{"type": "WEB", "id": f"e{number}"} for number in range(EVENTS)]
            self.assertEqual(sender.post(events).status, 200)
        collector.await_events(member, EVENTS)
        self.assertEqual(sender.stop(), 0, sender.log())
        environment = dict(os.environ, CARILLON_ENDPOINT=member.grpc)
        printed = subprocess.run([reader, "read", "--from", str(int(time.time()) - 600)],
                                 env=environment, capture_output=True, check=True).stdout
        self.assertEqual(len(printed.splitlines()), EVENTS)

    def test_a_released_collector_before_a_new_node(self):
        self.send_and_read(support.DAEMON, self.released["carillon-collector"],
                           self.released["carillon"])

    def test_a_new_collector_before_a_released_node(self):
        self.send_and_read(self.released["carillond"], collector.COLLECTOR, support.CLI)


if __name__ == "__main__":
    cluster.main()
