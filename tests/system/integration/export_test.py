"""carillon export: files in a folder and in S3 that hold what the store has."""

import datetime
import glob
import json
import os
import re
import shutil
import subprocess
import time
import unittest

from harness import peers, s3_server, support


class SignatureTest(unittest.TestCase):
    """The server of these tests signs as Amazon's documentation of S3 does in its examples."""

    def test_published_examples(self):
        scope = ["20130524", "us-east-1", "s3", "aws4_request"]
        empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
        common = {"host": "examplebucket.s3.amazonaws.com", "x-amz-date": "20130524T000000Z"}
        got = s3_server.sign(
            s3_server.SECRET, "GET", "/test.txt", "",
            {**common, "range": "bytes=0-9", "x-amz-content-sha256": empty},
            ["host", "range", "x-amz-content-sha256", "x-amz-date"], empty, scope)
        self.assertEqual(got, "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41")
        welcome = "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"
        got = s3_server.sign(
            s3_server.SECRET, "PUT", "/test%24file.text", "",
            {**common, "date": "Fri, 24 May 2013 00:00:00 GMT", "x-amz-content-sha256": welcome,
             "x-amz-storage-class": "REDUCED_REDUNDANCY"},
            ["date", "host", "x-amz-content-sha256", "x-amz-date", "x-amz-storage-class"],
            welcome, scope)
        self.assertEqual(got, "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd")
        got = s3_server.sign(
            s3_server.SECRET, "GET", "/", "max-keys=2&prefix=J",
            {**common, "x-amz-content-sha256": empty},
            ["host", "x-amz-content-sha256", "x-amz-date"], empty, scope)
        self.assertEqual(got, "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")


class ExportTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.first = int(time.time()) // 600 * 600 - 3600
        self.number = 0

    def load(self, count, second=0, kind="WEB"):
        numbers = range(self.number, self.number + count)
        self.number += count
        lines = "".join(json.dumps({"timestamp": self.first + second + n % 1500, "type": kind,
                                    "n": n}) + "\n" for n in numbers)
        self.assert_done(self.node.cli("load", "-", stdin=lines.encode()))
        return set(numbers)

    def export(self, destination, *options, environment=None):
        return self.node.cli("export", destination, "--from", str(self.first), "--to",
                             str(self.first + 3000), *options,
                             environment=environment)

    def read_folder(self, folder):
        """The numbers in all files, and the files by name."""
        files = {}
        for path in glob.glob(folder + "/**/*.ndjson.*", recursive=True):
            with open(path, "rb") as file:
                files[os.path.basename(path)] = file.read()
        numbers = sorted(event["n"] for name, data in files.items()
                         for event in peers.events_of(data, name))
        return numbers, files

    def manifests(self, folder):
        paths = sorted(glob.glob(folder + "/**/*.manifest.json", recursive=True))
        result = []
        for path in paths:
            with open(path, encoding="utf-8") as file:
                result.append(json.load(file))
        return result

    def test_a_range_has_what_was_acknowledged_in_the_current_second(self):
        for n, end in enumerate(([], ["--to", "now+1m"])):
            folder = os.path.join(self.root, f"files{n}")
            time.sleep(1 - time.time() % 1)
            with self.node.client() as client:
                self.assertEqual(client.request("POST", "/v1/events", f'{{"n":{n}}}').status, 200)
            self.node.output("export", folder, "--from", "-1m", *end)
            self.assertEqual(self.read_folder(folder)[0], list(range(n + 1)))

    def test_a_range_has_the_events_that_are_dated_ahead(self):
        folder = os.path.join(self.root, "files")
        self.first = int(time.time()) + 280
        wanted = self.load(3)
        self.node.output("export", folder, "--from", "-1m", "--to", "now+1d")
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))
        self.assertEqual(self.covered(folder)[-1][1][1], 3)  # it claims no later second

    def test_a_folder_follows_the_store(self):
        folder = os.path.join(self.root, "files")
        wanted = self.load(3000)
        first = self.assert_done(self.export(folder)).stdout.decode()
        self.assertIn("3,000 events in 3 files", first)
        numbers, before = self.read_folder(folder)
        self.assertEqual(numbers, sorted(wanted))
        manifests = self.manifests(folder)
        self.assertEqual([one["events"] for one in manifests], [1200, 1200, 600])

        self.assertIn("0 events in 0 files", self.assert_done(self.export(folder)).stdout.decode())
        late = self.load(10)
        self.assertIn("10 events in", self.assert_done(self.export(folder)).stdout.decode())
        numbers, files = self.read_folder(folder)
        self.assertEqual(numbers, sorted(wanted | late))
        self.assertLessEqual(before.items(), files.items())  # none of them has changed
        self.assertTrue(self.manifests(folder)[0]["files"][1]["late"])

        self.assert_done(self.node.cli("delete", "--from", str(self.first), "--to",
                                       str(self.first + 600), "--where", "n % 100 = 7", "--yes"))
        self.assert_done(self.export(folder))
        numbers, files = self.read_folder(folder)
        kept = sorted(n for n in wanted | late if n % 1500 >= 600 or n % 100 != 7)
        self.assertEqual(numbers, kept)
        unchanged = {name for name, data in before.items() if files[name] == data}
        self.assertEqual(len(unchanged), 2)
        self.assertEqual(sum(one["events"] for one in self.manifests(folder)), len(kept))

    def covered(self, folder):
        """For each manifest: its events, its range, and its gaps, in seconds after `first`."""
        def seconds(one):
            return tuple(datetime.datetime.fromisoformat(one[edge]).timestamp() - self.first
                         for edge in ("from", "to"))

        return [(one["events"], seconds(one), *map(seconds, one.get("gaps", [])))
                for one in self.manifests(folder)]

    def test_a_manifest_states_the_ranges_that_were_exported(self):
        folder = os.path.join(self.root, "files")
        self.load(60)
        for first, limit, wanted in [(10, 20, (10, (10, 20))),
                                     (30, 40, (20, (10, 40), (20, 30))),
                                     (40, 700, (40, (10, 600), (20, 30))),
                                     (-5, 30, (60, (0, 600)))]:
            self.node.output("export", folder, "--from", self.first + first,
                             "--to", self.first + limit)
            self.assertEqual(self.covered(folder), [wanted])

    def test_the_first_manifest_of_a_service_states_its_start(self):
        folder = os.path.join(self.root, "files")
        self.load(70)
        self.spawn(support.CLI, "--endpoint", self.node.grpc, "export", folder, "--every", "1m",
                   "--from", self.first + 20, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_until(lambda: len(self.manifests(folder)) == 2, "both windows are written")
        self.assertEqual(self.covered(folder), [(40, (20, 60)), (10, (60, 120))])

    def test_a_service_does_not_wait_for_writers_that_have_gone(self):
        folder = os.path.join(self.root, "files")
        self.first = int(time.time()) - 30
        wanted = self.load(5)
        self.spawn(support.CLI, "--endpoint", self.node.grpc, "export", folder, "--every", "10s",
                   "--from", self.first, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

        def check():
            self.wait_until(lambda: sum(one["events"] for one in self.manifests(folder))
                            >= len(wanted), "all are written", seconds=100)
            self.assertEqual(self.read_folder(folder)[0], sorted(wanted))

        check()
        wanted |= self.load(5)  # late ones, in the last windows that it has written
        check()

    def test_a_service_collects_late_events(self):
        folder = os.path.join(self.root, "files")
        wanted = self.load(1)
        self.spawn(support.CLI, "--endpoint", self.node.grpc, "export", folder, "--every", "10m",
                   "--from", self.first, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_until(lambda: self.manifests(folder), "the window is written", seconds=100)
        for _ in range(20):
            wanted |= self.load(1)
        self.assert_done(self.export(folder))  # a requested range does not wait
        numbers, files = self.read_folder(folder)
        self.assertEqual(numbers, sorted(wanted))
        self.assertLessEqual(len(files), 8)

    def test_one_place_has_one_export_of_the_same_events(self):
        folder = os.path.join(self.root, "files")
        wanted = self.load(100)
        self.assert_done(self.export(folder))
        self.assertIn("0 events in 0 files", self.assert_done(
            self.export(folder + "/")).stdout.decode())
        for other in (["--every", "1h"], ["--type", "WEB"], ["--packing", "gzip"]):
            self.assertIn(b"group remove", self.assert_done(
                self.export(folder, *other), 1).stderr)
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))

    def test_a_directory_with_two_names_has_one_export(self):
        folder, link = os.path.join(self.root, "files"), os.path.join(self.root, "link")
        wanted = self.load(30)
        self.assert_done(self.export(folder))
        os.symlink(folder, link)
        wanted |= self.load(3)
        self.assertIn(b"3 events in", self.assert_done(self.export(link)).stdout)
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))
        copy = shutil.copytree(folder, os.path.join(self.root, "copy"))
        self.assertIn(folder.encode(), self.assert_done(self.export(copy), 1).stderr)

    def test_the_files_of_another_cluster_stay(self):
        folder = os.path.join(self.root, "files")
        server = s3_server.S3Server()
        self.addCleanup(server.stop)
        wanted = self.load(5)
        for destination in (folder, "s3://logs/web"):
            self.assert_done(self.export(destination, environment=server.environment))
        objects = dict(server.objects)
        self.node = self.start(os.path.join(self.root, "other"))
        self.load(5)
        self.assertIn(b"another cluster", self.assert_done(self.export(folder), 1).stderr)
        os.remove(os.path.join(folder, "_events.manifest"))  # as 0.2.0 leaves it
        self.assertIn(b"another cluster", self.assert_done(self.export(folder), 1).stderr)
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))
        for server.may_read in (True, False):
            self.assert_done(self.export("s3://logs/web", environment=server.environment), 1)
            self.assertEqual(server.objects, objects)

    def test_missing_files_are_named_and_the_advice_restores_them(self):
        folder = os.path.join(self.root, "files")
        wanted = self.load(1500)
        self.assert_done(self.export(folder))
        os.remove(os.path.join(folder, "_events.manifest"))  # as 0.2.0 leaves it
        wanted |= self.load(5)
        self.assert_done(self.export(folder))
        lost = sorted(glob.glob(folder + "/**/*.zst", recursive=True))[-1]
        os.remove(lost)
        said = self.assert_done(self.export(folder), 1).stderr.decode()
        self.assertIn(os.path.basename(lost), said)
        self.assertIn(b"incomplete", self.assert_done(
            self.node.cli("load", folder, "--bucket", self.new_bucket()), 3).stderr)
        self.node.output("group", "remove", re.search(r"group remove ([\w-]+)", said)[1])
        self.assert_done(self.export(folder, "--overwrite"))
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))
        shutil.rmtree(folder)
        wanted |= self.load(5)
        said = self.assert_done(self.export(folder), 1).stderr.decode()
        self.node.output("group", "remove", re.search(r"group remove ([\w-]+)", said)[1])
        self.assert_done(self.export(folder))
        self.assertEqual(self.read_folder(folder)[0], sorted(wanted))

    def new_bucket(self):
        self.node.output("bucket", "create", "copy")
        return "copy"

    def test_each_event_keeps_its_second_and_type(self):
        folder, bucket = os.path.join(self.root, "files"), self.new_bucket()
        self.node.output("load", "-", "--time", self.first + 77, "--type", "WEB", "--subtype",
                         "app", stdin=b'{"n":7}\n')
        self.assertNotIn(b"warning", self.assert_done(self.export(folder)).stderr)
        ((name, data),) = self.read_folder(folder)[1].items()
        self.assertEqual(peers.events_of(data, name),
                         [{"_second": self.first + 77, "type": "WEB", "subtype": "app", "n": 7}])
        self.node.output("load", folder, "--bucket", bucket)
        rows = self.node.output("sql", "--all", "--format", "csv",
                                f"SELECT epoch, type, subtype, n FROM {bucket}")
        self.assertEqual(rows.decode().split()[1:], [f"{self.first + 77},WEB,app,7"])

    def test_load_restores_what_only_the_keys_have(self):
        def places(bucket):
            with self.node.client() as client:
                body = client.get("/v1/events", bucket=bucket, **{"from": 0, "with": "key"}).body
            return sorted((line["key"].rsplit(":", 1)[0], json.dumps(line["event"]))
                          for line in map(json.loads, body.splitlines()))

        folder, bucket = os.path.join(self.root, "files"), self.new_bucket()
        self.load(20)
        for dc, cell in (("2", "cellA"), ("2", "cellB")):
            self.node.output("load", "-", "--time", self.first + 77, "--type", "WEB", "--subtype",
                             "app", "--dc", dc, "--cell", cell, stdin=b'{"user":7}\n{"user":8}\n')
        self.assertNotIn(b"warning", self.assert_done(self.export(folder, "--with-key")).stderr)
        for _ in range(2):
            self.node.output("load", folder, "--bucket", bucket)
            self.assertEqual(places(bucket), places("events"))
        self.assertEqual(len(places(bucket)), 24)

    def test_a_place_that_takes_nothing_ends_it(self):
        self.load(10)
        path = os.path.join(self.root, "file")
        with open(path, "w", encoding="utf-8"):
            pass
        self.assertIn(b"Not a directory", self.assert_done(self.export(path), 1).stderr)
        self.assertIn(b"no groups", self.node.cli("group", "list").stdout)

    def test_types_and_gzip(self):
        folder = os.path.join(self.root, "files")
        self.load(50, kind="API")
        wanted = self.load(100)
        self.assert_done(self.export(folder, "--type", "WEB", "--packing", "gzip"))
        numbers, files = self.read_folder(folder)
        self.assertEqual(numbers, sorted(wanted))
        self.assertTrue(all("~WEB-" in name and name.endswith(".gz") for name in files))

    def test_s3_that_fails_gets_everything_once(self):
        wanted = self.load(2000)
        server = s3_server.S3Server(s3_server.seeded_faults(support.SEED))
        self.addCleanup(server.stop)
        self.assert_done(self.export("s3://logs/dt=1/web", "--every", "1m",
                                     environment=server.environment))
        files = {name: data for name, data in server.objects.items() if "manifest" not in name}
        self.assertGreater(len(files), 20)
        self.assertTrue(all(name.startswith("/logs/dt%3D1/web/20") for name in files))
        numbers = sorted(event["n"] for name, data in files.items()
                         for event in peers.events_of(data, name))
        self.assertEqual(numbers, sorted(wanted))
        self.assertEqual(server.refused, 0)

    def test_a_wrong_secret_is_told_at_once(self):
        self.load(10)
        server = s3_server.S3Server()
        self.addCleanup(server.stop)
        result = self.export("s3://logs/web", environment={**server.environment,
                                                           "AWS_SECRET_ACCESS_KEY": "wrong"})
        self.assertEqual(result.returncode, 1)
        self.assertIn(b"SignatureDoesNotMatch", result.stderr)
        self.assertEqual(server.objects, {})

    @unittest.skipUnless(peers.WEED, "no weed: tests/system/install_peers")
    def test_seaweedfs_takes_it(self):
        wanted = self.load(500)
        weed = peers.SeaweedFs(self)
        self.assert_done(self.export("s3://logs/a b/dt=1", environment=weed.environment))
        files = weed.files()
        numbers = [event["n"] for name, data in files.items() if name.endswith(".zst")
                   for event in peers.events_of(data, name)]
        self.assertEqual([name for name in files if not name.startswith("a b/dt=1/20")],
                         ["a b/dt=1/_events.manifest"])
        self.assert_done(self.export("s3://logs/a b/dt=1", environment=weed.environment))
        self.assertEqual(sorted(numbers), sorted(wanted))

    @unittest.skipUnless(peers.DUCKDB, "no duckdb: tests/system/install_peers")
    def test_duckdb_makes_parquet_of_it(self):
        folder = os.path.join(self.root, "files")
        wanted = self.load(3000)
        self.assert_done(self.export(folder))
        parquet = os.path.join(self.root, "all.parquet")
        answer = peers.ask_duckdb(
            f"COPY (FROM read_json('{folder}/**/*.ndjson.zst')) TO '{parquet}' (FORMAT parquet);"
            f"SELECT count(*), count(DISTINCT n), sum(n) FROM '{parquet}'")
        self.assertIn(f"3000,3000,{sum(wanted)}", answer)


if __name__ == "__main__":
    support.main()
