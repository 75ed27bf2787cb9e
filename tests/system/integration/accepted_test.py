"""tools/dev/check refuses an accepted difference that UPGRADING does not list."""

import pathlib
import subprocess
import sys

from harness import support

CHECK = pathlib.Path(support.REPOSITORY, "tools/dev/check_accepted.py")
FILES = {
    "tests/data/released/README.md": "| `aaa` | 0.7.0 |\n| `bbb` | 0.8.0 |\n",
    "docs/operating/UPGRADING.md": "\n### From 0.8.0\n\n| what | now |\n|---|---|\n"
                                   "| a blob | waits |\n| a batch | waits |\n"
                                   "\n### From 0.7.0\n\n| what | now |\n|---|---|\n"
                                   "| a type | warns |\n",
}


class AcceptedTest(support.NodeTest):
    def test_an_entry_needs_one_row_of_its_release_or_is_unseen(self):
        for entry, fault in (
                ("release = 'bbb'\nrow = 'a blob'", ""),
                ("unseen = 'Only the test reads that file.'", ""),
                ("release = 'bbb'", "give either"),
                ("unseen = ''", "give either"),
                ("reason = 'The rows are the same.'", "unknown key `reason`"),
                ("row = 'a blob'", "`release` must be"),
                ("release = 'bbb'\nrow = 'a type'", "0 rows under 'From 0.8.0'"),
                ("release = 'bbb'\nrow = 'what'", "0 rows"),
                ("release = 'bbb'\nrow = 'a b'", "2 rows")):
            accepted = {"tests/system/compare/accepted.toml": f"[[json]]\nmatch = 'x'\n{entry}"}
            for name, text in {**FILES, **accepted}.items():
                path = pathlib.Path(self.root, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text, "utf-8")
            done = subprocess.run([sys.executable, CHECK], cwd=self.root, capture_output=True,
                                  check=False)
            self.assertIn(fault.encode(), self.assert_done(done, 1 if fault else 0).stdout)


if __name__ == "__main__":
    support.main()
