"""Each test causes a problem, does what its message or MONITORING says, and sees it end.

integration/remedy_table_test.py names such a test for every kind, most of them in other files."""

import glob
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time
import unittest

from harness import (
    cluster, collector, moved_clock, process, replication, slow_disk, small_disk, support,
)
from integration.silence_test import obey_file_modes

NUMBERS = itertools.count(1 << 40)
HOUR = 3600


def problems_on(node):
    listed = json.loads(node.cli("--format", "json", "ring", "status").stdout)["problems"]
    return {one["kind"]: one for one in listed}


def put(node, second, **query):
    """Returns the HTTP status."""
    with node.client() as client:
        return client.request("PUT", f"/v1/chunks/{int(second)}:1:cell0:app::chunk{next(NUMBERS)}",
                              b'{"n":1}\n', commit=1, **query).status


class Remedies:
    """The waits call `meanwhile` before each look at `ring status`."""

    def await_kinds(self, node, is_wanted, meanwhile):
        def look():
            meanwhile()
            return problems_on(node)

        found = support.poll(look, is_wanted, 120)
        self.assertTrue(is_wanted(found), found)
        return found

    def await_problem(self, node, kind, meanwhile=lambda: None):
        return self.await_kinds(node, lambda found: kind in found, meanwhile)[kind]

    def await_end(self, node, kind, meanwhile=lambda: None):
        self.await_kinds(node, lambda found: kind not in found, meanwhile)

    def await_none(self, node, meanwhile=lambda: None):
        self.await_kinds(node, lambda found: not found, meanwhile)

    def run_next(self, node, problem):
        program, *arguments = problem["next"].split()
        self.assertEqual(program, "carillon")
        self.assert_done(node.cli(*arguments))


class DiskTest(Remedies, support.NodeTest):
    @unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
    def test_a_nearly_full_disk_is_enlarged(self):
        node = self.start(small_disk.mount(self, self.directory, 100 << 20))
        with open(os.path.join(self.directory, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.directory).free - (8 << 20))
        self.assertIn("add space to that disk", self.await_problem(node, "disk_low")["text"])
        subprocess.run(["mount", "-o", "remount,size=200m", self.directory], check=True)
        self.await_none(node)

    def test_an_unreadable_file_gets_its_rights_back(self):
        node = self.start()
        events = "".join(json.dumps({"timestamp": int(time.time()) - 100 - n,
                                     "pad": self.random.randbytes(50_000).hex()}) + "\n"
                         for n in range(60))
        node.output("load", "-", stdin=events.encode())
        self.stop(node)
        oldest = min(glob.glob(os.path.join(self.directory, "segments", "*")))
        os.chmod(oldest, 0)
        node = self.start(before=obey_file_modes)
        problem = self.await_problem(node, "file_unreadable", lambda: node.cli("read"))
        self.assertIn("permission denied", problem["text"].lower())
        os.chmod(oldest, 0o600)
        self.await_none(node)
        self.assertEqual(len(collector.read_events(node)), 60)


class SlowDiskTest(Remedies, slow_disk.SlowDiskCluster):
    def test_the_disk_that_an_overloaded_node_waits_for_is_mended(self):
        node, = self.make_cluster(1)
        node.disk.delay(syncs=1.5)
        problem = self.await_problem(node, "overloaded", lambda: put(node, time.time()))
        self.assertIn("the disk", problem["text"])
        node.disk.delay()
        self.await_none(node, lambda: put(node, time.time()))


class RingTest(Remedies, cluster.ClusterTest):
    def test_stopped_nodes_are_started(self):
        first, *others = self.make_cluster(3)
        for member in others:
            member.stop()
        kinds = {"away", "no_majority", "reads_fail", "replicas_down", "writes_fail"}
        self.await_kinds(first, kinds.issubset, lambda: None)
        for member in others:
            member.start()
        self.await_none(first)
        self.assertEqual(put(first, time.time()), 200)

    def test_a_node_that_does_not_respond_continues(self):
        first, _, third = self.make_cluster(3)

        def freeze_again():
            """Both problems last only until the node is marked as dead."""
            third.signal(signal.SIGCONT)
            self.await_none(first)
            third.signal(signal.SIGSTOP)

        def look_while_suspect():
            freeze_again()
            self.wait_until(lambda: any(one["health"] != "alive"
                                        for one in first.view()["members"]), "it is missed")

        for kind, cause in (("unreported", freeze_again), ("suspect", look_while_suspect)):
            self.assertEqual(self.await_problem(first, kind, cause)["node"], "node3")
            third.signal(signal.SIGCONT)
            self.await_none(first)

    def test_the_named_commands_give_a_small_ring_its_replicas(self):
        first = self.make_member("node1").start()
        self.members += [first, self.make_member("node2").start(join=first)]
        self.change_ring(first)
        self.assertIn("start another node", self.await_problem(first, "few_homes")["text"])
        self.members.append(self.add_node("node3"))
        self.await_joined()
        self.run_next(first, self.await_problem(first, "few_homes"))
        first.node.output("ring", "pause")
        first.node.output("ring", "commit", "--yes")
        paused = self.await_problem(first, "moves")
        self.assertEqual(paused["severity"], "warning")
        self.run_next(first, paused)
        self.await_none(first)

    def test_a_wildcard_address_is_replaced(self):
        first, _, third = self.make_cluster(3)
        third.stop()
        third.arguments = ["--advertise", f"0.0.0.0:{third.grpc_port}"]
        third.start()
        self.assertIn("set `advertise`", self.await_problem(first, "address_unusable")["next"])
        third.stop()
        third.arguments = ["--advertise", third.grpc]
        third.start()
        self.await_none(first)

    def test_the_named_one_of_two_processes_is_stopped(self):
        first, second, original = self.make_cluster(3)
        original.stop()
        clone = self.make_member("node4")
        shutil.copytree(original.directory, clone.directory)
        clone.start()
        self.wait_until(lambda: slow_disk.is_ready(clone) and
                        clone.grpc.encode() in first.cli("ring", "status").stdout, "it is node3")
        original.start()
        witness = self.wait_until(
            lambda: next((one for one in (first, second) if "duplicate" in problems_on(one)), None),
            lambda: problems_on(first))
        self.assertIn(f"stop the one at {original.grpc}", problems_on(witness)["duplicate"]["text"])
        original.stop()
        self.await_none(witness)

    def test_the_survivors_of_two_histories_are_recovered_by_force(self):
        first, second, third = self.make_cluster(3)
        for member in self.members:
            member.stop()
            shutil.copytree(member.directory, member.directory + ".copy")
        for member in self.members:
            member.start()
        self.await_well()
        first.node.output("bucket", "create", "one")
        self.await_well()
        for member in self.members:
            member.kill()
        for member in (first, second):
            shutil.rmtree(member.directory)
            os.rename(member.directory + ".copy", member.directory)
            member.start()
        self.wait_until(lambda: first.cli("bucket", "create", "other").returncode == 0,
                        "the copies make another change")
        third.start()
        self.run_next(first, self.await_problem(first, "frozen"))
        third.kill()
        self.members.remove(third)
        self.wait_until(lambda: first.cli("force-recover", "--survivors", "node1,node2",
                                          "--i-destroyed-the-others").returncode == 0,
                        first.node.log)
        for member in self.members:
            self.await_end(member, "frozen")
        first.node.output("bucket", "create", "later")


class MovedClockTest(Remedies, support.NodeTest):
    def setUp(self):
        super().setUp()
        self.time = moved_clock.MovedClock.for_test(self)
        self.node = self.start()

    def passing(self, seconds):
        return lambda: self.time.advance(seconds)

    def run_command(self, *arguments):
        command = process.Process([support.CLI, "--endpoint", self.node.grpc, *arguments],
                                  os.path.join(self.root, f"{next(NUMBERS)}.log"))
        self.addCleanup(command.kill)
        return command

    def start_collector(self, tenants):
        path = pathlib.Path(self.root, "tenants.toml")
        path.write_text(tenants)
        edge = collector.Collector(os.path.join(self.root, "spool"), self.node.grpc,
                                   "--open", "app", "--tenants", path)
        self.addCleanup(edge.kill)
        return edge

    def test_a_group_that_lags_gets_a_consumer(self):
        self.node.output("group", "create", "billing")
        self.assertEqual(put(self.node, self.time.now()), 200)
        self.run_next(self.node, self.await_problem(self.node, "follower_lags", self.passing(300)))
        self.run_command("consume", "billing")
        self.await_none(self.node)

    def test_an_export_near_the_ttl_is_started(self):
        self.node.output("bucket", "set", "events", "--ttl", "10h", "--yes")
        export = ("export", os.path.join(self.root, "files"), "--every", "10s")
        first = self.run_command(*export)
        self.wait_until(lambda: b"export-" in self.node.output("group", "list"), first.log)
        first.stop()
        self.assertEqual(put(self.node, self.time.now()), 200)
        self.await_problem(self.node, "follower_lags", self.passing(300))
        self.time.advance(5 * HOUR)
        self.run_next(self.node, self.await_problem(self.node, "export_near_ttl"))
        self.run_command(*export)
        self.await_none(self.node)

    def test_a_follower_that_missed_events_is_advice_for_a_day_after_its_start(self):
        self.node.output("bucket", "set", "events", "--ttl", "10h", "--yes")
        self.node.output("group", "create", "billing")
        self.assertEqual(put(self.node, self.time.now()), 200)
        self.await_problem(self.node, "follower_lags", self.passing(300))
        self.time.advance(11 * HOUR)
        self.run_command("consume", "billing", "--partial")  # without it, the consumer stops there
        self.run_next(self.node, self.await_problem(self.node, "follower_missed"))
        self.await_end(self.node, "follower_lags")
        self.await_none(self.node, self.passing(4 * HOUR))

    def test_a_consumer_that_hangs_continues(self):
        flag = pathlib.Path(self.root, "hangs")
        flag.touch()
        self.run_command("consume", "billing", "--from", "-1h", "--exec",
                         f"while [ -e {flag} ]; do sleep 0.1; done; cat")
        self.assertEqual(put(self.node, self.time.now() - 600), 200)
        self.run_next(self.node, self.await_problem(self.node, "follower_waits", self.passing(2)))
        flag.unlink()
        self.await_none(self.node)

    def test_a_writer_that_seals_nothing_new_sends_its_last_seal(self):
        self.assertEqual(put(self.node, self.time.now() - 1, seal=1), 200)
        problem = self.await_problem(self.node, "watermark_stands", self.passing(3))
        self.run_next(self.node, problem)
        self.assertEqual(put(self.node, self.time.now() - 1, seal=1, leaves=1), 200)
        self.await_none(self.node)

    def test_the_missing_bucket_of_a_collector_is_created(self):
        edge = self.start_collector("[tenants.app]\nbucket = 'shop'\n")
        problem = self.await_problem(self.node, "collector_refused", lambda: edge.post({"n": 1}))
        self.assertIn("no bucket 'shop'", problem["text"])
        self.node.output("bucket", "create", "shop")
        self.await_end(self.node, "collector_refused")
        self.assertEqual(edge.post({"n": 2}).status, 200)
        self.wait_until(lambda: any(one["n"] == 2 for one
                                    in collector.read_events(self.node, "shop")), edge.log)

    def test_the_quota_of_the_claims_is_lifted(self):
        self.node.output("bucket", "create", "claims-3600s", "--ttl", "1h", "--quota", "1")
        edge = self.start_collector("")

        def post():
            self.assertEqual(edge.post({"id": f"id{next(NUMBERS)}"}).status, 200)

        def post_later():
            self.time.advance(30)
            post()

        self.await_problem(self.node, "ids_unchecked", post)
        self.node.output("bucket", "set", "claims-3600s", "--quota", "0")
        self.await_end(self.node, "ids_unchecked", post_later)


class CopyTest(Remedies, replication.ReplicationTest):
    def test_a_conflict_ends_by_the_steps_of_the_manual(self):
        [source], [target] = self.cluster("ams"), self.cluster("lhr")
        second = int(time.time()) - 600
        for number, one in enumerate((source, target)):
            one.output("put", f"{second}:ams:cell0:order::chunk1", "-", "--encode", "--commit",
                       stdin=b'{"id":%d}\n' % number)
        source.output("delete", "--from", second, "--to", second + 1, "--yes")
        service = self.serve([source], [target], "ams", "--max-lag", "4s")
        self.await_problem(target, "copy_conflicts")
        service.stop()
        target.output("replicate", "remove", "events.ams")
        for one in (source, target):
            one.output("delete", "--from", second, "--to", second + 1, "--type", "order", "--yes")
        replication.load(source, [{"id": 0, "timestamp": second}], "ams")
        service = self.serve([source], [target], "ams", "--max-lag", "4s")
        self.await_events(target, [0], service)
        self.await_state(target, "ok")
        self.await_none(target)

    def test_a_replication_that_is_behind_gets_more_bandwidth(self):
        [source], [target] = self.cluster("ams"), self.cluster("lhr")
        first = int(time.time()) - HOUR
        replication.load(source, [{"id": n, "timestamp": first + n,
                                   "pad": self.random.randbytes(1000).hex()}
                                  for n in range(1000)], "ams")
        slow = self.serve([source], [target], "ams", "--max-lag", "4s", "--bandwidth", "2000")
        problem = self.await_problem(target, "copy_behind")
        self.assertIn(b"behind", target.cli(*problem["next"].split()[1:]).stdout)
        slow.kill()
        self.await_events(target, range(1000), self.serve([source], [target], "ams"))
        self.await_none(target)


if __name__ == "__main__":
    cluster.main()
