"""Joins, windows, and groups that exceed the memory of a query are computed in parts."""

import json
import os
import threading
import time
import unittest

from harness import engines, peers, support
from harness.node import commit_ring

CONFIG = "ballast_mib = 0\nallocate_mib = 1\npartitions = 8\ncolumns_percent = 0\n"
SMALL = CONFIG + "memory_mib = 128\n"  # a query has 24 MiB, and a part about 3,000 rows
RECENT = "time > '-6h'"
HELD = 'carillon_budget_used_bytes{budget="queries"}'


def make_query(chance, where):
    """A join or a window over the events that meet `where`, with a small result."""
    pick = chance.choice
    events = f"(SELECT time, u, ms, page FROM events WHERE {RECENT} AND {where})"
    key = pick(["u", "u % 50", "page, u % 7"])
    window = pick([f"lag(ms) OVER (PARTITION BY {key} ORDER BY time, ms)",
                   f"sum(ms) OVER (PARTITION BY {key} ORDER BY ms ROWS 2 PRECEDING)",
                   f"rank() OVER (PARTITION BY {key} ORDER BY page)"])
    kind = pick(["", "LEFT", "RIGHT", "FULL"])
    rows = pick([
        f"SELECT u, {window} AS v FROM {events} e",
        f"SELECT u, ms AS v FROM (SELECT *, row_number() OVER (PARTITION BY {key} ORDER BY ms DESC)"
        f" AS n FROM {events} e) r WHERE n <= 3",
        f"SELECT a.u, b.ms AS v FROM {events} a {kind} JOIN {events} b ON b.ms = a.ms + 1000"
        f" AND b.time > a.time",
        f"SELECT a.u, b.v FROM {events} a {kind} JOIN (SELECT u, ms, {window} AS v FROM {events} e)"
        f" b ON b.ms = a.ms + 3 AND b.u > a.u"])
    return f"SELECT u % 5, count(*), count(v), sum(v) FROM ({rows}) t GROUP BY 1 ORDER BY 1"


class StagesTest(support.NodeTest):
    def load(self, node, seconds, padding=0):
        """Each of 1,000 users has an event a second, with a pause of an hour in the middle."""
        self.first = (int(time.time()) // 3600 - 4) * 3600
        path = os.path.join(self.root, "events.ndjson")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(
                f'{{"timestamp":{self.first + n // 1000 + n // (500 * seconds) * 3600},'
                f'"type":"WEB","u":{n % 1000},"ms":{n},"page":"p{n % 13}",'
                f'"id":"x{n:0{padding}}"}}\n'
                for n in range(seconds * 1000))
        node.output("load", path)

    def ask(self, node, sql):
        with node.client() as client:
            return client.request("POST", "/v1/query", json.dumps({"sql": sql})).json()

    def rows(self, node, sql):
        answer = self.ask(node, sql)
        self.assertEqual((answer.get("warnings"), answer.get("partial")), ([], False),
                         (sql, answer))
        return answer["rows"]


class LargeStagesTest(StagesTest):
    def test_one_part_and_many_give_equal_rows(self):
        nodes = []
        for config in (SMALL, CONFIG + "memory_mib = 8192\n", CONFIG):
            self.add_member(nodes, config)
        commit_ring(nodes)
        in_many, in_one, third = nodes
        self.load(in_one, 40)

        def compare(where):
            for sql in (make_query(self.random, where) for _ in range(5)):
                self.assertEqual(self.rows(in_many, sql), self.rows(in_one, sql), sql)

        compare("true")

        # The deletions rewrite each chunk that these queries read, but take none of their rows.
        queries = [make_query(self.random, "u >= 10") for _ in range(4)]
        expected = [self.rows(in_one, sql) for sql in queries]
        codes = []
        deletions = threading.Thread(target=lambda: codes.extend(
            third.cli("delete", "--from", "-6h", "--to", "now", "--yes", "--where",
                      f"u = {user}").returncode for user in range(2)))
        deletions.start()
        while True:
            self.assertEqual([self.rows(in_many, sql) for sql in queries], expected, queries)
            if not deletions.is_alive():
                break
        self.assertEqual(codes, [0, 0])

        third.kill()
        self.assertEqual([self.rows(in_many, sql) for sql in queries], expected, queries)
        compare("true")

    def test_rows_and_groups_beyond_the_memory_of_a_query(self):
        node = self.start(config=SMALL)
        self.load(node, 100, padding=300)  # 30 MB of ids
        events = f"events WHERE {RECENT}"
        self.assertEqual(self.rows(node, f"""SELECT count(*), count(DISTINCT u) FROM (
            SELECT u, id, lag(id) OVER (PARTITION BY u ORDER BY time) AS earlier FROM {events}) t
            WHERE earlier < id"""), [[99_000, 1000]])
        self.assertEqual(self.rows(node, f"""SELECT count(*), max(n) FROM (
            SELECT id, count(*) AS n FROM {events} GROUP BY id) t"""), [[100_000, 1]])
        self.assertEqual(self.rows(node, f"""SELECT count(*) FROM {events} AND id NOT IN (
            SELECT id FROM {events} AND u < 200)"""), [[80_000]])

    def test_a_series_and_a_small_table_meet_many_events(self):
        node = self.start(config=SMALL)
        self.load(node, 120)
        hours = f"""generate_series(to_timestamp({self.first}),
            to_timestamp({self.first + 7200}), '1h')"""
        for on in ("date_trunc('hour', e.time) = h", "e.time >= h AND e.time < h + interval '1h'"):
            self.assertEqual(self.rows(node, f"""SELECT count(e.ms), max(e.ms) FROM {hours} h
                LEFT JOIN web e ON {on} GROUP BY h ORDER BY h"""),
                             [[60_000, 59_999], [60_000, 119_999], [0, None]])
        # Only ON gives the second table a time range.
        self.assertEqual(self.rows(node, f"""SELECT count(*) FROM web a JOIN web b ON b.u = a.u
            AND b.time > a.time AND b.time <= a.time + interval '2 s'
            WHERE a.epoch = {self.first}"""), [[2000]])

    def test_a_long_query_lets_a_short_one_pass_and_can_be_cancelled(self):
        node = self.start(config=CONFIG + "memory_mib = 512\n")
        self.load(node, 100)
        with node.client() as client, node.client() as leaving:
            # It compares 1,500 million values.
            frames = ", ".join(f"mode(ms) OVER (w ROWS {rows} PRECEDING) AS s{rows}"
                               for rows in range(1500, 1510))
            leaving.connection.request("POST", "/v1/query", json.dumps({"sql": f"""
                SELECT max(s1500) FROM (SELECT {frames} FROM events WHERE {RECENT}
                WINDOW w AS (PARTITION BY u % 10 ORDER BY ms)) t"""}))
            before = node.cpu_seconds()
            self.wait_until(lambda: node.cpu_seconds() > before + 1, "the last stage computes")
            self.assertEqual(self.rows(node, f"SELECT max(u) FROM events WHERE {RECENT}"), [[999]])
            self.assertGreater(client.metric(HELD), 0)
            leaving.connection.close()
            before = node.cpu_seconds()
            self.wait_until(lambda: client.metric(HELD) == 0, "the query has ended")
            self.assertLess(node.cpu_seconds() - before, 5)  # the whole query takes far more

    @unittest.skipUnless(peers.DUCKDB, "no duckdb: tests/system/install_peers")
    def test_each_advice_of_a_refusal_works(self):
        node = self.start(config=SMALL)
        self.load(node, 200)
        pauses = """SELECT count(*) FROM (SELECT time - lag(time) OVER (ORDER BY u, time) AS pause
            FROM {}) t WHERE pause IS NULL OR pause > interval '30 min'"""
        refusal = self.ask(node, pauses.format(f"events WHERE {RECENT}"))["detail"]
        self.assertNotIn("LIMIT", refusal)

        self.assertIn("group the events in a subquery", refusal)
        minutes = f"SELECT u, date_trunc('minute', time) AS time FROM events WHERE {RECENT}"
        self.assertEqual(self.rows(node, pauses.format(f"({minutes} GROUP BY 1, 2) m")), [[1001]])

        self.assertIn("shorten the time range", refusal)
        last_seconds = f"events WHERE epoch >= {self.first + 3790}"
        self.assertEqual(self.rows(node, pauses.format(last_seconds)), [[1]])

        self.assertIn("(carillon export --table) with DuckDB", refusal)
        lake = os.path.join(self.root, "lake")
        node.output("export", lake, "--table", "--every", "1h", "--from", self.first, "--to",
                    self.first + 7200)
        view = node.output("export", lake, "--schema-for", "duckdb").decode()
        self.assertEqual(engines.duckdb(view, [pauses.format("events")]), [[[1001]]])


if __name__ == "__main__":
    support.main()
