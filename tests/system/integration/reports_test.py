"""Reports over the kept days of a view say what the events say, also when they come from memory."""

import json
import time

from harness import support

HOUR = 3600
DAY = 24 * HOUR
VIEW = ("SELECT date_bin('6 h', time) AS t, customer, count(*) AS n, sum(ms) AS ms, "
        "approx_count_distinct(visitor) AS visitors FROM events GROUP BY 1, 2")


class ReportsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.first = int(time.time()) // DAY * DAY - 4 * DAY

    def cli(self, *arguments, **options):
        return self.assert_done(self.node.cli(*arguments, **options)).stdout.decode()

    def load(self, seconds):
        self.cli("load", "-", stdin="".join(json.dumps({
            "timestamp": second, "type": "WEB", "customer": self.random.randrange(3),
            "ms": self.random.randrange(100), "visitor": self.random.randrange(9)}) + "\n"
            for second in seconds for _ in range(5)).encode())

    def ask(self, sql):
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql, "all": True}))
        self.assertEqual(answer.status, 200, answer)
        return sorted(answer.json()["rows"])

    def kept(self):
        return json.loads(self.cli("--format", "json", "view", "show", "usage"))["kept"]

    def questions(self):
        """Each shares with the one before all but one thing: what is in memory must not fit."""
        def at(seconds):
            return time.strftime("'%Y-%m-%d %H:%M:%S'", time.gmtime(self.first + seconds))

        hours = 51 + time.gmtime().tm_hour % 6  # hours away from the end of a bin
        for bounds in ("true", f"t >= {at(DAY)}", f"t > {at(DAY)}", f"t > {at(DAY + 7 * HOUR)}",
                       f"t <= {at(3 * DAY)}", f"t < {at(3 * DAY)}", f"t = {at(2 * DAY)}",
                       f"t BETWEEN {at(HOUR)} AND {at(3 * DAY + 13 * HOUR)}", f"t > '-{hours}h'",
                       f"t < {at(DAY)} OR customer = 1", "customer = 2"):
            for select in ("customer, sum(n)", "customer, sum(ms)", "customer, max(visitors)",
                           "t, max(visitors)"):
                yield f"SELECT {select} FROM {{}} WHERE {bounds} GROUP BY 1"
            yield f"SELECT * FROM {{}} WHERE {bounds}"
            yield (f"SELECT max(s) FROM (SELECT customer, sum(n) AS s FROM {{}} WHERE {bounds} "
                   "GROUP BY 1) AS sums")

    def check(self):
        for question in self.questions():
            wanted = self.ask(question.format(f"({VIEW}) AS plain"))
            for _ in range(2):
                self.assertEqual(self.ask(question.format("usage")), wanted, question)

    def test_reports_follow_late_and_deleted_events(self):
        self.load(range(self.first, int(time.time()), 2 * HOUR + 7))
        self.cli("view", "create", "usage", VIEW, "--since", self.first)
        self.wait_until(lambda: self.kept()["days"] >= 4, "days are kept")
        self.check()
        self.load([self.first + DAY + 5, self.first + 2 * DAY + 9 * HOUR])
        self.cli("delete", "--from", self.first, "--to", self.first + 3 * HOUR, "--yes")
        self.wait_until(lambda: self.ask("SELECT t, n FROM usage") == self.ask(
            f"SELECT t, n FROM ({VIEW}) AS plain"), "the view has the changes")
        self.check()

    def test_a_view_outlives_its_events_whatever_becomes_of_their_ttl(self):
        self.cli("bucket", "set", "events", "--ttl", "4h", "--yes")
        first = (int(time.time()) - 3 * HOUR) // 2 * 2  # the next second is of its hour
        self.load([first, first])
        self.cli("view", "create", "usage", VIEW, "--since", first - HOUR)
        self.wait_until(lambda: 0 < self.kept()["from"] <= first, "their hour is kept")
        self.stop(self.node)
        self.live_at(first + 5 * HOUR)
        self.node = self.start()
        self.cli("bucket", "set", "events", "--ttl", "8d")
        self.assertEqual(self.ask("SELECT count(*) FROM events"), [[0]])
        self.load([first + 1])  # their hour is looked at
        self.load([first + HOUR])  # and then this one
        self.wait_until(lambda: self.ask("SELECT sum(n) FROM usage") == [[15]], "both hours count")
        self.cli("delete", "--from", 0, "--to", "now", "--yes")
        self.assertEqual(self.ask("SELECT count(*) FROM usage"), [[0]])
        said = self.node.cli("--bucket", "usage", "delete", "--from", 0, "--to", "now", "--where",
                             "customer = 1")
        self.assertIn(b"is a view", said.stderr)

    def test_a_bucket_stays_while_a_view_that_may_read_it_is_unreadable(self):
        self.cli("bucket", "create", "shop")
        self.cli("bucket", "create", "views", "--ttl", "forever")
        self.cli("--bucket", "views", "load", "--time", 0, "-", stdin=b'{"type":"view"}')
        self.assertNotEqual(self.node.cli("bucket", "remove", "shop", "--yes").returncode, 0)
        self.assertIn("shop", self.cli("bucket", "list"))

    def test_groups_that_depend_on_the_present_are_refused(self):
        for view in (VIEW.replace("GROUP BY", "WHERE time + interval '1 day' > now() GROUP BY"),
                     VIEW.replace("sum(ms)", "count(*) FILTER (WHERE time > '-1h')")):
            self.assertIn(b"now()", self.node.cli("view", "create", "usage", view).stderr)

    def test_a_removal_that_was_interrupted_can_be_repeated(self):
        self.cli("bucket", "create", "views", "--ttl", "forever")
        left = {"type": "view", "name": "usage", "sql": VIEW, "since": 0}  # without its bucket
        self.cli("--bucket", "views", "load", "--time", 0, "-", stdin=json.dumps(left).encode())
        self.assertIn("partly removed", self.cli("view", "list"))
        self.assertIn("removed view usage", self.cli("view", "remove", "usage", "--yes"))
        self.cli("view", "create", "usage", VIEW)


if __name__ == "__main__":
    support.main()
