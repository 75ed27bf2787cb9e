"""The last release accepts the default configurations of this build, so an admin can go back."""

import os
import pathlib
import subprocess

from compare import differences
from harness import releases, support

# Each program's arguments that check a configuration, in the test's directory.
CHECKS = {"carillond": ("--data", "data", "--check-config"),
          "carillon-collector": ("--spool", "spool", "config", "check")}


class ConfigTest(support.NodeTest):
    def refusals(self, name):
        """A program stops at its first error, so each line is tried alone, and then all."""
        printed = subprocess.check_output([os.path.join(support.BINARIES, name), "--print-config"],
                                          text=True)
        lines = [line for line in printed.splitlines() if line and not line.startswith("#")]
        self.assertGreater(len(lines), 20)
        refused = {line: error for line in lines if (error := self.error_of(name, line))}
        self.assertEqual(self.error_of(name, *(one for one in lines if one not in refused)), "")
        return [f"{name}: {line}: {error}" for line, error in refused.items()]

    def error_of(self, name, *lines):
        pathlib.Path(self.root, "printed.toml").write_text("\n".join(lines), "utf-8")
        done = subprocess.run([os.path.join(releases.programs(releases.UPGRADE_FROM), name),
                               "--config", "printed.toml", *CHECKS[name]],
                              cwd=self.root, capture_output=True, text=True, check=False)
        return f"exit code {done.returncode}: {done.stderr.strip()}" if done.returncode else ""

    def test_the_release_accepts_every_line_of_print_config(self):
        differences.check("config", [line for name in CHECKS for line in self.refusals(name)])


if __name__ == "__main__":
    support.main()
