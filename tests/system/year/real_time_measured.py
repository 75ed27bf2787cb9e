"""The deployment of year_test.py on the real clock, for CARILLON_MINUTES (120).

It gets 13 events a second, and a deletion every ten minutes. Each minute, the test prints the mean
heap of each node, which must be level in the second half. Every event must arrive once by every
way.

A heap rises and falls with the clock hour, whose columns are built ten minutes after its end. In a
run of two hours, the middle and the end lie at the same point of that cycle, whenever it starts.
"""

import os
import statistics
import time

import footprint
import life
import ways_in
import ways_out
from harness import cluster, support

MINUTES = int(os.environ.get("CARILLON_MINUTES", "120"))
MAX_GROWTH = 1.1
SMOOTHED_MINUTES = 10  # the heap falls whenever the index is flushed
support.TEST_SECONDS = 60 * MINUTES + 1800


class RealTimeTest(life.LifeTest):
    config = ""  # the defaults
    patience_seconds = 900  # an export waits up to ten minutes for writers
    retry_seconds = 2

    def live_a_minute(self, minute, names):
        """Returns the mean heap of each of the processes `names`."""
        self.begin_round(f"minute{minute}")
        pids = footprint.running(self.deployment)
        heaps = {name: [] for name in names}
        for second in range(60):
            time.sleep(max(0, self.began + 60 * minute + second - time.monotonic()))
            self.send(ways_in.ALL[:1], [0] * 3)
            self.send(ways_in.ALL[1:], [0] * 2)
            for name, values in heaps.items():
                values.append(footprint.heap_kib(pids[name]))
        if minute % 10 == 1:
            self.await_stored()
            self.delete(int(self.now()) - 600, int(self.now()) - 60)
        return {name: round(statistics.mean(values)) for name, values in heaps.items()}

    def test_a_nodes_heap_is_level(self):
        self.deploy(time.time)
        self.began = time.monotonic()
        heaps = {node.name: [] for node in (*self.deployment.nodes, self.deployment.replica)}
        print("\nminute, and the heap in KiB of", *heaps)
        for minute in range(MINUTES):
            for name, heap in self.live_a_minute(minute, heaps).items():
                heaps[name].append(heap)
            print(minute + 1, *(values[-1] for values in heaps.values()), flush=True)
            if minute == MINUTES // 2 - 1:
                early = footprint.measure(self.deployment)
        late = footprint.measure(self.deployment)
        print(f"Minutes {MINUTES // 2} and {MINUTES}:\n{footprint.table(early, late)}", flush=True)
        for name, values in heaps.items():
            middle, end = (statistics.mean(part[-SMOOTHED_MINUTES:])
                           for part in (values[:MINUTES // 2], values))
            print(f"{name}: {middle:.0f} KiB in the middle, and {end:.0f} KiB at the end")
            if end > MAX_GROWTH * middle:
                self.faults.append(f"{name}: its heap is not level")
        self.await_stored()
        self.await_delivered(ways_out.ALL)
        self.assert_no_fault()


if __name__ == "__main__":
    cluster.main()
