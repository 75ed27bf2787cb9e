"""Tables have a column for each field of the range, and never round a value."""

import contextlib
import datetime
import decimal
import http.client
import json
import math
import time

import psycopg

from harness import postgres, support

QUERIES = 1000 if support.LONG else 150


class ColumnsTest(postgres.PostgresTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.now = int(time.time()) - 5
        self.notices = []

    def load(self, events, ago=0):
        lines = (json.dumps({"timestamp": self.now - ago, "type": "web", **one}) for one in events)
        self.assert_done(self.node.cli("load", "-", stdin="\n".join(lines).encode() + b"\n"))

    def open(self):
        self.database = self.serve(self.node)
        self.database.add_notice_handler(lambda one: self.notices.append(one.message_primary))

    def rows(self, sql):
        self.notices.clear()
        return self.database.execute(sql, prepare=False).fetchall()

    def refresh(self):
        return {name for name, in self.rows("SELECT carillon_refresh()")}

    def test_later_fractions_are_not_rounded(self):
        large = 2**62 + 1
        self.load([{"price": 10, "discount": 0, "day": "2024-01-01", "n": 7, "id": large}])
        self.assert_done(self.node.cli(
            "view", "create", "sales",
            "SELECT date_trunc('hour', time) AS t, sum(discount) AS off FROM events GROUP BY 1"))
        self.open()
        owner = self.connect("postgres")
        owner.execute("CREATE VIEW discounts AS SELECT discount FROM web")
        # It also keeps the periodic refresh from widening the columns too early.
        owner.execute("CREATE VIEW early AS SELECT price, day FROM web")
        self.load([{"price": 9.49, "discount": 0.25, "day": "2024-01-01 10:30", "n": 3.0}] * 100)
        self.load([{"discount": 0.5}], ago=1)
        sums = "SELECT round(sum(price), 2), sum(discount), sum(n / 2) FROM web"
        self.assertEqual(self.rows(sums), [(959, 25.5, 103)])
        self.assertEqual(self.rows("SELECT count(*) FROM discounts WHERE discount > 0"), [(101,)])
        self.assertEqual(self.rows("SELECT id, sum(id / 1), max(id + 2) FROM web "
                                   f"WHERE id = {large} AND id <> {large - 1} GROUP BY 1"),
                         [(large, large, large + 2)])
        for sql in ("SELECT price FROM web", "SELECT min(price) FROM web", "SELECT day FROM web",
                    "SELECT DISTINCT price FROM web", "SELECT off FROM sales"):
            with self.assertRaisesRegex(psycopg.DataError, "does not fit.*refresh", msg=sql):
                self.rows(sql)

        owner.execute("DROP VIEW early")
        self.refresh()
        self.assertEqual(self.refresh(), set())
        self.assertEqual(self.rows(sums), [(959, 25.5, 103)])
        self.assertIn("Foreign Scan", self.rows("EXPLAIN " + sums)[0][0])
        self.assertEqual(self.rows("SELECT min(price), max(discount_double), max(day) FROM web"),
                         [(decimal.Decimal("9.49"), 0.5, datetime.datetime(2024, 1, 1, 10, 30))])
        self.assertIn(0.5, [off % 1 for off, in self.rows("SELECT off FROM sales")])
        self.assertEqual(self.rows("SELECT sum(discount) FROM discounts"), [(25.5,)])

    def test_the_type_with_the_most_events_gets_the_name(self):
        self.load([{"n": 1}] * 5 + [{"type": "WEB", "n": 2}, {"type": "web_2", "n": 3}])
        self.open()
        sums = "SELECT (SELECT sum(n) FROM web), (SELECT n FROM web_2), (SELECT min(n) FROM web_3)"
        self.assertEqual(self.rows(sums), [(5, 3, 2)])
        self.load([{"type": "WEB", "n": 2}] * 10)
        self.refresh()
        self.assertEqual(self.rows(sums), [(5, 3, 2)], "a table keeps its type")

    def test_the_field_of_an_incident_gets_a_column(self):
        self.load([{"ms": 1, "error": "timeout"}] * 500 + [{"ms": "n/a", "once": True}], ago=600)
        self.load([{"ms": 1}] * 5000)
        self.open()
        self.assertEqual(self.rows("SELECT sum(ms), count(ms_text), count(error), count(once) "
                                   "FROM web"), [(5500, 5501, 500, 1)])
        self.database.execute("SET carillon.strict = on")
        with self.assertRaisesRegex(psycopg.DataError, "ms.*strict"):
            self.rows("SELECT sum(ms) FROM web")

    def test_a_full_table_does_not_stop_the_others(self):
        self.load({"items": {f"sku{number}": 1}} for number in range(1700))
        self.open()
        self.load([{"error": "late"}, {"type": "zoo", "animal": "gnu"},
                   {"type": "wide", **{f"field{number}": 1 for number in range(1700)}}])
        self.refresh()
        self.assertIn("table wide is full", str(self.notices))
        self.assertEqual(self.rows("SELECT max(error), max(animal) FROM web, zoo"),
                         [("late", "gnu")])
        self.assertEqual(len(self.rows("SELECT * FROM wide")[0]), 1600)

    def test_groups_below_a_second_are_computed_by_the_nodes(self):
        self.load({"timestamp": self.now * 1000 + ms} for ms in range(0, 2000, 10))
        self.open()
        for key in ("0.1)*0.1", "0.020)*0.020", "1.5)*1.5", "0.1)"):
            sql = f"SELECT floor(extract(epoch from time)/{key}, count(*) FROM web GROUP BY 1"
            self.database.execute("SET carillon.push_down = off")
            expected = self.rows(sql)
            self.database.execute("RESET carillon.push_down")
            self.assertIn("Foreign Scan", self.rows("EXPLAIN " + sql)[0][0])
            self.assertCountEqual(self.rows(sql), expected)

    def compare(self, sql):
        """Returns whether PostgreSQL gives an unmarked result, which must be that of the node."""
        try:
            rows = self.rows(sql)
        except psycopg.DataError:
            return False
        if self.notices:
            return False
        body = json.dumps({"sql": sql.replace("FROM web", "FROM events"), "all": True}).encode()
        with contextlib.closing(http.client.HTTPConnection(self.node.http)) as node:
            node.request("POST", "/v1/query", body, {"Content-Type": "application/json"})
            (expected,) = json.load(node.getresponse())["rows"]
        for got, wanted in zip(rows[0], expected):
            is_number = isinstance(wanted, (int, float)) and got is not None
            self.assertTrue(math.isclose(got, wanted, rel_tol=1e-9, abs_tol=1e-9) if is_number
                            else got == wanted, (sql, rows, expected))
        return True

    def test_aggregates_of_changing_fields_equal_the_nodes_or_are_marked(self):
        later = [[3, -4, 2**40], [0.25, -9.49, 2.5], [2.0, 1e3], [2**64 - 1], ["n/a", ""],
                 [[1], {"a": 1}], [None], [True, False], ["12", "007", "1.5"]]
        fields = {f"f{kind}_{index}": (first, values) for kind, first in enumerate((10, 1.5))
                  for index, values in enumerate(later)}
        self.load([{"n": 0, **{name: first for name, (first, _) in fields.items()}}])
        self.open()
        pick = self.random.choice
        self.load({"n": n, **{name: pick([first, *values])
                              for name, (first, values) in fields.items()}} for n in range(1, 30))
        answered = 0
        for number in range(QUERIES):
            if number == QUERIES // 2:
                self.refresh()
            self.database.execute(f"SET carillon.push_down = {pick(['on', 'on', 'off'])}")
            field, other = pick(list(fields)), pick(list(fields))
            # By default, a column of numbers converts booleans, and strings of digits.
            converts = any(fields[one][1] in later[-2:] for one in (field, other))
            self.database.execute(f"SET carillon.strict = {converts or pick([True, False])}")
            value = pick([field, field, f"{field} * 3", f"{field} + n", f"coalesce({field}, 0)"])
            where = pick(["true", f"n < {pick(range(30))}", f"{other} > 0", f"{other} IN (0, 2, 3)",
                          f"{field} IS NOT NULL"])
            function = pick(["sum", "avg", "min", "max", "count"])
            answered += self.compare(f"SELECT {function}({value}), count(*) FROM web WHERE {where}")
        self.assertGreater(answered, QUERIES // 5)


if __name__ == "__main__":
    support.main()
