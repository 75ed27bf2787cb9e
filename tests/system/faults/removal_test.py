"""`carillon delete` on a real ring: what is deleted stays so, and its space is back."""

import json
import os
import time

from harness import cluster, support

SECONDS = 40
EVENTS_A_SECOND = 30
EVENT_BYTES = 4000  # of hexadecimal digits: a chunk has about half of them


class RemovalTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.path = os.path.join(self.root, "events.ndjson")
        self.first = int(time.time()) - 3 * SECONDS
        self.range = ("--from", self.first, "--to", self.first + SECONDS)
        with open(self.path, "w", encoding="utf-8") as file:
            for second in range(SECONDS):
                for number in range(EVENTS_A_SECOND):
                    kind = "WEB" if number % 3 else "API"
                    text = self.random.randbytes(EVENT_BYTES // 2).hex()
                    file.write(f'{{"timestamp":{self.first + second},"type":"{kind}",'
                               f'"n":{number},"text":"{text}"}}\n')
        self.all = SECONDS * EVENTS_A_SECOND

    def counts(self, member):
        """Events by type, and the keys of the chunks that hold them."""
        listed = {}
        with member.client() as client:
            for keys in client.seconds(from_=self.first, to=self.first + SECONDS).values():
                for key in keys:
                    listed.setdefault(key.split(":")[3], []).append(key)
        events = {}
        for kind in ("WEB", "API"):
            done = self.assert_done(member.cli("--format", "json", "seconds", *self.range,
                                               "--type", kind))
            events[kind] = json.loads(done.stdout)["total"]["events"]
        return events, listed

    def load(self, member):
        self.assert_done(member.cli("load", self.path))

    def statuses(self, member, keys):
        with member.client() as client:
            return {client.get_chunk(key).status for key in keys}

    def check_gone(self, keys, left):
        """Every member lists what is left, and has nothing of the rest by key."""
        for member in self.members:
            self.assertEqual(self.counts(member)[0], {"WEB": 0, "API": left}, member.name)
            self.assertEqual(self.statuses(member, keys), {404}, member.name)

    def test_it_is_loaded_again_while_a_node_catches_up(self):
        self.make_cluster(3)
        first, second, _ = self.members
        self.load(first)
        second.kill()
        self.assert_done(first.cli("delete", *self.range, "--yes"))
        second.start()
        self.wait_until(lambda: second.view() is not None, "it is back",
                        support.promised(20))
        self.load(first)
        self.assertEqual(sum(self.counts(first)[0].values()), self.all)

    def test_what_is_deleted_stays_so_through_everything(self):
        self.make_cluster(3)
        first, second, third = self.members
        self.load(first)
        events, listed = self.counts(second)
        api = self.all // 3
        self.assertEqual(events, {"WEB": self.all - api, "API": api})
        for member in self.members:
            self.assert_done(member.cli("get", listed["WEB"][0]))
        # The first job allocates a segment for the bucket of jobs.
        self.assert_done(first.cli("load", "--time", "now", "-", stdin=b'{"type":"TINY"}'))
        self.assert_done(first.cli("delete", "--from", "-1m", "--to", int(time.time()) + 1,
                                   "--type", "TINY", "--yes"))
        allocated = {member.name: member.allocated_bytes() for member in self.members}
        stored = (self.all - api) * EVENT_BYTES // 2

        third.kill()
        refused = first.cli("delete", *self.range, "--type", "WEB")
        self.assertIn(b"--yes", self.assert_done(refused, 1).stderr)
        self.assertEqual(self.counts(first)[0], events)
        self.assert_done(first.cli("delete", *self.range, "--type", "WEB", "--yes"))
        self.members = [first, second]
        self.check_gone(listed["WEB"], api)

        third.start()
        self.members = [first, second, third]
        self.await_well()
        self.assertEqual(self.counts(third)[0], {"WEB": 0, "API": api})  # lists are right at once
        # Free space alone misleads: just after its start, a node briefly takes less space.
        self.wait_until(lambda: self.statuses(third, listed["WEB"]) == {404} and all(
            allocated[member.name] - member.allocated_bytes() > stored * 0.7
            for member in self.members), "it has caught up, and the space is back", 90)
        self.say(", ".join(f"{member.name}: {allocated[member.name] / 1e6:.1f} -> "
                           f"{member.allocated_bytes() / 1e6:.1f} MB" for member in self.members))
        self.check_gone(listed["WEB"], api)

        second.kill()
        fourth = self.add_node("node4")
        self.wait_until(lambda: any(one["name"] == second.name and one["health"] == "dead"
                                    for one in first.view()["members"]), "it is seen dead")
        self.members = [first, third]
        self.change_ring(first, "replace", second.name, fourth.name)
        self.members = [first, third, fourth]
        self.await_well()
        self.check_gone(listed["WEB"], api)

        for _ in range(2):  # the second one adds nothing
            self.load(fourth)
            self.assertEqual(self.counts(third)[0], events)
        self.check_disks()


if __name__ == "__main__":
    cluster.main()
