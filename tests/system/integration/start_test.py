"""The command line loads only the libraries and the options that a command needs."""

import os
import re
import tarfile

from harness import programs, support

LAZY = {"libcurl", "libarchive"}


class StartTest(support.NodeTest):
    def libraries_of(self, node, *arguments):
        done = self.assert_done(node.cli(*arguments, environment={"LD_DEBUG": "files"}))
        return set(re.findall(r"calling init: \S*/(lib[\w+-]+)\.so", done.stderr.decode()))

    def test_common_commands_load_neither(self):
        node = self.start()
        for command in (["--version"], ["read"], ["ring", "status"],
                        ["sql", "SELECT count(*) FROM events WHERE time > '-1m'"]):
            loaded = self.libraries_of(node, *command)
            self.assertIn("libc", loaded)
            self.assertEqual(loaded & LAZY, set(), command)

    def test_each_command_alone_has_the_help_that_it_has_among_all(self):
        """`help COMMAND` loads all commands."""
        names = re.findall(r"^  ([a-z][a-z-]+)  ", programs.cli_output("--help").decode(), re.M)
        self.assertGreater(len(names), 40)
        for name in set(names) - {"help"}:
            self.assertEqual(programs.cli_output(name, "--help"), programs.cli_output("help", name))

    def test_an_archive_loads_libarchive(self):
        node, path = self.start(), os.path.join(self.root, "events.json")
        with open(path, "w", encoding="utf-8") as file:
            file.write('{"n":1}\n')
        with tarfile.open(f"{path}.tar", "w") as archive:
            archive.add(path)
        self.assertIn("libarchive", self.libraries_of(node, "load", "--time", "now", f"{path}.tar"))
        self.assertEqual(node.output("read"), b'{"n":1}\n')


if __name__ == "__main__":
    support.main()
