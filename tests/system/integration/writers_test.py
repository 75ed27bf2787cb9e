"""The cluster lists its writers, names the one that holds a watermark, and gives up only a writer
that it could have heard."""

import concurrent.futures
import itertools
import json
import pathlib
import signal

from harness import moved_clock, replication, support
from harness.problem_kinds import summary_in

NUMBERS = itertools.count(1 << 40)


class WritersTest(replication.ReplicationTest):
    def setUp(self):
        super().setUp()
        self.time = moved_clock.MovedClock.for_test(self)

    def now(self):
        return int(self.time.now())

    def send(self, at, writer, second, cell="cell0", status=200, **query):
        key = f"{second}:1:{cell}:app::chunk{next(NUMBERS)}"
        with at.client() as client:
            answer = client.request("PUT", f"/v1/chunks/{key}", b'{"a":1}\n', commit=1,
                                    seal=writer, **query)
        self.assertEqual(answer.status, status, answer)

    def listed(self, at, **query):
        with at.client() as client:
            answer = client.get("/v1/writers", **query)
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def states(self, at):
        return {int(one["writer"]): one["state"] for one in self.listed(at)["writers"]}

    def samples(self, nodes, name):
        values = []
        for one in nodes:
            with one.client() as client:
                lines = client.get("/metrics").body.decode().splitlines()
            values += [float(line.split()[-1]) for line in lines if line.startswith(name)]
        return values

    def restart(self, one):
        name = one.directory.rpartition("/")[2]
        return self.start(one.directory, f"{support.SMALL_SEGMENTS}partitions = 8\n",
                          arguments=["--name", name])

    def await_whole(self, nodes):
        self.wait_until(lambda: all(one.cli("ring", "status").returncode == 0 for one in nodes),
                        "the nodes are well")

    def test_the_first_command_names_the_one_of_fifty_loggers_that_is_behind(self):
        nodes = self.cluster("a", 3)
        for writer in range(1, 51):
            self.send(nodes[writer % 3], writer, self.now() - 1, f"web{writer}")
        self.listed(nodes[0])

        def status(lag):
            self.time.advance(3)
            self.send(nodes[1], 51, self.now() - 1 - lag, "slowhost")
            for writer in range(1, 51):
                self.send(nodes[writer % 3], writer, self.now() - 1, f"web{writer}")
            return self.assert_done(nodes[2].cli("ring", "status")).stdout

        said = support.poll(lambda: status(600), lambda text: b"slowhost" in text, 200)
        self.assertRegex(said.decode(), r"writer 51 \(127.0.0.1, cell slowhost\) is 1\d min")
        self.assertEqual(summary_in(said), "the nodes are well")
        for one in nodes:
            rows = one.output("seconds", "--writers").splitlines()
            self.assertEqual(len(rows), 52)
            self.assertRegex(str(rows[1]), "51 .* live .* cell slowhost, 127.0.0.1")
        self.assertIn(b"slowhost", self.assert_done(nodes[0].cli("seconds")).stderr)
        [age] = self.samples(nodes, "carillon_watermark_age_seconds{")
        self.assertGreater(age, 55)
        # The remedy: its clock is set.
        said = support.poll(lambda: status(0), lambda text: b"all is well" in text)
        self.assertNotIn(b"slowhost", said)

    def test_an_outage_of_all_nodes_gives_up_no_writer(self):
        nodes = self.cluster("a", 3)

        def stop_all():
            for one in nodes:
                one.kill()
            self.time.advance(300)
            nodes[:] = [self.restart(one) for one in nodes]

        def suspend_all():
            for one in nodes:
                one.process.send_signal(signal.SIGSTOP)
            self.time.advance(300)
            for one in nodes:
                one.process.send_signal(signal.SIGCONT)

        for outage in (stop_all, suspend_all):
            with self.subTest(outage.__name__):
                before = self.now() - 1
                for writer in (1, 2):
                    self.send(nodes[0], writer, before)
                outage()
                self.await_whole(nodes)
                self.send(nodes[1], 1, before + 200)
                for one in nodes:
                    self.assertEqual(self.listed(one)["watermarks"], {"1": before})
                self.send(nodes[2], 2, before + 100)
                self.assertEqual(self.listed(nodes[0])["watermarks"], {"1": before + 100})

    def test_a_writer_that_the_cluster_refuses_stays_live(self):
        [one] = self.cluster("a")
        before = self.now() - 1
        self.send(one, 1, before)
        for _ in range(3):
            self.time.shift_wall_clock(50)
            with one.client() as client:  # it names a chunk that is not stored
                missing = support.describe(f"{before}:1:c:app::chunk1", b"x")
                body = json.dumps({"chunks": [missing], "seal": {"writer": 1, "epoch": before}})
                self.assertGreaterEqual(client.request("POST", f"/v1/seconds/{before}-1", body)
                                        .status, 400)
            self.send(one, 2, self.now() - 1)
        self.assertEqual(self.listed(one)["watermarks"], {"1": before})

    def test_a_silent_writer_is_given_up_once_and_stays_so_after_a_restart(self):
        [one] = self.cluster("a")
        self.send(one, 1, self.now() - 1, "crashed")
        self.send(one, 2, self.now() - 1, leaves=1)
        self.wait_until(lambda: self.samples([one], "carillon_live_writers{") == [1], "it watches")
        self.time.shift_wall_clock(125)
        self.assertEqual(self.states(one), {1: "given_up"})
        self.wait_until(lambda: "gave up writer 1 (127.0.0.1, cell crashed)" in one.log(), one.log)
        self.wait_until(lambda: not self.samples([one], "carillon_live_writers{"), "it is recorded")
        self.assertEqual(self.samples([one], "carillon_writers_given_up_total"), [1])
        self.stop(one)
        one = self.restart(one)
        self.send(one, 3, second := self.now() - 1)
        self.assertEqual(self.listed(one)["watermarks"], {"1": second})
        self.send(one, 1, second)
        self.assertEqual(self.states(one), {1: "live", 3: "live"})

    def test_a_node_that_returns_revives_no_writer(self):
        nodes = self.cluster("a", 3)
        self.send(nodes[2], 1, self.now() - 1)
        self.stop(nodes[2])
        self.send(nodes[0], 1, self.now() - 1, leaves=1)
        for _ in range(50):  # steps that are no suspension
            self.time.advance(3)
            for one in nodes[:2]:
                self.send(one, 2, second := self.now() - 1)
        nodes[2] = self.restart(nodes[2])
        self.await_whole(nodes)
        self.assertEqual(self.listed(nodes[2])["watermarks"], {"1": second})
        self.assertEqual(self.states(nodes[2]), {2: "live"})

    def test_five_thousand_writers_are_listed_and_the_slowest_holds_the_watermark(self):
        nodes = self.cluster("a", 3)
        second = self.now() - 1
        self.send(nodes[0], 9999, second - 7, "slowhost")

        def seal(first):
            with nodes[first % 3].client() as client:
                for writer in range(first, first + 250):
                    body = json.dumps({"seal": {"writer": writer, "epoch": second}})
                    answer = client.request("POST", f"/v1/seconds/{second}-1", body)
                    self.assertEqual(answer.status // 100, 2, answer)

        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            list(pool.map(seal, range(1, 5001, 250)))
        listed = self.listed(nodes[1])
        self.assertEqual(listed["watermarks"], {"1": second - 7})
        self.assertEqual(len(listed["writers"]), 5001)
        self.assertEqual(listed["writers"][0]["cell"], "slowhost")
        self.assertEqual({one["address"] for one in listed["writers"]}, {"127.0.0.1"})

    def test_a_reader_of_one_bucket_sees_neither_addresses_nor_other_buckets(self):
        [one] = self.cluster("a")
        self.send(one, 1, self.now() - 1, "web1")
        one.output("bucket", "create", "other")
        password = pathlib.Path(self.root, "password")
        password.write_text("a long password\n", "ascii")
        one.output("user", "create", "root", "--password-file", password)
        root = {"CARILLON_USER": "root", "CARILLON_PASSWORD_FILE": str(password)}
        one.output("user", "create", "ann", "--read", "events", "--password-file", password,
                   environment=root)
        ann = {**root, "CARILLON_USER": "ann"}
        for login, address in ((root, "127.0.0.1"), (ann, "")):
            [writer] = json.loads(one.output("seconds", "--writers", "--format", "json",
                                             environment=login))["writers"]
            self.assertEqual((writer["cell"], writer["address"]), ("web1", address))
        self.assert_done(one.cli("--bucket", "other", "seconds", "--writers", environment=ann), 1)

    def test_a_replication_holds_the_target_only_while_the_source_has_writers(self):
        [source], [target] = self.cluster("a"), self.cluster("b")
        self.serve([source], [target], "1")
        for writer in (1, 2):
            self.send(source, writer, second := self.now() - 1)
            self.wait_until(lambda: [(one["writer"], one["replication"])
                                     for one in self.listed(target)["writers"]]
                            == [("replication.1", source.grpc)], lambda: self.listed(target))
            self.send(source, writer, second, leaves=1)
            self.wait_until(lambda: not self.listed(target)["writers"], lambda: self.listed(target))
            self.assertEqual(self.listed(target)["watermarks"], {"1": second})


if __name__ == "__main__":
    support.main()
