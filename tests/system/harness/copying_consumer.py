"""A single `carillon consume` that copies the versions of a record into a database."""

import json
import pathlib
import subprocess
import time

from harness import support


class CopyingConsumer:
    """Each version is a batch of its own. `test` is a NodeTest."""

    def __init__(self, test, node):
        self.test, self.node, self.versions = test, node, 0
        self.first_second = int(time.time()) - 3600
        self.down, self.failures, self.database = (
            pathlib.Path(test.root, name) for name in ("down", "failures", "database"))
        self.failures.touch()
        self.database.touch()

    def start(self):
        command = (f"if [ -e {self.down} ]; then echo >>{self.failures}; exit 1; fi; "
                   f"cat >>{self.database}")
        self.test.spawn(support.CLI, "--endpoint", self.node.grpc, "consume", "copy", "--from",
                        "-2h", "--exec", command, stderr=subprocess.DEVNULL)

    def write(self, count):
        for _ in range(count):
            self.versions += 1
            event = {"timestamp": self.first_second + 60 * self.versions, "version": self.versions}
            self.node.output("load", "-", stdin=json.dumps(event).encode())

    def await_order(self):
        """All versions, in the order of their arrival."""
        self.test.wait_until(lambda: self.database.read_text().count("\n") >= self.versions,
                             self.database.read_text, 120)
        return [json.loads(line)["version"] for line in self.database.read_text().splitlines()]

    def play_outage(self, versions):
        """Writes `versions` while the database is down, and one more when it has returned."""
        def is_in_long_pause():
            failures = self.failures.stat()
            return failures.st_size >= 5 and time.time() > failures.st_mtime + 4

        self.failures.write_bytes(b"")
        self.down.touch()
        self.write(versions)
        self.test.wait_until(is_in_long_pause, "the consumer pauses", 120)
        self.down.unlink()
        self.write(1)
