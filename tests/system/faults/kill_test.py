"""kill -9 of one node under load, and of all of them at once: nothing acknowledged is lost, and
with one node of three gone everything goes on.
"""

import signal
import time
from concurrent.futures import ThreadPoolExecutor

import ring_load
from harness import cluster, support

LOSSES = 2 * cluster.ROUNDS
WRITES = 200  # acknowledged before a kill, and again when the others have noticed it
QUIET_SECONDS = 5
WINDOW_SECONDS = 10
MAX_P99_RATIO = 3
LEAST_P99 = 0.05  # seconds: what is quicker counts as this, the machine is small
RING_RATE = 200  # puts a second of the client of C++
ALL_AT_ONCE = 3 * cluster.ROUNDS


class KillTest(cluster.ClusterTest):
    operation_seconds = support.promised(cluster.OPERATION_SECONDS)

    def await_writes(self, long_seconds):
        """The long run goes on for `long_seconds`, to measure latency."""
        began, wanted = cluster.now(), len(self.history.listed) + WRITES
        self.wait_until(lambda: len(self.history.listed) >= wanted, self.history.summary)
        if support.LONG:
            cluster.pause(began + long_seconds - cluster.now())

    def is_missed(self, victim):
        views = [member.view() for member in self.alive()]
        return all(views) and all(one["health"] != "alive" for view in views
                                  for one in view["members"] if one["name"] == victim.name)

    def check_latency(self, victim, killed):
        before = self.history.between(killed - QUIET_SECONDS + 1, killed)
        after = self.history.between(killed - 0.5, killed + WINDOW_SECONDS)
        ratio = (cluster.quantile(after, 0.99) /
                 max(cluster.quantile(before, 0.99), LEAST_P99))
        self.say(f"{victim.name} killed: writes' p99 {cluster.quantile(before, 0.99):.3f} s, "
                 f"around the kill {cluster.quantile(after, 0.99):.3f} s, ratio {ratio:.1f}, "
                 f"longest {cluster.quantile(after, 1):.2f} s, "
                 f"{len(before) / (QUIET_SECONDS - 1):.0f}/s and "
                 f"{len(after) / (WINDOW_SECONDS + 0.5):.0f}/s")
        self.assertLess(ratio, MAX_P99_RATIO)

    def backfill_through_kill(self, victims, first, seconds=20_000):
        path = f"{self.root}/{first}.ndjson"
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f'{{"timestamp":{first + n},"type":"A","n":{n}}}\n'
                            for n in range(seconds))

        def appended():
            return victims[0].metric("carillon_log_appended_bytes_total")

        before = appended()
        with ThreadPoolExecutor() as pool:
            load = pool.submit(self.members[0].cli, "load", path)
            self.wait_until(lambda: load.done() or appended() > before + 200_000, "it has begun")
            for victim in victims:
                victim.kill()
            for victim in victims:
                victim.start()
        self.await_well()
        if load.result().returncode != 0:
            self.assert_done(self.members[0].cli("load", path))
        done = self.members[0].cli(
            "sql", f"SELECT count(*), sum(n) FROM events WHERE epoch >= {first}", "--as", "csv")
        self.assert_done(done)
        self.assertEqual(done.stdout.splitlines()[1].decode(), f"{seconds},{sum(range(seconds))}")

    def test_a_backfill_whose_batches_fail_in_part_stores_each_event_once(self):
        self.make_cluster(3)
        self.backfill_through_kill(self.members[1:2], int(time.time()) - 80_000)
        self.backfill_through_kill(self.members, int(time.time()) - 40_000)

    def test_a_repeated_load_or_restore_makes_the_commits_of_a_failed_one_durable(self):
        self.make_cluster(3)
        first, seconds, survivor = int(time.time()) - 40_000, 10_000, self.members[2]
        path, backup = f"{self.root}/quiet.ndjson", f"{self.root}/backup"
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f'{{"timestamp":{first + n},"type":"A","n":{n}}}\n'
                            for n in range(seconds))

        def count(member, bucket, *limit):
            read = member.cli("--bucket", bucket, "read", "--from", "-1d", *limit)
            return read.stdout.count(b"\n")

        def fail_and_repeat(bucket, *command):
            with ThreadPoolExecutor() as pool:
                failing = pool.submit(survivor.cli, "--timeout", "3", *command)
                self.wait_until(lambda: failing.done() or count(survivor, bucket, "-n", "1"),
                                "it has begun")
                for member in self.members[:2]:
                    member.signal(signal.SIGSTOP)
            for member in self.members[:2]:
                member.kill()
                member.start()
            self.assert_done(survivor.cli(*command))
            survivor.kill()
            self.assertEqual(count(self.members[0], bucket), seconds)
            survivor.start()
            self.await_well()

        fail_and_repeat("events", "load", path)
        self.assert_done(survivor.cli("backup", backup, "--once"))
        fail_and_repeat("again", "restore", backup, "--bucket", "events", "--into", "again")

    def test_one_of_three_dies_and_everything_goes_on(self):
        self.make_cluster(3)
        for number in range(LOSSES):
            load = self.start_load()
            self.await_writes(QUIET_SECONDS)
            victim = self.members[number % 3]
            killed = cluster.now()
            victim.kill()
            self.wait_until(lambda: self.is_missed(victim), "the others notice the kill")
            self.await_writes(killed + WINDOW_SECONDS - cluster.now())
            victim.start()
            self.await_writes(1)
            load.stop()
            self.check_operations()
            if support.LONG:
                self.check_latency(victim, killed)
            self.await_well()
        self.finish()
        self.check_disks()

    def test_a_client_of_the_ring_hardly_feels_a_kill(self):
        """No put fails. The long run also compares the p99 of the 10 s around the kill with the
        p99 of the 10 s before."""
        self.make_cluster(3)
        loads = ring_load.RingLoads(self)
        if support.LONG:
            before = loads.start(ring_load.PUT, RING_RATE, WINDOW_SECONDS).result()
        load = loads.start(ring_load.PUT, RING_RATE, WINDOW_SECONDS)
        cluster.pause(WINDOW_SECONDS / 5)
        self.members[1].kill()
        around = load.result()
        self.members[1].start()
        self.assertEqual(around["failures"], {})
        if support.LONG:
            p99 = [ring_load.late(result, 0, None)[1] for result in (before, around)]
            self.say(f"p99 {p99[0]:.1f} ms before, {p99[1]:.1f} ms around the kill; a second: "
                     f"{[round(one['p99_ms'], 1) for one in around['by_second']]}")
            self.assertLess(p99[1], MAX_P99_RATIO * max(p99[0], LEAST_P99 * 1000))
        self.await_well()

    def test_all_die_at_once(self):
        self.make_cluster(3)
        for number in range(ALL_AT_ONCE):
            load = self.start_load()
            cluster.pause(self.random.uniform(0.5, 4))
            for member in self.members:
                member.signal(9)
            for member in self.members:
                member.kill()
            load.stopping.set()
            for member in self.members:
                member.start(wait=False)
            for member in self.members:
                member.node.await_ready()
            load.stop()
            self.assertEqual(self.history.errors[:5], [], f"round {number}")
            self.check_set()
        self.finish()
        self.check_disks()


if __name__ == "__main__":
    cluster.main()
