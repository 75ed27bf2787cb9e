"""Engines answer the queries of `carillon bench query` from a table as the cluster does."""

import json
import os
import unittest

from harness import backups, engines, peers, support

support.TEST_SECONDS = 900  # the long run installs Spark, and starts its processes
JOIN = ("SELECT count(*) FROM (SELECT host, ms FROM events) AS a "
        "JOIN (SELECT host, ms FROM events) AS b ON a.host = b.host WHERE a.ms < b.ms")


@unittest.skipUnless(peers.DUCKDB and peers.WEED, "no DuckDB: tests/system/install_peers")
class EnginesTest(backups.BackupTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        path = os.path.join(self.root, "shop.ndjson")
        self.queries = engines.save_shop(path, 100_000 if support.LONG else 10_000)
        self.texts = [query["sql"] for query in self.queries]
        self.node.output("load", path, cwd=self.root)

    def export(self, destination):
        """Returns a function that gives an engine's view."""
        self.run_on(self.node, destination, "export", "--table", "--every", "1h", "--from", "-4h",
                    "--to", "now")
        return lambda engine: self.run_on(None, destination, "export", "--schema-for", engine)

    def assert_answers(self, answers):
        self.assertEqual(len(answers), 17)
        for query, theirs in zip(self.queries, answers):
            ours = json.loads(self.node.output("sql", "--as", "json", query["sql"]))
            self.assertTrue(ours, query["name"])
            self.assertIsNone(engines.first_difference(query, ours, theirs), query["name"])

    def check_spark(self, view):
        *answers, joined = engines.spark(view("spark"), [*self.texts, JOIN])
        self.assert_answers(answers)
        self.assertIn(b"join", self.assert_done(self.node.cli("sql", "--all", JOIN), 1).stderr)
        self.assertEqual([joined], engines.duckdb(view("duckdb"), [JOIN]))

    def check_s3(self):
        server = peers.SeaweedFs(self)
        lake = backups.S3Prefix(self, server, "lake")
        # The strict proxy knows only the requests that Carillon makes.
        view = self.export(lake)("clickhouse").replace(lake.proxy.url, server.url)
        self.assert_answers(engines.clickhouse(view, self.texts, server.environment))

    def test_engines_answer_as_the_cluster(self):
        view = self.export(self.directory_destination("lake"))
        self.assert_answers(engines.duckdb(view("duckdb"), self.texts))
        if support.LONG:
            self.assert_answers(engines.clickhouse(view("clickhouse"), self.texts))
            self.check_s3()
            self.check_spark(view)


if __name__ == "__main__":
    support.main()
