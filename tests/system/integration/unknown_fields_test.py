"""Warnings of a field that no event has, and of a range that begins before the ttl."""

import json
import os
import time

from harness import support

HOUR = 3600
FROM = "FROM events WHERE time > '-1d'"
UNKNOWN = "no event in the range has the field "
TYPO = UNKNOWN + "stauts; did you mean status?"
EXPIRED = "the range begins before the ttl of events, which keeps only the last 8d"
OLDER = ("; for older events, query a table (carillon export --table) or a backup "
         "(carillon sql --backup)")


class UnknownFieldsTest(support.NodeTest):
    def fill(self, node, seconds=20):
        """Only the last event, of another type, has the field `job`."""
        self.node = node
        self.first = int(time.time()) // HOUR * HOUR - 3 * HOUR
        self.load([{"timestamp": self.first + n % seconds, "type": "WEB", "status": 200 + n,
                    "error": None, "id": self.random.randbytes(32).hex()} for n in range(1000)] +
                  [{"timestamp": self.first + seconds, "type": "CRON", "job": "backup"}])

    def load(self, events):
        lines = "\n".join(map(json.dumps, events))
        self.assert_done(self.node.cli("load", "-", stdin=lines.encode()))

    def post(self, path, **body):
        with self.node.client() as client:
            answer = client.request("POST", path, json.dumps(body))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def warnings(self, sql, **options):
        return self.post("/v1/query", sql=sql, **options)["warnings"]

    def stderr(self, *arguments):
        return self.assert_done(self.node.cli(*arguments)).stderr.decode()

    def header(self, **parameters):
        with self.node.client() as client:
            return client.get("/v1/events", **parameters).headers.get("X-Carillon-Warning")

    def check_queries(self):
        for sql in (f"SELECT count(*) {FROM} AND NAME IS NULL",
                    f"SELECT count(NAME) {FROM} AND type = 'WEB'",
                    f"SELECT NAME {FROM} AND status < 0",
                    f"SELECT NAME {FROM} LIMIT 1",
                    f"SELECT NAME {FROM} ORDER BY time DESC LIMIT 1",
                    f"WITH w AS (SELECT * {FROM}) SELECT count(NAME) FROM w",
                    f"SELECT max(n) FROM (SELECT NAME, count(*) AS n {FROM} GROUP BY 1) s",
                    f"SELECT count(NAME) {FROM} UNION SELECT (SELECT count(NAME) {FROM})"):
            # The repetition finds cached results.
            for name in ("stauts", "stauts", "status", "job", "error"):
                self.assertEqual(self.warnings(sql.replace("NAME", name)),
                                 [TYPO] if name == "stauts" else [], (sql, name))
        self.assertEqual(self.warnings("SELECT stauts FROM events WHERE time > '-1h'"), [])
        for name, wanted in (("stauts", [TYPO]), ("status", []), ("error", []),
                             ("job", [UNKNOWN + "job; it belongs to another type: CRON"])):
            for sql in (f"SELECT count({name}) FROM web WHERE time > '-1d'",
                        f"SELECT {name} FROM web WHERE time > '-1d' ORDER BY time DESC LIMIT 1",
                        f"SELECT (SELECT count({name}) FROM (TABLE web) w WHERE time > '-1d')"):
                self.assertEqual(self.warnings(sql), wanted, sql)

    def test_queries_of_a_cluster(self):
        self.fill(self.start_ring(3, support.SMALL_SEGMENTS + "columns_percent = 0\n")[0])
        self.check_queries()

    def test_queries_of_columns_and_views(self):
        self.fill(self.start())
        select = "SELECT date_trunc('hour', time) AS t, count({}) AS n FROM events GROUP BY t"
        self.assertIn(TYPO, self.stderr("view", "create", "bad", select.format("stauts")))
        self.assertEqual(self.stderr("view", "create", "good", select.format("job")), "")
        path = f"{self.directory}/columns/events-{self.first // HOUR}.columns"
        self.wait_until(lambda: os.path.exists(path), "the hour has columns", 120)
        self.check_queries()
        for view, wanted in (("bad", [TYPO]), ("good", [])):
            with self.node.client() as client:
                self.wait_until(
                    lambda: client.get(f"/v1/views/{view}", status=1).json()["kept"]["hours"],
                    "the hour is stored")
            self.assertEqual(self.warnings(f"SELECT n FROM {view} WHERE t > '-30d'"), wanted)
        self.assertEqual(self.warnings("SELECT t FROM bad WHERE t > '-30d'"), [])

    def test_a_range_that_is_larger_than_the_sample(self):
        self.fill(self.start(config=support.SMALL_SEGMENTS + "columns_percent = 0\n"), seconds=400)
        self.assertEqual(self.warnings(f"SELECT count(stauts) {FROM}"), [TYPO])
        self.assertEqual(self.warnings(f"SELECT count(job) {FROM} AND type = 'WEB'"), [])
        self.assertEqual(self.warnings(f"SELECT status {FROM} ORDER BY time DESC LIMIT 1"), [])
        self.assertEqual(self.warnings(f"SELECT count(x) {FROM} AND type = 'WEB'"),
                         [UNKNOWN + "x; events of other types or origins may have it"])

    def test_reads_and_deletions(self):
        self.fill(self.start())
        for where, wanted in (("stauts = 1", [TYPO]), ("job = 'x' AND type = 'WEB'", [])):
            for command in (["read"], ["read", "--newest", 1], ["delete", "--to", "now", "--yes"]):
                printed = self.stderr(*command, "--from", "-1d", "--where", where).splitlines()
                self.assertEqual([line for line in printed if UNKNOWN in line],
                                 [f"carillon: warning: {one}" for one in wanted], command)
            self.assertEqual([self.header(from_="-1d", where=where)], wanted or [None])
            body = {"from": self.first, "to": "now", "where": where}
            self.assertEqual(self.post("/v1/buckets/events/delete", **body)["warnings"], wanted)
        self.assertEqual(self.stderr("read", "--from", "-1h", "--where", "stauts = 1"), "")
        self.assertEqual(self.stderr("read", "--from", "-1d", "-n1", "--where", "job IS NULL"), "")

    def test_a_range_before_the_ttl(self):
        self.fill(self.start())
        count = "SELECT count(*) FROM events"
        self.assertEqual(self.warnings(f"{count} WHERE time > '-9d'"), [EXPIRED + OLDER])
        self.assertEqual(self.warnings(f"{count} WHERE time > '-8d'"), [])
        self.assertEqual(self.warnings(count, all=True), [])
        self.assertIn(EXPIRED, self.stderr("read", "--from", "-9d"))
        self.assertEqual(self.stderr("read", "--from", "0"), "")
        self.assertEqual(self.header(from_="-9d"), EXPIRED)
        self.node.output("bucket", "set", "events", "--ttl", "10m", "--yes")
        self.assertNotIn("before the ttl", self.stderr("alert", "test", "odd", "--anomalies"))

    def test_an_alert_warns_until_an_event_has_its_field_and_is_no_problem(self):
        def warns():
            return TYPO.encode() in self.node.cli("alert", "show", "errors").stdout

        self.fill(self.start())
        sql = f"SELECT 1 {FROM} AND stauts >= 500"
        self.assertIn(TYPO, self.stderr("alert", "create", "errors", sql, "--every", "2s"))
        self.assertIn(TYPO, self.stderr("alert", "test", "errors"))
        self.wait_until(warns, "the alert warns")
        self.assertIn(b"all is well", self.node.output("ring", "status"))
        self.load([{"timestamp": self.first, "type": "WEB", "stauts": 200}])
        self.wait_until(lambda: not warns(), "the warning ends")

    def test_anomalies_report_only_fields_that_the_user_has_named(self):
        self.node = self.start()
        self.load([{"timestamp": int(time.time()) - 120, "type": "WEB", "status": 200}])
        printed = self.stderr("alert", "test", "odd", "--anomalies", "--by", "stauts")
        self.assertIn(TYPO, printed)
        self.assertEqual(printed.count(UNKNOWN), 1)


if __name__ == "__main__":
    support.main()
