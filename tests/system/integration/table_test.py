"""`export --table`, as engines read it through the printed view."""

import glob
import json
import pathlib
import subprocess
import time
import unittest

from harness import backups, engines, peers, support

DAY = 86400
FIRST = (int(time.time()) // DAY - 4) * DAY
QUERIES = [
    "SELECT type, count(*), sum(n), sum(ms), min(epoch), count(DISTINCT visitor) FROM events "
    "GROUP BY 1 ORDER BY 1",
    "SELECT geo.country, geo_country, count(*) FROM events WHERE paid GROUP BY 1, 2 ORDER BY 1",
    "SELECT n FROM events WHERE visitor = 'u7' ORDER BY time DESC LIMIT 3"]
ADDED = ("late.i:integer", "late.d:double", "late.b:boolean", "late.s:string")
FOLDER = """
import sys, {0}
print(len({0}.{1}(sys.argv[1])))
"""


def event(n, second):
    return {"timestamp": second, "type": "API" if n % 4 == 0 else "WEB", "n": n, "ms": n / 4,
            "visitor": f"u{n % 300}", "paid": n % 3 == 0, "geo": {"country": "dé"[n % 2]},
            "seen": "2026-01-01T00:00:00Z", "tags": [1], "date": "x", "it's": 1}


@unittest.skipUnless(peers.DUCKDB and peers.conda_python("pyarrow"),
                     "no DuckDB or pyarrow: tests/system/install_peers")
class TableTest(backups.BackupTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.lake = self.directory_destination("lake")

    def add(self, events):
        self.load(self.node, list(map(json.dumps, events)))

    def export(self, *options, code=0):
        return self.run_on(self.node, self.lake, "export", "--table", "--every", "1h", "--from",
                           FIRST, "--to", FIRST + 3 * DAY, *options, code=code)

    def view(self, engine):
        return self.run_on(None, self.lake, "export", "--schema-for", engine)

    def assert_engines_answer(self, queries, wanted):
        self.assertEqual(engines.duckdb(self.view("duckdb"), queries), wanted)
        if support.LONG:
            self.assertEqual(engines.clickhouse(self.view("clickhouse"), queries), wanted)

    def test_engines_answer_as_the_cluster_with_late_events_and_a_changed_type(self):
        self.assertIn("no events to take columns from", self.export(code=1))
        self.add(event(n, FIRST + n % 3 * DAY + n) for n in range(3000))
        self.assertIn("columns geo.country:string ms:double n:integer paid:boolean seen:timestamp "
                      "timestamp:integer visitor:string\n", self.export())
        self.add({**event(n, FIRST + n), "ms": "slow"} for n in range(3001, 3011))
        self.assertIn("10 values of another type", self.export())
        self.assert_engines_answer(QUERIES, [
            json.loads(self.node.output("sql", "--as", "json", "--all", sql)) for sql in QUERIES])

        readers = [("pyarrow", "pyarrow.parquet", "read_table")]
        for package, *call in readers + [("polars", "polars", "read_parquet")] * support.LONG:
            rows = subprocess.check_output([peers.conda_python(package), "-c",
                                            FOLDER.format(*call), self.lake.text + "/events"])
            self.assertEqual(rows, b"3010\n")

        day = time.strftime("%F", time.gmtime(FIRST + DAY))
        others = [name for name in self.lake.names("events/") if day not in name]
        self.assertEqual(len(others), 3)
        for name in others:
            self.lake.write(name, b"an engine that opens this file fails")
        one_day = f"SELECT count(n) FROM events WHERE date = '{day}'"
        self.assert_engines_answer([one_day], [[[1000]]])

    def test_an_added_column_has_the_same_values_in_older_and_newer_files(self):
        values = [7, 2.0, 1.5, "8", True, None, 2 ** 53 + 1]
        self.add({**event(n, FIRST + day * DAY + n),
                  "late": {**dict.fromkeys("idb", value), "s": 'é"'}}
                 for day in (0, 3) for n, value in enumerate(values))
        self.export("--column", "n:integer")
        self.assertIn("cannot change", self.export("--column", "n:string", code=1))
        self.assertIn("as a string", self.export("--column", "seen:timestamp", code=1))
        said = self.export(*(f"--column={one}" for one in ADDED))
        self.assertIn("added the columns late.i", said)
        query = ["SELECT late.i, late.d, late.b, late.s FROM events ORDER BY time"]
        rows = [[*row, 'é"'] for row in (
            (7, 7, None), (2, 2, None), (None, 1.5, None), (None, None, None), (None, None, True),
            (None, None, None), (2 ** 53 + 1, 2 ** 53, None))]
        self.assertEqual(engines.duckdb(self.view("duckdb"), query), [rows])

        # As if the columns had been added days ago.
        path = pathlib.Path(self.lake.text, "_events/columns-2.json")
        version = json.loads(path.read_text())
        for column in version["columns"][1:]:
            self.assertGreater(column["since"], time.time())
            column["since"] = FIRST + 3 * DAY
        path.write_text(json.dumps(version))
        self.run_on(self.node, self.lake, "export", "--table", "--every", "1h", "--from", FIRST,
                    "--to", "now")
        newest = max(glob.glob(self.lake.text + "/events/*/*/*"))
        self.assertEqual(peers.ask_duckdb(f"SELECT count(late_i) FROM '{newest}'"), "3\n")
        self.assert_engines_answer([query[0].replace("late.i", "late.i % 1000")], [
            [[row[0] and row[0] % 1000, *row[1:]] for row in rows] * 2])

    def test_an_integer_column_becomes_a_double_for_all_days(self):
        def add(second, price):
            self.add([{"timestamp": second, "type": "WEB", "price": price}])

        add(FIRST, 10)
        self.assertIn("price:integer", self.export())
        add(FIRST + 1, 9.5)
        self.assertIn("--column 'price:double'", self.export())
        self.assertIn("the column price:double from", self.export("--column", "price:double"))
        add(FIRST + 2, 0.25)
        self.assertNotIn("warning", self.export("--column", "price:integer"))
        self.assert_engines_answer(["SELECT sum(price) FROM events"], [[[19.75]]])

        # As if the column had been widened days ago.
        path = pathlib.Path(self.lake.text, "_events/columns-2.json")
        version = json.loads(path.read_text())
        version["columns"][0]["since"] = FIRST + DAY
        path.write_text(json.dumps(version))
        add(FIRST + DAY, 0.125)
        self.export()
        prices = [peers.ask_duckdb(f"SELECT price FROM '{name}'").strip()
                  for name in sorted(glob.glob(self.lake.text + "/events/*/*/*"))]
        self.assertEqual((prices[0], prices[-1]), ("10", "0.125"))
        self.assert_engines_answer(["SELECT sum(price) FROM events"], [[[19.875]]])

    def test_a_proposal_looks_at_the_whole_exported_range_and_no_further(self):
        self.add([{"timestamp": FIRST, "type": "WEB", "cart": {"Price": 9.5}}])
        self.add({"timestamp": FIRST + 1, "type": "WEB", "cart": {"Price": n}} for n in range(1100))
        self.add({"timestamp": FIRST + 3 * DAY, "type": "WEB", "later": n} for n in range(1100))
        self.assertEqual(self.export("--propose-columns"),
                         "--column 'cart.\"Price\":double'\n--column 'timestamp:integer'\n")
        self.assertIn('columns cart."Price":double timestamp:integer\n', self.export())

    def test_a_proposal_has_the_fields_that_the_newest_events_lack(self):
        self.add({"timestamp": FIRST, "type": "WEB", "error": "x", "n": "x"} for _ in range(50))
        self.add({"timestamp": FIRST + 1, "type": "WEB", "n": n} for n in range(1100))
        self.assertEqual(self.export("--propose-columns").split()[1::2],
                         ["'error:string'", "'n:integer'", "'timestamp:integer'"])

    def test_fields_that_an_engine_would_confuse_get_no_column(self):
        self.add([{"timestamp": FIRST, "type": "WEB", "userId": 1, "userid": 2, "err": "x",
                   "geo": {"country": "de"}, "geo_country": "flat", "n": 1},
                  {"timestamp": FIRST, "type": "WEB", "err": {"code": 5}}])
        said = self.export()
        self.assertIn("columns err.code:integer n:integer timestamp:integer\n", said)
        for field in ("userId", "userid", "geo.country", "geo_country"):
            self.assertRegex(said, "get no column.*" + field)

    def test_mistakes_are_refused(self):
        self.add([event(1, FIRST)])
        for options in (("--packing", "gzip"), ("--with-key",), ("--column", "Hour:integer"),
                        ("--column", "a'b:string")):
            self.export(*options, code=2)
        self.run_on(self.node, self.lake, "export", "--table", "--every", "7m", code=2)
        self.run_on(None, self.lake, "export", "--schema-for", "duckdb", code=1)
        self.assertIn("--column 'n:integer'\n", self.export("--propose-columns"))
        self.assertEqual(self.lake.names(), [])
        self.export()
        self.lake.remove("_events/columns-1.json")
        self.assertIn("lacks _events/columns-1.json", self.export(code=1))


if __name__ == "__main__":
    support.main()
