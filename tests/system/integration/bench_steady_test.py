"""`carillon bench steady`, small: the whole workload runs, and old segments expire under it."""

import json
import os
import tempfile
import unittest

from harness import support


class BenchSteadyTest(unittest.TestCase):
    def test_three_nodes_with_tls_carry_the_workload_while_segments_expire(self):
        with tempfile.TemporaryDirectory() as root:
            done = support.run_cli(
                "--format", "json", "bench", "steady", "--tls", "--seconds", 4, "--rate", "200k",
                "--readers", 2, "--chunks", 10000, "--expire-every", 1, "--segment-size", "100k",
                "--search", "--dir", root, seconds=180)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(root), [])
        figures = json.loads(done.stdout)
        self.assertEqual(figures["puts"], 800)
        for calls in ("put", "commit", "readable", "old_read", "dashboard", "by_field", "panel",
                      "search", "view", "batch"):
            self.assertEqual(figures[f"{calls}_failed"], 0, (calls, done.stderr))
        self.assertGreaterEqual(figures["history_chunks"], 10000)
        self.assertGreater(figures["read_mb_per_second"], 0)
        self.assertGreater(figures["by_field_p50_ms"], 0)
        self.assertGreater(figures["panel_p50_ms"], 0)
        self.assertIn("count_ratio", figures)
        self.assertEqual(figures["plan_knows_bytes"], 1)

    def test_options_that_cannot_work_are_refused(self):
        for wrong in (["--local", 4], ["--seconds", 0], ["--segment-size", 10]):
            done = support.run_cli("bench", "steady", *wrong)
            self.assertEqual(done.returncode, 2, wrong)
            self.assertIn(wrong[0].encode(), done.stderr)


if __name__ == "__main__":
    support.main()
