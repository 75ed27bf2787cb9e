"""The disk of one process hangs or crawls when the test says so (slow_disk_shim.c)."""

import os
import pathlib
import struct

from harness import cluster, collector, preload, process

HANGS = 1_000_000  # seconds


class SlowDisk:
    """Holds `directory`. Start the process with `before=disk.preload`."""

    def __init__(self, directory):
        self.directory = directory
        self._library = preload.build(os.path.dirname(directory), "slow_disk_shim.c")
        self._page = pathlib.Path(directory + ".disk")
        self._page.touch()
        self.delay()

    def preload(self):
        process.die_with_parent()
        os.environ.update(LD_PRELOAD=self._library, CARILLON_DISK_PAGE=str(self._page))

    def delay(self, reads=0, syncs=0, under=""):
        """Each call takes so many seconds, in steps of 0.3. It applies to running calls too."""
        path = f"/{os.path.basename(self.directory)}/{under}"
        with self._page.open("r+b") as page:
            page.write(struct.pack("256sII", path.encode(), int(reads * 1000), int(syncs * 1000)))


def is_ready(server):
    with server.client() as client:
        return client.get("/readyz").status == 200


class SlowDiskCluster(cluster.ClusterTest):
    """Each node and collector has a SlowDisk as its `disk`."""

    def make_member(self, name):
        member = super().make_member(name)
        member.disk = SlowDisk(member.directory)
        member.before = member.disk.preload
        return member

    def start_collector(self, endpoints):
        disk = SlowDisk(os.path.join(self.root, "spool"))
        edge = collector.Collector(disk.directory, endpoints, "--open", "app", before=disk.preload)
        self.addCleanup(edge.kill)
        edge.disk = disk
        return edge

    def await_named(self, member, words):
        """Waits until `ring status` through `member` prints `words`."""
        def status():
            return member.cli("ring", "status").stdout.decode()

        self.wait_until(lambda: words in status(), status)
