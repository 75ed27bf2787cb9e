"""A node under shim.c: its disk fails, its clock jumps, and names get other addresses when the
test says so, while it runs."""

import mmap
import os
import shutil
import struct

from harness import cluster, preload, support

PAGE_BYTES = 4096
READS, WRITES, SYNCS, WRITE_RATE = 0, 1, 2, 3  # as struct Page
FAILED_AT, AHEAD_AT, CHANGES_AT, KILL_AT = 4, 8, 16, 20
WHY_NOT = None if shutil.which("gcc") else "there is no gcc"


def build(folder):
    return preload.build(folder, "shim.c", preload.DEADLINE_SOURCE)


def set_address(root, name, address):
    """For the shimmed members under `root`, `name` stands for `address`. It ends in ".test"."""
    path = os.path.join(root, name)
    with open(path + ".new", "w", encoding="ascii") as file:
        file.write(address)
    os.replace(path + ".new", path)


class ShimmedMember(cluster.Member):
    """What it is told holds over restarts too."""

    def __init__(self, root, name, config, library, path="/segments/"):
        super().__init__(root, name, config, before=self.preload)
        self.library = library
        self.path = f"/{name}{path}"
        self.page_path = os.path.join(root, f"{name}.page")
        with open(self.page_path, "wb") as file:
            file.write(bytes(PAGE_BYTES))
        with open(self.page_path, "r+b") as file:
            self.page = mmap.mmap(file.fileno(), PAGE_BYTES)

    def preload(self):
        """In the new process."""
        support.die_with_parent()
        os.environ.update(LD_PRELOAD=self.library, CARILLON_SHIM_PAGE=self.page_path,
                          CARILLON_SHIM_PATH=self.path,
                          CARILLON_SHIM_NAMES=os.path.dirname(self.directory))

    def fail(self, *kinds):
        """These calls on its segments fail with EIO from now on; the others do not."""
        for kind in (READS, WRITES, SYNCS):
            self.page[kind] = int(kind in kinds)

    def slow_writes(self, mb_per_second):
        """Its segments take 1 to 255 MB a second from now on; 0: as many as the disk does."""
        self.page[WRITE_RATE] = mb_per_second

    def failed(self):
        """Calls that did, since the beginning."""
        return struct.unpack_from("<I", self.page, FAILED_AT)[0]

    def changes(self):
        """Calls of its processes that changed its files or talked to others, since kill_at."""
        return struct.unpack_from("<I", self.page, CHANGES_AT)[0]

    def kill_at(self, call):
        """The next process dies before its call of that number, from 1; 0: it does not."""
        struct.pack_into("<II", self.page, CHANGES_AT, 0, call)

    def set_clock_ahead(self, seconds):
        struct.pack_into("<q", self.page, AHEAD_AT, seconds)


class ShimTest(cluster.ClusterTest):
    """All nodes of its clusters are shimmed."""

    def setUp(self):
        if WHY_NOT:
            self.skipTest(WHY_NOT)
        super().setUp()
        self.library = build(self.root)

    def make_member(self, name):
        member = ShimmedMember(self.root, name, self.config, self.library)
        self.everyone.append(member)
        self.addCleanup(member.kill)
        return member
