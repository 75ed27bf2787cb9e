"""The progress of followers does not fill the disks, and is still known after it was merged."""

import glob
import json
import re

from harness import releases, support
from harness.moved_clock import MovedClock

DAY = 86400
CONFIG = support.SMALL_SEGMENTS + "partitions = 8\nclock_settle_seconds = 0\n"
VERSION = re.compile(r"\bgroups\b.*:window:billing:")


class ProgressTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.time = MovedClock.for_test(self)
        self.sent = 0

    def consume(self, node, batches):
        """Each batch replaces the group's record twice."""
        for _ in range(batches):
            self.sent += 1
            event = {"timestamp": int(self.time.now()) - 20, "type": "WEB", "n": self.sent}
            node.output("load", "-", stdin=json.dumps(event).encode())
            got = self.wait_until(lambda: node.output("consume", "billing", "--for", 1),
                                  "the group delivers the event")
            self.assertEqual([json.loads(line)["n"] for line in got.splitlines()], [self.sent])

    def version_bytes(self, directory):
        """The sizes of the records of the group's versions, and of their removals."""
        dumps = [support.run_cli("segment", "dump", path).stdout.decode()
                 for path in glob.glob(f"{directory}/segments/*.seg")]
        return [int(line.split()[1]) for line in "".join(dumps).splitlines() if VERSION.search(line)]

    def test_a_ring_frees_replaced_versions_after_an_outage(self):
        nodes = self.start_ring(3, CONFIG)
        nodes[0].output("group", "create", "billing", "--from", "-1m")
        self.consume(nodes[0], 2)
        self.stop(nodes[2])
        self.consume(nodes[0], 2)
        written = len(self.version_bytes(nodes[0].directory))
        self.assertGreater(written, 6)
        self.time.advance(3 * DAY)
        nodes[2] = self.start(nodes[2].directory, CONFIG)
        self.wait_until(lambda: nodes[2].cli("ring", "status").returncode == 0, "it has caught up")
        self.time.advance(3 * DAY)
        self.wait_until(lambda: all(len(self.version_bytes(one.directory)) <= 2 for one in nodes),
                        "only the newest versions are left")
        for node in nodes:
            listed = node.output("--bucket", "groups", "read", "--from", 1, "--type", "window")
            self.assertLessEqual(len(listed.splitlines()), 2)
        for index, node in enumerate(nodes):  # so that the group reads its records again
            self.stop(node)
            nodes[index] = self.start(node.directory, CONFIG)
        self.consume(nodes[2], 1)

    def test_the_space_of_the_last_release_is_counted_and_comes_back(self):
        directory = releases.unpack("24b66b96", "node", self.root)
        node = self.start(directory, CONFIG)
        node.output("group", "create", "billing", "--from", "-1m")
        self.consume(node, 4)
        written = self.version_bytes(directory)
        sizes = releases.json_list(node.output("--format", "json", "bucket", "list", "--sizes"))
        (groups,) = [one for one in sizes if one["name"] == "groups"]
        self.assertGreater(groups["disk_bytes"], sum(written))
        history = node.output("--bucket", "history", "read", "--from", 0)
        node.output("ring", "upgrade", "--finish")
        self.time.advance(3 * DAY + max(0, releases.made("24b66b96") - int(self.time.now())))
        self.wait_until(lambda: len(self.version_bytes(directory)) <= 2 < len(written),
                        "only the newest versions are left")
        self.stop(node)
        self.assert_done(support.run_cli("check", directory))
        node = self.start(directory, CONFIG)
        self.assertEqual(node.output("--bucket", "history", "read", "--from", 0), history)
        self.consume(node, 1)


if __name__ == "__main__":
    support.main()
