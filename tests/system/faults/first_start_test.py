"""First starts, alone and joining, killed before any call that changes a file or talks to a member:
the same command again gives a good member. And nodes that lost what they know of their ring."""

import glob
import os
import random
import shutil

from harness import cluster, shim, support

KILL_SECONDS = 90 * cluster.ROUNDS  # of a test: time for every call on a machine that is not busy
LEAST_KILLS = 5
support.TEST_SECONDS = 120 + 100 * cluster.ROUNDS


class FirstStartTest(shim.ShimTest):
    def make_member(self, name):
        member = shim.ShimmedMember(self.root, name, self.config, self.library, path="")
        self.everyone.append(member)
        self.addCleanup(member.kill)
        return member

    def kills(self, member, join=None):
        """Numbers of all calls of a first start, in an order of the seed, while there is time."""
        member.kill_at(0)
        member.start(join=join)
        calls = list(range(1, member.changes() + 1))
        self.end(member)
        random.Random(support.SEED).shuffle(calls)
        deadline = cluster.now() + KILL_SECONDS
        done = 0
        while done < len(calls) and cluster.now() < deadline:
            yield calls[done]
            done += 1
        self.say(f"killed at {done} of {len(calls)} calls")

    def end(self, member):
        member.kill()
        shutil.rmtree(member.directory, ignore_errors=True)

    def start_killed(self, member, call, join=None):
        """Whether it was killed: the number of calls is not the same each time."""
        member.kill_at(call)
        try:
            member.start(join=join)
        except support.NodeDidNotStart as error:
            self.assertEqual(error.code, -9, error.log)
            return True
        finally:
            member.kill_at(0)
        member.kill()
        return False

    def test_a_founder_killed_anywhere_founds_its_ring_at_the_next_start(self):
        member = self.make_member("node1")
        killed = 0
        for call in self.kills(member):
            killed += self.start_killed(member, call)
            member.start()
            view = member.view()
            self.assertEqual([one["name"] for one in view["members"]], ["node1"], f"call {call}")
            self.assert_done(member.cli("bucket", "create", "b"))
            self.end(member)
        self.assertGreaterEqual(killed, LEAST_KILLS)

    def test_a_joining_node_killed_anywhere_joins_at_the_next_start(self):
        first = self.make_member("node1").start()
        member = self.make_member("node2")
        killed = 0
        for call in self.kills(member, join=first):
            self.remove(first)
            killed += self.start_killed(member, call, join=first)
            member.start(join=first)
            for one in (first, member):
                view = one.view()
                self.assertEqual(view["cluster"], first.view()["cluster"], f"call {call}")
                self.assertEqual(sorted(one["name"] for one in view["members"]),
                                 ["node1", "node2"], f"call {call}")
            self.end(member)
        self.assertGreaterEqual(killed, LEAST_KILLS)

    def remove(self, first):
        if len(first.view()["members"]) > 1:
            self.assert_done(first.cli("ring", "remove", "node2"))
        self.assertEqual(len(first.view()["members"]), 1)

    def test_a_member_that_never_lived_costs_the_ring_nothing(self):
        """Started once by somebody who gave up; the ring has one node, so one more vote is two."""
        first = self.make_member("node1").start()
        member = self.make_member("node2")
        for call in range(1, 200):
            if self.start_killed(member, call, join=first) and len(first.view()["members"]) > 1:
                break
        shutil.rmtree(member.directory)
        planned = first.cli("ring", "plan")
        self.assertNotEqual(planned.returncode, 0)
        self.assertIn(b"carillon ring remove node2", planned.stderr)
        self.wait_until(
            lambda: b"has never responded" in first.cli("ring", "status").stdout,
            "the status says what to do", 30)
        self.assert_done(first.cli("bucket", "create", "b"))
        member.start(join=first)  # with an empty directory, and so another id
        self.members = [first, member]
        self.assert_done(first.cli("ring", "plan"))  # at once: the plan waits for the new process
        self.assert_done(first.cli("ring", "commit", "--yes", "--wait"))
        self.assertEqual(len(first.view()["members"]), 2)

    def test_a_node_without_its_cluster_state_founds_no_ring(self):
        first, second, _ = self.make_cluster(3)
        second.stop()
        for path in glob.glob(second.directory + "/cluster-state.*"):
            os.unlink(path)
        with self.assertRaisesRegex(support.NodeDidNotStart, "carillon ring readmit NAME"):
            second.start()
        second.start(join=first)  # it knows its votes, and the ring gives it the state
        self.await_well()
        self.assertEqual(second.view()["cluster"], first.view()["cluster"])
        second.stop()
        for name in ("cluster-state.0", "cluster-state.1", "acceptor", "boots"):
            if os.path.exists(os.path.join(second.directory, name)):
                os.unlink(os.path.join(second.directory, name))
        with self.assertRaisesRegex(support.NodeDidNotStart, "carillon ring readmit NAME"):
            second.start(join=first)

    def test_a_removed_node_says_so_and_is_not_ready(self):
        first = self.make_member("node1").start()
        member = self.make_member("node2").start(join=first)
        self.assert_done(first.cli("ring", "remove", "node2"))
        self.wait_until(lambda: self.ready(member).status == 503, "it is not ready",
                        support.promised(20))
        self.assertIn(b"does not belong to the cluster", self.ready(member).body)
        self.assertIn("does not belong to the cluster", member.node.log())
        self.assertIn(b"does not belong to the cluster", member.cli("ring", "status").stdout)

    def test_a_node_that_dies_while_it_is_replaced_is_named_with_the_command(self):
        first, _, third = self.make_cluster(3)
        new = self.add_node("node4")
        self.assert_done(first.cli("ring", "pause"))
        self.change_ring(first, "replace", "node3", new.name, wait=False)
        third.kill()  # it may hold writes for others, so it is not given up
        self.assert_done(first.cli("ring", "resume"))

        def status():
            return first.cli("ring", "status").stdout

        self.wait_until(lambda: b"carillon ring remove node3" in status(), "it is named")
        self.assert_done(first.cli("ring", "remove", "node3"))
        self.wait_until(lambda: b"all is well" in status(), "it is forgotten")

    def ready(self, member):
        with member.client() as client:
            return client.get("/readyz")


if __name__ == "__main__":
    cluster.main()
