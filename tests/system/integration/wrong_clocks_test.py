"""Programs go by the cluster's time, and a node's wrong clock leaves no lasting mark."""

import json
import os
import pathlib
import time

from harness import collector, support
from harness.moved_clock import MovedClock

HOUR, DAY = 3600, 86400
CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
SETTLED = CONFIG + "clock_settle_seconds = 0\n"


class WrongClocksTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.wrong = MovedClock(self.root)
        self.old = (int(time.time()) - DAY) // HOUR * HOUR

    def start_collector(self, name, config="open = 'acme'\n"):
        path = pathlib.Path(self.root, name + ".toml")
        path.write_text(config)
        running = collector.Collector(os.path.join(self.root, name), self.node.grpc,
                                      "--config", path)
        self.addCleanup(running.kill)
        return running

    def load(self, number, second):
        event = {"timestamp": second, "type": "A", "n": number}
        self.assert_done(self.node.cli("load", "-", stdin=json.dumps(event).encode()))

    def status(self):
        return self.node.cli("ring", "status").stdout.decode()

    def await_advice(self, text):
        self.wait_until(lambda: text in self.status(), self.status)

    def assert_uses_the_clusters_time(self, running, name):
        first = int(time.time())
        running.post([{"type": name, "timestamp": first}, {"type": name}])
        last = int(time.time())
        # A correction can be too early by the time that the responses took.
        self.wait_until(lambda: self.node.output("read", "--type", name, "--from", first - 60,
                                                 "--to", last + 2).count(b"\n") == 2, running.log)

    def complete_to(self):
        with self.node.client() as client:
            body = json.dumps({"sql": "SELECT count(*) FROM events WHERE time > '-1h'"})
            return client.request("POST", "/v1/query", body).json().get("complete_to") or 0

    def test_a_collector_stamps_judges_and_seals_by_the_clusters_time(self):
        self.node = self.start(config=SETTLED)
        self.wrong.shift_wall_clock(2 * HOUR)
        with self.wrong.in_use():
            running = self.start_collector("spool")
        self.await_advice("2 h 00 min ahead of the cluster's time, which is used instead")
        self.assert_uses_the_clusters_time(running, "AHEAD")
        self.wrong.shift_wall_clock(-2 * HOUR - 1200)
        self.await_advice("20 min 00 s behind")
        self.assert_uses_the_clusters_time(running, "BEHIND")
        now = time.time()
        self.wait_until(lambda: now < self.complete_to() < time.time(), "the present is sealed")
        self.assertIn(b"20 min 00 s behind", self.node.output("collector", "status", running.http))
        self.wrong.shift_wall_clock(1200)
        self.wait_until(lambda: "clock" not in self.status(), self.status)

    def test_a_time_that_has_not_settled_causes_only_advice(self):
        self.node = self.start(config=CONFIG)
        self.wrong.shift_wall_clock(2 * HOUR)
        with self.wrong.in_use():
            self.start_collector("spool").post({"type": "A"})
        self.await_advice("which is not used until it has settled")
        self.await_advice("are refused, and wait in its spool")
        self.assertNotIn(b"all is well", self.node.output("ring", "status"))

    def test_an_agent_reports_and_gets_the_time_through_its_collector(self):
        self.node = self.start(config=SETTLED)
        edge = self.start_collector("edge", "open = 'acme'\n[tenants.acme]\npacked_chunks = true\n")
        key = pathlib.Path(self.root, "key")
        key.write_text("wk_any")
        self.wrong.shift_wall_clock(-30 * DAY)
        with self.wrong.in_use():
            agent = self.start_collector(
                "agent", f"open = 'own'\n[send]\nto = ['http://{edge.http}']\nkey_file = '{key}'\n")
        self.await_advice("30 d 00 h behind the cluster's time, which is used instead")
        self.assertIn("on the collector acme/", self.status())
        self.assert_uses_the_clusters_time(agent, "A")
        self.assertEqual(edge.post("[]", "/v1/agent-status").status, 400)
        self.assertEqual(agent.post("", "/v1/agent-status").status, 403)
        closed = self.start_collector("closed", "")
        self.assertEqual(closed.post("", "/v1/agent-status").status, 401)
        self.assertEqual(agent.stop(), 0)
        self.wait_until(lambda: b"stopped" in self.node.cli("collector", "status", "--all").stdout,
                        "its goodbye arrives")

    def test_copies_take_their_range_from_the_clusters_time(self):
        self.node = self.start(config=CONFIG)
        target = self.start(os.path.join(self.root, "target"), config=CONFIG)
        self.load(1, self.old)
        self.wrong.shift_wall_clock(30 * DAY)
        for node, *words in ((self.node, "backup", f"{self.root}/backup", "--once"),
                             (self.node, "export", f"{self.root}/lake", "--from", "-2d"),
                             (target, "replicate", self.node.grpc, "--dc", 1, "--from", "-2d",
                              "--once")):
            with self.subTest(words[0]), self.wrong.in_use():
                done = self.assert_done(node.cli(*words))
                self.assertIn(b" 1 event", done.stdout)
                self.assertIn(b"clock is 30 d 00 h ahead", done.stderr)

    def test_a_backup_completes_the_hour_that_a_wrong_clock_has_cut(self):
        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
        self.node.output("bucket", "set", "events", "--ttl", "10d")
        self.load(1, self.old)
        self.load(2, self.old + HOUR - 1)
        error = self.old + HOUR // 2 + 10 * DAY - int(time.time())
        for change in (error, -error):
            self.wrong.shift_wall_clock(change)
            self.assertIn(b" 1 event", self.node.output("backup", f"{self.root}/backup", "--once"))

    def test_a_view_does_not_use_an_hour_that_a_wrong_clock_has_ended(self):
        hour = int(time.time()) // HOUR * HOUR
        self.wrong.shift_wall_clock(2 * HOUR)
        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
        self.load(1, hour)
        self.node.output("view", "create", "sums", "SELECT date_trunc('hour', time) AS t, "
                                                   "sum(n) AS total FROM events GROUP BY 1")
        with self.node.client() as client:
            self.wait_until(lambda: client.get("/v1/seconds", bucket="sums", from_=hour,
                                               to=hour + 1).json()["seconds"], "a stored hour")
        self.wrong.shift_wall_clock(-2 * HOUR)
        self.load(2, hour)
        self.assertEqual(self.node.output("sql", "--as", "csv", "SELECT total FROM sums").split(),
                         [b"total", b"3"])

    def test_an_export_follows_a_deletion_in_a_window_that_a_wrong_clock_has_ended(self):
        hour, lake = int(time.time()) // HOUR * HOUR, pathlib.Path(self.root, "lake")
        self.wrong.shift_wall_clock(2 * HOUR)
        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
        self.load(1, hour)
        self.spawn(support.CLI, "--endpoint", self.node.grpc, "export", str(lake),
                   "--from", str(hour), "--every", "1h")
        (file,) = self.wait_until(lambda: list(lake.rglob("events-*.zst")), "the hour has a file")
        self.wrong.shift_wall_clock(-2 * HOUR)
        self.node.output("delete", "--from", hour, "--to", hour + 1, "--yes")
        self.wait_until(lambda: not file.exists(), "the file is removed")

    def test_a_start_far_ahead_neither_repeats_nor_skips_a_groups_events(self):
        def consume():
            lines = self.node.output("consume", "billing", "--for", 1).splitlines()
            got.extend(json.loads(line)["n"] for line in lines)
            return got

        def records():
            with self.node.client() as client:
                page = client.get("/v1/seconds", bucket="groups", from_=1, to="now", chunks=1)
            return str([second["keys"] for second in page.json()["seconds"]])

        self.node, got = self.start(config=CONFIG), []
        self.load(1, self.old)
        for group in ("billing", "doomed"):
            self.node.output("group", "create", group, "--from", self.old)
        self.wait_until(lambda: 1 in consume() and "doomed" in records(), records)
        self.load(2, self.old + HOUR)
        self.wait_until(lambda: records().count(":window:billing:") == 2, records)
        self.node.output("group", "remove", "doomed")
        self.stop(self.node)
        self.wrong.shift_wall_clock(30 * DAY)
        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
        self.wait_until(lambda: "doomed" not in records(), "the daily cleanup has run")
        consume()
        self.wrong.shift_wall_clock(-30 * DAY)
        self.load(3, self.old + 1)
        self.wait_until(lambda: {2, 3} <= set(consume()), lambda: got)
        self.assertEqual(sorted(got), [1, 2, 3])

    def test_a_jump_makes_a_group_skip_no_batch_after_a_shortened_ttl(self):
        """The first batch is with its consumer during the jump, and the second one waits."""
        def state():
            return json.loads(self.node.output("--format", "json", "group", "show", "billing"))

        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
        for ttl in ("forever", "2d"):
            self.node.output("bucket", "set", "events", "--ttl", ttl, "--yes")
        for number in (1, 2):
            self.load(number, self.old + number * HOUR)
        self.node.output("group", "create", "billing", "--from", self.old)
        self.wait_until(lambda: state()["open_batches"] == 2, state)
        taken, jumped = (pathlib.Path(self.root, name) for name in ("taken", "jumped"))
        consumer = self.spawn(support.CLI, "--endpoint", self.node.grpc, "consume", "billing",
                              "--exec", f"touch {taken}; until [ -e {jumped} ]; do sleep 0.1; done")
        self.wait_until(taken.exists, "the consumer has a batch")
        self.wrong.shift_wall_clock(40 * DAY)
        self.wait_until(lambda: not self.node.output("read", "--from", 0), "the clock has jumped")
        jumped.touch()
        self.wait_until(lambda: not any(one["batches"] for one in state()["members"]), state)
        self.assertEqual(self.node.output("consume", "billing", "--for", 1), b"")
        self.assertEqual(state()["open_batches"], 2)
        consumer.terminate()
        consumer.wait()
        self.wrong.shift_wall_clock(-40 * DAY)
        got = []
        self.wait_until(lambda: got.extend(self.node.output(
            "consume", "billing", "--for", 1).splitlines()) or len(got) >= 2, lambda: got)
        self.assertEqual([json.loads(line)["n"] for line in got], [1, 2])

    def test_seals_and_alerts_return_from_the_future(self):
        def evaluated_at():
            shown = json.loads(self.node.output("alert", "show", "any", "--format", "json"))
            return shown.get("status", {}).get("evaluated_at", 0)

        with self.wrong.in_use():
            self.node = self.start(config=CONFIG)
            running = self.start_collector("spool")
        self.node.output("alert", "create", "any", "--every", "2s",
                         "SELECT type FROM events WHERE time > '-5m' GROUP BY 1")
        self.wait_until(evaluated_at, "the alert runs")
        self.wrong.shift_wall_clock(2 * HOUR)
        running.post({"type": "A"})
        self.wait_until(lambda: min(self.complete_to(), evaluated_at()) > time.time() + HOUR,
                        "both marks are in the future")
        self.wrong.shift_wall_clock(-2 * HOUR)
        now = time.time()
        self.wait_until(lambda: now < self.complete_to() < now + HOUR, self.complete_to)
        self.wait_until(lambda: now + 2 < evaluated_at() < now + HOUR, evaluated_at)
        running.kill()
        self.stop(self.node)
        self.node = self.start(config=CONFIG)
        self.assertLess(self.complete_to(), now + HOUR)


if __name__ == "__main__":
    support.main()
