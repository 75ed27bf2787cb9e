"""Blobs, keyed posts, and events with ids are each sent twice, while nodes are killed.

Every fourth fault stops the whole cluster. Run `tests/system/faults/run retry_ledger_measured` with
CARILLON_FAULT_SECONDS=1800, best beside a build. CARILLON_LEDGER_SECONDS (1200) is its duration.
"""

import itertools
import os
import time

from harness import collector, ledger, node as nodes, support

SECONDS = int(os.environ.get("CARILLON_LEDGER_SECONDS", "1200"))
support.TEST_SECONDS = SECONDS + 600


class RetryLedgerMeasured(support.NodeTest):
    def start_collector(self, ring, ack):
        path = os.path.join(self.root, ack)
        with open(path + ".toml", "w", encoding="utf-8") as file:
            file.write(f'ack = "{ack}"\nack_timeout_ms = 4000\n')
        running = collector.Collector(path, ",".join(one.grpc for one in ring), "--open", "acme",
                                      "--config", path + ".toml")
        self.addCleanup(running.kill)
        return running

    def test_each_event_is_stored_and_fed_once(self):
        def start(*arguments, **options):
            return self.start(*arguments, http_listen=support.free_address(), **options)

        ring = []
        for _ in range(3):
            nodes.start_member(self.root, ring, support.SMALL_SEGMENTS, start)
        nodes.commit_ring(ring)
        addresses = [one.http for one in ring]
        collectors = [self.start_collector(ring, ack) for ack in ("stored", "local")]
        end = time.monotonic() + SECONDS
        with ledger.Ledger(self, addresses, [one.http for one in collectors]) as events:
            for faults in itertools.count():
                time.sleep(20)
                events.await_progress()
                if time.monotonic() > end:
                    break
                victims = range(3) if faults % 4 == 1 else [self.random.randrange(3)]
                for i in victims:
                    ring[i].kill()
                time.sleep(self.random.uniform(1, 40))
                for i in victims:
                    ring[i] = self.start(ring[i].directory, http_listen=addresses[i])
        for running in collectors:
            self.stop(running)
        print(f"{faults} faults; stored and fed once: {dict(events.check(ring[0]))}", flush=True)


if __name__ == "__main__":
    support.main()
