"""Large chunks on real file systems: secondary copies and the scrub take no page cache, and every
acknowledged copy survives a power cut.
"""

import glob
import os
import subprocess
import unittest

from harness import cluster, small_disk

DISK_BYTES = 2 << 30
LARGE_CHUNKS = (120_000, 400_000)
CUTS = 2 * cluster.ROUNDS


def cached_bytes(member):
    paths = glob.glob(f"{member.directory}/segments/*")
    done = subprocess.run(["fincore", "--bytes", "--noheadings", "--output", "RES", *paths],
                          check=True, capture_output=True)
    return sum(map(int, done.stdout.split()))


@unittest.skipUnless(os.geteuid() == 0, "mounting a disk needs root")
class PowerCutTest(cluster.ClusterTest):
    def make_disk_and_cluster(self, kind):
        disk = small_disk.ImageDisk(self, f"{self.root}/disk", kind, DISK_BYTES)
        for number in (1, 2, 3):
            member = self.make_member(f"node{number}")
            os.symlink(f"{disk.directory}/{member.name}", member.directory)
            os.mkdir(os.readlink(member.directory))
            self.members.append(member.start(join=self.members[0] if self.members else None))
        self.change_ring(self.members[0])
        # Each node alone must then have every acknowledged chunk.
        self.assert_done(self.members[0].cli("bucket", "set", cluster.BUCKET, "--w", "3"))
        self.await_well()
        return disk

    def write_until(self, chunks):
        wanted = len(self.history.stored) + chunks
        load = self.start_load(sizes=LARGE_CHUNKS, readers=0)
        self.wait_until(lambda: len(self.history.stored) >= wanted, self.history.summary)
        return load

    def check_page_cache(self):
        self.write_until(100).stop()
        one_copy = sum(self.history.values[key][1] for key in self.history.stored)
        self.assertLess(sum(map(cached_bytes, self.members)), 1.25 * one_copy)

    def check_scrub(self, disk):
        """One node reads all its sealed segments."""
        member = self.members[0]
        disk.power_on()
        member.start()
        stored = member.allocated_bytes()

        def read_bytes():
            with open(f"/proc/{member.node.process.pid}/io", encoding="ascii") as file:
                return int(dict(line.split(":") for line in file)["read_bytes"])

        cached, read = cached_bytes(member), read_bytes()
        self.wait_until(lambda: read_bytes() > read + stored / 2, "the scrub has read", 60)
        self.assertLess(cached_bytes(member), cached + stored / 10)

    def check(self, kind):
        disk = self.make_disk_and_cluster(kind)
        self.check_page_cache()
        for _ in range(CUTS):
            load = self.write_until(self.random.randint(20, 60))
            disk.cut_power()
            load.stopping.set()
            for member in self.members:
                member.kill()
            acknowledged = set(self.history.stored)
            disk.power_on()
            self.check_each_alone(acknowledged)
            for member in self.members:
                member.start()
            load.stop()
            self.await_well()
        self.check_set()
        self.check_disks()
        self.check_scrub(disk)

    def test_ext4(self):
        self.check("ext4")

    def test_xfs(self):
        self.check("xfs")


if __name__ == "__main__":
    cluster.main()
