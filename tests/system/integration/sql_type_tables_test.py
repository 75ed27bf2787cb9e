"""An event type in FROM is a table: it has its own fields, and its name holds over all time."""

import json
import time

from harness import support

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


if __name__ == "__main__":
    support.main()
