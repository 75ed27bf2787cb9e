"""carillon consume: who gets which events, and when they are done."""

import json
import os
import subprocess
import time

from harness import support


class ConsumeTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.since = int(time.time()) - 30  # what is added there is looked for each second
        self.out = os.path.join(self.root, "out")

    def cli(self, *arguments, code=0, **options):
        return self.assert_done(self.node.cli(*arguments, **options), code).stdout.decode()

    def load(self, numbers, second=0, kind="WEB"):
        lines = "".join(json.dumps({"timestamp": self.since + second, "type": kind, "n": n}) + "\n"
                        for n in numbers)
        self.cli("load", "-", stdin=lines.encode())

    def consume(self, *options, seconds=3, code=0):
        text = self.cli("consume", "all", "--for", seconds, *options, code=code)
        return [json.loads(line) for line in text.splitlines()]

    def test_a_group_goes_on_where_it_is(self):
        self.load(range(3))
        first = self.consume("--from", self.since)
        self.load(range(3, 5), second=1)
        second = self.consume("--from", self.since)  # of a new group only
        self.assertEqual([event["n"] for event in first + second], list(range(5)))
        self.assertEqual(self.consume(), [])
        self.assertIn("0 batches not done", self.cli("group", "show", "all"))

    def test_a_command_that_fails_gets_the_same_events_again(self):
        self.load(range(3))
        fails_once = (f"echo $CARILLON_BATCH >> {self.out}; cat >> {self.out}; "
                      f"test $(grep -c ^[0-9] {self.out}) -gt 1")
        self.consume("--from", self.since, "--exec", fails_once, seconds=4)
        with open(self.out, encoding="utf-8") as file:
            lines = file.read().splitlines()
        self.assertEqual(lines[:4], lines[4:8])
        self.assertEqual(self.consume(), [])
        self.load(range(1), second=2)
        self.consume("--exec", "exit 7", code=1)
        self.assertEqual(len(self.consume()), 1)

    def test_a_command_that_fails_shows(self):
        self.load(range(3))
        self.cli("group", "create", "all", "--from", self.since)
        member = subprocess.Popen([support.CLI, "--endpoint", self.node.grpc, "consume", "all",
                                   "--exec", "exit 7"], preexec_fn=support.die_with_parent,
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        deadline = time.monotonic() + 20
        shown = ""
        while "exited with 7" not in shown and time.monotonic() < deadline:
            time.sleep(0.2)
            shown = self.cli("group", "show", "all")
        self.assertRegex(shown, r"(?m)^\S+ +1 +2\d{3}-\S+ .*the command exited with 7\b")
        self.assertIn("exited with 7", self.cli("group", "list"))

    def test_old_records_go_and_nothing_comes_again(self):
        self.cli("bucket", "set", "events", "--ttl", "forever")
        long_ago = 15 * 86400
        self.since -= long_ago
        self.load(range(3))
        self.load(range(3, 6), second=7200)
        self.load(range(6, 9), second=long_ago)
        self.assertEqual(len(self.consume("--from", self.since)), 9)

        def records():
            listed = self.cli("--bucket", "groups", "--format", "json", "seconds", "--from",
                              self.since - 60, "--type", "window")
            return json.loads(listed)["total"]["chunks"]

        deadline = time.monotonic() + 20
        while records() > 1 and time.monotonic() < deadline:
            time.sleep(0.2)
        self.assertEqual(records(), 1)
        self.stop(self.node)
        self.node = self.start()
        self.assertEqual(self.consume(), [])

    def test_deletions_are_told_by_key(self):
        self.load(range(3))
        first = self.consume("--from", self.since, "--with-key")
        key = first[0]["key"]
        self.cli("delete", "--from", self.since, "--to", "now", "--where", "n = 1",
                 "--yes")
        later = self.consume("--with-key")
        self.assertEqual(later[0], {"removed": key})
        self.assertEqual([line["event"]["n"] for line in later[1:]], [0, 2])
        self.assertNotEqual(later[1]["key"], key)

    def test_a_reset_gives_everything_under_new_names(self):
        self.load(range(3))
        name = f"echo $CARILLON_BATCH >> {self.out}"
        self.consume("--from", self.since, "--exec", name)
        self.cli("group", "reset", "all", "--to", self.since)
        self.consume("--exec", name)
        with open(self.out, encoding="utf-8") as file:
            names = file.read().split()
        self.assertEqual(len(names), 2)
        self.assertEqual(len(set(names)), 2)

    def test_a_record_that_was_half_written_blocks_nothing(self):
        """As a node leaves it that is killed between putting its record and committing it."""
        self.cli("group", "create", "all", "--from", self.since)
        groups = json.loads(self.cli("--bucket", "groups", "read", "--from", 0, "--to", 1))
        window = self.since // 60 * 60
        with self.node.client() as client:
            for number in (1, 2):
                key = f"{window}:1:g{groups['generation']}:window:all:chunk{number}"
                self.assertEqual(client.put_chunk(key, b"half", bucket="groups").status, 201)
        self.load(range(3))
        self.assertEqual(len(self.consume(seconds=6)), 3)

    def test_mistakes_are_named(self):
        self.load(range(3))
        hint = self.node.cli("consume", "all", "--type", "web", "--for", 1)
        self.assertIn(b"WEB", hint.stderr)
        refused = self.node.cli("consume", "all", "--type", "API", "--for", 1)
        self.assertEqual(refused.returncode, 2)
        self.assertIn(b"cannot change", refused.stderr)
        self.assertIn(b"there are all", self.node.cli("group", "show", "al").stderr)


if __name__ == "__main__":
    support.main()
