"""The deployment of year_test.py on the real clock, for CARILLON_MINUTES (120).

It gets 13 events a second, and a deletion every ten minutes. Each minute, the test prints the
largest heap of each node. No heap may exceed its bound in any second, and every event must arrive
once by every way.
"""

import os
import time

import footprint
import life
import ways_in
import ways_out
from harness import cluster, support

MINUTES = int(os.environ.get("CARILLON_MINUTES", "120"))
MAX_NODE_HEAP_MIB = 192  # with the default caches
support.TEST_SECONDS = 60 * MINUTES + 1800


class RealTimeTest(life.LifeTest):
    config = ""  # the defaults
    patience_seconds = 900  # an export waits up to ten minutes for writers
    retry_seconds = 2

    def live_a_minute(self, minute):
        """Returns a footprint with the largest heap of each process."""
        self.begin_round(f"minute{minute}")
        samples = []
        for second in range(60):
            time.sleep(max(0, self.began + 60 * minute + second - time.monotonic()))
            self.send(ways_in.ALL[:1], [0] * 3)
            self.send(ways_in.ALL[1:], [0] * 2)
            samples.append({(name, footprint.HEAP): footprint.heap_kib(pid)
                            for name, pid in footprint.running(self.deployment).items()})
        if minute % 10 == 1:
            self.await_stored()
            self.delete(int(self.now()) - 600, int(self.now()) - 60)
        return footprint.combine(samples)

    def test_every_heap_stays_within_its_bound(self):
        self.deploy(time.time)
        self.began = time.monotonic()
        nodes = [node.name for node in (*self.deployment.nodes, self.deployment.replica)]
        print("\nminute, and the heap in KiB of", *nodes)
        heaps = []
        for minute in range(MINUTES):
            heaps.append(self.live_a_minute(minute))
            print(minute + 1, *(heaps[-1].get((name, footprint.HEAP)) for name in nodes))
        early, late = footprint.combine(heaps[:(MINUTES + 1) // 2]), footprint.combine(heaps)
        print(f"Peaks of the first half, and of the run:\n{footprint.table(early, late)}")
        self.faults += footprint.large_heaps(self.deployment, late, MAX_NODE_HEAP_MIB)
        self.await_stored()
        self.await_delivered(ways_out.ALL)
        self.assert_no_fault()


if __name__ == "__main__":
    cluster.main()
