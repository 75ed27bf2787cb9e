"""`carillon erase` on backups and exports, in directories and in S3."""

import hashlib
import json
import os
import pathlib
import subprocess
import time
import unittest

from harness import backups, hook_program, peers, support

FIRST = backups.past_hour(30)
BOB = ("--where", "event.user = 'bob'")
FORMATS = {"zstd": (), "gzip": ("--packing", "gzip", "--with-key"), "table": ("--table",),
           "parquet": ("--packing", "parquet", "--column", "n:integer")}


def without_bob(lines):
    return [line for line in lines if '"bob"' not in line]


@unittest.skipUnless(peers.DUCKDB and peers.WEED,
                     "no DuckDB or SeaweedFS: tests/system/install_peers")
class EraseTest(backups.BackupTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.lines = self.load(self.node, backups.visits(FIRST, 40, step=100))
        # A window in which nothing stays.
        self.lines += self.load(self.node, [json.dumps(
            {"timestamp": FIRST + 7300, "type": "WEB", "user": "bob", "n": -1})])

    def export(self, destination, *options, code=0):
        return self.run_on(self.node, destination, "export", "--from", FIRST, "--to",
                           FIRST + 10800, "--every", "1h", *options, code=code)

    def erase(self, destination, *options, code=0):
        return self.run_on(None, destination, "erase", *options, code=code)

    def exported(self, destination, checks_manifests=True):
        """The `n` of all events."""
        numbers, listed, stored = [], {}, {}
        for name in destination.names():
            data = destination.read(name)
            if name.endswith(".manifest.json"):
                self.assertNotIn("missing", json.loads(data))
                listed.update({one["name"]: (one["sha256"], one["events"])
                               for one in json.loads(data)["files"]})
                continue
            if ".ndjson." in name:
                some = [one.get("event", one)["n"] for one in peers.events_of(data, name)]
            elif name.endswith(".parquet") and not name.startswith("_"):
                copy = pathlib.Path(self.root, "copy.parquet")
                copy.write_bytes(data)
                some = list(map(int, peers.ask_duckdb(
                    f"SELECT n FROM '{copy}' WHERE n = (event->>'n')::int").split()))
            else:
                continue
            stored[os.path.basename(name)] = (hashlib.sha256(data).hexdigest(), len(some))
            numbers += some
        if checks_manifests:
            self.assertEqual(listed, stored)
        return sorted(numbers)

    def numbers(self, lines):
        return sorted(json.loads(line)["n"] for line in lines)

    def test_each_format_loses_only_the_matches_and_its_export_goes_on(self):
        lakes = {name: self.directory_destination(name) for name in FORMATS}
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
            self.assertIn("41 of 161 events match", self.erase(lake, *BOB, "--dry-run"))
            self.assertIn("add --yes", self.erase(lake, *BOB, code=1))
            self.assertEqual(self.exported(lake), self.numbers(self.lines))
            self.assertIn("erased 41 events", self.erase(lake, *BOB, "--yes"))
            self.assertEqual(self.exported(lake), self.numbers(without_bob(self.lines)))
            self.assertIn("0 of 120 events match; 0 windows", self.erase(lake, *BOB))
        late = self.load(self.node, [json.dumps({"timestamp": FIRST + n, "type": "WEB", "n": n})
                                     for n in (1001, 7301)])
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
            self.assertEqual(self.exported(lake), self.numbers(without_bob(self.lines) + late))
            said = self.erase(lake, "--where", f"type = 'API' AND epoch >= {FIRST + 3600}", "--yes",
                              code=3 if name == "zstd" else 0)
            self.assertIn("has no keys" if name == "zstd" else "erased 3 events", said)

    def test_a_deletion_in_a_half_hidden_file_loses_no_other_event(self):
        lakes = {name: self.directory_destination(name) for name in FORMATS}
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
        edge = FIRST + 1850  # the events are 100 s apart
        self.node.output("bucket", "set", "events", "--ttl", f"{int(time.time()) - edge}s", "--yes")
        self.delete(self.node, *BOB, "--from", edge + 1000, "--to", FIRST + 3600)
        kept = [line for line in self.lines if '"bob"' not in line
                or not edge + 1000 <= json.loads(line)["timestamp"] < FIRST + 3600]
        self.assertLess(len(kept), len(self.lines))
        for name, lake in lakes.items():
            self.assertNotIn("loses its events", self.export(lake, *FORMATS[name]))
            self.assertEqual(self.exported(lake), self.numbers(kept), name)

    def test_an_event_that_a_shorter_ttl_hides_stays_erased_when_its_file_is_rewritten(self):
        lakes = {name: self.directory_destination(name) for name in FORMATS}
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
            self.erase(lake, "--where", "n = 1", "--yes")
        edge = FIRST + 1850
        self.node.output("bucket", "set", "events", "--ttl", f"{int(time.time()) - edge}s", "--yes")
        self.delete(self.node, "--where", "n = 140")
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
            self.assertEqual({1, 140, 141} & set(self.exported(lake)), {141}, name)

    def test_erased_events_that_the_cluster_still_has_stay_away_from_a_rewritten_file(self):
        lakes = {name: self.directory_destination(name) for name in FORMATS}
        for name, lake in lakes.items():
            self.export(lake, *FORMATS[name])
            self.erase(lake, "--where", "n = 1", "--yes")
        gone = {1}
        for number in (8, 2):  # the second is in the chunk of the erased event
            self.delete(self.node, "--where", f"n = {number}")
            gone.add(number)
            for name, lake in lakes.items():
                self.export(lake, *FORMATS[name])
                self.assertEqual(self.exported(lake),
                                 [n for n in self.numbers(self.lines) if n not in gone], name)

    def test_erased_events_stay_away_when_their_file_was_moved(self):
        lake = self.directory_destination("lake")
        self.export(lake)
        self.erase(lake, "--where", "n = 1", "--yes")
        first_file = min(name for name in lake.names() if ".ndjson." in name)
        lake.remove(first_file)
        self.delete(self.node, "--where", "n = 8")
        printed = self.export(lake, code=3)
        self.assertIn("nothing else records which events were erased", printed)
        self.assertNotIn(1, self.exported(lake, checks_manifests=False))

    def test_it_erases_from_all_backups_and_exports_below_a_directory(self):
        store = self.directory_destination("store")
        safe, inner, other, lake = (self.directory_destination("store/" + name)
                                    for name in ("a/safe", "second", "other", "a/safe/lake"))
        self.node.output("bucket", "create", "shop")
        self.back_up(self.node, safe)
        self.back_up(self.node, inner)
        self.back_up(self.node, other, "--bucket", "shop")
        self.export(lake)
        self.assertEqual(self.erase(safe, *BOB, "--dry-run").count("41 of 161 events match"), 2)
        said = self.erase(store, *BOB, "--yes")
        self.assertEqual(said.count("erased 41 events"), 3, said)
        self.assertNotIn("warning", said)
        for one in (safe, inner, lake):
            self.assertNotRegex(self.erase(one, *BOB, "--dry-run"), "[1-9] of [0-9]+ events match")

    def test_it_names_what_it_has_not_examined(self):
        store, safe = self.directory_destination("store"), self.directory_destination("store/safe")
        self.back_up(self.node, safe)
        self.export(store)
        store.write("README", b"")
        self.assertIn("such as README", self.erase(store, *BOB, "--dry-run"))
        pack = safe.names("packs/")[0]
        for name, warning in (("copy.ndjson", "not erased: copy.ndjson"),
                              (f"safe/{pack[:-4]}ffff", "did not examine 1 pack")):
            store.write(name, b"")
            self.assertIn(warning, self.erase(store, *BOB, "--dry-run", code=3))
            store.remove(name)
        os.symlink("loop", store.text + "/safe/loop")
        self.assertIn("not erased: safe/", self.erase(store, *BOB, "--dry-run", code=3))
        store.remove("safe/loop")
        safe.remove("identity")
        said = self.erase(store, *BOB, "--yes", code=3)
        self.assertIn("not erased: the backup safe/", said)
        self.assertIn("erased 41 events", said)

    def test_it_warns_of_a_field_only_if_no_event_has_it(self):
        self.load(self.node, [json.dumps({"timestamp": FIRST + 7400, "type": "WEB", "rare": 1})])
        lake, backup = self.directory_destination("lake"), self.directory_destination()
        self.export(lake)
        self.back_up(self.node, backup)
        for one in (lake, backup):
            said = self.erase(one, "--where", "agnt = 'x' OR n = 1", "--dry-run")
            self.assertEqual(said.count("has the field agnt; did you mean agent?"), 1, said)
            self.assertNotIn("warning", self.erase(one, "--where", "rare = 2", "--dry-run"))

    def test_a_version_in_the_answer_to_a_put_alone_is_no_versioning(self):
        lake = backups.S3Prefix(self, peers.SeaweedFs(self), "lake")
        lake.proxy.put_headers = [("x-amz-version-id", "7e5f0c1a9b")]  # as Cloudflare R2
        self.export(lake)
        self.assertNotIn("version", self.erase(lake, *BOB, "--yes"))

    def test_of_two_erasures_at_once_the_older_says_that_it_must_be_repeated(self):
        lake = backups.S3Prefix(self, peers.SeaweedFs(self), "lake")
        self.export(lake, "--table")
        writes = []

        def erase_cat(method, is_done):
            if method == "PUT" and is_done:
                writes.append(method)
                if len(writes) == 1:
                    self.erase(lake, "--where", "event.user = 'cat'", "--yes")

        lake.proxy.on_request = erase_cat
        self.assertIn("another erasure has started", self.erase(lake, *BOB, "--yes", code=3))
        self.erase(lake, *BOB, "--yes")
        kept = [line for line in without_bob(self.lines) if '"cat"' not in line]
        self.assertEqual(self.exported(lake), self.numbers(kept))
        self.assertEqual(lake.names("_events.erasure"), [])

    def test_mistakes_and_damage_are_reported(self):
        lake = self.directory_destination("lake")
        self.erase(lake, *BOB, "--yes", code=1)
        self.export(lake, "--table")
        for options in ((), ("--where", "1 = 1"), ("--where", "random() < 0.5")):
            self.erase(lake, *options, "--yes", code=2)
        self.erase(lake, *BOB, "--bucket", "event", "--yes", code=1)
        self.assertIn("no event of bucket events meets the condition",
                      self.erase(lake, "--where", "event.usr = 'bob'", "--dry-run"))
        self.erase(backups.Directory(lake.text + "/events"), *BOB, "--yes", code=2)
        name = lake.names("events/")[0]
        lake.write(name, lake.read(name)[:-20])
        said = self.erase(lake, *BOB, "--yes", code=3)
        self.assertIn("not erased: " + name, said)
        self.assertIn("erased 5 events", said)

    def test_a_backup_loses_expired_and_deleted_matches_and_keeps_other_undos(self):
        backup = self.directory_destination()
        self.back_up(self.node, backup)
        before = self.next_second()
        self.delete(self.node, "--where", "event.user = 'cat'")
        self.back_up(self.node, backup)
        self.node.output("bucket", "set", "events", "--ttl", "1h", "--yes")
        self.erase(backup, *BOB, "--yes")
        self.assertIn("0 hours to rewrite", self.erase(backup, *BOB))
        self.back_up(self.node, backup)
        self.run_on(None, backup, "backup verify", "--read")
        other = self.start_other("other")
        restore = ("--bucket", "events", "--ttl", "forever", "--yes", "--into")
        self.run_on(other, backup, "restore", *restore, "now")
        kept = without_bob(self.lines)
        self.assert_events(other, [line for line in kept if '"cat"' not in line], "now")
        self.run_on(other, backup, "restore", "--as-of", before, *restore, "then")
        self.assert_events(other, kept, "then")

    def test_a_backup_loses_the_rows_of_views_and_the_results_of_hooks(self):
        program = hook_program.Program(lambda epoch, events: (200, "".join(
            json.dumps({"who": event["user"]}) + "\n" for event in events).encode()))
        self.addCleanup(program.stop)
        self.node.output("bucket", "create", "copied")
        self.node.output("hook", "create", "copy", program.url, "--events", "--store", "copied:WEB",
                         "--since", FIRST)
        self.node.output("view", "create", "people", "SELECT date_trunc('hour', time) AS t, "
                         "event.user, count(*) FROM events GROUP BY 1, 2", "--since", FIRST)

        def bobs(node, bucket):
            """The number of chunks that name him."""
            with node.client() as client:
                return sum(b"bob" in client.request("GET", f"/v1/chunks/{key}", bucket=bucket,
                                                    headers={"Accept": "application/x-ndjson"}).body
                           for keys in client.seconds(bucket=bucket).values() for key in keys)

        self.wait_until(lambda: bobs(self.node, "people") >= 2 and bobs(self.node, "copied"),
                        "the view and the hook have stored him")
        backup = self.directory_destination()
        self.back_up(self.node, backup)
        before = self.next_second()
        self.delete(self.node, *BOB)
        self.back_up(self.node, backup)
        self.erase(backup, *BOB, "--yes")
        self.assertIn("0 hours to rewrite", self.erase(backup, *BOB))
        self.run_on(None, backup, "backup verify", "--read")
        other = self.start_other("other")
        self.run_on(other, backup, "restore", "--as-of", before, "--yes")
        self.assertEqual([bobs(other, bucket) for bucket in ("people", "copied")], [0, 0])

    def test_dictionaries_go_when_the_cluster_needs_them_no_more(self):
        backup = self.directory_destination()
        self.lines += self.load(self.node, backups.visits(FIRST + 10800, 3000), dictionaries="on")
        self.back_up(self.node, backup)

        def has_text():
            return any(b"bob" in backup.read(name) for name in backup.names("catalogs/"))

        self.assertTrue(has_text())
        self.assertIn("add --dictionaries", self.erase(backup, *BOB, "--yes"))
        self.assertIn("--recompress", self.erase(backup, *BOB, "--yes", "--dictionaries"))
        self.node.output("bucket", "set", "events", "--ttl", "1h", "--yes")
        self.back_up(self.node, backup)
        self.assertNotIn("warning", self.erase(backup, *BOB, "--yes", "--dictionaries"))
        self.assertFalse(has_text())
        other = self.start_other("other")
        self.run_on(other, backup, "restore", "--bucket", "events", "--ttl", "forever",
                    "--into", "all")
        self.assert_events(other, without_bob(self.lines), "all")

    def test_in_s3_it_survives_kills_and_names_what_versioning_keeps(self):
        server = peers.SeaweedFs(self)
        lake, backup = (backups.S3Prefix(self, server, name) for name in ("lake", "backup"))
        self.export(lake, "--table")
        for engine, address in (("duckdb", "s3://logs/lake/events/*"),
                                ("spark", "s3a://logs/lake/events'"),
                                ("clickhouse", lake.proxy.url + "/logs/lake/events/*")):
            self.assertIn("'" + address, self.run_on(None, lake, "export", "--schema-for", engine))
        kept = self.numbers(without_bob(self.lines))
        # The first run ends after the manifest of a file, and each later one after that file.
        # Each begins with the write that takes its turn.
        for writes in (2, 3, 3, 3):
            left = [writes]

            def kill(method, is_done, left=left):
                left[0] -= method == "PUT" and is_done
                if left[0] == 0:
                    erase.kill()
                return left[0] <= 0

            lake.proxy.on_request = kill
            erase = self.spawn(os.path.join(support.BINARIES, "carillon"), "erase", lake.text,
                               *BOB, "--yes", "--parallel", "1",
                               environment=lake.environment, stdout=subprocess.DEVNULL)
            self.assertEqual(erase.wait(), -9)
            self.assertLessEqual(set(kept), set(self.exported(lake, checks_manifests=False)))
        lake.proxy.on_request = lambda method, is_done: False
        self.assertEqual(self.exported(lake), kept)
        server.enable_versioning()
        self.back_up(self.node, backup)
        said = self.erase(lake, backup.text, *BOB, "--yes")
        self.assertIn(": erased 41 events", said)
        self.assertEqual(said.count("old versions stay under packs/events~1/"), 3)
        self.run_on(None, backup, "backup verify", "--read")


if __name__ == "__main__":
    support.main()
