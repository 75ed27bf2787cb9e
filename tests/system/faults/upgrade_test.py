"""A ring of the last release is upgraded to this build, one member after another, under load.

The release is the newest in tests/data/released. `tests/system/build_release` builds its programs
from git; without them these tests fail. This build has the release's level, so a member can go back
at any time.
"""

import glob
import json
import os
import subprocess
import time

from harness import cluster, collector, complete_seconds, releases, support

MIXED_SECONDS = 4 * cluster.ROUNDS
EVENTS = 50
PLANS = ("SELECT date_trunc('hour', time) AS t, body::jsonb->>'plan' AS plan, count(*) AS n "
         "FROM events GROUP BY 1, 2")
support.TEST_SECONDS = 600


class UpgradeTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.released = {name: os.path.join(releases.programs(), name)
                         for name in ("carillond", "carillon", "carillon-collector")}

    def make_member(self, name):
        """Of the released version, until it is upgraded."""
        member = super().make_member(name)
        member.program = self.released["carillond"]
        return member

    def restart_as(self, member, program):
        self.assertEqual(member.stop(), 0, member.node.log())
        member.program = program
        member.start()
        self.await_well()
        cluster.pause(MIXED_SECONDS)

    def check_writers(self, step):
        """Each node learns of a seal through any other, whatever their releases."""
        epoch = int(time.time()) - 1
        # The slowest comes first, because a second that any list calls complete stays so.
        for number, member in reversed(list(enumerate(self.members))):
            body = json.dumps({"seal": {"writer": 10 * step + number, "epoch": epoch - number}})
            self.assertTrue(
                complete_seconds.ask(member.http, "POST", f"/v1/seconds/{epoch}-w{step}", body))
        for member in self.members:
            page = complete_seconds.ask(member.http, "GET", "/v1/seconds")
            self.assertEqual(page["watermarks"][f"w{step}"], epoch - 2)

    def upgrade_status(self, *flags):
        return json.loads(self.members[0].cli("--format", "json", "ring", "upgrade", *flags).stdout)

    def test_members_are_upgraded_go_back_and_are_upgraded_again(self):
        first, second, third = self.make_cluster(3)
        level = first.metric("carillon_ring_level")
        load = self.start_load()
        cluster.pause(MIXED_SECONDS)
        self.restart_as(first, support.DAEMON)
        with first.node.client() as client:
            self.assertEqual([one for one in client.get("/v1/nodes").json() if "error" in one], [])
        self.check_writers(1)
        self.restart_as(second, support.DAEMON)
        self.check_writers(2)
        self.assertEqual(first.cli("ring", "upgrade", "--finish").returncode, 1)
        self.restart_as(third, support.DAEMON)
        self.assertEqual(self.upgrade_status()["missing"], [])
        self.assertTrue(complete_seconds.ask(
            first.http, "PUT", f"/v1/writers/web7/{int(time.time()) - 1}", dc="named"))
        for program in (self.released["carillond"], support.DAEMON):
            for member in (second, first):
                self.restart_as(member, program)
        load.stop()
        self.check_operations()
        self.finish()
        self.assertEqual({member.metric("carillon_ring_level") for member in self.members}, {level})
        self.assertTrue(self.upgrade_status("--finish")["finished"])
        self.check_writers(3)
        for member in self.members:  # each reads the state from its disk
            self.assertEqual(member.stop(), 0, member.node.log())
            member.start()
        self.finish()
        self.check_disks()

    def test_both_versions_give_the_same_rows_in_a_mixed_ring(self):
        new, old, _ = self.make_cluster(3)
        first = int(time.time()) - 2 * 3600
        events = (json.dumps({"type": "T", "timestamp": first + 60 * number, "ok": True,
                              "line": '{"n":1}', "level": "error", "ms": "12"})
                  for number in range(EVENTS))
        self.assert_done(old.cli("load", "-", stdin="\n".join(events).encode()))

        def count(member, condition):
            sql = f"SELECT count(*) FROM events WHERE time > '-3h' AND {condition}"
            return int(self.assert_done(member.cli("sql", "--as", "csv", sql)).stdout.split()[-1])

        in_string = "line::jsonb ? 'n'"
        self.restart_as(new, support.DAEMON)
        for condition in ("ok", "ok AND sign(epoch) = 1", "ok = 't'", in_string, "_level = 'error'",
                          "ms = 12", """strpos(event::text, '"ok": t') > 0"""):
            self.assertEqual(count(new, condition), EVENTS, condition)
            # Another text, so that no cache answers.
            self.assertEqual(count(old, f"epoch > 0 AND {condition}"), EVENTS, condition)
        for member in (old, new):
            member.node.output("delete", "--from", "-3h", "--to", "now", "--yes",
                               "--where", f"NOT ({in_string})")
        self.assertEqual(count(new, "ok"), EVENTS)

    def test_a_released_node_runs_the_definitions_that_a_new_node_has_stored(self):
        (member,) = self.make_cluster(1)
        hour = (int(time.time()) // 3600 - 3) * 3600

        def load(second):
            events = (json.dumps({"type": "T", "timestamp": second, "body": json.dumps(
                {"plan": "free" if number % 5 else "pro"})}) for number in range(EVENTS))
            member.node.output("load", "-", stdin="\n".join(events).encode())

        def await_stored(loads):
            def answer():
                with member.client() as client:
                    found = client.request("POST", "/v1/query", json.dumps({
                        "sql": "SELECT plan, sum(n) FROM plans GROUP BY 1 ORDER BY 1",
                        "all": True})).json()
                return found["rows"], found["read"]["events"]

            wanted = [["free", 40 * loads], ["pro", 10 * loads]], 0
            self.wait_until(lambda: answer() == wanted, answer)

        self.restart_as(member, support.DAEMON)
        load(hour)
        member.node.output("view", "create", "plans", PLANS, "--since", hour)
        member.node.output("alert", "create", "pro", "SELECT count(*) AS n FROM events "
                           "WHERE time > '-1d' AND body::jsonb->>'plan' = 'pro'")
        await_stored(1)
        for loads, program in enumerate((self.released["carillond"], support.DAEMON), 2):
            self.restart_as(member, program)
            load(hour + loads)  # the node computes this hour again
            await_stored(loads)
            tested = json.loads(member.node.output("--format", "json", "alert", "test", "pro"))
            self.assertEqual([one["values"] for one in tested["instances"]],
                             [{"n": str(10 * loads)}])

    def test_an_old_node_gets_only_the_type_that_its_query_names(self):
        old, *others = self.make_cluster(3)
        for member in others:
            self.restart_as(member, support.DAEMON)
        hour = (int(time.time()) // 3600 - 2) * 3600
        events = (json.dumps({"timestamp": hour + n // 100, "type": "WEB" if n % 3000 else "deploy",
                              "n": n % 3000, "agent": f"browser {n * 7919}"})
                  for n in range(30_000))
        self.assert_done(old.cli("load", "-", stdin="\n".join(events).encode()))
        for member in self.members:
            self.wait_until(lambda: glob.glob(f"{member.node.directory}/columns/events-*.columns"),
                            "a column file")
        done = old.cli("sql", "--as", "json", "SELECT sum(n + 1) FROM deploy WHERE time > '-4h'")
        self.assertEqual(json.loads(self.assert_done(done).stdout), [[10]])

    def test_a_new_member_joins_a_ring_of_the_released_version(self):
        first = self.make_member("node1").start()
        second = self.make_member("node2").start(join=first)
        third = self.make_member("node3")
        third.program = support.DAEMON
        self.members += [first, second, third.start(join=first)]
        load = self.start_load()
        self.change_ring(first)
        load.stop()
        self.check_operations()
        self.finish()
        self.check_disks()

    def send_and_read(self, node_program, collector_program, reader):
        """Every event once, though each is sent twice."""
        member = self.make_member("node1")
        member.program = node_program
        member.start()
        sender = collector.Collector(os.path.join(self.root, "spool"), member.grpc,
                                     "--open", "shop", program=collector_program)
        self.addCleanup(sender.kill)
        for _ in range(2):
            events = [{"type": "WEB", "id": f"e{number}"} for number in range(EVENTS)]
            self.assertEqual(sender.post(events).status, 200)
        collector.await_events(member, EVENTS)
        self.assertEqual(sender.stop(), 0, sender.log())
        environment = dict(os.environ, CARILLON_ENDPOINT=member.grpc)
        printed = subprocess.run([reader, "read", "--from", str(int(time.time()) - 600)],
                                 env=environment, capture_output=True, check=True).stdout
        self.assertEqual(len(printed.splitlines()), EVENTS)

    def test_a_released_collector_before_a_new_node(self):
        self.send_and_read(support.DAEMON, self.released["carillon-collector"],
                           self.released["carillon"])

    def test_a_new_collector_before_a_released_node(self):
        self.send_and_read(self.released["carillond"], collector.COLLECTOR, support.CLI)


class RepeatedPostTest(support.NodeTest):
    def test_a_post_that_is_repeated_across_the_upgrade_and_back_is_stored_once(self):
        old = os.path.join(releases.programs(), "carillond")
        # The rules for an event's time decide the seconds, and so the keys, of these events.
        events = [{}, {"time": 125}, {"time": int(time.time()) - 60},
                  {"@t": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 120))}]

        def accepted(node, key):
            with node.client() as client:
                return client.request("POST", "/v1/events", "\n".join(map(json.dumps, events)),
                                      {"Idempotency-Key": key}, bucket=key).json()["accepted"]

        keys = []
        for key, program in (("old", old), ("new", support.DAEMON), ("back", old),
                             ("again", support.DAEMON)):
            node = self.start(program=program)
            node.output("bucket", "create", key)
            keys.append(key)
            for one in keys:
                self.assertEqual(accepted(node, one), len(events))
                stored = node.output("read", "--bucket", one, "--from", "-1h", "--to", "now+1m")
                self.assertEqual(stored.count(b"\n"), len(events), (key, one))
            self.stop(node)


if __name__ == "__main__":
    cluster.main()
