"""Column files use a free disk, and give it back to events."""

import json
import os
import subprocess
import time
import unittest

from harness import small_disk, support

HOUR = 3600
CONFIG = "ballast_mib = 0\nallocate_mib = 1\npartitions = 8\n"
DISK_BYTES = 96 << 20


@unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
class ColumnRoomTest(support.NodeTest):
    def start_on_small_disk(self, name, config):
        return self.start(small_disk.mount(self, f"{self.root}/{name}", DISK_BYTES), config)

    def takes(self, node, number):
        """Posts a batch of about 0.5 % of the disk."""
        second = (int(time.time()) // HOUR - 30) * HOUR + number * 400
        events = [{"timestamp": second, "id": self.random.randbytes(500).hex()} for _ in range(900)]
        with node.client() as client:
            return client.request("POST", "/v1/events", json.dumps(events)).status == 200

    def column_bytes(self, node):
        with node.client() as client:
            return client.metric("carillon_column_bytes")

    def test_a_disk_takes_as_many_events_as_without_columns(self):
        plain = self.start_on_small_disk("plain", CONFIG + "columns_percent = 0\n")
        most = next(number for number in range(999) if not self.takes(plain, number))
        node = self.start_on_small_disk("columns", CONFIG)
        for number in range(most * 98 // 100):
            if number == most // 3:
                self.wait_until(lambda: self.column_bytes(node) > DISK_BYTES / 5,
                                "columns take a fifth of the disk", 200)
            # This disk fills within seconds, and a node looks at its room every three.
            self.wait_until(lambda: self.takes(node, number), "columns give way")
        self.wait_until(lambda: b"no room for the column files" in node.cli("status").stdout,
                        "the advice")

    def test_columns_at_their_limit_leave_the_cluster_well(self):
        node = self.start_on_small_disk("columns", CONFIG + "columns_percent = 1\n")
        for number in range(0, 54, 9):
            self.assertTrue(self.takes(node, number))
        self.wait_until(lambda: b"no room for the column files" in node.cli("status").stdout,
                        "the advice", 200)
        self.assertIn(b"\nall is well\n", node.output("ring", "status"))
        with node.client() as client:
            self.assertFalse(client.request("GET", "/v1/ring").json()["degraded"])
        subprocess.run(["mount", "-o", f"remount,size={100 * DISK_BYTES}", node.directory],
                       check=True)
        self.wait_until(lambda: b"no room for the column files" not in node.cli("status").stdout,
                        "a larger disk ends the advice", 200)


if __name__ == "__main__":
    support.main()
