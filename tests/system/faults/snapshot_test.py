"""A machine that was reverted to a snapshot returns with the one command that all messages name."""

import os
import re
import shutil
import time

from harness import cluster

SECONDS = 40  # of events, so that every node has some of each bucket
ONE = "one"  # a bucket with n_val 1


class SnapshotTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.first_second = int(time.time()) - 10 * SECONDS

    def events(self, batch):
        first = self.first_second + batch * SECONDS
        return {f'{{"time":{first + n},"batch":{batch}}}' for n in range(SECONDS)}

    def load(self, batch, *buckets):
        lines = "\n".join(sorted(self.events(batch))).encode()
        for bucket in buckets:
            self.assert_done(self.members[0].cli("--bucket", bucket, "load", "--time-field",
                                                 "/time", "-", stdin=lines))

    def read(self, member, bucket):
        """The events, none of which is there twice, and the warnings."""
        done = member.cli("--bucket", bucket, "read", "--from", self.first_second, "--partial")
        lines = done.stdout.decode().split()
        self.assertEqual(len(lines), len(set(lines)))
        return set(lines), done.stderr.decode()

    def snapshot(self, member):
        member.stop()
        shutil.copytree(member.directory, member.directory + ".snapshot")
        member.start()
        self.await_well()

    def revert(self, member):
        member.stop()
        shutil.rmtree(member.directory)
        shutil.copytree(member.directory + ".snapshot", member.directory)

    def readiness(self, member):
        with member.client() as client:
            answer = client.get("/readyz")
        return "ready" if answer.status == 200 else answer.json()["detail"]

    def status(self, member):
        return member.cli("ring", "status").stdout.decode()

    def follow_advice(self, member, other, command):
        """Both the node and the status of `other` name `command`, and nothing else."""
        def commands(text):
            return set(re.findall(r"run `carillon ([^`]*)`", text))
        self.wait_until(lambda: commands(self.readiness(member)) == {command},
                        lambda: self.readiness(member))
        advice = self.readiness(member).split("serves no requests: ")[1].split("; next")[0]
        self.wait_until(lambda: advice in self.status(other), lambda: self.status(other))
        self.assertEqual(commands(self.status(other)), {command})
        self.assertNotIn("keep that one", self.status(other))
        self.assertNotIn(f"{member.name} is left: start it", self.status(other))
        if "serves no requests" not in self.readiness(other):
            self.await_dead(other)
        self.assert_done(other.cli(*command.split()))

    def await_dead(self, viewer):
        refused = {one.name for one in self.members if "serves no requests" in self.readiness(one)}
        self.wait_until(lambda: refused == {one["name"] for one in viewer.view()["members"]
                                            if one["health"] in ("dead", "left")},
                        lambda: self.status(viewer))

    def await_return(self, *members):
        for member in members:
            self.wait_until(lambda: self.readiness(member) == "ready",
                            lambda: self.readiness(member))
            self.wait_until(lambda: self.has_caught_up(member), f"{member.name} catches up")
        for member in self.members:
            self.wait_until(lambda: all(one["health"] == "alive" and one["address"]
                                        and not one["duplicate"]
                                        for one in member.view()["members"]),
                            lambda: self.status(member))

    def has_caught_up(self, member):
        with open(os.path.join(member.directory, "disputed"), "rb") as file:
            return not any(file.read(17))

    def assert_loss(self, member, bucket):
        self.wait_until(lambda: "may be missing" in self.read(member, bucket)[1], "reads warn")
        self.assertRegex(self.status(member), rf"events of {bucket}\b.*may be missing")

    def test_it_keeps_its_events_and_copies_the_later_ones(self):
        first, second, third = self.make_cluster(3)
        self.load(0, "events")
        self.load(1, "events")
        self.snapshot(third)
        second.stop()  # so that only two nodes have what follows
        self.load(2, "events")
        self.assert_done(first.cli("delete", "--from", self.first_second, "--to",
                                   self.first_second + SECONDS, "--yes"))
        second.start()
        for _ in range(2):  # the same snapshot serves again
            self.revert(third)
            third.start()
            self.follow_advice(third, first, "ring readmit node3")
            self.await_return(third)
            self.await_well()
        version = first.view()["version"]
        third.stop()
        third.start()
        self.await_well()
        self.assertEqual(first.view()["version"], version, "a restart needs no new ruling")
        first.stop()
        self.assertEqual(self.read(third, "events"), (self.events(1) | self.events(2), ""))

    def with_single_replicas(self):
        first, _, third = self.make_cluster(3)
        self.assert_done(first.cli("bucket", "create", ONE, "--n-val", "1"))
        self.load(0, ONE, "events")
        return first, third

    def check_single_replicas(self, member):
        self.assert_loss(member, ONE)
        found, _ = self.read(member, ONE)
        self.assertLessEqual(self.events(0), found)
        self.assertLess(found, self.events(0) | self.events(1))
        self.assertEqual(self.read(member, "events"), (self.events(0) | self.events(1), ""))

    def test_what_only_it_had_is_a_recorded_loss(self):
        first, third = self.with_single_replicas()
        self.snapshot(third)
        self.load(1, ONE, "events")
        self.revert(third)
        third.start()
        self.follow_advice(third, first, "ring readmit node3 --accept-loss")
        self.await_return(third)
        self.check_single_replicas(first)

    def test_a_node_without_a_start_since_the_snapshot_is_readmitted_before_its_start(self):
        first, third = self.with_single_replicas()
        self.snapshot(third)
        shutil.copy(os.path.join(third.directory, "boots"), third.directory + ".snapshot")
        self.load(1, ONE, "events")
        self.revert(third)
        self.wait_until(lambda: first.cli("ring", "readmit", "node3", "--accept-loss").returncode
                        == 0, "it is readmitted")
        third.start()
        self.wait_until(lambda: "may be an old copy" in third.node.log(), third.node.log)
        self.await_return(third)
        self.check_single_replicas(first)

    def test_no_read_is_short_after_a_revert_that_looks_like_a_restart(self):
        first, _, third = self.make_cluster(3)
        self.assert_done(first.cli("bucket", "create", "two", "--n-val", "2"))
        self.await_well()
        self.snapshot(third)
        shutil.copy(os.path.join(third.directory, "boots"), third.directory + ".snapshot")
        self.load(0, "two")
        self.revert(third)
        third.start()
        for _ in range(10):
            for member in reversed(self.members):
                with member.client() as client:
                    answer = client.get("/v1/events", bucket="two", from_=self.first_second)
                if answer.status == 200:
                    self.assertEqual(set(answer.body.decode().split()), self.events(0))
        self.await_well()
        self.assertEqual(self.read(third, "two"), (self.events(0), ""))

    def test_one_of_two_nodes_returns_by_force(self):
        first = self.make_member("node1").start()
        for bucket in ("events", "rollups"):
            self.assert_done(first.cli("bucket", "set", bucket, "--n-val", "2"))
        second = self.make_member("node2").start(join=first)
        self.members += [first, second]
        self.change_ring(first)
        self.load(0, "events")
        self.snapshot(second)
        self.load(1, "events")
        self.revert(second)
        second.start()
        self.follow_advice(second, first,
                           "force-recover --survivors node1,node2 --i-destroyed-the-others")
        self.await_return(second)
        self.assertEqual(self.read(second, "events"), (self.events(0) | self.events(1), ""))

    def return_by_force(self, count):
        first = self.make_cluster(3)[0]
        reverted = self.members[-count:]
        self.load(0, "events")
        for member in reverted:
            self.snapshot(member)
        for member in reverted:
            self.revert(member)
            member.start()
            self.wait_until(lambda: "serves no requests" in self.readiness(member), "it is refused")
        self.follow_advice(reverted[0], first,
                           "force-recover --survivors node1,node2,node3 --i-destroyed-the-others")
        self.await_return(*reverted)
        self.assert_loss(first, "events")
        self.assertEqual(self.read(first, "events")[0], self.events(0))

    def test_a_majority_returns_by_force_with_a_recorded_loss(self):
        self.return_by_force(2)

    def test_all_nodes_return_by_force_with_a_recorded_loss(self):
        self.return_by_force(3)


if __name__ == "__main__":
    cluster.main()
