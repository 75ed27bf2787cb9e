"""Every way to read, against the states in which a reader could be wrong in silence.

harness/readers.py has the ways. A new command, route, RPC, or Python method fails the last test
until it has a way there, or a place in OTHERS or OTHER_ROUTES.
"""

import concurrent.futures
import glob
import json
import os
import re
import subprocess
import time
import unittest

from harness import debian_python, support  # noqa: F401
from harness import node, programs, readers, small_disk

import carillon

HOUR = 3600

OTHERS = {
    "read no range of events": """
        put load host get group top ring force-recover local init certs user login logout context
        bucket job dictionary check segment tenant key collector bench help version names
        completion erase restore PutChunk PutChunks CommitSecond Claim Client.close Client.writer
        PutSecond DeleteWriter
        """,
}
# Parts of the HTTP API that have nothing to do with events, by the second part of their path.
OTHER_PARTS = """copies saved jobs dictionaries cluster nodes activity sizes tenants collectors ring
    levels writers session""".split()
OTHER_ROUTES = {
    "list the chunks of one manifest": "GET /v1/seconds/{second}",
    "write": "POST /v1/events, POST /v1/seconds/{second}, PUT /v1/chunks/{key}",
    "return no events; delete_test has their states":
        "POST /v1/buckets/{name}/delete, POST /v1/buckets/{name}/remove",
    "run queries, and return no events or counts": "POST /v1/anomalies",
    "change where a follower is": """POST /v1/groups/{name}/reset, POST /v1/hooks/{name}/replay,
        POST /v1/alerts/{name}/mute""",
}
DEFINITIONS = r"(GET|PUT|DELETE) /v1/(groups|views|hooks|alerts|buckets)(/\{name\})?"


class ReadersTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = int(time.time()) // 600 * 600 - 2 * HOUR

    def load(self, one, numbers, codes=(0,), noise=0):
        """Event n is in the second `first + n`."""
        lines = [json.dumps({"timestamp": self.first + n, "type": "A", "n": n,
                             "noise": os.urandom(noise).hex()}) for n in numbers]
        done = one.cli("load", "-", stdin="\n".join(lines).encode(), cwd=self.root)
        self.assertIn(done.returncode, codes, done.stderr)

    def check_all_ways(self, one, needed, allowed=None, may_refuse=False, but=(), first=0):
        needed, allowed = set(needed), set(allowed or needed)
        reading = readers.Reading(self, one, self.first + first, self.first + 1200, needed)
        if may_refuse:
            reading.patience = 5
        with concurrent.futures.ThreadPoolExecutor(len(readers.WAYS)) as pool:
            outcomes = {name: pool.submit(way, reading) for name, way in readers.WAYS.items()
                        if name not in but}
        for name, outcome in outcomes.items():
            with self.subTest(name):
                self.check(outcome.result(), needed, allowed, may_refuse)

    def check(self, outcome, needed, allowed, may_refuse):
        """The whole answer, or no success. A warning beside a success counts for nothing."""
        if not may_refuse:
            self.assertEqual(outcome.error, "")
        elif outcome.error or outcome.mark:
            needed = set()
        elif outcome.goes_on:
            needed = {n for n in needed if n < max(outcome.numbers, default=0)}
        if outcome.numbers is not None:
            self.assertEqual(len(outcome.numbers), len(set(outcome.numbers)))
            self.assertEqual((needed - set(outcome.numbers), set(outcome.numbers) - allowed),
                             (set(), set()))
        elif not outcome.error:
            self.assertIn(outcome.count, range(len(needed), len(allowed) + 1))

    def check_rest(self, one, rest, cause):
        """Each refusal names the cause, and whoever asks for the rest gets it with a mark."""
        select = f"SELECT n FROM events WHERE epoch >= {self.first} ORDER BY n"
        for command in (["read", "--from", self.first], ["sql", "--format", "csv", select],
                        ["tail", "--from", self.first, "--for", 1]):
            with self.subTest(command[0]):
                done = one.cli(*command)
                self.assertEqual(done.returncode, 3, done.stderr)
                self.assertRegex(done.stderr.decode(), rf"may be missing: .*{cause}.*--partial")
                done = one.cli(*command, "--partial")
                self.assertEqual(done.returncode, 3, done.stderr)
                printed = re.findall(rb'(?m)(?:"n": ?|^)(\d+)', done.stdout)
                self.assertEqual(list(map(int, printed)), list(rest))
        with one.client() as client:
            refusal = client.request("POST", "/v1/query", json.dumps({"sql": select}))
            self.assertEqual((refusal.status, refusal.json()["reason"]), (500, "PARTIAL"))
            answer = client.request("POST", "/v1/query",
                                    json.dumps({"sql": select, "partial": True}))
            self.assertEqual((answer.json()["rows"], answer.json()["partial"]),
                             ([[n] for n in rest], True))
            answer = client.get("/v1/events", from_=self.first, partial=1)
            self.assertEqual(readers.numbers_in(answer.body), list(rest))
            self.assertEqual(answer.headers["X-Carillon-Partial"], "true")
        with carillon.Client(one.grpc) as client, self.assertRaises(carillon.Error) as caught:
            client.query(select)
        self.assertRegex(caught.exception.message, "accept a partial result with partial=True$")
        with carillon.Client(one.grpc) as client, self.assertWarns(carillon.ResultWarning):
            self.assertEqual([event["n"] for event in client.read(self.first, partial=True)],
                             list(rest))

    def test_a_partial_list(self):
        # One rack takes events alone, and goes down. The others have enough replicas.
        config = support.SMALL_SEGMENTS + "partitions = 8\nmax_moving = 64\n"

        def start(number):
            join = ["--join", ring[0].grpc] if 0 < number == len(ring) else []
            return self.start(os.path.join(self.root, f"n{number}"), config, arguments=[
                "--name", f"n{number}", "--rack", f"r{number % 3}", *join])

        def is_partial():
            with ring[1].client() as client:
                answer = client.get("/v1/seconds", from_=self.first, to=self.first + 600, partial=1)
            return answer.status == 200 and answer.json().get("partial")

        def has_settled():
            """Until then, a commit still needs two racks."""
            with ring[0].client() as client:
                return not client.get("/v1/ring").json()["settling"]

        ring = []
        for number in range(6):
            ring.append(start(number))
        node.commit_ring(ring)
        ring[0].output("bucket", "set", "events", "--rack-quorum", "off")
        self.wait_until(has_settled, "the bucket has settled")
        self.load(ring[0], range(20))
        for number in (1, 2, 4, 5):
            ring[number].kill()
        self.load(ring[0], range(20, 30))
        for number in (0, 3):
            ring[number].kill()
        for number in (1, 2, 4, 5):
            ring[number] = start(number)
        self.wait_until(is_partial, "the list is partial")
        self.check_all_ways(ring[1], range(30), may_refuse=True)
        done = ring[1].cli("consume", "brief", "--from", self.first, "--for", 1)
        self.assertNotEqual(done.returncode, 0, done.stderr)

    def test_a_read_that_begins_before_the_ttl(self):
        one = self.start()
        one.output("bucket", "set", "events", "--ttl", "1h")
        self.first = int(time.time()) - HOUR
        expiring, staying = range(300), range(1100, 1110)  # each second takes one
        self.load(one, staying)
        self.load(one, expiring, codes=(0, 3))  # the oldest have expired already
        self.check_all_ways(one, staying, [*expiring, *staying])

    def test_a_hidden_range(self):
        one = self.start()
        self.load(one, [*range(10), *range(1100, 1110)])
        one.output("bucket", "set", "events", "--ttl", f"{int(time.time()) - self.first - 20}s")
        self.check_all_ways(one, range(1100, 1110))

    def test_a_node_that_missed_a_deletion(self):
        ring = self.start_ring(3)
        self.load(ring[0], range(30))
        self.stop(ring[2])
        ring[0].output("delete", "--from", self.first, "--to", self.first + 20, "--yes")
        returned = self.start(ring[2].directory, arguments=["--name", "node3"])
        self.check_all_ways(returned, range(20, 30))

    def test_one_node_of_three_is_down(self):
        ring = self.start_ring(3)
        self.load(ring[0], range(20))
        ring[2].kill()
        self.load(ring[0], range(20, 30))
        self.check_all_ways(ring[0], range(30))

    def test_expiry_overtakes_a_slow_reader(self):
        one = self.start()
        one.output("bucket", "set", "events", "--ttl", "1h")
        noise = [os.urandom(250_000).hex() for _ in range(30)]
        self.first = int(time.time()) - HOUR + 15
        with one.client() as client:  # more than all buffers hold
            for n in range(240):
                key = f"{self.first + n // 120}:1:cell0:A::chunk{(1 << 32) + n}"
                body = json.dumps({"n": n, "noise": noise[n % 30]})
                self.assertEqual(client.request("PUT", f"/v1/chunks/{key}", body, commit=1).status,
                                 200)
        url = f"http://{one.http}/v1/events?from={self.first}"
        cli = (programs.CLI, "--endpoint", one.grpc)
        commands = {"read": (*cli, "read", "--from", self.first),
                    "tail": (*cli, "tail", "--from", self.first),
                    "range": (*readers.CURL, url), "follow": (*readers.CURL, url + "&follow=1")}
        children = {name: self.spawn(*command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
                    for name, command in commands.items()}
        with carillon.Client(one.grpc) as client:
            iterators = [client.read(self.first), client.follow(self.first)]
            for reader in (*iterators, *(child.stdout for child in children.values())):
                next(reader)
            with one.client() as http:
                self.wait_until(
                    lambda: not http.get("/v1/seconds", from_=self.first).json()["seconds"],
                    "all events have expired")
            for events in iterators:
                with self.assertRaisesRegex(carillon.Error, "expired during the read"):
                    list(events)
        for name, child in children.items():
            with self.subTest(name):
                _, said = child.communicate(timeout=60)
                self.assertEqual(child.returncode, 3 if name in ("read", "tail") else 18, said)

    def lose_the_first_twenty(self):
        """The manifests are lost too, so only the cluster's record tells that events are gone."""
        one = self.start()
        self.load(one, range(20))
        self.stop(one)
        for path in glob.glob(one.directory + "/segments/*.seg"):
            os.remove(path)
        self.assert_done(support.run_cli("segment", "accept-loss", one.directory, "--yes"))
        one = self.start(one.directory)
        self.wait_until(lambda: b"may be missing" in one.output("bucket", "show", "events"),
                        "the loss is recorded")
        self.load(one, range(20, 30))
        return one

    def test_a_loss(self):
        one = self.lose_the_first_twenty()
        self.check_all_ways(one, range(30), may_refuse=True)
        self.check_rest(one, range(20, 30), "lost a disk.*close-loss events")
        # The export above may have been ended for its slowness.
        exported = one.cli("export", self.root + "/lake", "--from", self.first, "--to",
                           self.first + 30, "--type", "A")
        self.assertEqual(exported.returncode, 3, exported.stderr)
        manifests = glob.glob(self.root + "/lake/**/*.manifest.json", recursive=True)
        with open(min(manifests), encoding="utf-8") as file:
            self.assertTrue(json.load(file)["partial"])

    def test_a_closed_loss(self):
        one = self.lose_the_first_twenty()
        one.output("bucket", "close-loss", "events", "--yes")
        self.check_all_ways(one, range(20, 30))

    def start_with_a_damaged_chunk(self):
        """That of event 5."""
        one = self.start()
        with one.client() as client:
            for n in range(30):
                key = f"{self.first + n}:1:cell0:A::chunk{1 << 32}"
                answer = client.request("PUT", f"/v1/chunks/{key}", f'{{"n":{n},"m":"q{n}Zk"}}',
                                        commit=1)
                self.assertEqual(answer.status, 200, answer)
        self.stop(one)
        for path in glob.glob(one.directory + "/segments/*.seg"):
            with open(path, "r+b") as file:
                if (offset := file.read().find(b"q5Zk")) >= 0:
                    file.seek(offset)
                    file.write(b"XXXX")
        return self.start(one.directory)

    def test_a_damaged_chunk(self):
        self.check_all_ways(self.start_with_a_damaged_chunk(), range(30), may_refuse=True)

    def test_the_seconds_after_a_loss(self):
        one = self.start_with_a_damaged_chunk()
        self.assertEqual(one.cli("read", "--from", self.first).returncode, 3)
        self.wait_until(lambda: b"may be missing" in one.output("bucket", "show", "events"),
                        "the loss is recorded")
        # These read from the start of an hour, or all of the bucket.
        but = ("view", "graphite", "backup", "replicate", "riak_keys", "riak_seconds")
        self.check_all_ways(one, range(20, 30), first=20, but=but)

    @unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
    def test_early_removal(self):
        disk = os.path.join(self.root, "disk")
        small_disk.mount(self, disk, 256 << 20)
        with open(os.path.join(disk, "filler"), "wb") as file:
            file.write(bytes(40 << 20))
        one = self.start(os.path.join(disk, "data"))
        self.load(one, range(20), noise=150_000)  # only a full segment is removed
        self.stop(one)
        one = self.start(one.directory, support.SMALL_SEGMENTS + "watermark_free_percent = 90\n")
        self.wait_until(lambda: b"removed early" in one.cli("ring", "status").stdout,
                        "events are removed")
        self.stop(one)
        one = self.start(one.directory)
        self.load(one, range(20, 30))
        # A deletion's preview counts what is left to delete.
        self.check_all_ways(one, range(30), may_refuse=True, but=("delete_preview",))
        # The first run has not saved the removed events, so a repeat lacks them too.
        self.assert_done(one.cli("backup", self.root + "/backup", "--once"), 3)
        target = self.start(os.path.join(self.root, "second target"))
        for _ in range(2):
            self.assert_done(target.cli("replicate", one.grpc, "--dc", "1", "--once"), 3)
        rest = readers.numbers_in(one.cli("read", "--from", self.first, "--partial").stdout)
        self.assertIn(len(rest), range(10, 30))
        self.check_rest(one, rest, "removed early.*begin at")

    def test_no_way_is_missing(self):
        def text_of(*path):
            with open(os.path.join(support.REPOSITORY, *path), encoding="utf-8") as file:
                return file.read()

        usage = self.assert_done(support.run_cli("--help")).stdout.decode()
        names = set(re.findall(r"^  ([a-z][a-z-]+)  ", usage, re.M))
        for proto in ("events", "query", "feed", "groups"):
            names.update(re.findall(r"rpc (\w+)", text_of("proto/carillon/v1", f"{proto}.proto")))
        names.update(f"Client.{name}" for name, member in vars(carillon.Client).items()
                     if callable(member) and not name.startswith("_"))
        for path, methods in re.findall(r"^  (/v1/\S+):\n((?:    .*\n|\n)+)",
                                        text_of("docs/openapi.yaml"), re.M):
            if path.split("/")[2] not in OTHER_PARTS:
                names.update(f"{method.upper()} {path}" for method in
                             re.findall(r"^    (get|put|post|delete):", methods, re.M))
        self.assertGreater(len(names), 60)
        others = {name for text in OTHERS.values() for name in text.split()}
        others.update(route.strip() for text in OTHER_ROUTES.values() for route in text.split(","))
        others.update(name for name in names if re.fullmatch(DEFINITIONS, name))
        self.assertEqual(names - others - readers.COVERED, set())


if __name__ == "__main__":
    support.main()
