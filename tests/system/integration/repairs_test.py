"""The common repairs of a cluster are short: a new disk, a new machine, and a new IP address."""

import json
import os
import re
import shutil

from harness import shim, support

EVENTS = 200


class RepairsTest(shim.ShimTest):
    def load(self, member):
        lines = "".join(f'{{"type":"T{number}"}}\n' for number in range(EVENTS))
        self.assert_done(member.cli("load", "--time", "now", "-", stdin=lines.encode()))

    def members_of(self, member):
        return {one["name"]: one for one in member.view()["members"]}

    def await_health(self, member, name, health):
        self.wait_until(lambda: self.members_of(member)[name]["health"] == health,
                        f"{name} is {health}")

    def test_an_empty_disk_returns_with_the_command_that_its_refusal_names(self):
        first, second, third = self.make_cluster(3)
        self.load(first)
        owners = self.owners()
        self.assertIn(b"node3 is not dead", first.cli("ring", "readmit", "node3").stderr)
        third.kill()
        shutil.rmtree(third.directory)

        third.start()  # without --join, by mistake
        self.await_health(first, "node3", "dead")
        self.wait_until(lambda: b"another cluster expects a node at its address" in
                        third.cli("ring", "status").stdout, "the mistake is a problem")
        third.kill()
        shutil.rmtree(third.directory)

        with self.assertRaises(support.NodeDidNotStart) as refusal:
            third.start(join=first)
        command = re.findall(r"`carillon ([^`]*)`", refusal.exception.log)[-1]
        self.assert_done(first.cli(*command.split()))
        waited = self.assert_done(first.cli("ring", "wait", "--for", "1s"), 3)
        self.assertIn(b"node3 has not joined again", waited.stderr)
        third.start(join=second)
        self.assert_done(first.cli("ring", "wait"))
        self.assertEqual(sorted(self.members_of(first)), ["node1", "node2", "node3"])
        self.await_well()
        self.assertEqual(self.owners(), owners)
        third.stop()
        report = self.assert_done(support.run_cli("check", "--format", "json", third.directory))
        self.assertEqual(json.loads(report.stdout)["chunks"], EVENTS)

    def test_a_node_that_is_replaced_right_after_its_death_is_forgotten(self):
        first, _, third = self.make_cluster(3)
        self.load(first)
        new = self.add_node("node4")
        self.assert_done(first.cli("ring", "replace", "node3", "node4"))
        third.kill()
        self.members[2] = new
        self.change_ring(first)
        self.await_well()
        self.assertEqual(sorted(self.members_of(first)), ["node1", "node2", "node4"])
        self.assertEqual(len(self.assert_done(new.cli("read")).stdout.splitlines()), EVENTS)

    def replace_a_node_without_its_second_disk(self):
        """Returns the stopped node, after the move has named it as the reason for its wait."""
        old = self.make_member("node1")
        self.disk = os.path.join(self.root, "second")
        old.arguments = ["--data", self.disk]
        self.members = [old.start()]
        self.load(old)
        old.stop()
        os.rename(self.disk, self.disk + ".away")
        old.start()
        new = self.add_node("node2")
        self.change_ring(old, "replace", "node1", "node2", wait=False)
        self.members = [new]
        reason = rb"node2 waits to copy \d+ partitions?: node1 has lost data.*segment accept-loss"
        self.wait_until(lambda: re.search(reason, new.cli("ring", "status").stdout), "it waits")
        old.stop()
        return old

    def test_a_move_waits_until_an_absent_disk_returns(self):
        old = self.replace_a_node_without_its_second_disk()
        os.rename(self.disk, self.disk + ".stand-in")
        os.rename(self.disk + ".away", self.disk)
        old.arguments += ["--data", self.disk + ".stand-in"]
        old.start()
        new = self.members[0]
        self.assert_done(new.cli("ring", "wait"))
        old.stop()
        self.assertEqual(len(self.assert_done(new.cli("read")).stdout.splitlines()), EVENTS)

    def test_a_move_goes_on_when_the_loss_of_a_disk_is_accepted(self):
        old = self.replace_a_node_without_its_second_disk()
        self.assert_done(
            support.run_cli("segment", "accept-loss", old.directory, self.disk, "--yes"))
        old.start()
        new = self.members[0]
        self.assert_done(new.cli("ring", "wait"))
        self.wait_until(lambda: b"lost data" not in new.cli("ring", "status").stdout, "no loss")

    def test_a_node_that_missed_a_deletion_has_caught_up_when_all_is_well(self):
        first, _, third = self.make_cluster(3)
        self.load(first)
        with third.client() as client:
            keys = [key for second in client.seconds("events").values() for key in second]
        third.stop()
        self.assert_done(first.cli("delete", "--from", "-1h", "--to", "now+1m", "--yes"))
        third.start()
        self.wait_until(lambda: third.cli("ring", "status").returncode == 0, "all is well")
        with third.client() as client:
            self.assertEqual([client.get_chunk(key).status for key in keys], [404] * EVENTS)

    def start_named(self, member, host, join=None):
        """The others know it as NAME.test, which now stands for `host`."""
        member.host = host
        member.arguments = ["--advertise", f"{member.name}.test:{member.grpc_port}"]
        shim.set_address(self.root, f"{member.name}.test", host)
        member.start(join=join)

    def test_members_that_return_with_other_ip_addresses_are_found(self):
        self.members = [self.make_member(f"node{number}") for number in (1, 2, 3)]
        first, _, third = self.members
        for number, member in enumerate(self.members, 1):
            self.start_named(member, f"127.0.1.{number}", None if member is first else first)
        self.change_ring(first)
        self.await_well()
        version = first.view()["version"]

        third.kill()
        self.await_health(first, "node3", "dead")
        self.start_named(third, "127.0.2.3")
        self.await_well()

        # Each of them starts while the names of those after it still have their old addresses.
        for member in self.members:
            member.kill()
        for number, member in enumerate(self.members, 1):
            self.start_named(member, f"127.0.3.{number}")
        self.await_well()
        self.load(third)
        self.assertEqual(first.view()["version"], version)


if __name__ == "__main__":
    support.main()
