"""Parquet from `export` and `sql`, as pyarrow, DuckDB, and, in the long run, Spark read it."""

import glob
import json
import os
import re
import subprocess
import time
import unittest

from harness import peers, support

COLUMNS = ("n:integer", "id:string", "tuning.ms:double", "paid:boolean", "seen:timestamp")
PARQUET = ("--packing", "parquet", *(word for one in COLUMNS for word in ("--column", one)))
# Each reader computes these of the whole export. The sum of the times is in microseconds.
PYARROW = """
import json, sys, pyarrow.compute as c, pyarrow.dataset as d
t = d.dataset(sys.argv[1]).to_table()
micros = lambda name: sum(t[name].cast("int64").drop_null().to_pylist()) % 10 ** 9
print(json.dumps([t.num_rows, c.sum(t["n"]).as_py(), c.sum(t["tuning_ms"]).as_py(),
                  c.count_distinct(t["id"]).as_py(), c.sum(t["paid"]).as_py(), micros("time"),
                  micros("seen")]))
"""
SUMS = ("count(*), sum(n), sum(tuning_ms), count(DISTINCT id), count_if(paid), "
        "sum({0}(time) % 1000000000) % 1000000000, sum({0}(seen) % 1000000000) % 1000000000")
SPARK = f"""
import json, sys
from pyspark.sql import SparkSession
spark = SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false").getOrCreate()
{{}}.createTempView("t")
print(json.dumps(list(spark.sql("SELECT {SUMS.format('unix_micros')} FROM t").first())))
"""
DESCRIBE = """
import json, sys, pyarrow.parquet as p
file = p.ParquetFile(sys.argv[1])
t = file.read()
t.validate(full=True)
groups = [file.metadata.row_group(i).column(0).statistics for i in range(file.num_row_groups)]
print(json.dumps({"types": {one.name: str(one.type) for one in t.schema},
                  "rows": [list(row.values()) for row in t.to_pylist()],
                  "ranges": [[one.min, one.max] for one in groups]}, default=str))
"""
BOUNDS = """
import json, sys, pyarrow.parquet as p
group = p.ParquetFile(sys.argv[1]).metadata.row_group(0)
columns = [group.column(i).statistics for i in range(group.num_columns)]
print(json.dumps([f"{one.min} {one.max}" if one.has_min_max else None for one in columns]))
"""


def manual_block(language, containing):
    with open(os.path.join(support.REPOSITORY, "docs/using/EXPORTS.md"), encoding="utf-8") as f:
        blocks = re.findall(rf"(?s)```{language}\n(.*?)```", f.read())
    return next(block for block in blocks if containing in block)


@unittest.skipUnless(peers.DUCKDB and peers.conda_python("pyarrow"),
                     "no DuckDB or pyarrow: tests/system/install_peers")
class ParquetTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.first = int(time.time()) // 600 * 600 - 3600
        self.folder = os.path.join(self.root, "lake")

    def load(self, events):
        self.node.output("load", "-", "--type", "WEB", stdin="".join(
            json.dumps(event) + "\n" for event in events).encode())

    def event(self, n):
        """`id` and `tuning.ms` change their type after the first window."""
        second = n % 1500
        return {"timestamp": self.first + second + n % 4 / 4, "n": n if n % 500 else "many",
                "id": n if second < 600 else f"u{n}", "paid": n % 3 == 0 if n % 5 else None,
                "tuning": {"ms": n % 7 if second < 600 else n % 7 + 0.5},
                "seen": f"2026-01-01T00:00:{n % 60:02}Z"}

    def export(self, *options, code=0):
        return self.assert_done(self.node.cli("export", self.folder, "--from", self.first, "--to",
                                              self.first + 3000, *options), code)

    def python(self, package, script, argument):
        done = subprocess.run([peers.conda_python(package), "-c", script, argument], cwd=self.root,
                              capture_output=True, check=False, timeout=280,
                              env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1"})
        return json.loads(self.assert_done(done).stdout.splitlines()[-1])

    def sums_of_sql(self):
        def ask(columns):
            return json.loads(self.node.output("sql", "--as", "json", "--all",
                                               f"SELECT {columns} FROM events"))

        sums, = ask("count(*), sum(n), sum(tuning.ms), count(DISTINCT id::text), "
                    "count(*) FILTER (WHERE paid)")
        times = ask("extract(epoch FROM time), extract(epoch FROM seen::timestamptz)")
        return sums + [sum(int(row[i] * 4) * 250_000 for row in times) % 10 ** 9 for i in (0, 1)]

    def test_readers_count_and_sum_as_sql_does(self):
        self.load(map(self.event, range(3000)))
        done = self.export(*PARQUET)
        self.assertIn(b"3,000 events in 3 files", done.stdout)
        self.assertIn(b"6 values of another type became null in the column n:integer", done.stderr)
        self.assertEqual(done.stderr.count(b"warning"), 2, done.stderr)
        self.load(map(self.event, range(3001, 3011)))
        self.assertIn(b"10 events in 1 file", self.export(*PARQUET).stdout)
        self.node.output("delete", "--from", self.first, "--to", self.first + 600, "--yes",
                         "--where", "tuning.ms = 3")
        self.export(*PARQUET)

        wanted = self.sums_of_sql()
        self.assertTrue(2800 < wanted[0] < 2900, wanted)
        self.assertEqual(self.python("pyarrow", PYARROW, self.folder), wanted)
        answer = peers.ask_duckdb(
            f"SELECT {SUMS.format('epoch_us')} FROM '{self.folder}/**/*.parquet'")
        self.assertEqual(json.loads(f"[{answer}]"), wanted)
        if support.LONG:
            subprocess.run([os.path.join(support.REPOSITORY, "tests/system/install_peers"),
                            "spark"], check=True)
            read = manual_block("python", "spark.read").splitlines()[-1].split("  #")[0]
            script = SPARK.format(read.replace('"/data/lake"', "sys.argv[1]"))
            self.assertEqual(self.python("pyspark", script, self.folder), wanted)
        files = []
        for path in glob.glob(self.folder + "/**/_*.manifest.json", recursive=True):
            with open(path, encoding="utf-8") as file:
                files += json.load(file)["files"]
        self.assertEqual(sum(one["events"] for one in files), wanted[0])
        unfit = self.node.output("sql", "--as", "json", "--all",
                                 "SELECT count(*) FROM events WHERE n::text = 'many'")
        self.assertEqual([[sum(one.get("unfit_values", 0) for one in files)]], json.loads(unfit))

    def test_a_file_has_the_key_the_event_and_the_range_of_its_times(self):
        events = [{"timestamp": self.first + n, "text": "é" * 400_000} for n in range(3)]  # pages
        self.load(events)
        self.assertIn(b"the column Text:string is null in every new row",
                      self.export("--packing", "parquet", "--column", "Text:string").stderr)
        path, = glob.glob(self.folder + "/**/*.parquet", recursive=True)
        file = self.python("pyarrow", DESCRIBE, path)
        self.assertEqual(file["types"], {
            "time": "timestamp[us, tz=UTC]",
            **dict.fromkeys(("dc", "cell", "type", "subtype", "event", "Text"), "string")})
        self.assertEqual(file["rows"][0][1:5], ["1", "cell0", "WEB", ""])
        self.assertEqual([json.loads(row[5]) for row in file["rows"]], events)
        self.assertEqual(file["ranges"], [[file["rows"][0][0], file["rows"][2][0]]])

    def test_a_number_is_exact_or_null_and_a_name_may_have_a_dot(self):
        numbers = ["9007199254740993.0", "12345678901234567.5", "1e-400", "1e400"]
        self.node.output("load", "-", "--type", "WEB", stdin="".join(
            f'{{"a":{one},"s":{one},"d":{one},"http.status":200,"timestamp":{self.first}.5}}\n'
            for one in numbers).encode())
        columns = ("a:integer", "s:string", "d:double", '"http.status":integer')
        said = self.export("--packing", "parquet", *(f"--column={one}" for one in columns)).stderr
        self.assertIn(b"3 values of another type became null in the column a:integer", said)
        self.assertIn(b"1 value of another type became null in the column d:double", said)
        path, = glob.glob(self.folder + "/**/*.parquet", recursive=True)
        file = self.python("pyarrow", DESCRIBE, path)
        self.assertEqual(file["types"]["http_status"], "int64")
        self.assertEqual([row[6:] for row in file["rows"]], [
            [2 ** 53 + 1, numbers[0], float(numbers[0]), 200],
            [None, numbers[1], float(numbers[1]), 200],
            [None, "1e-400", 0.0, 200], [None, "1e400", None, 200]])
        self.assertTrue(all(".500000" in row[0] for row in file["rows"]), file["rows"])

    def test_a_destination_has_one_format_and_one_schema(self):
        self.load(map(self.event, range(10)))
        self.export("--column", "n:integer", code=2)
        self.export("--packing", "parquet", "--with-key", code=2)
        self.export("--packing", "parquet", "--column", "n:number", code=2)
        self.export()

        def refusal_without_owner(*options):
            refusal = self.export(*options, code=1).stderr.decode()
            self.node.output("group", "remove", re.search(r"export-[0-9a-f]+", refusal)[0])
            return self.export(*options, code=1).stderr.decode()

        self.assertIn("another format (NDJSON)", refusal_without_owner(*PARQUET))
        self.export(*PARQUET, "--overwrite")
        self.assertEqual(self.python("pyarrow", PYARROW, self.folder), self.sums_of_sql())
        self.assertIn("another format (parquet n:integer",
                      refusal_without_owner("--packing", "parquet", "--column", "n:double"))

    def test_the_manual_reads_both_formats_with_duckdb(self):
        self.load({**self.event(n), "ms": n} for n in range(0, 3000, 10))
        script = manual_block("sh", "--packing parquet") + manual_block("sh", "ndjson.zst")
        self.folder = os.path.join(self.root, "events")
        self.export()
        done = subprocess.run(
            ["bash", "-e", "-c", script.replace("/data/", self.root + "/")], capture_output=True,
            check=False, cwd=self.root, env={**os.environ, "CARILLON_ENDPOINT": self.node.grpc,
                                             "PATH": support.BINARIES + os.pathsep + peers.PATH})
        self.assertEqual(self.assert_done(done).stdout.count(b"448500"), 2, done.stdout)

    def test_strings_and_doubles_have_bounds_by_which_readers_skip_no_match(self):
        self.load({"timestamp": self.first, "s": s, "d": d, "long": s * 300}
                  for s, d in (("z", -1.5), ("é", 2.5), ("A", -7.25)))
        path = os.path.join(self.root, "result.parquet")
        with open(path, "wb") as file:
            file.write(self.node.output("sql", "--as", "parquet", "--all",
                                        "SELECT s, d, 0::float, long FROM events"))
        self.assertEqual(self.python("pyarrow", BOUNDS, path),
                         ["A é", "-7.25 2.5", "-0.0 0.0", None])
        for condition in ("s = 'é'", "s = 'z'", "d < -7", "d >= 2.5", "long > 'é'"):
            self.assertEqual(peers.ask_duckdb(f"SELECT count(*) FROM '{path}' WHERE {condition}"),
                             "1\n", condition)

    def test_the_result_of_a_query(self):
        self.load([{"timestamp": self.first, "n": 1, "ms": 2, "ok": True, "id": 7, "at": {"x": 1}},
                   {"timestamp": self.first + 1, "n": -2 ** 63, "ms": 2.5, "id": "é"}])
        path = os.path.join(self.root, "result.parquet")

        def ask(sql):
            done = self.assert_done(self.node.cli("sql", "--as", "parquet", "--all", sql))
            with open(path, "wb") as file:
                file.write(done.stdout)
            return self.python("pyarrow", DESCRIBE, path), done.stderr.decode()

        file, said = ask("SELECT time, n, ms, ok, id, at, n FROM events ORDER BY time")
        self.assertEqual(file["types"], {
            "time": "timestamp[us, tz=UTC]", "n": "int64", "ms": "double", "ok": "bool",
            "id": "string", "at": "string", "n_2": "int64"})
        self.assertEqual([row[1:6] for row in file["rows"]],
                         [[1, 2.0, True, "7", '{"x": 1}'], [-2 ** 63, 2.5, None, "é", None]])
        self.assertIn("id has values of several types", said)
        self.assertEqual(peers.ask_duckdb(f"SELECT sum(ms) FROM '{path}'"), "4.5\n")
        empty, _ = ask("SELECT time, epoch, type, count(*), n FROM events WHERE n = 5 "
                       "GROUP BY 1, 2, 3, n")
        self.assertEqual(empty["rows"], [])
        self.assertEqual(empty["types"], {"time": "timestamp[us, tz=UTC]", "epoch": "int64",
                                          "type": "string", "count": "int64", "n": "null"})
        empty, said = ask("SELECT id, id::text AS text, avg(ms), avg(DISTINCT ms) AS once "
                          "FROM events WHERE n = 5 GROUP BY 1, 2")
        self.assertEqual(list(empty["types"].values()), ["null", "string", "double", "double"])
        self.assertEqual(re.findall(r"(\w+) has no values and", said), ["id"])
        nulls, _ = ask("SELECT max(time), sum(n), sum(n::float) AS cast FROM events WHERE n = 5")
        self.assertEqual(nulls["rows"], [[None, None, None]])
        self.assertEqual(nulls["types"], {"max": "timestamp[us, tz=UTC]", "sum": "null",
                                          "cast": "double"})
        self.assertEqual(peers.ask_duckdb(f"SELECT count(sum), count(*) FROM '{path}'"), "0,1\n")
        whole, _ = ask("SELECT ms::float a, ms::int b, ms c FROM events WHERE n = 1")
        self.assertEqual(whole["types"], {"a": "double", "b": "int64", "c": "int64"})
        large, _ = ask("SELECT sum(n::numeric) FROM events")
        self.assertEqual(large["rows"], [[1 - 2 ** 63]])


if __name__ == "__main__":
    support.main()
