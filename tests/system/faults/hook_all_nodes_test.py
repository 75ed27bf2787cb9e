"""Hooks on all nodes: the results of a second's shares add up to its events, whatever happens."""

import collections
import json
import os
import threading
import time

from harness import cluster, ports, process, programs
from hook_test import HookCase

EXAMPLE = os.path.join(programs.REPOSITORY, "docs", "examples", "hooks", "sums.py")


def sum_of_share(_, events):
    total = sum(event["n"] for event in events)
    return 200, json.dumps({"events": len(events), "total": total}).encode() if events else b""


class AllNodesCase(HookCase):
    def setUp(self):
        super().setUp()
        self.first_second = int(time.time()) - 40
        self.output("bucket", "create", "sums")

    def output(self, *arguments):
        return self.assert_done(self.alive()[0].cli(*arguments)).stdout.decode()

    def put(self, seconds, chunks=12, bucket="events"):
        """Stores so many chunks of one event in each of the seconds, which count from 0."""
        with self.alive()[0].client() as client:
            for second in seconds:
                for self.number in range(self.number + 1, self.number + 1 + chunks):
                    key = f"{self.first_second + second}:1:c:WEB::chunk{self.number << 32}"
                    self.wait_until(lambda: client.request(
                        "PUT", f"/v1/chunks/{key}", json.dumps({"n": self.number}), commit=1,
                        bucket=bucket).status in (200, 201), "the chunk is stored")

    def create_sums(self, program, *options):
        self.create("sums", program, "--all-nodes", "--store", "sums:SUM", *options)

    def rows(self, columns, bucket):
        done = self.alive()[0].cli("sql", "--all", "--as", "ndjson",
                                   f"SELECT epoch, {columns} FROM {bucket} GROUP BY 1 ORDER BY 1")
        return list(map(json.loads, done.stdout.splitlines())) if done.returncode == 0 else done

    def await_sums(self, bucket="events"):
        self.wait_until(lambda: self.rows("sum(events) AS n, sum(total) AS s", "sums") ==
                        self.rows("count(*) AS n, sum(n) AS s", bucket), "the sums are equal")

    def status(self):
        return json.loads(self.output("--format", "json", "hook", "status"))[0]


class AllNodesTest(AllNodesCase):
    def test_the_example_follows_late_events_deletions_and_a_dead_node(self):
        port = ports.free_port()
        example = process.Process([EXAMPLE, str(port), "n"], os.path.join(self.root, "sums.log"))
        self.addCleanup(example.kill)
        self.put(range(4))
        self.output("hook", "create", "sums", f"http://127.0.0.1:{port}/", "--all-nodes",
                    "--events", "--store", "sums:SUM", "--since", "-1m")
        self.await_sums()
        self.put([1, 5])
        self.output("delete", "--from", "-2m", "--to", "now", "--where", "n % 5 = 0 OR n <= 12",
                    "--yes")
        self.await_sums()
        self.members[2].kill()
        self.put([2, 6])
        self.await_sums()

    def test_each_node_gets_the_keys_of_its_own_chunks_once(self):
        self.output("bucket", "create", "single", "--n-val", 1)
        self.put(range(3), chunks=20, bucket="single")
        keys = collections.defaultdict(list)
        program = self.program()
        program.note = lambda query, events: keys[query["node"]].extend(events[0])
        self.output("--bucket", "single", "hook", "create", "keys", program.url, "--all-nodes",
                    "--since", "-1m")
        self.wait_until(lambda: sum(map(len, keys.values())) >= 60, "all keys are delivered")
        self.assertEqual(len({key for its in keys.values() for key in its}), 60)
        self.assertEqual(len({(one["epoch"], one["share"]) for one in program.seconds}),
                         len(program.seconds))
        self.assertEqual(sorted(keys), [member.name for member in self.members])
        own_keys = list(keys["node1"])  # it also gets the shares whose responses the kill loses
        for member in self.members[1:]:
            member.kill()
        with self.members[0].client() as client:
            for key in own_keys:
                answer = client.get_chunk(key, "single")
                self.assertEqual(answer.status, 200, answer)

    def test_other_nodes_take_the_shares_of_a_failing_program(self):
        """With one replica, a node that does not hold the chunks must fetch them."""
        self.output("bucket", "create", "single", "--n-val", 1)
        program = self.program(answer=sum_of_share, fails=lambda query: query["node"] == "node2")
        self.put(range(3), bucket="single")
        self.create_sums(program, "--bucket", "single")
        self.await_sums("single")
        self.wait_until(lambda: self.status()["trouble"].startswith("node2: HTTP 503"),
                        "the status names the node")
        self.assertEqual(sorted(event["n"] for event in program.events), list(range(1, 37)))
        program.fails = lambda query: False
        self.put([4], chunks=30, bucket="single")
        self.await_sums("single")
        self.wait_until(lambda: self.status()["trouble"] == "", "the node has recovered")

    def test_the_status_names_each_node_when_all_programs_fail(self):
        program = self.program(answer=sum_of_share, fails=lambda query: True)
        self.put(range(3))
        self.create_sums(program)
        self.wait_until(lambda: all(f"node{n}: HTTP 503" in self.status()["trouble"]
                                    for n in (1, 2, 3)), self.status)

    def test_calls_overlap_up_to_the_limit_and_a_slow_node_is_named(self):
        held, release = [], threading.Event()
        self.addCleanup(release.set)

        def hold(query, _):
            if query["node"] == "node3" and not release.is_set():
                held.append(query["epoch"])
                release.wait()

        program = self.program(answer=sum_of_share)
        program.note = hold
        self.put(range(30), chunks=2)
        self.create_sums(program, "--parallel", 3)
        self.wait_until(lambda: "node3: slow" in self.status()["trouble"], "the node is named")
        self.assertEqual(len(held), 3)
        self.assertGreater(len(set(held)), 1)
        self.assertLessEqual(self.status()["delivered_to"], int(min(held)))
        release.set()
        self.await_sums()

    def test_a_refused_second_is_postponed_and_stores_no_part(self):
        program = self.program(answer=lambda epoch, events: (
            (400, b"not this") if {"n": 15} in events else sum_of_share(epoch, events)))
        self.put(range(4))
        self.create_sums(program)
        self.wait_until(lambda: self.status()["put_off"] == 1, "the second is postponed")
        self.assertRegex(self.status()["trouble"], r"node\d: HTTP 400: not this")
        wanted = [{"epoch": self.first_second + i, "n": 12} for i in (0, 2, 3)]
        self.wait_until(lambda: self.rows("sum(events) AS n", "sums") == wanted,
                        "the other seconds are stored")
        program.answer = sum_of_share
        self.output("hook", "replay", "sums", "--from", "-2m")
        self.await_sums()
        self.wait_until(lambda: self.status()["put_off"] == 0, "nothing is postponed")

    def test_empty_responses_remove_the_result(self):
        program = self.program(answer=lambda epoch, events: sum_of_share(
            epoch, [event for event in events if event["n"] == 1]))
        self.put([0])
        self.create_sums(program)
        self.wait_until(lambda: self.rows("count(*) AS n", "sums") ==
                        [{"epoch": self.first_second, "n": 1}], "the result is stored")
        self.output("delete", "--from", "-2m", "--to", "now", "--where", "n = 1", "--yes")
        self.wait_until(lambda: self.rows("count(*)", "sums") == [], "the result is removed")

    def test_waiting_calls_end_with_their_hook(self):
        program = self.program(answer=lambda epoch, events: (time.sleep(2), (200, b""))[1])
        self.put(range(25), chunks=8)
        self.create("slow", program, "--all-nodes", "--parallel", 1)
        self.wait_until(lambda: program.seconds, "it begins")
        self.output("hook", "remove", "slow")

        def is_quiet():
            had = len(program.seconds)
            cluster.pause(3)
            return len(program.seconds) == had

        self.wait_until(is_quiet, "no more calls come")
        self.assertLess(len(program.events), 150)


class DefinitionTest(AllNodesCase):
    nodes = 1

    def test_the_flags_are_checked_and_shown(self):
        program, node = self.program(), self.members[0]
        for flags, message in ((["--parallel", 2], b"--parallel needs --all-nodes"),
                               (["--all-nodes", "--parallel", 0], b"at least 1"),
                               (["--all-nodes", "--parallel", 65], b"1 to 64 parallel calls")):
            refused = node.cli("hook", "create", "bad", program.url, *flags)
            self.assertIn(message, self.assert_done(refused, 2).stderr)
        with node.client() as client:
            body = {"url": program.url, "bucket": "events", "parallel": 2}
            self.assertEqual(client.request("PUT", "/v1/hooks/bad", json.dumps(body)).status, 400)
            body["all_nodes"] = True
            hook = client.request("PUT", "/v1/hooks/good", json.dumps(body)).json()
        self.assertEqual((hook["all_nodes"], hook["parallel"]), (True, 2))
        self.assertIn("keys on all nodes, 2 at a time", self.output("hook", "list"))

    def test_a_replaced_hook_changes_its_kind_and_keeps_one_result(self):
        program = self.program(answer=sum_of_share)
        self.put(range(2))
        self.create("sums", program, "--store", "sums:SUM")
        self.await_sums()
        self.create_sums(program, "--replace")

        def gets_shares():
            self.put([1], chunks=2)
            return any("share" in one for one in program.seconds)

        self.wait_until(gets_shares, "the new definition runs")
        self.await_sums()


if __name__ == "__main__":
    cluster.main()
