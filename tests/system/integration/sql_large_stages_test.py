"""Joins and windows are limited by the memory of the node, and not by a number of rows."""

import json
import os
import time
import unittest

from harness import engines, peers, support

CONFIG = "ballast_mib = 0\nallocate_mib = 1\npartitions = 8\ncolumns_percent = 0\n"
RECENT = "time > '-6h'"
SESSIONS = """SELECT count(*) FROM (SELECT time - lag(time) OVER (PARTITION BY u ORDER BY time)
  AS pause FROM {}) t WHERE pause IS NULL OR pause > interval '30 min'"""


class LargeStagesTest(support.NodeTest):
    def load(self, node, seconds):
        """Each of 1,000 users has an event a second, with a pause of an hour in the middle."""
        self.first = (int(time.time()) // 3600 - 4) * 3600
        lines = "".join(
            f'{{"timestamp":{self.first + n // 1000 + n // (500 * seconds) * 3600},"type":"WEB",'
            f'"u":{n % 1000},"ms":{n}}}\n' for n in range(seconds * 1000))
        node.output("load", "-", stdin=lines.encode())

    def ask(self, node, sql):
        with node.client() as client:
            return client.request("POST", "/v1/query", json.dumps({"sql": sql})).json()

    def assert_rows(self, node, sql, rows):
        answer = self.ask(node, sql)
        self.assertEqual((answer.get("rows"), answer.get("warnings")), (rows, []), answer)

    @unittest.skipUnless(peers.DUCKDB, "no duckdb: tests/system/install_peers")
    def test_each_advice_of_a_refusal_works(self):
        node = self.start(config=CONFIG + "memory_mib = 128\n")
        self.load(node, 100)
        refusal = self.ask(node, SESSIONS.format(f"events WHERE {RECENT}"))["detail"]
        self.assertNotIn("LIMIT", refusal)

        self.assertIn("group the events in a subquery", refusal)
        minutes = f"SELECT u, date_trunc('minute', time) AS time FROM events WHERE {RECENT}"
        self.assert_rows(node, SESSIONS.format(f"({minutes} GROUP BY 1, 2) m"), [[2000]])

        self.assertIn("shorten the time range", refusal)
        self.assert_rows(node, SESSIONS.format(f"events WHERE epoch >= {self.first + 3690}"),
                         [[1000]])

        self.assertIn("(carillon export --table) with DuckDB", refusal)
        lake = os.path.join(self.root, "lake")
        node.output("export", lake, "--table", "--every", "1h", "--from", self.first, "--to",
                    self.first + 7200)
        view = node.output("export", lake, "--schema-for", "duckdb").decode()
        self.assertEqual(engines.duckdb(view, [SESSIONS.format("events")]), [[[2000]]])


if __name__ == "__main__":
    support.main()
