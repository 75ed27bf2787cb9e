"""The data of every release opens whole, and its work continues (tests/data/released).

The nodes migrate the data by themselves, and no test helps them.
"""

import contextlib
import json
import os
import shutil
import subprocess
import time

from harness import collector, namespaces, released_ring, releases, support
from harness.release_case import EVERYTHING, HISTORY, ReleaseTest, fields_of, files_in


@releases.for_each(releases.ALL, in_every_tier=True)
class DataTest(ReleaseTest):
    def printed(self, node, *arguments):
        return self.assert_done(node.cli(*arguments)).stdout

    def assert_says(self, old, new):
        old, new = json.loads(old), json.loads(new)
        self.assertEqual(fields_of(old, new), old)

    def test_a_node_opens_whole(self):
        directory = self.unpack("node")
        node = self.start(directory)
        self.assertEqual(self.printed(node, *HISTORY, "read", *EVERYTHING),
                         self.read("events.ndjson.zst"))
        self.assert_says(self.read("seconds.json.zst"), self.printed(
            node, *HISTORY, "seconds", *EVERYTHING, "--format", "json"))
        self.assert_says(self.read("buckets.json"),
                         self.printed(node, "bucket", "list", "--format", "json"))
        tenants = json.loads(self.printed(node, "tenant", "list", "--format", "json"))
        self.assertEqual([(one["name"], one["keys"]) for one in tenants], [("shop", 1)])
        self.assert_is_migrated(node.grpc)
        self.stop(node)
        self.assert_done(support.run_cli("check", directory))

    def test_a_ring_opens_whole(self):
        directory = self.unpack("ring")
        with open(os.path.join(directory, "local.json"), encoding="utf-8") as file:
            ports = [node["grpc"] for node in json.load(file)["nodes"]]
        with (subprocess.Popen([support.CLI, "local", "--data", directory],
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                               preexec_fn=support.die_with_parent) as local,
              contextlib.ExitStack() as before_waiting):
            before_waiting.callback(local.kill)
            said = []
            while not said or not said[-1].startswith(b"ready"):
                said.append(local.stdout.readline())
                self.assertTrue(said[-1], said)
            for endpoint in (f"127.0.0.1:{port}" for port in ports):
                done = support.run_cli(*HISTORY, "read", *EVERYTHING, endpoint=endpoint)
                self.assertEqual(self.assert_done(done).stdout,
                                 self.read("ring-events.ndjson.zst"), endpoint)
                self.assert_is_migrated(endpoint)
            local.terminate()
            self.assertEqual(local.wait(support.STOP_SECONDS), 0)
        for number in range(len(ports)):
            self.assert_done(support.run_cli("check", f"{directory}/node{number + 1}"))

    def test_what_a_collector_had_not_sent_is_sent_once(self):
        node = self.start(os.path.join(self.root, "data"))
        sender = collector.Collector(self.unpack("spool"), node.grpc)
        self.addCleanup(sender.kill)
        wanted = sorted(f"e{number}" for number in range(1, 51))
        deadline = time.monotonic() + collector.COMMIT_SECONDS
        ids = []
        while len(ids) < len(wanted) and time.monotonic() < deadline:
            events = self.printed(node, "read", "--from", self.now - 3600, "--to", self.now + 600)
            ids = sorted(json.loads(line)["id"] for line in events.splitlines())
        self.assertEqual(ids, wanted)
        self.assertEqual(sender.stop(), 0, sender.log())
        self.stop(node)


class FirstReleaseTest(ReleaseTest):
    commit = releases.ALL[0]

    def test_its_events_can_be_consumed_exported_and_deleted(self):
        node = self.start(self.unpack("node"))
        events = self.read("events.ndjson.zst").splitlines()
        node.output(*HISTORY, "group", "create", "all", *EVERYTHING)
        consumed = []
        self.wait_until(lambda: consumed.extend(node.output("consume", "all", "--for", 2)
                                                .splitlines()) or len(consumed) >= len(events),
                        "the group gets the events")
        self.assertCountEqual(consumed, events)
        seconds = json.loads(self.read("seconds.json.zst"))["seconds"]
        span = ("--from", seconds[0]["epoch"], "--to", seconds[-1]["epoch"] + 1)
        node.output(*HISTORY, "export", f"{self.root}/files", *span)
        exported = [subprocess.check_output(["zstd", "-dc"], input=data)
                    for name, (data, _) in files_in(f"{self.root}/files").items()
                    if name.endswith(".zst")]
        self.assertCountEqual(b"".join(exported).splitlines(),
                              node.output(*HISTORY, "read", *span, "--with-second").splitlines())
        self.assertEqual(b"".join(exported).count(b"\n"), len(events))
        node.output(*HISTORY, "delete", *span, "--yes")
        self.assertEqual(node.output(*HISTORY, "read", *EVERYTHING), b"")


@releases.for_each(releases.having("more.tar.zst"))
class BackupTest(ReleaseTest):
    """A node with an alert, a board, and a deletion; and its backup from before and after that."""

    seconds_later = 3600

    def test_the_node_and_its_backup_answer_as_the_release_did(self):
        directory = self.unpack("more")
        self.assert_done(support.run_cli("backup", "verify", f"{directory}/backup", "--read"))
        self.assertEqual(releases.more_answers(self.start, directory),
                         self.read("more-answers.txt").decode())

    def test_the_backup_continues(self):
        directory = self.unpack("more")
        node = self.start(f"{directory}/node")
        node.output(*HISTORY, "load", "--time", "now", "-", stdin=b'{"type": "WEB"}')
        node.output("backup", f"{directory}/backup", "--once")
        empty = self.start()
        empty.output("restore", f"{directory}/backup")
        read = (*HISTORY, "read", *EVERYTHING, "--to", "now+1m")
        self.assertEqual(len(empty.output(*read).splitlines()), 5981)
        self.assertEqual(empty.output(*read), node.output(*read))


@releases.for_each(releases.having("lake.tar.zst"))
class LakeTest(ReleaseTest):
    """A node with pinned fields and a muted alert; a table and a backup, each after an erasure."""

    def test_the_node_the_table_and_the_backup_answer_as_the_release_did(self):
        directory = self.unpack("lake")
        self.assert_done(support.run_cli("backup", "verify", f"{directory}/backup", "--read"))
        self.assertEqual(releases.lake_answers(self.start, directory),
                         self.read("lake-answers.txt").decode())

    def test_the_alert_is_still_muted(self):
        node = self.start(f"{self.unpack('lake')}/node")
        alert = json.loads(node.output("--format", "json", "alert", "show", "beat"))
        self.assertGreater(int(alert["muted_until"]), self.now)


@releases.for_each(releases.having("raised.tar.zst"))
class RaisedTtlTest(ReleaseTest):
    """A node whose events were written with a ttl of two hours, which then became forever."""

    def check_answers(self, node):
        self.assertEqual(releases.raised_answers(node), self.read("raised-answers.txt").decode())

    def test_it_answers_as_the_release_did(self):
        self.check_answers(self.start(f"{self.unpack('raised')}/node"))

    def outlive_the_old_ttl(self, directory):
        """The node writes the events again, and removes their old segments."""
        config = support.SMALL_SEGMENTS + "clock_settle_seconds = 0\n"
        self.live_at(self.now + 40 * 86400)
        node = self.start(directory, config)
        with node.client() as client:
            self.wait_until(lambda: client.metric("carillon_segments_expired_total"), node.log)
        self.check_answers(node)
        self.stop(node)
        self.assert_done(support.run_cli("check", directory))
        for derived in {"index", "columns", "counts"} & set(os.listdir(directory)):
            shutil.rmtree(os.path.join(directory, derived))
        self.check_answers(self.start(directory, config))

    def test_the_events_outlive_their_old_ttl(self):
        self.outlive_the_old_ttl(f"{self.unpack('raised')}/node")

    def test_the_events_outlive_their_old_ttl_if_it_ends_after_the_migration(self):
        node = self.start(f"{self.unpack('raised')}/node")
        self.stop(node)
        self.outlive_the_old_ttl(node.directory)


@releases.for_each(releases.having("merged.tar.zst"))
class MergedProgressTest(ReleaseTest):
    """A node that has merged the progress of its followers, its backup, and an agent's spool."""

    seconds_later = 3600

    def check_answers(self, directory):
        node = self.start(f"{directory}/node")
        self.assertEqual("".join(releases.merged_answers(self, node, directory)),
                         self.read("merged-answers.txt").decode())
        self.stop(node)
        self.assert_done(support.run_cli("check", node.directory))

    def test_they_answer_as_the_release_did(self):
        self.check_answers(self.unpack("merged"))

    def test_they_answer_alike_if_the_index_is_rebuilt_after_the_migration(self):
        directory = self.unpack("merged")
        node = self.start(f"{directory}/node")
        self.stop(node)
        shutil.rmtree(f"{node.directory}/index")
        self.check_answers(directory)


@releases.for_each(releases.having("defined.tar.zst"))
class DefinedColumnsTest(ReleaseTest):
    """A node with defined log columns, blobs, and a postponed batch; its backup and an export."""

    seconds_later = 3600

    def test_they_answer_as_the_release_did(self):
        directory = self.unpack("defined")
        self.assertEqual("".join(releases.defined_answers(self, directory)),
                         self.read("defined-answers.txt").decode())
        self.assert_done(support.run_cli("check", f"{directory}/node"))


@releases.for_each(releases.having("dropped.tar.zst"))
class DroppedCopiesTest(ReleaseTest):
    """A ring that has dropped copies and merged segments, its backup, and an early removal."""

    seconds_later = 600

    def test_they_answer_as_the_release_did(self):
        self.assertEqual("".join(released_ring.DroppedAnswers(self, self.unpack("dropped"))),
                         self.read("dropped-answers.txt").decode())


@releases.for_each(releases.having("lost.tar.zst"))
class LossesTest(ReleaseTest):
    """A ring with an open and a closed loss, a hook on all nodes, and a seal; and its backup."""

    seconds_later = 600

    def setUp(self):
        super().setUp()
        self.ring = released_ring.LostAnswers(self, self.unpack("lost"))

    def test_they_answer_as_the_release_did(self):
        self.assert_done(support.run_cli("backup", "verify", self.ring.directory / "backup",
                                         "--read"))
        self.assertEqual("".join(self.ring), self.read("lost-answers.txt").decode())
        self.ring.stop()
        for name in released_ring.RING:
            self.assert_done(support.run_cli("check", self.ring.directory / name))

    def test_every_node_has_the_seal_the_open_loss_and_the_hook(self):
        self.ring.start(*released_ring.RING)
        for node in self.ring.nodes:
            with node.client() as client:
                (writer,) = client.get("/v1/writers").json()["writers"]
            self.assertEqual((writer["writer"], writer["sealed"]),
                             ("4294967296", self.ring.hour + 700))
            buckets = releases.json_list(node.output("--format", "json", "bucket", "list"))
            self.assertEqual([one["name"] for one in buckets if one.get("losses")], ["open"])
            (hook,) = releases.json_list(node.output("--format", "json", "hook", "list"))
            self.assertEqual((hook["all_nodes"], hook["store"]), (True, "sums:SUM"))


@releases.for_each(releases.having("named.tar.zst"))
class NamedWritersTest(ReleaseTest):
    """A ring with named writers, a late event, a deletion, and a cursor of complete seconds."""

    seconds_later = 600

    def test_they_answer_as_the_release_did(self):
        ring = released_ring.NamedAnswers(self, self.unpack("named"))
        self.assertEqual("".join(ring), self.read("named-answers.txt").decode())
        ring.stop()
        for name in released_ring.RING:
            self.assert_done(support.run_cli("check", ring.directory / name))


if __name__ == "__main__":
    namespaces.enter_own_network()  # where the ports of a stored ring are free
    support.main()
