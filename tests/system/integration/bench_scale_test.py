"""`carillon bench scale`, small: every step runs, and the requests between nodes are counted."""

import json
import os
import tempfile
import unittest

from harness import support


class BenchScaleTest(unittest.TestCase):
    def test_four_nodes_report_each_period_and_each_request(self):
        with tempfile.TemporaryDirectory() as root:
            done = support.run_cli(
                "--format", "json", "bench", "scale", "--nodes", 4, "--seconds", 1, "--buckets", 2,
                "--views", 3, "--tenants", 2, "--dir", root, seconds=300)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(root), [])
        figures = json.loads(done.stdout)
        periods = {row["period"]: row for row in figures["periods"]}
        requests = {row["request"]: row for row in figures["requests"]}
        self.assertEqual((len(periods), len(requests)), (5, 9))
        self.assertGreater(periods["steady load"]["kilobytes"], 0)
        self.assertGreaterEqual(requests["put and commit one event"]["requests"], 2)
        self.assertGreater(requests["create a tenant"]["cpu_ms"], 0)

    def test_options_that_cannot_work_are_refused(self):
        for wrong in (["--nodes", 0], ["--seconds", 0], ["--buckets", 0]):
            done = support.run_cli("bench", "scale", *wrong)
            self.assertEqual(done.returncode, 2, wrong)
            self.assertIn(wrong[0].encode(), done.stderr)


if __name__ == "__main__":
    support.main()
