"""The base class of the tests that send events through a deployment for a long time.

A way that fails is recorded and left out from then on, so one run reports all faults.
"""

import time

import deployment
import ledger
import ways_in
import ways_out
from harness import cluster, riak, waiting

LOG_CHARACTERS = 600
MAX_STEPS = 100  # of progress that extend a wait


class LifeTest(cluster.ClusterTest):
    config = deployment.NODE_CONFIG
    patience_seconds = 120  # a batch that went to a call that has timed out waits for 30 s
    retry_seconds = 0.3

    def deploy(self, now):
        """`now` returns the time of the processes."""
        self.now = now
        self.deployment = deployment.Deployment(self, first=int(now()) - 2 * 86400)
        self.ledger = ledger.Ledger(now)
        self.ways_in = ways_in.WaysIn(self.deployment, now)
        self.ways_out = ways_out.WaysOut(self.deployment, self.ledger)
        self.round = "the start"
        self.faults = []
        self.failed_in, self.failed_out = set(), set()

    def _say_logs(self):
        """A fault comes with the end of its process's log."""

    def record_fault(self, name, what):
        one = self.deployment.all_processes().get(name, self.deployment.nodes[0].node)
        self.faults.append(f"{self.round}: {name}: {what}")
        print(f"FAULT {self.faults[-1]}\n{one.log()[-LOG_CHARACTERS:]}", flush=True)

    def begin_round(self, name):
        self.round = name
        self.ways_in.rotate_logs(name)
        self.ways_out.begin_round()

    def drop_way_in(self, name, what, lost):
        self.record_fault(name, what)
        self.failed_in.add(name)
        for number in lost:
            del self.ledger.entries[number]

    def send(self, names, ages):
        """Sends one event of each age, in seconds, by each of these ways."""
        for name in names:
            if name in self.failed_in:
                continue
            now = int(self.now())
            events = [self.ledger.add(name, self.round, now - age) for age in ages]
            try:
                self.ways_in.send(name, events)
            except (OSError, AssertionError, riak.Refused) as error:
                self.drop_way_in(name, repr(error), [event["n"] for event in events])

    def delete(self, first, limit):
        """Deletes every seventh event of a range of seconds."""
        divisor, remainder = 7, self.random.randrange(7)
        self.deployment.carillon("delete", "--from", first, "--to", limit, "--yes",
                                 "--where", f"n::int % {divisor} = {remainder}")
        for number in self.ledger.stored():
            entry = self.ledger.entries[number]
            entry.is_deleted = number % divisor == remainder and first <= entry.second < limit

    def await_stored(self):
        """Waits until the cluster has every event. A way in that loses events has failed."""
        def missing():
            try:
                found = self.ways_out.stored_in(self.deployment.nodes[0])
            except (OSError, AssertionError):
                found = {}
            by_way = {}
            for number in self.ledger.stored().keys() - found.keys():
                by_way.setdefault(self.ledger.entries[number].way_in, []).append(number)
            return by_way

        for name, lost in waiting.poll(missing, lambda by_way: all(
                map(self.deployment.has_exited, by_way)), self.patience_seconds).items():
            self.drop_way_in(name, f"{len(lost)} events were not stored", lost)

    def await_delivered(self, names):
        """Waits until each of these ways out has every event once, or makes no more progress."""
        for name in names:
            seen, deadline = set(), None
            while name not in self.failed_out:
                asked_at = time.monotonic()
                has_exited = self.deployment.has_exited(name)
                difference = "has exited" if has_exited else self.ways_out.difference(name)
                if not difference:
                    break
                if difference not in seen and len(seen) < MAX_STEPS:
                    seen.add(difference)
                    deadline = time.monotonic() + self.patience_seconds
                if has_exited or asked_at > deadline:
                    self.record_fault(name, difference)
                    self.failed_out.add(name)
                else:
                    time.sleep(self.retry_seconds)

    def assert_no_fault(self):
        for name, one in self.deployment.all_processes().items():
            if one.process.poll() is not None and name not in self.failed_in | self.failed_out:
                self.record_fault(name, f"has exited with {one.process.returncode}")
        self.assertFalse(self.faults, "\n" + "\n".join(self.faults))
