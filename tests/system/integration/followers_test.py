"""One table of scenarios for all followers (harness/followers.py).

Each gets every event once. One of complete seconds gets each punctual event with its second, or the
second says what it lacks.
"""

import itertools
import json
import os
import pathlib
import time

from harness import debian_python, followers, moved_clock, support  # noqa: F401
from harness.node import commit_ring

CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"


class FollowersTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.time = moved_clock.MovedClock.for_test(self)
        self.first = int(time.time()) - 30
        self.numbers = itertools.count(1)
        self.stored = []
        self.nodes, self.followers = [], []

    def begin(self, nodes, follows=True):
        """The writers `fast` and `slow` have sealed the first second."""
        self.nodes = nodes
        for writer in ("fast", "slow"):
            self.put(writer, 0)
        if follows:
            self.follow()
            self.await_all()

    def follow(self):
        self.followers = followers.start_all(self, self.nodes, self.first)

    def put(self, writer, second, count=1, **fields):
        """Seals a second that counts from self.first. Returns the numbers of its events."""
        numbers = list(itertools.islice(self.numbers, count))
        body = "".join(json.dumps({"n": n, **fields}) + "\n" for n in numbers)

        def is_stored():
            with self.nodes[-1].client() as client:
                return client.request("PUT", f"/v1/writers/{writer}/{self.first + second}",
                                      body).status == 200

        self.wait_until(is_stored, f"{writer} stores second {second}")
        self.stored += numbers
        return numbers

    def seal_now(self, *writers):
        second = int(self.time.now()) - 1 - self.first  # or the last writer's is never complete
        for writer in writers:
            self.put(writer, second)

    def await_all(self, some=None, wanted=None):
        for one in self.followers if some is None else some:
            self.wait_until(lambda one=one: one.numbers() == sorted(wanted or self.stored),
                            lambda one=one: f"{wanted or self.stored} come to {one}")

    def complete(self):
        return [one for one in self.followers if one.is_complete]

    def first_line(self, follower, second):
        return next(line for line in follower.lines() if line["second"] == self.first + second)

    def assert_whole_at_first(self, second, numbers):
        for one in self.complete():
            line = self.first_line(one, second)
            self.assertCountEqual([event["n"] for event in line["events"]], numbers, one)
            self.assertFalse(any(line.get(flag) for flag in ("late", "replaces", "partial")), one)

    def assert_lacks(self, second, writer):
        for one in self.complete():
            line = self.first_line(one, second)
            self.assertEqual((line["without"], line["partial"]), ([writer], True), one)

    def test_a_slow_writer_is_waited_for(self):
        self.begin([self.start()])
        numbers = self.put("fast", 1)
        self.put("fast", 2)
        self.await_all([one for one in self.followers if not one.is_complete])

        def status():
            return json.loads(self.nodes[0].output("hook", "status", "--format", "json"))[0]

        self.wait_until(lambda: status()["waits_for"] == ["slow"], status)
        self.assertGreater(status()["behind_seconds"], 20)
        numbers += self.put("slow", 1)
        self.put("slow", 2)
        self.await_all()
        self.assert_whole_at_first(1, numbers)

    def test_a_restarted_writer_is_waited_for_again(self):
        self.begin([self.start()])
        with self.nodes[0].client() as client:
            self.assertEqual(client.request("DELETE", "/v1/writers/slow").status, 200)
        alone = self.put("fast", 1)
        self.await_all()
        self.put("slow", 1, count=0)
        both = self.put("fast", 2)
        self.await_all([one for one in self.followers if not one.is_complete])
        both += self.put("slow", 2)
        self.await_all()
        self.assert_whole_at_first(1, alone)
        self.assert_whole_at_first(2, both)

    def test_a_second_names_a_writer_that_was_given_up_and_gets_its_events_late(self):
        self.begin([self.start()])
        self.put("fast", 1)
        for _ in range(2):
            self.time.shift_wall_clock(65)
            self.seal_now("fast")
        self.await_all()
        self.assert_lacks(1, "slow")
        with self.nodes[0].client() as client:
            def listed():
                seconds = client.get("/v1/seconds", from_=self.first, to=self.first + 2).json()
                return [(one["complete"], one.get("without")) for one in seconds["seconds"]]

            self.assertEqual(listed(), [(True, None), (False, ["slow"])])
            self.put("slow", 0, count=0)
            self.assertEqual(listed(), [(True, None), (False, ["slow"])])
            self.put("slow", 1)
            self.assertEqual(listed(), [(True, None), (True, None)])
        self.await_all()

    def test_a_writer_whose_clock_is_behind_holds_a_second_for_two_minutes(self):
        self.begin([self.start()])
        self.put("behind", -7200, count=0)
        self.put("fast", 1)
        self.put("slow", 1)
        for step in range(1, 4):
            self.time.shift_wall_clock(45)
            self.put("behind", 45 * step - 7200, count=0)
            for writer in ("fast", "slow"):
                self.put(writer, 45 * step, count=0)
        self.await_all()
        self.assert_lacks(1, "behind")

    def test_late_events_come_once(self):
        self.begin([self.start()])
        for _ in range(3):
            self.put("slow", 0, count=2)
            self.await_all()

    def test_a_deletion_takes_back_only_what_a_follower_can_replace(self):
        self.begin([self.start()])
        sent = self.put("fast", 1, count=2)
        self.put("slow", 1)
        self.await_all()
        held = self.put("fast", 2, count=2)
        self.await_all([one for one in self.followers if not one.is_complete])
        self.nodes[0].output("delete", "--from", "-1h", "--to", "now", "--where",
                             f"n IN ({sent[0]}, {held[0]})", "--yes")
        self.put("slow", 2)
        for one in self.followers:
            gone = [held[0]] * one.is_complete + [sent[0]] * one.mirrors
            self.await_all([one], [n for n in self.stored if n not in gone])

    def test_a_follower_that_expiry_overtakes_says_so(self):
        node = self.start()
        node.output("bucket", "set", "events", "--ttl", "90s", "--yes")
        self.begin([node])
        self.followers.pop()  # a problem reports it for a hook
        for one in self.followers:
            one.pause()
        expired = self.put("fast", 1) + self.put("slow", 1)
        self.time.shift_wall_clock(100)
        self.seal_now("fast", "slow")
        for one in self.followers:
            one.resume()
        for one in self.followers:
            self.wait_until(lambda one=one: self.stored[-1] in one.numbers(), one.__repr__)
            self.assertTrue(one.reports() or set(expired) <= set(one.numbers()), one)

    def test_a_loss_is_reported_and_its_refill_comes_once(self):
        node = self.start()
        self.begin([node], follows=False)
        lost = self.put("fast", 1, mark="q5Zk")
        self.put("slow", 1)
        backup = os.path.join(self.root, "backup")
        node.output("backup", backup, "--once")
        self.stop(node)
        for path in pathlib.Path(self.directory).glob("segments/*.seg"):
            path.write_bytes(path.read_bytes().replace(b"q5Zk", b"XXXX"))
        self.nodes = [node := self.start()]
        self.wait_until(lambda: node.cli("read", "--from", self.first).returncode == 3
                        and b"may be missing" in node.output("bucket", "show", "events"),
                        "the loss is recorded")
        self.follow()
        self.await_all(wanted=[n for n in self.stored if n not in lost])
        for one in self.followers:
            self.assertTrue(one.reports(), one)
        node.output("restore", backup, "--yes")
        self.await_all()

    def test_the_restart_of_the_only_node_loses_no_late_event(self):
        self.begin([self.start(http_listen=support.free_address())])
        for one in self.followers:
            one.pause()
        self.put("slow", 0)
        self.nodes[0].kill()
        self.nodes = [self.start(http_listen=self.nodes[0].http)]
        numbers = self.put("fast", 1) + self.put("slow", 1)
        for one in self.followers:
            one.resume()
        self.await_all()
        self.followers.pop()  # a hook's new owner may repeat seconds
        self.assert_whole_at_first(1, numbers)

    def test_a_kill_of_their_node_and_a_rebalance_change_nothing(self):
        self.begin(self.start_ring(3, CONFIG))
        killed = self.nodes.pop(0)
        killed.kill()
        self.put("slow", 0)
        numbers = self.put("fast", 1) + self.put("slow", 1)
        self.await_all()
        self.nodes.append(self.start(killed.directory, CONFIG, arguments=["--name", "node1"]))
        self.put("slow", 0)
        self.add_member(self.nodes, CONFIG)
        commit_ring(self.nodes)
        self.put("slow", 1)
        self.put("fast", 2)
        self.put("slow", 2)
        self.await_all()
        for one in self.followers:
            self.assertFalse(one.reports(), one)
        self.followers.pop()
        self.assert_whole_at_first(1, numbers)

    def test_a_slow_reader_delays_nobody_and_catches_up(self):
        self.begin([self.start()])
        for half in (self.followers[::2], self.followers[1::2]):
            for one in half:
                one.pause()
            for _ in range(5):
                second = len(self.stored) // 400 + 1
                self.put("fast", second, count=200, padding="x" * 5000)
                self.put("slow", second, count=200)
            self.put("slow", 0)
            self.await_all([one for one in self.followers if one not in half])
            for one in half:
                one.resume()
            self.await_all()


if __name__ == "__main__":
    support.main()
