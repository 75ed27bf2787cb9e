"""Three times what a cluster can do for a while, then what it can do again: goodput and recovery.

Not among the tests that every run makes: it takes minutes and writes gigabytes.
`CARILLON_FAULT_SECONDS=900 tests/system/faults/run overload_measured` (that is its time limit);
CARILLON_OVERLOAD_SECONDS (60) of overload,
CARILLON_OVERLOAD_BYTES (100,000) a chunk. One load runs all the time at 0.7 of the capacity (gets:
0.4); a second one brings it to three times of it. Both are open loops: what is due is sent,
whatever became of the rest.
"""

import json
import os
import random
import re
import subprocess
import threading
import time

import ring_load
from harness import cluster, support

SECONDS = int(os.environ.get("CARILLON_OVERLOAD_SECONDS", "60"))
SIZE = int(os.environ.get("CARILLON_OVERLOAD_BYTES", "100000"))
BEFORE_SECONDS = 15
RECOVERY_SECONDS = int(os.environ.get("CARILLON_OVERLOAD_RECOVERY", "60"))
CLOSED_SECONDS = 10
SURGE, CHECKED = 3.0, 20_000
AT_ONCE = 4000  # of one process: the loop is open up to there
LEAST_GOODPUT = 0.95
WINDOW = 3  # seconds; of these the middle one counts
PATIENCE_SECONDS = 5  # of a caller: what cannot begin by then is not asked for any more
KEYS = 1000  # that reads choose from
PUT, GET = 0, 2  # as tools/bench/ring_loads.h counts
# Of gets so little: callers are threads, and thousands of them do half of what 64 can on two cores,
# so that a load of 0.7 is too much for its own process, whatever the nodes do.
STEADY = {PUT: 0.7, GET: 0.4}
HELD = 1.5e9  # a node may not need more memory
support.TEST_SECONDS = 900
CODE = re.compile(r'^carillon_requests_total\{([^}]*)\} (\S+)$', re.MULTILINE)


def middle(numbers):
    return sorted(numbers)[len(numbers) // 2] if numbers else 0


class OverloadMeasured(cluster.ClusterTest):
    config = "partitions = 64\n"

    def endpoints(self):
        return ",".join(member.grpc for member in self.members)

    def bench(self, *arguments):
        done = subprocess.run(
            [support.CLI, "bench", *map(str, arguments), "--endpoint", self.endpoints(),
             "--n-val", "3", "--size", str(SIZE), "--format", "json"],
            capture_output=True, check=False, timeout=300)
        self.assertIn(done.returncode, (0, 3), done.stderr.decode())
        return json.loads(done.stdout)

    def capacity(self, workload):
        """Operations a second of a closed loop."""
        return self.bench(workload, "--connections", 64, "--seconds", CLOSED_SECONDS,
                          *(("--keys", KEYS) if workload == "get" else ()))[
                              "ops_per_second"]

    def load(self, workload, number, rate, begin, seconds):
        """A process that makes a load; its journal names what was acknowledged."""
        journal = os.path.join(self.root, f"journal{number}")
        order = ring_load.order(
            workload=workload, bucket="bench-n3-w0-always", size=SIZE, keys=KEYS, process=number,
            run=self.run_number, now=self.epoch, at_once=AT_ONCE, seconds=seconds, rate=rate,
            patience=PATIENCE_SECONDS, begin_ms=int(begin * 1000), endpoint=self.endpoints(),
            journal=journal)
        return self.spawn(support.CLI, "bench", "--load", order, stdout=subprocess.PIPE)

    def answers(self):
        """Of clients' requests to all nodes, by code."""
        counts = {}
        for member in self.members:
            with member.client() as client:
                text = client.get("/metrics").body.decode()
            for labels, value in CODE.findall(text):
                code = re.search(r'code="([^"]*)"', labels).group(1)
                method = re.search(r'method="([^"]*)"', labels).group(1)
                api = re.search(r'api="([^"]*)"', labels).group(1)
                if api in ("grpc", "frames") and method in ("PutChunk", "PutChunks", "GetChunk",
                                                            "GetChunks"):
                    counts[code] = counts.get(code, 0) + int(float(value))
        return counts

    def peak_bytes(self):
        peaks = []
        for member in self.members:
            with open(f"/proc/{member.node.process.pid}/status", encoding="ascii") as file:
                peaks.append(int(re.search(r"VmHWM:\s+(\d+)", file.read()).group(1)) * 1024)
        return peaks

    def overload(self, workload, name):
        """Runs the phases; what they came to."""
        self.run_number = self.random.randrange(1, 1 << 40)
        self.epoch = int(time.time())
        capacity = self.capacity(name)
        if workload == GET:
            self.store_keys()
        before = self.answers()
        begin = time.time() + 2
        steady = self.load(workload, 1, STEADY[workload] * capacity, begin,
                           BEFORE_SECONDS + SECONDS + RECOVERY_SECONDS)
        surges = [self.load(workload, number, (SURGE - STEADY[workload]) * capacity / 2,
                            begin + BEFORE_SECONDS, SECONDS) for number in (2, 3)]
        results = [json.loads(process.communicate(timeout=600)[0])
                   for process in [steady, *surges]]
        codes = {code: count - before.get(code, 0) for code, count in self.answers().items()}
        return self.judge(name, capacity, results, codes)

    def store_keys(self):
        """What reads choose from: the keys of process 0."""
        process = self.load(PUT, 0, KEYS / 10, time.time() + 1, 10)
        result = json.loads(process.communicate(timeout=60)[0])
        self.assertEqual(result["operations"], KEYS, result)

    def judge(self, name, capacity, results, codes):
        steady = results[0]["by_second"]
        good = [one["operations"] for one in steady]
        late = [one["p99_ms"] for one in steady]
        in_all = list(good)
        for result in results[1:]:
            for second, one in enumerate(result["by_second"]):
                at = BEFORE_SECONDS + second
                if at < len(in_all):
                    in_all[at] += one["operations"]
        end = BEFORE_SECONDS + SECONDS
        before = sum(good[2:BEFORE_SECONDS]) / (BEFORE_SECONDS - 2)
        during = sum(in_all[BEFORE_SECONDS:end]) / SECONDS
        p99_before = middle(late[2:BEFORE_SECONDS])
        took = self.recovered(good, late, end, before, p99_before)
        last = good[end + RECOVERY_SECONDS // 2:end + RECOVERY_SECONDS]
        after = sum(last) / len(last)
        failures = {code: sum(result["failures"].get(code, 0) for result in results)
                    for result in results for code in result["failures"]}
        peaks = self.peak_bytes()
        self.say(f"\n{name} of {SIZE} bytes, n_val 3: capacity {capacity:.0f}/s; before "
                 f"{before:.0f}/s, p99 {p99_before:.0f} ms; {SECONDS} s of {SURGE} x: "
                 f"{during:.0f}/s, {during / before:.2f} of before; after: {after:.0f}/s, "
                 f"{after / before:.2f}, p99 {middle(late[end + RECOVERY_SECONDS // 2:]):.0f} ms; "
                 f"recovered in {took} s\n  a second: {in_all}\n  p99 ms of the steady load: "
                 f"{[round(one) for one in late]}\n  answers of nodes: {codes}; clients' failures: "
                 f"{failures} ({results[0]['failures']} of the steady load); attempts "
                 f"{sum(result['requests'] for result in results)}, first failure: "
                 f"{[result['first_failure'] for result in results]}\n  memory peaks: "
                 f"{[f'{peak / 1e6:.0f} MB' for peak in peaks]}\n")
        return during / before, after / before, took, max(peaks)

    @staticmethod
    def recovered(good, late, end, before, p99_before):
        """Seconds after the surge from which on all is as before."""
        def is_well(second):
            window = good[second:second + WINDOW]
            return (sum(window) >= LEAST_GOODPUT * before * len(window) and
                    middle(late[second:second + WINDOW]) <= max(3 * p99_before, 250))
        bad = [second for second in range(end, end + RECOVERY_SECONDS - WINDOW)
               if not is_well(second)]
        return (bad[-1] + 1 if bad else end) - end

    def check_kept(self):
        """All that was acknowledged is there, or a sample if there is very much."""
        keys = []
        for number in (1, 2, 3):
            with open(os.path.join(self.root, f"journal{number}"), encoding="ascii") as file:
                keys += [f"{self.epoch}:p{number}:bench:BENCH:{self.run_number:x}:chunk"
                         f"{line.strip()}" for line in file]
        chosen = random.Random(support.SEED).sample(keys, min(CHECKED, len(keys)))
        problems, values = [], {}
        threads = [threading.Thread(target=self.check_some, args=(
            member, chosen[place::len(self.members)], problems, values))
            for place, member in enumerate(self.members)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.say(f"{len(keys)} acknowledged, {len(chosen)} of them read")
        self.assertEqual(problems[:5], [], f"{len(problems)} of {len(chosen)} acknowledged")
        self.assertEqual({number: len(crcs) for number, crcs in values.items()},
                         {number: 1 for number in values}, "each process writes one value")

    @staticmethod
    def check_some(member, keys, problems, values):
        with member.client() as client:
            for key in keys:
                answer = client.get_chunk(key, "bench-n3-w0-always")
                if answer.status != 200 or len(answer.body) != SIZE:
                    problems.append(f"{key}: {answer}")
                else:
                    values.setdefault(key.split(":")[1], set()).add(cluster.crc32c(answer.body))

    def check(self, during, after, took, peak):
        self.assertGreaterEqual(after, LEAST_GOODPUT)
        self.assertGreaterEqual(during, LEAST_GOODPUT)
        self.assertLess(took, RECOVERY_SECONDS - WINDOW)
        self.assertLess(peak, HELD)

    def test_writes_three_times_the_capacity(self):
        self.make_cluster(3)
        outcome = self.overload(PUT, "put")
        self.await_well()
        self.check_kept()
        self.check_disks()
        self.check(*outcome)

    def test_reads_three_times_the_capacity(self):
        self.make_cluster(3)
        self.check(*self.overload(GET, "get"))


if __name__ == "__main__":
    cluster.main()
