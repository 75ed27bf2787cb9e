"""`carillon bench` runs the program carillon-bench, and has its help without that program."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

from harness import support


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


class BenchProgramTest(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())

    def test_general_options_reach_the_program_from_both_sides_of_the_command(self):
        flags = ["--only", "many", "--chunks", "1000", "--dir", self.root]
        for command in ([support.CLI, "--bucket", "bench", "--format", "json", "bench", *flags],
                        [support.CLI + "-bench", *flags, "--format", "json"]):
            done = run(*command)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(json.loads(done.stdout)["chunks"], 1000)
            self.assertEqual(os.listdir(self.root), [])

    def test_without_the_program_only_a_run_fails(self):
        alone = shutil.copy(support.CLI, self.root)
        self.assertIn("--n-val", run(alone, "bench", "put", "--help").stdout)
        self.assertIn("--expire-every", run(alone, "completion", "bash").stdout)
        self.assertEqual(run(alone, "bench", "put", "--size", "0").returncode, 2)
        done = run(alone, "bench", "put", "--local", "1")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("--target carillon-bench", done.stderr)


if __name__ == "__main__":
    support.main()
