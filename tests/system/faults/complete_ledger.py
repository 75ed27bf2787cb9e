"""Three nodes, each kind of writer, and readers that note when a second is called complete.

The dc `far` has a cluster of its own, with a collector, and arrives by replication.
"""

import collections
import contextlib
import json
import os
import pathlib
import signal
import time

from harness import cluster, complete_seconds, ledger, loggers, process, programs, support, writers

STALL_SECONDS = 5
GIVE_UP_SECONDS = 120
CATCH_UP_SECONDS = 600  # only stops a hang


class CompleteLedger(cluster.ClusterTest):
    config = support.SMALL_SEGMENTS + "partitions = 8\n"
    LOGGERS = 3  # for each n_val, beside the writers of the bucket `events`

    def setUp(self):
        super().setUp()
        self.far = self.make_member("far-node").start()
        nodes = list(self.make_cluster(3))
        self.addresses = [node.http for node in nodes]
        self.collectors = [writers.Collector(self, "plain", nodes),
                           writers.Collector(self, "ids", nodes, has_ids=True),
                           writers.Agent(self, "agent", nodes),
                           writers.SendingAgent(self, "sending", nodes)]
        self.near = [*self.collectors, *(kind(self, kind.__name__.lower(), nodes) for kind in (
            writers.Cpp, writers.Python, writers.Load, writers.Host, writers.Logger))]
        self.writers = [*self.near, writers.Collector(self, "far", [self.far], has_ids=True)]
        self.dcs = [writer.dc for writer in self.writers]
        self.faults = []  # the second at which each began, and its name
        self.start_replication()
        writers.Pacer(self, self.addresses, [writer.dc for writer in self.near])
        writers.Pacer(self, [self.far.http], ["far"])
        self.start_writers(self.writers)
        self.watcher = complete_seconds.Watcher(self, self.addresses)
        self.watcher.await_complete(self.dcs)
        self.fleet = loggers.Fleet(self, nodes[0].node, self.addresses, self.LOGGERS)
        self.fed = pathlib.Path(self.root, "fed")
        with self.fed.open("wb") as file:
            self.feeder = process.Process([programs.PYTHON, ledger.FEEDER, *self.addresses],
                                          os.path.join(self.root, "feeder.log"), stdout=file)
        self.addCleanup(self.feeder.kill)

    def start_writers(self, some):
        for writer in some:
            writer.start()
        for writer in some:
            writer.await_live()

    def start_replication(self):
        self.replication = process.Process(
            [support.CLI, "--endpoint", ",".join(node.grpc for node in self.members), "replicate",
             self.far.grpc, "--dc", "far"], os.path.join(self.root, "replicate.log"))
        self.addCleanup(self.replication.kill)

    def play(self, fault, *arguments):
        """After a fault, seconds become complete again before any writer could be given up."""
        self.faults.append((int(time.time()), fault.__name__))
        fault(*arguments)
        self.watcher.await_complete(self.dcs, GIVE_UP_SECONDS - 20)
        self.fleet.await_complete(CATCH_UP_SECONDS)

    @contextlib.contextmanager
    def stalled(self, processes):
        for one in processes:
            one.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for one in processes:
                one.process.send_signal(signal.SIGCONT)

    def stall_the_nodes(self):
        with self.stalled([member.node for member in (*self.members, self.far)]):
            time.sleep(STALL_SECONDS)

    def stall_the_writers(self):
        with self.stalled([self.replication, *(writer.running for writer in self.writers)]):
            time.sleep(STALL_SECONDS)

    def slow_down_the_spools(self):
        for writer in self.collectors:
            writer.disk.delay(syncs=2.4)
        time.sleep(STALL_SECONDS)
        for writer in self.collectors:
            writer.disk.delay()

    def kill_nodes(self, members, seconds):
        for member in members:
            member.kill()
        time.sleep(seconds)
        for member in members:
            member.start(wait=False)
        for member in members:
            member.node.await_ready()

    def restart_the_writers(self):
        self.assertEqual(self.replication.stop(), 0, self.replication.log())
        for writer in self.writers:
            writer.stop()
        self.start_replication()
        self.start_writers(self.writers)

    def may_be_late(self, key):
        """Whether the promise excepts a punctual event."""
        return False

    def check(self):
        summary, broken = self.fleet.finish()
        self.say(summary)
        self.assertFalse(broken, self.faults)
        for writer in self.writers:
            writer.stop()
        self.watcher.await_complete(self.dcs)
        stored = complete_seconds.stored_events(self.addresses[0], self.watcher.first)
        by_dc = {writer.dc: writer for writer in self.writers}
        punctual = [(writer.name, key, event) for key, event in stored
                    if (writer := by_dc[complete_seconds.second_of(key)[0]]).is_punctual(key, event)
                    and not self.may_be_late(key)]
        counts = collections.Counter(name for name, _, _ in punctual)
        self.say(f"{len(self.faults)} faults, {int(time.time()) - self.watcher.first} seconds, "
                 f"{len(stored)} events; punctual: {dict(counts)}")
        errors = self.watcher.errors((name, key) for name, key, _ in punctual)
        self.assertFalse(errors + self.errors_of_marks(punctual), self.faults)
        self.assertCountEqual(counts, [writer.name for writer in self.writers])

    def errors_of_marks(self, punctual):
        """The manual's feeder has each punctual event at its mark. With the late events, it has
        the count of SQL for every second."""
        def fed():
            lines = map(json.loads, self.fed.read_bytes().split(b"\n")[:-1])
            return [line for line in lines if line["second"] >= first]

        def differences():
            sums = collections.Counter({second: len(events) for second, events
                                        in ledger.events_by_second(fed()).items()})
            return [f"second {second}: the feeder has {sums[second]} events, SQL {counts[second]}"
                    for second in sorted({*sums, *counts}) if sums[second] != counts[second]]

        first = self.watcher.first
        sql = f"SELECT epoch, count(*) FROM events WHERE epoch >= {first} GROUP BY 1"
        with self.members[0].client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql})).json()
        counts = collections.Counter(dict(answer["rows"]))
        errors = support.poll(differences, lambda found: not found)[:9]
        at_mark = {(line["second"], json.dumps(event))
                   for line in fed() if not line.get("late") and not line.get("replaces")
                   for event in line["events"]}
        missed = collections.defaultdict(list)
        for name, key, event in punctual:
            _, second = complete_seconds.second_of(key)
            if (second, json.dumps(event)) not in at_mark:
                missed[name].append(second)
        late = sum(len(line["events"]) for line in fed() if line.get("late"))
        self.say(f"by the marks: {len(counts)} seconds, {late} late events")
        return errors + [f"{name}: {len(seconds)} punctual events came after their marks: "
                         f"{sorted(set(seconds))[:12]}" for name, seconds in missed.items()]
