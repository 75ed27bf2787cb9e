"""A ring of a released version is upgraded to this build, one member after another, under load.

The release is the newest in tests/data/released, or the one whose commit CARILLON_UPGRADE_FROM
names. `tests/system/build_release` builds its programs from git; without them these tests fail.
"""

import glob
import json
import os
import subprocess
import time

from harness import cluster, collector, releases, support

RELEASED = releases.UPGRADE_FROM
MIXED_SECONDS = 4 * cluster.ROUNDS
EVENTS = 50
FINISH = b"carillon ring upgrade --finish"


class UpgradeTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.released = {name: os.path.join(releases.programs(RELEASED), name)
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

    def upgrade_status(self, code=0):
        """As the member that was upgraded first reports it."""
        done = self.members[0].cli("--format", "json", "ring", "upgrade")
        return json.loads(self.assert_done(done, code).stdout)

    def test_members_are_upgraded_and_one_goes_back(self):
        first, second, third = self.make_cluster(3)
        level = 1 if RELEASED == releases.FIRST else first.metric("carillon_ring_level")
        load = self.start_load()
        cluster.pause(MIXED_SECONDS)
        self.restart_as(first, support.DAEMON)
        with first.node.client() as client:
            silent = {one["name"] for one in client.get("/v1/nodes").json() if "error" in one}
        self.assertEqual(silent, {"node2", "node3"} if level == 1 else set())
        self.restart_as(second, support.DAEMON)
        self.check_finish_waits_for(third, level)
        self.restart_as(second, self.released["carillond"])
        self.restart_as(second, support.DAEMON)
        self.restart_as(third, support.DAEMON)
        newest = self.finish_upgrade(level)
        cluster.pause(MIXED_SECONDS)
        load.stop()
        self.check_operations()
        self.finish()
        self.assertEqual({member.metric("carillon_ring_level") for member in self.members},
                         {newest["level"]})
        if newest["level"] > level:
            self.refuse_a_released_newcomer(first, newest["version"])
        for member in self.members:  # each reads the state with its level from its disk
            self.assertEqual(member.stop(), 0, member.node.log())
            member.start()
        self.finish()
        self.check_disks()

    def test_one_version_computes_a_query_in_a_mixed_ring(self):
        new, old, _ = self.make_cluster(3)
        first = int(time.time()) - 2 * 3600
        events = (json.dumps({"type": "T", "timestamp": first + 60 * number, "ok": True,
                              "line": '{"n":1}', "level": "error"}) for number in range(EVENTS))
        self.assert_done(old.cli("load", "-", stdin="\n".join(events).encode()))

        def count(member, condition):
            sql = f"SELECT count(*) FROM events WHERE time > '-3h' AND {condition}"
            return int(self.assert_done(member.cli("sql", "--as", "csv", sql)).stdout.split()[-1])

        with_space = """strpos(event::text, '"ok": t') > 0"""  # only the stored text has it
        in_string = "line::jsonb ? 'n'"
        changed = ("ok = 't'", with_space, in_string, "_level = 'error'")
        before = {condition: count(old, condition) for condition in changed}
        self.restart_as(new, support.DAEMON)
        for condition, wanted in before.items():  # another text, so that no cache answers
            self.assertEqual(count(old, f"epoch > 0 AND {condition}"), wanted, condition)
        for condition in ("ok", "ok AND sign(epoch) = 1", *changed):
            self.assertEqual(count(new, condition), EVENTS, condition)
        # The old node refuses a deletion that it would misread.
        old.cli("delete", "--from", "-3h", "--to", "now", "--where", f"NOT ({in_string})", "--yes")
        self.assertEqual(count(new, "ok"), EVENTS)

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

    def check_finish_waits_for(self, old_member, level):
        """If this build has a newer level than the release; otherwise nothing is left to finish."""
        printed = self.members[0].cli("--format", "json", "ring", "upgrade").stdout
        has_newer_level = json.loads(printed)["newest_level"] > level
        status = self.upgrade_status(code=3 if has_newer_level else 0)
        self.assertEqual((status["level"], status["finished"]), (level, not has_newer_level))
        self.assertEqual({one["name"]: one["level"] for one in status["members"]},
                         {member.name: level if member is old_member else status["newest_level"]
                          for member in self.members})
        if has_newer_level:
            (missing,) = status["missing"]
            refused = self.assert_done(self.members[0].cli("ring", "upgrade", "--finish"), 1)
            for text in (missing, (refused.stdout + refused.stderr).decode()):
                self.assertIn(old_member.name, text)
                self.assertIn(status["version"], text)

    def finish_upgrade(self, level):
        """All members run this build, but only --finish raises the level. The status after it."""
        first = self.members[0]
        before = self.upgrade_status()
        self.assertEqual((before["level"], before["missing"]), (level, []))
        if before["newest_level"] > level:
            self.assertIn(FINISH, self.assert_done(first.cli("ring", "upgrade")).stdout)
        delete = ("delete", "--from", "-1h", "--to", "-30m", "--yes")  # needs level 2
        if level == 1:
            self.assertIn(FINISH, self.assert_done(first.cli(*delete), 1).stderr)
        self.assert_done(first.cli("ring", "upgrade", "--finish"))
        after = self.upgrade_status()
        self.assertEqual((after["level"], after["finished"]), (before["newest_level"], True))
        self.assert_done(first.cli(*delete))
        return after

    def refuse_a_released_newcomer(self, seed, version):
        newcomer = self.make_member("node4")
        with self.assertRaises(support.NodeDidNotStart) as refused:
            newcomer.start(join=seed)
        self.assertIn(f"version {version}", refused.exception.log)
        self.assertEqual(len(seed.view()["members"]), 3)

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


class SqlMarkTest(support.NodeTest):
    """Only SQL that an older node would misread is kept from it."""

    WORDS = "message LIKE '%body as JSON%'"

    def start_released(self, commit):
        return self.start(program=os.path.join(releases.programs(commit), "carillond"))

    def load(self, node):
        lines = (json.dumps({"type": "LOG", "message": message})
                 for message in ("cannot parse the body as JSON", "ok"))
        self.assert_done(node.cli("load", "-", "--time", "now", stdin="\n".join(lines).encode()))

    def delete(self, node, condition):
        return node.cli("delete", "--from", "-1h", "--to", "now+1m", "--where", condition, "--yes")

    def test_an_older_node_deletes_by_words_but_not_by_a_newer_column(self):
        node = self.start_released("534753bf")
        self.load(node)
        self.assertIn(b"needs Carillon 0.6.0", self.delete(node, "_level IS NULL").stderr)
        self.assert_done(self.delete(node, self.WORDS))
        self.assertEqual(node.output("read", "--from", "-1h", "--to", "now+1m").count(b"\n"), 1)

    def test_an_alert_on_words_fires_after_going_back(self):
        node = self.start_released("534753bf")
        self.stop(node)
        node = self.start()
        node.output("alert", "create", "bodies", "--every", "2s", "--delay", "0",
                    f"SELECT count(*) AS n FROM events WHERE time > '-1h' AND {self.WORDS} "
                    "HAVING count(*) > 0")
        self.stop(node)
        node = self.start_released("534753bf")
        self.load(node)
        self.wait_until(lambda: b"firing" in node.output("alert", "list"), "the alert fires")


class RepeatedPostTest(support.NodeTest):
    def test_a_post_that_is_repeated_across_the_upgrade_from_0_3_is_stored_once(self):
        old = os.path.join(support.REPOSITORY, "build", "released", "6e0b6e2e", "bin", "carillond")

        def accepted(node, key):
            with node.client() as client:
                return client.request("POST", "/v1/events", '{}\n{"time":125}',
                                      {"Idempotency-Key": key}, bucket=key).json()["accepted"]

        keys = []
        for key, program in (("old", old), ("mixed", support.DAEMON), ("back", old)):
            node = self.start(program=program)
            node.output("bucket", "create", key)
            keys.append(key)
            self.assertEqual({accepted(node, one) for one in keys}, {1})
            self.stop(node)
        node = self.start()
        node.output("ring", "upgrade", "--finish")
        for key, count in (*((key, 1) for key in keys), ("events", 2)):
            self.assertEqual(accepted(node, key), count)
            self.assertEqual(node.output("read", "--bucket", key).count(b"\n"), count)


if __name__ == "__main__":
    print(f"CARILLON_UPGRADE_FROM={RELEASED}", flush=True)
    cluster.main()
