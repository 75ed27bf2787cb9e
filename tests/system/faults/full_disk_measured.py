"""What merges rewrite and free on a disk that stays near its limit, under writes and deletions.

`tests/system/faults/run full_disk_measured` takes ten minutes a test (CARILLON_FULL_SECONDS).
Each second it writes 20 blobs of 3 KB. Every ten seconds it deletes one of 50 types from all
segments. The records of the deletions stay, so the data grows.
"""

import itertools
import os
import time

import full_disk_test
from harness import cluster, support

SECONDS = int(os.environ.get("CARILLON_FULL_SECONDS", "600"))
TYPES = 50
BLOBS_PER_SECOND = 20
DELETE_EVERY_SECONDS = 10
BYTES_LEFT_BY_A_BLOB = 600  # after its deletion, in the log and the index
support.TEST_SECONDS = SECONDS + 300


class FullDiskMeasured(full_disk_test.FullDiskCase):
    def test_near_the_limit(self):
        self.measure(free_percent=9, added_bytes=BLOBS_PER_SECOND * BYTES_LEFT_BY_A_BLOB)

    def test_with_more_events_than_fit(self):
        self.measure(free_percent=7, added_bytes=0)

    def measure(self, free_percent, added_bytes):
        """Another file gives the node `added_bytes` each second."""
        node, = self.make_cluster(1)

        def write(count):
            return [self.put(node, full_disk_test.BLOB_BYTES,
                             kind=f"t{self.random.randrange(TYPES)}").status for _ in range(count)]

        def totals():
            stored = (node.metric("carillon_segment_live_bytes")
                      + node.metric("carillon_segment_dead_bytes"))
            return (node.metric("carillon_merged_bytes_total"),
                    node.metric("carillon_log_appended_bytes_total") - stored)

        # The blobs that stay in the long run: the next type to go has the most.
        self.load(node, BLOBS_PER_SECOND * DELETE_EVERY_SECONDS * TYPES // 2,
                  lambda _: f"t{int(self.random.triangular(0, TYPES, 0))}")
        self.leave_free(node, full_disk_test.DISK_BYTES * free_percent // 100)
        other = os.path.join(node.directory, "other")
        before = totals()
        answers, free = [], []
        types = itertools.cycle(range(TYPES))
        began = time.monotonic()
        for second in range(SECONDS):
            if time.monotonic() > began + SECONDS:
                break  # a busy machine does fewer rounds
            answers += write(BLOBS_PER_SECOND)
            if second % DELETE_EVERY_SECONDS == 0:
                node.node.output("delete", "--from", "0", "--to", "now",
                                 "--type", f"t{next(types)}", "--yes")
            os.truncate(other, os.path.getsize(other) - added_bytes)
            free.append(100 * self.free(node) / full_disk_test.DISK_BYTES)
            time.sleep(max(0, began + second + 1 - time.monotonic()))
        rewritten, removed = (after - was for after, was in zip(totals(), before))
        freed = removed - rewritten
        self.say(f"{rewritten / 1e6:.1f} MB rewritten, {freed / 1e6:.1f} MB freed; "
                 f"{min(free):.1f} to {max(free):.1f} % free; "
                 f"{answers.count(429)} of {len(answers)} writes refused")
        self.assertLess(rewritten, 15 * freed)


if __name__ == "__main__":
    cluster.main()
