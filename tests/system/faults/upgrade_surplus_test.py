"""A cluster of 0.7.0 has surplus copies, and loses them under writes when its upgrade ends."""

import concurrent.futures
import http.client
import itertools
import json
import threading
import time

from harness import releases, replicas, support
from replicas_test import N_VALS, ReplicasCase

support.TEST_SECONDS = 900
LOADED = 600


class UpgradeSurplusTest(ReplicasCase):
    def make_member(self, name):
        member = super().make_member(name)
        member.program = f"{releases.programs('e6739650')}/carillond"
        return member

    def post(self, member, bucket, event):
        try:
            with member.client() as client:
                return client.request("POST", "/v1/events", json.dumps(event),
                                      {"Idempotency-Key": f"k{event['n']}"},
                                      bucket=bucket).status == 200
        except (OSError, http.client.HTTPException):
            return False

    def write(self, bucket, stopping):
        """Returns the number below which all events are acknowledged."""
        targets = itertools.cycle(self.members)
        for n in itertools.count(LOADED):
            if stopping.wait(0.05):
                return n
            event = {"timestamp": int(time.time()) - 5 - n % 3 * 4000, "type": "t", "n": n}
            self.wait_until(lambda: self.post(next(targets), bucket, event), "a post", 200)

    def delete(self):
        doomed = self.random.sample(range(LOADED), 20)
        for bucket in N_VALS:
            self.members[0].node.output("--bucket", bucket, "delete", "--from", "-1d", "--to",
                                        "now", "--yes", "--where", f"n IN {tuple(doomed)}")
        return set(doomed)

    def test_each_event_stays_once_and_no_deleted_one_returns(self):
        first, second, _ = self.make_cluster(3)
        self.create(N_VALS)
        for bucket in N_VALS:
            self.load(bucket, LOADED)
        self.await_equal()
        stopping, pool = threading.Event(), concurrent.futures.ThreadPoolExecutor()
        self.addCleanup(stopping.set)
        writers = {bucket: pool.submit(self.write, bucket, stopping) for bucket in N_VALS}
        for member in self.members:
            self.assertEqual(member.stop(), 0)
            member.program = support.DAEMON
            member.start()
            self.await_well()
        one = self.wait_until(lambda: [size for size in replicas.buckets_of(
            first, "--sizes").values() if size["name"] == "one" and "cluster_bytes" in size],
            "all nodes report their sizes")[0]
        self.assertGreater(one["cluster_bytes"], 2.5 * one["value_bytes"])

        deleted = self.delete()
        finished = self.assert_done(first.cli("ring", "upgrade", "--finish"))
        self.assertIn(b"one (n_val 1), two (n_val 2)", finished.stderr)
        most = len(self.wait_until(lambda: second.view()["foreign_partitions"], "surplus copies"))
        while (left := len(second.view()["foreign_partitions"])) >= most:
            pass
        second.kill()
        self.say(f"killed with surplus copies in {left} of {most} partitions")
        second.start()
        deleted |= self.delete()
        stopping.set()
        wanted = {bucket: sorted(set(range(writer.result())) - deleted)
                  for bucket, writer in writers.items()}
        self.say(f"{sum(map(len, wanted.values()))} events")

        for n_vals in (N_VALS, dict.fromkeys(N_VALS, 3)):
            for bucket, n_val in n_vals.items():
                first.node.output("bucket", "set", bucket, "--n-val", n_val, "--yes")
            replicas.await_copies(first, n_vals)
            for bucket in N_VALS:
                self.assertEqual(self.numbers(bucket), wanted[bucket], bucket)
        self.check_homes_agree()


if __name__ == "__main__":
    support.main()
