"""A deployment lives through 400 days, in jumps of the clock, and stops growing.

On each day that the test visits, events enter by every way in, and must arrive once by every way
out. Other days pass in a jump. There are late events, deletions, restarts, and outages of an hour.
node1 and most commands run from the first day to the last, so that no restart hides a leak.
"""

import pathlib
import re
import signal
import time

import footprint
import life
import ways_in
import ways_out
from harness import cluster, moved_clock, support

MINUTE, HOUR, DAY = 60, 3600, 86400
EARLY_DAY, LAST_DAY = 40, 400
MAX_GROWTH = 1.2
MERGED_AFTER = 2 * DAY + 3 * HOUR
EVENTS = [0] * 10  # the ages of the events that each way in gets at a time
LATE_EVENTS = range(DAY, DAY + 15)
# A restart would hide a leak of `load`, and make `tail` begin anew.
RESTARTED = ("consume", "consume-exec", "export", "export-table", "backup", "replicate", "graphite")
# The files of tools/carillon/verbs that handle Ctrl-C, but have no process in deployment.py.
OTHER_COMMANDS = {
    "local": "only starts nodes, for a trial",
    "ring_resize": "ends when the ring has its size",
    "ring_wait": "ends when the moves have ended",
    "sql": "ends with its query",
}
support.TEST_SECONDS = 3600


class YearTest(life.LifeTest):
    """The visits before both measurements are alike, because a ttl keeps their records."""

    days = sorted({*range(0, LAST_DAY + 1, 10), 5, EARLY_DAY - 5, LAST_DAY - 5})
    idle_seconds = 3
    samples = 12  # an hour apart; the index is compacted every fourth hour

    def fault_of(self, day):
        if day == 5:
            return self.restart_services
        return {10: self.lose_a_node, 20: self.lose_the_cluster,
                50: self.restart_a_node}.get(day % 80)

    def jump_to(self, moment):
        self.time.advance(max(0, moment - int(self.time.now())))

    def pass_an_hour(self):
        for _ in range(6):
            time.sleep(0.7)
            self.time.advance(10 * MINUTE)

    def send_and_await(self):
        self.send(ways_in.ALL, EVENTS)
        self.send(["node"], LATE_EVENTS)
        self.await_stored()

    def restart_services(self):
        for name in ("collector", "agent"):
            self.send([name], EVENTS)
            self.deployment.processes[name].kill()
            self.deployment.start(name)
        self.await_stored()
        self.await_delivered(ways_out.PROMPT)
        for name in RESTARTED:
            if code := self.deployment.processes[name].stop():
                self.record_fault(name, f"exits with {code} after SIGTERM")
            self.deployment.start(name)

    def restart_a_node(self):
        node = self.deployment.nodes[1]
        self.assertEqual(node.stop(), 0, node.node.log())
        node.start()

    def lose_a_node(self):
        """The node and the replica miss events and a deletion."""
        lost = (self.deployment.nodes[2], self.deployment.replica)
        for node in lost:
            node.kill()
        self.pass_an_hour()
        self.send_and_await()
        self.delete(int(self.now()) - 6 * DAY, int(self.now()) + 1)
        for node in lost:
            node.start()

    def lose_the_cluster(self):
        """node1 only hangs, and so keeps its memory."""
        first, *others = self.deployment.nodes
        first.signal(signal.SIGSTOP)
        for node in others:
            node.kill()
        self.send(ways_in.BUFFERED, EVENTS)
        self.pass_an_hour()
        self.send(ways_in.BUFFERED, EVENTS)
        first.signal(signal.SIGCONT)
        for node in others:
            node.start(wait=False)
        for node in others:
            node.node.await_ready()

    def live(self, day, fault):
        began = time.monotonic()
        self.jump_to(self.first_second + day * DAY)
        self.begin_round(f"day{day}")
        if fault:
            fault()
            self.await_stored()
        self.send_and_await()
        if day % 20 == 0:
            self.delete(int(self.now()) - 6 * DAY, int(self.now()) + 1)
        self.await_delivered(ways_out.PROMPT)
        # A jump of both clocks would time out the very calls that get the windows' batches.
        self.time.shift_wall_clock(15 * MINUTE)
        self.await_delivered(ways_out.BY_WINDOW)
        self.time.advance(HOUR)
        self.await_delivered(ways_out.PERIODIC)
        if day % EARLY_DAY == 30:  # as a daily job would
            self.assert_done(support.run_cli("backup", "prune", f"{self.root}/backup.files",
                                             "--keep", "10d"))
        print(f"day {day}: {time.monotonic() - began:.0f} s", fault.__name__ if fault else "")

    def write_to_replica(self):
        """An index is flushed when a segment expires. On the nodes, the metrics of `host` expire
        each hour. Without this event, the replica would stay at one point of its compactions."""
        events = pathlib.Path(self.root, "brief.ndjson")
        events.write_text(ways_in.lines_of([{"timestamp": int(self.now())}]))
        self.deployment.replica.node.output("--bucket", "brief", "load", events)

    def idle(self):
        """Includes the work that is due once an hour."""
        self.time.advance(HOUR)
        time.sleep(self.idle_seconds)

    def sample(self, control):
        return {**footprint.measure_cpu(self.deployment, control, self.idle),
                **footprint.measure(self.deployment)}

    def measure(self):
        """Both days get the same samples, at the same hours."""
        # Until it is merged, the day's progress shows how many real seconds the visit has taken.
        self.time.advance(MERGED_AFTER)
        with self.start(f"{self.root}/control-{self.round}", self.config) as control:
            samples = []
            for _ in range(self.samples):
                self.write_to_replica()
                samples.append(self.sample(control))
        self.await_delivered(["agent"])  # after a long jump, its last metrics would be dead letters
        figures = footprint.combine(samples)
        self.faults += footprint.large_heaps(self.deployment, figures)
        self.faults += footprint.many_connections(figures)
        return figures

    def count_files(self):
        """The stored counts of `events` on all nodes: a file for each day that has events."""
        return set(self.deployment.root.glob("*/counts/events-*.counts"))

    def test_every_event_arrives_once_and_nothing_grows(self):
        self.time = moved_clock.MovedClock.for_test(self)
        # A day's work lies within that day, and the events of a visit within one hour.
        self.first_second = (int(self.time.now()) // DAY + 1) * DAY + 10 * MINUTE
        self.jump_to(self.first_second)
        self.deploy(self.time.now)
        self.deployment.replica.node.output("bucket", "create", "brief", "--ttl", "10m")
        print()
        for day in self.days:
            self.live(day, self.fault_of(day))
            if day == EARLY_DAY:
                early = self.measure()
                early_counts = self.wait_until(self.count_files, "the counts are saved")
        late = self.measure()
        print(f"Days {EARLY_DAY} and {LAST_DAY}:\n{footprint.table(early, late)}", flush=True)
        self.faults += footprint.growth(early, late, MAX_GROWTH)
        # A leak of these few files could stay below MAX_GROWTH.
        self.faults += [f"{path} outlives its events" for path in early_counts & self.count_files()]
        self.live(LAST_DAY + 5, self.restart_services)
        self.await_well()
        self.assert_no_fault()


class ShortYearTest(YearTest):
    """It does not compare CPU times, which need an idle machine."""

    days = (0, 20, 35, 40, 395, 400)
    idle_seconds = 1
    samples = 8

    def fault_of(self, day):
        return {20: self.lose_the_cluster}.get(day)

    def sample(self, control):
        self.idle()
        return footprint.measure(self.deployment)


class CommandsTest(support.NodeTest):
    def test_every_command_that_runs_until_it_is_stopped_takes_part(self):
        verbs = pathlib.Path(support.REPOSITORY, "tools", "carillon", "verbs")
        stoppable = {path.stem for path in verbs.glob("*.cc")
                     if re.search(r"\bStopSignal\b", path.read_text())}
        taking_part = {name.split("-")[0] for name in (*ways_in.ALL, *ways_out.ALL)} | {"ring_look"}
        self.assertIn("tail", stoppable)
        self.assertEqual(stoppable - taking_part - OTHER_COMMANDS.keys(), set())


if __name__ == "__main__":
    cluster.main()
