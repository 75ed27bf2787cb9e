"""The archive of a collector: files that have each acknowledged event once."""

import http.client
import json
import os
import random
import threading
import time
import unittest

from harness import collector, peers, s3_server, support


class ArchiveTest(support.NodeTest):
    def configure(self, archive, **keys):
        """Windows of two seconds, so that many end."""
        path = os.path.join(self.root, "collector.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(f'open = "acme"\narchive = "{archive}"\narchive_seconds = 2\n')
            file.writelines(f"{key} = {value}\n" for key, value in keys.items())
        return path

    def start_collector(self, endpoint, config, environment=None):
        spool = os.path.join(self.root, "spool")
        started = collector.Collector(spool, endpoint, "--config", config, environment=environment)
        self.addCleanup(started.kill)
        return started

    @staticmethod
    def post_until_killed(address, numbers, acknowledged):
        """Each event once; an answer that does not come leaves it open whether it was taken."""
        try:
            connection = http.client.HTTPConnection(address, timeout=5)
            while True:
                some = [next(numbers) for _ in range(3)]
                body = "".join(json.dumps({"type": "WEB", "n": n}) + "\n" for n in some)
                connection.request("POST", "/v1/events", body,
                                   {"Content-Type": "application/x-ndjson"})
                answer = connection.getresponse()
                answer.read()
                if answer.status == 200:
                    acknowledged.update(some)
        except (OSError, http.client.HTTPException):
            pass

    def test_it_has_what_the_ring_has_after_kills_and_with_an_s3_that_fails(self):
        chance = random.Random(support.SEED)
        node = self.start()
        server = s3_server.S3Server(s3_server.seeded_faults(support.SEED))
        self.addCleanup(server.stop)
        config = self.configure("s3://logs/web", drain_seconds=5)
        numbers = iter(range(10 ** 9))
        acknowledged = set()
        for _ in range(5):
            running = self.start_collector(node.grpc, config, server.environment)
            sender = threading.Thread(target=self.post_until_killed,
                                      args=(running.http, numbers, acknowledged))
            sender.start()
            time.sleep(1 + 4 * chance.random())
            running.kill()
            sender.join()
        # What the last one left is written by the next ones, which are stopped and not killed. One
        # that does not end in time leaves the rest to another.
        for _ in range(5):
            self.assertEqual(self.start_collector(node.grpc, config, server.environment).stop(), 0)
            names = [name for name in server.objects if name.endswith(".zst")]
            archived = sorted(event["n"] for name in names
                              for event in peers.events_of(server.objects[name], name))
            stored = sorted(event["n"] for event in collector.read_events(node))
            # A window's manifest is written after its files.
            listed = sum(json.loads(data)["events"] for name, data in server.objects.items()
                         if name.endswith(".json"))
            if archived == stored and listed == len(archived):
                break
        self.assertEqual(archived, stored)
        self.assertEqual(len(set(archived)), len(archived))
        self.assertLessEqual(acknowledged, set(archived))
        self.assertGreater(len(acknowledged), 100)
        self.assertEqual(listed, len(archived))
        self.assertEqual(server.refused, 0)

    @unittest.skipUnless(peers.DUCKDB, "no duckdb: tests/system/install_peers")
    def test_without_a_ring_duckdb_reads_all(self):
        folder = os.path.join(self.root, "files")
        running = self.start_collector("", self.configure(folder))
        for n in range(200):
            self.assertEqual(running.post({"type": "WEB", "n": n}).status, 200)
        shown = self.assert_done(support.run_cli("collector", "status", running.http))
        self.assertIn(b"none  ready", shown.stdout.replace(b"       ", b"  "))
        self.assertEqual(running.stop(), 0)
        answer = peers.ask_duckdb("SELECT count(*), count(DISTINCT n), sum(n) "
                                  f"FROM read_json('{folder}/**/*.ndjson.zst')")
        self.assertIn(f"200,200,{sum(range(200))}", answer)

    @unittest.skipUnless(peers.WEED, "no weed: tests/system/install_peers")
    def test_seaweedfs_takes_it(self):
        weed = peers.SeaweedFs(self)
        running = self.start_collector("", self.configure("s3://logs/a b"), weed.environment)
        for n in range(20):
            self.assertEqual(running.post({"type": "WEB", "n": n}).status, 200)
        self.assertEqual(running.stop(), 0)
        numbers = [event["n"] for name, data in weed.files().items() if name.endswith(".zst")
                   for event in peers.events_of(data, name)]
        self.assertEqual(sorted(numbers), list(range(20)))

    def test_a_place_that_takes_nothing_holds_up_no_event(self):
        node = self.start()
        path = os.path.join(self.root, "file")
        with open(path, "w", encoding="utf-8"):
            pass
        running = self.start_collector(node.grpc, self.configure(path, drain_seconds=1))
        # Before the first window is over, and before there is anything to write.
        told = running.await_status(lambda status: status["archive"]["trouble"])
        self.assertIn("cannot create", told["archive"]["trouble"])
        shown = node.cli("collector", "status", running.http)
        self.assertIn(b"writes no files of its archive: ", shown.stdout)
        self.assertEqual(shown.returncode, 3)
        self.assertEqual(running.post({"type": "WEB", "n": 1}).status, 200)
        self.assertEqual(len(collector.await_events(node, 1)), 1)
        running.await_metric("archive_failures_total", 1)
        self.assertEqual(running.post({"type": "WEB", "n": 2}).status, 200)
        self.assertEqual(running.stop(), 0)

        os.remove(path)
        self.assertEqual(self.start_collector(node.grpc, self.configure(path)).stop(), 0)
        found = sorted(event["n"] for folder, _, names in os.walk(path) for name in names
                       if name.endswith(".zst")
                       for event in self.read_file(os.path.join(folder, name)))
        self.assertEqual(found, [1, 2])

    @staticmethod
    def read_file(path):
        with open(path, "rb") as file:
            return peers.events_of(file.read(), path)


if __name__ == "__main__":
    support.main()
