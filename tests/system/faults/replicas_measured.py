"""Prints the disk space of a bucket at rest, as a multiple of one copy of its chunks: after a load
on three nodes, after growing to six, and after its removal."""

import time

from harness import replicas, support
from replicas_test import ReplicasCase

BYTES = 12_000_000
support.TEST_SECONDS = 900


class SpaceCase(ReplicasCase):
    config = "ballast_mib = 0\nallocate_mib = 1\nclock_settle_seconds = 0\n"

    def space_at_rest(self):
        self.await_equal()
        time.sleep(replicas.HANDOFF_SECONDS)
        self.await_well()
        replicas.check_space(self.members)
        return sum(map(replicas.segment_bytes, self.members))

    def measure(self, n_val, size):
        first, *_ = self.make_cluster(3)
        self.create({"shop": n_val})
        self.load("shop", BYTES // size, size)
        spaces = [self.space_at_rest()]
        copy = replicas.buckets_of(first, "--sizes")["shop"]["value_bytes"]
        self.members += [self.add_node(f"node{number}") for number in (4, 5, 6)]
        self.change_ring(first, wait=False)
        self.await_well(300)
        spaces.append(self.space_at_rest())
        self.assertEqual(self.numbers("shop"), list(range(BYTES // size)))
        first.node.output("bucket", "remove", "shop", "--yes")
        spaces.append(self.space_at_rest())
        print(f"\n| {size // 1000} KB | {n_val} |", *(f"{one / copy:.2f} |" for one in spaces))


class SmallChunks(SpaceCase):
    size = 3000

    def test_one(self):
        self.measure(1, self.size)

    def test_two(self):
        self.measure(2, self.size)

    def test_three(self):
        self.measure(3, self.size)


class LargeChunks(SmallChunks):
    size = 140_000


if __name__ == "__main__":
    support.main()
