"""An event type in FROM is a table: it has its own fields, and its name holds over all time."""

import json
import time

from harness import releases, support

RECENT = "time > '-1h'"


class TypeTablesTest(support.NodeTest):
    def setUp(self):
        """Ten users have signed up, and four of them have bought. The last minutes are quiet."""
        super().setUp()
        self.node = self.start()
        first = int(time.time()) - 600
        events = [{"timestamp": first + n, "type": "SignUp", "user_id": f"u{n}"} for n in range(10)]
        events += [{"timestamp": first + 20 + n, "type": "purchase", "buyer": f"u{n}"}
                   for n in range(4)]
        self.first = first
        self.load(events)

    def load(self, events):
        self.node.output("load", "-", stdin="\n".join(map(json.dumps, events)).encode())

    def ask(self, sql):
        with self.node.client() as client:
            return client.request("POST", "/v1/query", json.dumps({"sql": sql})).json()

    def assert_counts(self, sql, count):
        answer = self.ask(sql)
        self.assertEqual((answer.get("rows"), answer.get("warnings")), ([[count]], []), answer)

    def test_a_type_has_its_own_fields(self):
        bought = f"(SELECT 1 FROM purchase WHERE {RECENT} AND buyer = user_id)"
        for table in ("signup", "(SELECT * FROM signup) s"):
            self.assert_counts(f"SELECT count(*) FROM {table} WHERE NOT EXISTS {bought}", 6)
            self.assert_counts(f"SELECT count(*) FROM {table} JOIN purchase ON buyer = user_id", 4)
        self.assert_counts(f"SELECT count(*) FROM events WHERE EXISTS {bought}", 4)
        # The bucket has the fields of all types, so both names are those of the subquery.
        self.assert_counts("SELECT count(*) FROM signup WHERE EXISTS "
                           "(SELECT 1 FROM events WHERE buyer = user_id)", 0)
        self.assertIn("write signup.time or purchase.time",
                      self.ask("SELECT time FROM signup, purchase")["detail"])
        self.assertEqual(
            self.ask(f"SELECT count(DISTINCT user_id) FROM purchase WHERE {RECENT}")["warnings"],
            ["no event in the range has the field user_id; it belongs to another type: SignUp"])

    def test_a_misspelt_type_is_named(self):
        count = f"SELECT count(*) FROM events WHERE {RECENT} AND "
        warning = "bucket events has no events of type 'purchse'; did you mean 'purchase'?"
        for sql in (count + "type = 'purchse'", count + "type IN ('SignUp', 'purchse')",
                    "SELECT count(*) FROM signup, events e WHERE e.type = 'purchse'"):
            self.assertEqual(self.ask(sql)["warnings"], [warning], sql)
        self.assertIn("did you mean the type purchase?",
                      self.ask(f"SELECT count(*) FROM purchse WHERE {RECENT}")["detail"])
        for absent in ("crash", "SignIn", "purchase2"):
            self.assert_counts(count + f"type = '{absent}'", 0)
        for both in ("type IN ('SignUp', 'Sign_Up')", "(type = 'Sign_Up' OR type = 'SignUp')"):
            self.assert_counts(count + both, 10)
        self.load([{"timestamp": self.first - 7200, "type": "purchse"}])
        self.assert_counts(count + "type = 'purchse'", 0)

    def test_a_quiet_type_is_found_in_queries_views_and_alerts(self):
        quiet = "SELECT count(*) AS n FROM signup WHERE time > '-1m'"
        self.assert_counts(quiet, 0)
        self.assert_counts(f"SELECT ({quiet})", 0)
        self.assertIn("no view or event type", self.ask(quiet.replace("signup", "sign"))["detail"])

        hours = "SELECT date_trunc('hour', time) AS t, count(*) AS n FROM {} GROUP BY t"
        for options in ((), ("--replace",)):
            self.node.output("view", "create", "hours", hours.format("signup"), *options)
            self.assert_counts("SELECT sum(n) FROM hours WHERE t > '-1d'", 10)
        for sql in (hours.format("sign"), "WITH s AS (TABLE signup) " + hours.format("s")):
            refused = self.node.cli("view", "create", "other", sql)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(b"write FROM events WHERE type = '", refused.stderr)

        self.node.output("alert", "create", "quiet", f"{quiet} HAVING count(*) = 0",
                         "--every", "2s", "--delay", "0")
        self.wait_until(lambda: b"firing" in self.node.output("alert", "list"), "the alert fires")
        refused = self.node.cli("alert", "create", "other", quiet.replace("signup", "sign"))
        self.assertIn(b"no bucket or view 'sign'", self.assert_done(refused, 2).stderr)

    def test_newer_events_do_not_change_what_a_field_means(self):
        self.load([{"timestamp": self.first, "type": "visit", "user_id": f"u{n}", "by": f"u{n}"}
                   for n in range(3)])
        for anonymous in (1_100, 100_000):  # more than a sample, and than a lookup table
            self.load([{"timestamp": self.first + 60, "type": "visit", "by": "u9"}] * anonymous)
            visits = f"FROM visit v WHERE {RECENT}"
            for condition in (f"user_id IN (SELECT user_id {visits})",
                              f"EXISTS (SELECT {visits} AND user_id = s.user_id)"):
                self.assert_counts(f"SELECT count(*) FROM signup s WHERE {condition}", 3)
            self.assert_counts(
                f"SELECT DISTINCT (SELECT count(*) {visits} AND v.by = user_id) FROM signup", 3)
            self.assert_counts("SELECT count(buyer) FROM purchase JOIN visit v ON v.by = buyer "
                               f"WHERE v.{RECENT}", 3)

    def test_a_type_wins_over_a_system_bucket(self):
        self.load([{"timestamp": self.first, "type": "jobs"}] * 5)
        self.node.output("delete", "--from", "-1h", "--to", "-1m", "--where", "buyer = 'u0'",
                         "--yes")
        count = "SELECT count(*) FROM {} WHERE epoch BETWEEN 1 AND %d" % self.first
        self.assert_counts(count.format("jobs"), 5)
        self.assert_counts(f"SELECT ({count.format('jobs')})", 5)
        self.assertEqual(self.ask(count.format("bucket.jobs") + " AND type = 'jobs'")["rows"],
                         [[0]])
        self.node.output("view", "create", "hours", "SELECT date_trunc('hour', time) AS t, "
                         "count(*) AS n FROM jobs GROUP BY t")
        self.assert_counts("SELECT sum(n) FROM hours WHERE t > '-1d'", 5)
        (warning,) = self.ask(count.format("views"))["warnings"]
        self.assertIn("views is a system bucket", warning)

    def test_a_bucket_or_a_view_hides_a_type_with_a_warning(self):
        self.node.output("bucket", "create", "signup")
        count = f"SELECT count(*) FROM signup WHERE {RECENT}"
        warning = ("the bucket signup hides an event type of that name: write FROM bucket.signup "
                   "for the bucket, or FROM events WHERE type IN ('SignUp') for the type")
        for sql in (count, f"SELECT ({count})"):
            answer = self.ask(sql)
            self.assertEqual((answer["rows"], answer["warnings"]), ([[0]], [warning]))
            self.assert_counts(sql.replace("signup", "bucket.signup"), 0)
        self.assertNotIn(b"hides", self.node.cli("--bucket", "signup", "types").stderr)
        hours = "SELECT date_trunc('hour', time) AS t, count(*) AS n FROM signup GROUP BY t"
        for command in (("view", "create", "purchase", hours), ("alert", "create", "a", count)):
            self.assertIn(warning, self.assert_done(self.node.cli(*command)).stderr.decode())
        (warning,) = self.ask("SELECT * FROM purchase WHERE t > '-1d'")["warnings"]
        self.assertIn("the view purchase hides an event type", warning)

    def test_a_type_does_not_replace_a_removed_view_in_silence(self):
        self.node.output("view", "create", "signup", "SELECT date_trunc('minute', time) AS time, "
                         "count(*) AS n FROM events GROUP BY 1")
        count = f"SELECT count(*) FROM bucket.signup WHERE {RECENT}"
        self.node.output("alert", "create", "rows", count.replace("bucket.", ""))
        self.node.output("view", "remove", "signup", "--yes")
        self.assertIn(b"no bucket or view 'signup'", self.node.cli("alert", "test", "rows").stderr)
        self.assertEqual(self.ask(count)["warnings"],
                         ["no bucket or view 'signup': the event type of that name is read"])

    def test_an_alert_outlives_the_events_of_its_type(self):
        create = ("alert", "create", "quiet", "--every", "2s", "--delay", "0",
                  f"SELECT count(*) AS n FROM signup WHERE {RECENT} HAVING count(*) = 0")
        self.node.output(*create)
        self.stop(self.node)
        later = self.first + 20 * 86400
        self.live_at(later)
        self.node = self.start(self.node.directory)
        self.assertIn("no view or event type", self.ask("TABLE signup")["detail"])

        def await_state(state):
            def status():
                shown = self.node.output("--format", "json", "alert", "show", "quiet")
                return json.loads(shown)["status"]
            self.wait_until(lambda: status()["state"] == state, status)
            self.assertFalse(status().get("warnings"))
        await_state("firing")
        self.node.output(*create, "--replace")
        self.node.output("bucket", "create", "signup")
        self.load([{"timestamp": later - 60, "type": "SignUp"}])
        await_state("ok")

    def test_an_alert_of_a_release_outlives_the_events_of_its_type(self):
        self.live_at(releases.made("9ef094c5") + 86400)
        self.node = self.start(releases.unpack("9ef094c5", "merged", self.root) + "/node")
        self.node.output("bucket", "set", "events", "--ttl", "1h", "--yes")
        self.node.output("bucket", "create", "app")
        done = self.assert_done(self.node.cli("alert", "test", "errors"))
        self.assertIn(b"read as an event type without events", done.stdout + done.stderr)


if __name__ == "__main__":
    support.main()
