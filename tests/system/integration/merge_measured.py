"""How long a live reader waits beside a merge, and alone.

Run it alone on the machine: `tests/system/integration/run merge_measured`. CARILLON_MERGE_CHUNKS
(50000) chunks of 3 KB are loaded, and half of them are deleted.
"""

import itertools
import os
import statistics
import time

import merge_test
from harness import support

CHUNKS = int(os.environ.get("CARILLON_MERGE_CHUNKS", "50000"))
ALONE_SECONDS = 8
MAX_MERGE_SECONDS = 90
WINDOW_SECONDS = 0.2
VALUE = os.urandom(merge_test.CHUNK_BYTES)


class MergeMeasured(merge_test.MergeCase):
    numbers = itertools.count()

    def follow(self, client, seconds):
        """Writes and reads live chunks. Returns the seconds of each write and of its read."""
        times = []
        end = time.monotonic() + seconds
        while (began := time.monotonic()) < end:
            second = int(time.time())
            key = f"{second}:1:cell0:WEB:app:chunk{next(self.numbers)}"
            self.assertEqual(client.put_chunk(key, VALUE).status, 201)
            self.assertEqual(client.commit(second, {key: VALUE}).status, 201)
            written = time.monotonic()
            self.assertIn(key, client.seconds(from_=second, to=second + 1)[second, "1"])
            self.assertEqual(client.get_chunk(key).body, VALUE)
            times.append((written - began, time.monotonic() - written))
            time.sleep(0.005)
        return times

    def test_a_live_reader_beside_a_merge(self):
        node = self.start(config="segment_mib = 64\nclock_settle_seconds = 0\n")
        self.load_archive(node, CHUNKS)
        self.delete_half(node)
        beside, merging_seconds = [], 0
        with node.client() as client:
            end = time.monotonic() + MAX_MERGE_SECONDS
            while client.metric("carillon_merge_pending") and time.monotonic() < end:
                times = self.follow(client, WINDOW_SECONDS)
                if client.metric("carillon_merged_bytes_total") > 0:
                    beside += times
                    merging_seconds += WINDOW_SECONDS
            self.assertFalse(client.metric("carillon_merge_pending"), "use fewer chunks")
            alone = self.follow(client, ALONE_SECONDS)
            print(f"\ncopied {client.metric('carillon_merged_bytes_total') / 1e6:.0f} MB in "
                  f"{merging_seconds:.1f} s, beside {len(beside)} reads")
        for (column, name), percent in itertools.product(enumerate(("write", "read")), (50, 99)):
            slow, usual = (statistics.quantiles([one[column] for one in times], n=100,
                                                method="inclusive")[percent - 1]
                           for times in (beside, alone))
            print(f"{name} p{percent}: {1000 * usual:.2f} ms alone, {1000 * slow:.2f} ms beside "
                  f"the merge, {slow / usual:.1f} x")


if __name__ == "__main__":
    support.main()
