"""carillon restore: a whole cluster, parts of one, and deletions undone."""

import json
import os
import re
import shutil
import threading
import time
import unittest

from harness import backups, collector, peers, support
from harness.backups import HOUR, past_hour, visits

VIEW = "SELECT date_bin('1 hour', time) AS t, count(*) AS n, sum(n) AS total FROM shop GROUP BY t"


class Scenarios(backups.BackupTest):
    """What holds for each kind of destination."""

    def write(self, name, text):
        path = os.path.join(self.root, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def fill_cluster(self, node):
        """Returns the events, the rows of a view whose events have expired, and a write key."""
        lines = self.load(node, visits(past_hour(2), 700), dictionaries="on")
        self.assertIn(b"active", node.output("dictionary", "list"))
        self.delete(node, "--from", past_hour(2), "--to", past_hour(2) + 5, "--where", "n = 1")
        del lines[1]
        node.output("bucket", "set", "events", "--ttl", "30d")
        node.output("bucket", "create", "shop")
        self.load(node, visits(past_hour(6), 6, step=HOUR // 3), "shop")
        node.output("view", "create", "sales", VIEW, "--since", "-8h")
        rows = self.rows_of_view(node)
        self.assertEqual(len(rows.splitlines()), 3)
        self.wait_until(lambda: self.count_chunks(node, "sales", "hour") == 2, "hours are stored")
        node.output("bucket", "set", "shop", "--ttl", "2h")
        node.output("group", "create", "billing", "--from", "-1h")
        node.output("tenant", "create", "acme")
        key = json.loads(node.output("key", "create", "acme", "--format", "json"))["key"]
        return lines, rows, key

    @staticmethod
    def count_chunks(node, bucket, type_):
        with node.client() as client:
            return sum(f":{type_}:" in key for keys in client.seconds(bucket).values()
                       for key in keys)

    @staticmethod
    def rows_of_view(node, **options):
        return node.output("sql", "--as", "csv", "SELECT * FROM sales WHERE t > '-8h' ORDER BY t",
                           **options)

    def check_a_new_cluster_of_another_size_gets_everything(self, destination, old_size, new_size):
        old = self.start_ring(old_size, support.SMALL_SEGMENTS + "partitions = 16\n")
        lines, rows, key = self.fill_cluster(old[0])
        password = self.write("password", "correct horse")
        old[0].output("user", "create", "ann", "--password-file", password)
        by_password = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": password}
        token = old[0].output("user", "token", "ann", environment=by_password).decode().strip()
        ann = {"CARILLON_TOKEN": token}
        anonymous = destination.environment
        destination.environment = {**anonymous, **ann}
        self.back_up(old[0], destination)
        for node in old:
            node.kill()
            shutil.rmtree(node.directory)

        new = self.start_ring(new_size, support.SMALL_SEGMENTS + "partitions = 8\n")[0]
        destination.environment = anonymous
        self.assertIn("and the users and tenants", self.run_on(new, destination, "restore"))
        self.assert_done(new.cli("bucket", "list"), 1)
        self.assert_events(new, lines, environment=by_password)
        self.assertEqual(self.rows_of_view(new, environment=ann), rows)
        self.assertIn(b"30d", new.output("bucket", "show", "events", environment=ann))
        self.assertNotIn(b"billing", new.output("group", "list", environment=ann))
        destination.environment = {**anonymous, **ann}
        self.assertRegex(self.run_on(new, destination, "restore"),
                         "(?s)no events to restore.*leaves out the backup's groups")
        self.run_on(new, destination, "restore", "--with", "groups")
        self.assertIn(b"billing", new.output("group", "list", environment=ann))

        config = self.write("edge.toml", f'token_file = "{self.write("token", token)}"\n')
        edge = collector.Collector(os.path.join(self.root, "spool"), new.grpc, "--config", config)
        self.addCleanup(edge.kill)
        self.wait_until(lambda: edge.post({"type": "WEB"}, X_Write_Key=key).status == 200,
                        "the collector knows the write key")
        self.assertEqual(edge.post({"type": "WEB"}, X_Write_Key=key[:-4] + "0000").status, 401)

    def write_meanwhile(self, node, bucket):
        """Returns a function that stops the writer, and returns its acknowledged events."""
        written, is_stopping = [], threading.Event()

        def write():
            while not is_stopping.wait(0.1):
                line = json.dumps({"timestamp": int(time.time()), "type": "NEW", "n": len(written)})
                done = node.cli("--bucket", bucket, "load", "-", stdin=line.encode(), cwd=self.root)
                written.append(line if done.returncode == 0 else done.stderr.decode())

        thread = threading.Thread(target=write)
        thread.start()

        def stop():
            is_stopping.set()
            thread.join()
            return written

        self.addCleanup(stop)
        return stop

    def check_deletions_are_undone_twice_while_writers_run(self, destination):
        node = self.start_other("undo")
        node.output("bucket", "create", "shop")
        first = past_hour(3) - 250
        lines = self.load(node, visits(first, 500), "shop", dictionaries="on")
        self.assertIn(b"active", node.output("--bucket", "shop", "dictionary", "list"))
        self.back_up(node, destination)
        span = ("--from", first + 230, "--to", first + 270)
        late = ("--from", first + 480, "--to", first + 500)

        def erase():
            for user in ("ann", "bob"):
                self.delete(node, *late, "--where", f"user = '{user}'", bucket="shop")

        deletions = [(lambda: self.delete(node, *span, bucket="shop"), 160), (erase, 40),
                     (lambda: node.output("bucket", "remove", "shop", "--yes"), None)]
        for delete, events in deletions:
            for is_seen_by_backup in (False, True):
                before = self.next_second()
                # A bucket that is being removed refuses writers.
                stop = self.write_meanwhile(node, "shop" if events else "events")
                delete()
                if is_seen_by_backup:
                    self.back_up(node, destination)
                undo = ("--bucket", "shop", "--as-of", before)
                said = self.run_on(node, destination, "restore", *undo, code=1)
                self.assertIn("add --yes", said)
                if events:
                    # A row for each second in which the backup saw a part of the deletion.
                    table = said.partition("that return:")[2]
                    rows = re.findall(r"^shop +\S+ +(\d+) ", table, re.MULTILINE)
                    self.assertEqual(sum(map(int, rows)), events, said)
                    self.assertRegex(self.run_on(node, destination, "restore", "--bucket", "shop"),
                                     "see --as-of\nrestored 0 events")
                self.run_on(node, destination, "restore", *undo, "--yes")
                self.assertIn("restored 0 events", self.run_on(node, destination, "restore", *undo))
                written = stop()
                lines += written if events else []
                self.assert_events(node, lines, "shop")
                self.back_up(node, destination)
        self.run_on(node, destination, "restore", "--bucket", "shop", "--into", "copy")
        self.assert_events(node, lines, "copy")


class DirectoryTest(Scenarios):
    def test_a_new_cluster_of_another_size_gets_everything(self):
        self.check_a_new_cluster_of_another_size_gets_everything(self.directory_destination(), 1, 3)

    def test_deletions_are_undone_twice_while_writers_run(self):
        self.check_deletions_are_undone_twice_while_writers_run(self.directory_destination())

    def test_a_range_and_a_type_and_limits_that_are_too_small(self):
        node, other, destination = self.start(), self.start_other("b"), self.directory_destination()
        first = past_hour(4)
        lines = self.load(node, visits(first, 6, step=HOUR // 2))
        self.back_up(node, destination)
        for size, ttl, why in ((100, "8d", "takes 100"), (512_000, "2h", "only 2h")):
            other.output("bucket", "set", "events", "--max-chunk-bytes", size, "--ttl", ttl)
            self.assertIn(why, self.run_on(other, destination, "restore", code=1))
            self.assert_events(other, [])
        other.output("bucket", "set", "events", "--ttl", "8d")
        self.run_on(other, destination, "restore", "--type", "API", "--from", first + 1,
                    "--to", first + 2 * HOUR)
        self.assert_events(other, [line for line in lines[4:16] if "API" in line])
        said = self.run_on(other, destination, "restore", "--type", "APi", code=1)
        self.assertIn("no events of bucket 'events' with this --type", said)
        said = self.run_on(other, destination, "restore", "--dry-run")
        self.assertIn("already has 3 events", said)
        for bad in (("--as-of", "now+1h"), ("--with", "jobs"), ("--into", "views"), ("--type", "")):
            self.run_on(other, destination, "restore", *bad, code=2)
        said = self.run_on(other, destination, "restore", "--as-of", "-1h", code=1)
        self.assertIn("begins at", said)

    def test_the_same_events_under_the_same_keys_are_no_conflict_but_others_are(self):
        node, other, destination = self.start(), self.start_other("b"), self.directory_destination()
        lines = self.load(node, visits(past_hour(2), 500), dictionaries="on")
        self.load(other, lines)
        self.back_up(node, destination)
        self.assertIn("restored 0 events", self.run_on(other, destination, "restore"))
        key = f"{past_hour(1)}:1:cell0:WEB::chunk7"
        for one, line in ((node, b'{"a":1}'), (other, b'{"b":2}')):
            one.output("put", key, "-", "--encode", "--commit", stdin=line)
        self.back_up(node, destination)
        self.assertIn(key, self.run_on(other, destination, "restore", code=3))
        self.assert_events(other, [*lines, '{"b":2}'])

    def test_events_that_expired_before_a_pass_saw_their_deletion_come_with_a_warning(self):
        (node,) = self.start_ring(1, support.SMALL_SEGMENTS)
        destination = self.directory_destination()
        self.load(node, visits(past_hour(6), 6))
        self.back_up(node, destination)
        self.delete(node, "--from", past_hour(6), "--to", past_hour(5), "--where", "n = 1")
        node.output("bucket", "set", "events", "--ttl", "2h")
        self.back_up(node, destination)
        self.assertIn("back 24 events older than the ttl", self.run_on(
            node, destination, "restore", "--bucket", "events", "--into", "old", "--ttl", "30d"))

    def test_a_longer_chain_of_remainders_in_the_backup_undoes_no_deletion_of_the_target(self):
        node, destination = self.start(), self.directory_destination()
        lines = self.load(node, visits(past_hour(1), 1, each=12)[3:])  # one chunk

        def erase(user, bucket="events"):
            self.delete(node, "--where", f"user = '{user}'", bucket=bucket)

        def without(*users):
            return [line for line in lines if json.loads(line)["user"] not in users]

        self.back_up(node, destination)
        for bucket in ("emptied", "erased"):
            self.run_on(node, destination, "restore", "--into", bucket)
        self.delete(node, bucket="emptied")
        erase("cat", "erased")
        self.assertIn(f"already has {len(without('cat'))} events",
                      self.run_on(node, destination, "restore", "--into", "erased", "--dry-run"))
        for user in ("ann", "bob"):
            erase(user)
            self.back_up(node, destination)
            self.run_on(node, destination, "restore", "--into", "follower", "--yes")
        self.assert_events(node, without("ann", "bob"), "follower")
        self.assertIn("--as-of", self.run_on(node, destination, "restore", "--into", "emptied"))
        self.assert_events(node, [], "emptied")
        self.run_on(node, destination, "restore", "--into", "erased", "--yes", code=3)
        self.assert_events(node, without("cat"), "erased")

    def test_an_undo_that_meets_an_earlier_one_returns_the_events_or_says_so(self):
        node, destination = self.start(), self.directory_destination()
        lines = self.load(node, visits(past_hour(1), 1, each=12)[3:])  # one chunk
        self.back_up(node, destination)
        whole = self.next_second()
        self.delete(node, "--where", "user = 'ann'")
        self.back_up(node, destination)
        without_ann = self.next_second()
        self.run_on(node, destination, "restore", "--as-of", whole, "--yes")
        self.run_on(node, destination, "restore", "--as-of", without_ann, "--yes")
        self.delete(node, "--where", "user = 'bob'")
        self.assertIn("other events", self.run_on(node, destination, "restore", "--as-of",
                                                  without_ann, "--yes", code=3))
        self.run_on(node, destination, "restore", "--as-of", whole, "--yes")
        self.assert_events(node, lines)

    def test_a_removed_bucket_stays_empty_without_as_of_and_the_command_says_why(self):
        node, destination = self.start(), self.directory_destination()
        node.output("bucket", "create", "shop")
        self.load(node, visits(past_hour(1), 2), "shop")
        self.back_up(node, destination)
        node.output("bucket", "remove", "shop", "--yes")
        said = self.run_on(node, destination, "restore", "--bucket", "shop", code=3)
        self.assertIn("left out 8 events", said)
        self.assert_events(node, [], "shop")

    def test_a_removed_view_returns_with_the_rows_of_expired_events(self):
        node, destination = self.start(), self.directory_destination()
        lines, rows, _ = self.fill_cluster(node)
        saved = self.back_up(node, destination)["events"]
        verified = json.loads(self.run_on(node, destination, "backup verify", "--format", "json"))
        self.assertEqual((saved, verified["events"]), (len(lines), len(lines)))
        before = self.next_second()
        node.output("view", "remove", "sales", "--yes")
        self.back_up(node, destination)
        said = self.run_on(node, destination, "restore", "--bucket", "sales", code=1)
        self.assertIn("--as-of", said)
        self.assertIn("restored 0 events", self.run_on(node, destination, "restore", "--bucket",
                                                       "sales", "--as-of", before, "--yes"))
        self.assertEqual(self.rows_of_view(node), rows)


@unittest.skipUnless(peers.WEED, "SeaweedFS is not installed: run tests/system/install_peers")
class S3Test(Scenarios):
    def test_a_new_cluster_of_another_size_gets_everything(self):
        destination = backups.S3Prefix(self, peers.SeaweedFs(self), "cluster")
        self.check_a_new_cluster_of_another_size_gets_everything(destination, 3, 1)

    if support.LONG:
        def test_deletions_are_undone_twice_while_writers_run(self):
            destination = backups.S3Prefix(self, peers.SeaweedFs(self), "undo")
            self.check_deletions_are_undone_twice_while_writers_run(destination)


if __name__ == "__main__":
    support.main()
