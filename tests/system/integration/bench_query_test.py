"""`carillon bench query`, small: the nodes answer its queries from column files as DuckDB does."""

import json
import os
import tempfile
import unittest

from harness import peers, support


class BenchQueryTest(unittest.TestCase):
    def test_carillon_and_duckdb_agree(self):
        self.assertTrue(peers.DUCKDB, "DuckDB is missing: run tests/system/install_peers")
        path = {"PATH": os.pathsep.join([os.path.dirname(peers.DUCKDB), os.environ["PATH"]])}
        with tempfile.TemporaryDirectory() as root:
            done = support.run_cli("--format", "json", "bench", "query", "--events", 3000,
                                   "--parts", "closed", "--dir", root, environment=path,
                                   seconds=280)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(root), [])
        programs = [figure["program"] for figure in json.loads(done.stdout)]
        # The load, and 17 queries.
        self.assertEqual((programs.count("carillon"), programs.count("duckdb")), (18, 18))

    def test_an_unknown_part_is_refused(self):
        done = support.run_cli("bench", "query", "--parts", "closed,month")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"no part 'month'", done.stderr)


if __name__ == "__main__":
    support.main()
