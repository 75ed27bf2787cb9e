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

    def run_beside(self, loads, *flags):
        done = support.run_cli(
            "--format", "json", "bench", "steady", "--beside", loads, "--local", 1, "--seconds", 1,
            "--rate", "200k", "--readers", 1, "--no-columns", *flags, seconds=600)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def test_the_main_job_runs_on_a_history_that_is_kept(self):
        with tempfile.TemporaryDirectory() as root:
            figures = self.run_beside("nothing,history,blobs", "--chunks", 1000, "--keep",
                                      "--segment-size", "100k", "--dir", root)
            self.assertEqual(os.listdir(root), ["carillon-history-1000"])
        for load in ("nothing", "history", "blobs"):
            self.assertEqual(figures[f"{load}_commit_failed"], 0)
            self.assertEqual(figures[f"{load}_readable_failed"], 0)
            self.assertEqual(figures[f"{load}_failed_calls"], 0)
            self.assertEqual(figures[f"{load}_backlog_ended"], 1)
        self.assertGreater(figures["history_ratio"], 0)
        self.assertIn("blobs_parse_cores", figures)
        self.assertEqual(figures["node1_peak_memory_mb"], figures["peak_memory_mb"])
        self.assertGreater(figures["machine_crc32c_mb_per_second"], 0)

    def test_a_dashboard_and_the_bare_job_run_with_tls(self):
        with tempfile.TemporaryDirectory() as root:
            figures = self.run_beside("nothing,bare,dashboard", "--tls", "--chunks", 0,
                                      "--dir", root)
            self.assertEqual(os.listdir(root), [])
        self.assertGreater(figures["bare_readable_p50_ms"], 0)
        self.assertGreater(figures["cpu_against_bare"], 0)
        self.assertGreater(figures["dashboard_by_field_p50_ms"], 0)
        self.assertEqual(figures["dashboard_count_failed"], 0)

    def test_followers_get_every_second_in_its_stored_bytes(self):
        for flags in (("--follow", "http", "--tls"), ("--follow", "client", "--loggers", 300),
                      ("--follow", "complete")):
            with tempfile.TemporaryDirectory() as root:
                figures = self.run_beside("blobs", *flags, "--chunks", 0, "--dir", root)
            self.assertEqual(figures["blobs_failed_calls"], 0, flags)
            self.assertEqual(figures["blobs_backlog_ended"], 1, flags)
            self.assertEqual(figures["blobs_received_ratio"], 1, flags)

    def test_the_other_loads_run_to_their_end(self):
        loads = ["queries", "backup", "deletion", "backfill", "join"]
        with tempfile.TemporaryDirectory() as root:
            figures = self.run_beside(",".join(loads), "--idle", "--chunks", 0, "--dir", root)
            self.assertEqual(os.listdir(root), [])
        for load in loads:
            self.assertIn(f"{load}_round_seconds", figures)

    def test_a_run_that_the_disk_cannot_hold_does_not_begin(self):
        done = support.run_cli("bench", "steady", "--beside", "nothing", "--rate", "1G",
                               "--seconds", "1d")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"not enough disk space", done.stderr)

    def test_options_that_cannot_work_are_refused(self):
        for wrong in (["--local", 4], ["--seconds", 0], ["--segment-size", 10], ["--idle"],
                      ["--cross-hour"], ["--beside", "nothing,all"], ["--follow", "http"],
                      ["--follow", "grpc", "--beside", "nothing"],
                      ["--loggers", 5, "--beside", "nothing"]):
            done = support.run_cli("bench", "steady", *wrong)
            self.assertEqual(done.returncode, 2, wrong)
            self.assertIn(wrong[0].encode(), done.stderr)


if __name__ == "__main__":
    support.main()
