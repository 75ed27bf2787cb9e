"""carillon backup with status, verify, and prune, to a directory and to SeaweedFS."""

import base64
import collections
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time
import unittest

from harness import backups, moved_clock, peers, process, support
from harness.backups import HOUR, past_hour, visits

SECRET = "the-secret-of-eve"


def decoded(pack):
    """The events of a pack whose values have no dictionary."""
    return subprocess.run(["zstd", "-dc"], input=pack[8:], capture_output=True, check=True).stdout


class Scenarios(backups.BackupTest):
    """What holds for each kind of destination."""

    def check_damage_is_named_refused_and_repaired(self, destination):
        node, empty = self.start_other("damage"), self.start_other("empty")
        node.output("bucket", "create", "shop")
        lines = self.load(node, visits(past_hour(5), 4, step=HOUR), "shop")
        self.back_up(node, destination)
        packs, catalogs = destination.names("packs/"), destination.names("catalogs/")
        data = bytearray(destination.read(packs[0]))
        data[-5] ^= 4
        destination.write(packs[0], data)
        self.run_on(None, destination, "backup verify")
        said = self.run_on(empty, destination, "restore", code=1)
        self.assertIn(f"{packs[0]}: damaged at byte", said)

        destination.remove(packs[1])
        destination.write(catalogs[2], destination.read(catalogs[2])[:-1])
        destination.remove(catalogs[3])
        named = [f"{packs[0]}: damaged", f"{packs[1]}: missing", f"{catalogs[2]}: damaged",
                 f"{catalogs[3]}: missing"]
        before = destination.names()
        for target, command, code in ((None, "backup verify --read", 1), (empty, "restore", 1)):
            said = self.run_on(target, destination, command, code=code)
            self.assertEqual([name for name in named if name not in said], [], said)
        self.run_on(None, destination, "backup prune", "--keep-unfinished", 0, code=3)
        self.assertEqual(destination.names(), before)
        self.assertNotIn(b"shop", empty.output("bucket", "list"))

        # The first hour has two chunks, of which the last one in the pack is damaged.
        self.run_on(empty, destination, "restore", "--partial", code=3)
        self.assert_events(empty, [line for line in lines[:4] if "API" in line], "shop")
        self.run_on(None, destination, "backup prune", "--damaged")
        self.assertEqual(self.back_up(node, destination)["events"], len(lines) - 1)
        self.run_on(None, destination, "backup verify", "--read")
        self.run_on(empty, destination, "restore")
        self.assert_events(empty, lines, "shop")

    def check_prune_erases_what_was_deleted(self, destination):
        node = self.start_other("erasure")
        node.output("bucket", "create", "gone")
        first = past_hour(3)
        kept = self.load(node, visits(first, 20))
        secret = [json.dumps({"timestamp": first + i, "type": "WEB", "user": SECRET})
                  for i in range(5)]
        self.load(node, secret, "gone")
        mixed = visits(first, 5, each=2, step=2)
        kept += [line.replace('"n"', '"m"') for line in mixed]
        self.load(node, kept[-len(mixed):] + secret)
        self.back_up(node, destination)
        before = self.next_second()
        self.delete(node, "--where", f"user = '{SECRET}'")
        node.output("bucket", "remove", "gone", "--yes")
        self.back_up(node, destination)

        def count_secrets():
            return sum(decoded(destination.read(name)).count(SECRET.encode())
                       for name in destination.names("packs/"))

        self.run_on(None, destination, "backup prune")
        self.run_on(None, destination, "backup prune", "--keep-deleted", 0, "--dry-run")
        self.assertEqual(count_secrets(), 10)
        self.run_on(None, destination, "backup prune", "--keep-deleted", 0)
        self.assertEqual(count_secrets(), 0)
        self.assertEqual(len(destination.names("catalogs/events")), 1)
        self.run_on(None, destination, "backup verify", "--read")
        self.assertEqual(self.back_up(node, destination)["chunks"], 0)

        said = self.run_on(node, destination, "restore", "--bucket", "events", "--as-of", before,
                           "--yes", code=1)
        self.assertIn("a prune has erased 5 events", said)
        said = self.run_on(node, destination, "restore", "--bucket", "gone", "--as-of", before,
                           "--yes", code=1)
        self.assertIn("prune", said)
        self.run_on(node, destination, "restore", "--into", "copy")
        self.assert_events(node, kept, "copy")


class DirectoryTest(Scenarios):
    def test_damage_is_named_refused_and_repaired(self):
        self.check_damage_is_named_refused_and_repaired(self.directory_destination())

    def test_prune_erases_what_was_deleted(self):
        self.check_prune_erases_what_was_deleted(self.directory_destination())

    def test_a_backup_whose_first_pass_has_not_finished_says_so(self):
        node, destination = self.start(), self.directory_destination()
        self.load(node, visits(past_hour(3), 3, step=HOUR))
        blocked = os.path.join(destination.text, "packs", "events~1",
                               time.strftime("%Y-%m-%dT%H", time.gmtime(past_hour(3))))
        self.back_up(node, destination, "--bucket", "rollups")
        os.makedirs(os.path.dirname(blocked))
        os.mknod(blocked)  # a file in the place of the oldest hour's directory
        self.run_on(node, destination, "backup", "--once", code=1)
        os.remove(blocked)
        commands = ("backup verify", "backup status", "restore")
        for command in commands:
            self.assertIn("no backup pass has finished bucket events",
                          self.run_on(node, destination, command))
        count = ("--as", "csv", "SELECT count(*) FROM events")
        refused = self.run_on(None, destination, "sql --backup", *count, code=3)
        self.assertIn("no backup pass has finished bucket events", refused)
        self.assertNotIn("count", refused)
        self.assertIn("count\r\n8\r\n",
                      self.run_on(None, destination, "sql --backup", "--partial", *count, code=3))
        during = self.next_second()
        self.back_up(node, destination)
        self.assertEqual(self.run_on(None, destination, "sql --backup", *count), "count\r\n12\r\n")
        for command in commands:
            self.assertNotIn("warning", self.run_on(node, destination, command))
        self.assertIn("the first pass of bucket events ended",
                      self.run_on(node, destination, "restore", "--as-of", during, "--dry-run"))

    def test_bad_input_changes_nothing(self):
        node, other, destination = self.start(), self.start_other("b"), self.directory_destination()
        for command in ("backup verify", "backup status", "backup prune", "restore"):
            self.assertIn("has no backup", self.run_on(node, destination, command, code=1))
        self.run_on(node, destination, "backup", "--once", "--bucket", "none", code=1)
        self.run_on(node, destination, "backup", "--once", "--every", "1s", code=2)
        self.assertEqual(destination.names(), [])
        said = self.run_on(node, backups.Directory(node.directory), "backup", "--once", code=1)
        self.assertIn("other files", said)
        self.load(node, visits(past_hour(1), 3))
        self.load(other, visits(past_hour(2), 3))
        self.back_up(node, destination)
        files = destination.names()
        for mode in (["--once"], []):
            said = self.run_on(other, destination, "backup", *mode, code=1)
            self.assertIn("another cluster", said)
        destination.remove("identity")
        self.assertIn("identity: missing", self.run_on(other, destination, "backup", code=1))
        self.assertEqual(["identity", *destination.names()], sorted(files, key="identity".__ne__))

    def test_keep_removes_only_hours_that_the_cluster_has_dropped(self):
        node, destination = self.start(), self.directory_destination()
        node.output("bucket", "set", "events", "--ttl", "32h")
        lines = self.load(node, visits(past_hour(30), 3, step=12 * HOUR))
        self.back_up(node, destination)
        self.run_on(None, destination, "backup prune", "--keep", "1h")
        self.assertEqual(len(destination.names("packs/")), 3)
        self.stop(node)
        self.live_at(int(time.time()) + 16 * HOUR)
        node = self.start()
        self.run_on(None, destination, "backup prune", "--keep", "40h")
        said = self.run_on(node, destination, "restore", "--from", 0, code=1)
        self.assertIn("keeps only 32h", said)
        self.run_on(node, destination, "restore", "--from", 0, "--into", "old", "--ttl", "forever")
        self.assert_events(node, lines[4:], "old")

    def test_an_idle_pass_costs_the_same_requests_for_ten_times_the_hours(self):
        node, destination = self.start(), self.directory_destination()

        def requests():
            with node.client() as client:
                found = re.findall(r'^carillon_requests_total\{.*method="(\w+)".*\} (\d+)',
                                   client.get("/metrics").body.decode(), re.MULTILINE)
            counts = collections.Counter()
            for method, count in found:
                counts[method] += int(count)
            return counts

        costs = []
        for first, hours in ((10, 10), (100, 90)):
            self.load(node, visits(past_hour(first), hours, each=1, step=HOUR))
            self.assertEqual(self.back_up(node, destination)["compared_hours"], hours)
            files, before = destination.names(), requests()
            self.assertEqual(self.back_up(node, destination)["compared_hours"], 0)
            self.assertEqual(destination.names(), files)
            cost = requests() - before
            costs.append([cost[method] for method in ("ListHours", "ListSeconds", "GetChunk")])
        self.assertEqual(costs, [[2, 0, 0]] * 2)  # of the buckets events and rollups

    def test_a_service_saves_again_what_the_current_hour_has_lost(self):
        clock = moved_clock.MovedClock.for_test(self)
        hour = past_hour(-2)
        clock.advance(hour + HOUR // 2 - int(clock.now()))
        node, destination = self.start(), self.directory_destination()
        service = self.spawn(support.CLI, "--endpoint", node.grpc, "backup", destination.text,
                             "--every", "0.2", stdout=subprocess.DEVNULL)

        def receipts():
            return {name for name in destination.names("receipts/catalogs/") if "/." not in name}

        def save(second):
            before = receipts()
            saved = self.load(node, visits(second, 1, each=1))
            self.wait_until(lambda: receipts() - before, "the pass has ended")
            return saved

        lines = save(hour)
        lost = {*destination.names("catalogs/"), *receipts()}
        lines += save(hour + 100)
        for name in lost:
            destination.remove(name)
        lines += save(hour + 200) + save(hour + 300)
        self.assertEqual(process.end(service, signal.SIGTERM), 0)
        empty = self.start_other("empty")
        self.run_on(empty, destination, "restore")
        self.assert_events(empty, lines)

    def test_a_service_drops_deleted_events_after_a_week(self):
        clock = moved_clock.MovedClock.for_test(self)
        node, destination = self.start(), self.directory_destination()
        node.output("bucket", "set", "events", "--ttl", "30d")
        kept = visits(past_hour(3), 5)
        self.load(node, [*kept, json.dumps({"timestamp": past_hour(3), "type": "WEB",
                                            "user": SECRET})])
        self.back_up(node, destination)
        self.delete(node, "--where", f"user = '{SECRET}'")
        self.back_up(node, destination)
        log = pathlib.Path(self.root, "service.log")
        with open(log, "wb") as output:
            service = self.spawn(support.CLI, "--endpoint", node.grpc, "backup", destination.text,
                                 "--every", "0.2", stdout=output, stderr=output)
        kept += self.load(node, visits(past_hour(2), 1))
        self.wait_until(lambda: "saved" in log.read_text(), log.read_text)
        clock.advance(7 * 24 * HOUR + HOUR)
        self.wait_until(lambda: "dropped" in log.read_text(), log.read_text)
        self.assertEqual(process.end(service, signal.SIGTERM), 0)
        for name in destination.names("packs/"):
            self.assertNotIn(SECRET.encode(), decoded(destination.read(name)))
        self.run_on(node, destination, "restore", "--bucket", "events", "--into", "copy")
        self.assert_events(node, kept, "copy")
        self.run_on(node, destination, "backup", "--once", "--keep-deleted", "1d", code=2)

    def test_the_cluster_reports_a_service_that_has_stopped(self):
        node, destination = self.start(), self.directory_destination()
        service = self.spawn(support.CLI, "--endpoint", node.grpc, "backup", destination.text,
                             "--every", "0.2", "--max-lag", 2, stdout=subprocess.DEVNULL)
        self.load(node, visits(past_hour(1), 3))

        def status():
            done = node.cli("backup", "status", destination.text, "--format", "json")
            found = json.loads(done.stdout or '{"buckets":[],"reports":[]}')
            return (done.returncode, [(one["name"], one["hours"]) for one in found["buckets"]],
                    [one["state"] for one in found["reports"]])

        self.wait_until(lambda: status() == (0, [("events", 1)], ["ok"]), status)
        self.assertIn(b"keeps the events until its --keep-deleted",
                      node.cli("delete", "--from", "-3h", "--to", "now").stderr)
        os.rename(destination.text, destination.text + "-away")
        self.wait_until(lambda: b"is gone" in node.cli("ring", "status").stdout,
                        "ring status reports the lost destination")
        shutil.rmtree(destination.text, ignore_errors=True)  # a pass may have been under way
        os.rename(destination.text + "-away", destination.text)
        self.wait_until(lambda: status()[2] == ["ok"], status)
        self.assertEqual(process.end(service, signal.SIGTERM), 0)
        self.wait_until(lambda: status() == (3, [("events", 1)], ["silent"]), status)
        self.wait_until(lambda: destination.text.encode() in node.cli("ring", "status").stdout,
                        "ring status names the backup")
        self.run_on(node, destination, "backup forget")
        self.assertEqual(status(), (0, [("events", 1)], []))


@unittest.skipUnless(peers.WEED, "SeaweedFS is not installed: run tests/system/install_peers")
class S3Test(Scenarios):
    def test_damage_erasure_and_the_number_of_requests(self):
        server = peers.SeaweedFs(self, volume_mb=1024)
        for name in ("damage_is_named_refused_and_repaired", "prune_erases_what_was_deleted",
                     "packs_are_large_and_an_idle_pass_writes_nothing",
                     "an_error_with_status_200_is_retried"):
            with self.subTest(name):
                getattr(self, "check_" + name)(backups.S3Prefix(self, server, name))

    def check_an_error_with_status_200_is_retried(self, destination):
        error = b"<?xml version='1.0'?>\n<Error><Code>InternalError</Code></Error>"
        attempts = collections.Counter()

        def false_success(method, path):
            attempts[method, path] += 1
            if "list-type" in path:
                return {1: error, 2: b"<ListBucketResult><Contents>"}.get(attempts[method, path])
            return error if method != "GET" and attempts[method, path] == 1 else None

        destination.proxy.false_success = false_success
        node = self.start_other("status-200")
        self.load(node, visits(past_hour(1), 3))
        self.back_up(node, destination)
        self.assertIn("12 events", self.run_on(node, destination, "backup verify", "--read"))
        self.delete(node)
        self.back_up(node, destination)
        self.next_second()
        self.run_on(node, destination, "backup prune", "--keep-deleted", 0)
        self.assertEqual(destination.names("packs/"), [])

    def kill_at(self, node, destination, moment, *command):
        """Kills the command before or after a request: they count as two moments. Returns whether
        it got that far."""
        moments = itertools.count()
        children = []

        def on_request(_method, _is_done):
            if next(moments) != moment:
                return False
            self.wait_until(lambda: children, "the command has started")
            children[0].kill()
            return True

        destination.proxy.on_request = on_request
        children.append(self.spawn(support.CLI, "--endpoint", node.grpc, *command, destination.text,
                                   environment=destination.environment, stdout=subprocess.DEVNULL))
        code = children[0].wait()
        destination.proxy.on_request = lambda method, is_done: False
        self.assertIn(code, (0, -signal.SIGKILL))
        return code != 0

    def test_a_kill_at_any_request_leaves_a_backup_that_the_next_run_completes(self):
        """Each round begins with an empty destination. The long run meets every moment."""
        node, destination = self.start(), backups.S3Prefix(self, peers.SeaweedFs(self), "kills")
        lines = self.load(node, visits(past_hour(2), 8))
        first = destination.text
        step = 1 if support.LONG else 5
        for moment in itertools.count(self.random.randrange(step), step):
            destination.text = f"{first}/{moment}"
            was_killed = self.kill_at(node, destination, moment, "backup", "--once")
            self.back_up(node, destination)
            said = self.run_on(None, destination, "backup verify", "--read")
            self.assertIn(f"read {len(lines)} events", said)
            if not was_killed:
                break
        self.assertGreater(moment, 20)

        # These kills add up: each prune meets what the one before has left, and needs longer.
        self.delete(node, "--where", "user = 'ann'")
        self.back_up(node, destination)
        for moment in (round_ ** 2 for round_ in itertools.count(4)):
            if not self.kill_at(node, destination, moment, "backup", "prune", "--keep-deleted", 0):
                break
            self.run_on(None, destination, "backup verify", "--read")
        self.run_on(node, destination, "restore", "--into", "copy")
        self.assert_events(node, [line for line in lines if '"ann"' not in line], "copy")
        self.assertEqual(len(destination.proxy.stored), len(set(destination.proxy.stored)))

    def check_packs_are_large_and_an_idle_pass_writes_nothing(self, destination):
        megabytes = 1000 if support.LONG else 70
        node = self.start(os.path.join(self.root, "large"), config="ballast_mib = 0\n")
        path, first = os.path.join(self.root, "large.ndjson"), past_hour(2)
        with open(path, "wb") as file:
            for number in range(megabytes * 10):  # each is compressed to a little over 100 KB
                file.write(b'{"timestamp":%d,"type":"T%d","noise":"%s"}\n' % (
                    first + number // 10, number % 10, base64.b64encode(os.urandom(100_000))))
        node.output("load", path, cwd=self.root)
        os.remove(path)
        self.assertGreater(self.back_up(node, destination)["stored_bytes"], megabytes * 10 ** 6)
        puts = destination.proxy.methods["PUT"]
        self.assertLessEqual(puts, 27 if support.LONG else 11)
        self.back_up(node, destination)
        self.assertEqual(destination.proxy.methods["PUT"], puts)

        destination.proxy.refused = {"DELETE"}
        self.delete(node, "--from", first + megabytes - 1, "--to", first + megabytes)
        self.back_up(node, destination)
        said = self.run_on(None, destination, "backup prune", "--keep-deleted", 0, code=3)
        self.assertIn("refuses to remove", said)
        self.assertIn(f"read {megabytes * 10 - 10:,} events",
                      self.run_on(None, destination, "backup verify", "--read"))


if __name__ == "__main__":
    support.main()
