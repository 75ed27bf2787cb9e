"""Cuts, one-way cuts, and links that lose large packets, between nodes in network namespaces."""

import ring_load
from harness import cluster, network

LARGE_BYTES = 600
RING_RATE = 100  # puts, and gets, a second of the client of C++
GRAY_SECONDS = 8
# A client waits 500 ms for one home before it asks another (client/routing/node_health.h).
MAX_GRAY_P99_MS = 1500


class LinksTest(network.NetworkTest):
    def test_one_node_is_cut_off(self):
        first, second, lonely = self.make_cluster(3)
        before = self.start_load()
        cluster.pause(cluster.QUIET_SECONDS)
        before.stop()
        self.await_well()
        known = set(self.history.listed)
        homes = self.owners()
        for _ in range(cluster.ROUNDS):
            self.between(lonely, self.address(first, second), "drop")
            load = cluster.Load([first, second], self.history, f"cut{len(self.loads)}")
            self.loads.append(load)
            self.under_fault("one is cut off")
            with self.history.lock:
                new = set(self.history.listed) - known
            self.check_reads(lonely, known)
            self.check_new(lonely, new)
            self.check_change_refused(first, lonely)
            self.assert_done(first.cli("ring", "weight", first.name, 50))
            self.assert_done(first.cli("ring", "clear"))
            self.heal()
            cluster.pause(cluster.QUIET_SECONDS)
            load.stop()
            self.check_operations()
            self.clear_late_change(first)
            self.await_well()
        self.assertEqual(self.owners(), homes)
        self.finish()

    def check_change_refused(self, first, lonely):
        version = lonely.view()["version"]
        refused = lonely.cli("--timeout", 2, "ring", "weight", first.name, 50)
        self.assertEqual(refused.returncode, 1, refused)
        self.assertIn(b"DEADLINE_EXCEEDED", refused.stderr)
        self.assertEqual(lonely.view()["version"], version)

    def clear_late_change(self, member):
        """What was DEADLINE_EXCEEDED may still be done: the node goes on without its client."""
        cluster.pause(cluster.QUIET_SECONDS)
        staged = member.view()["staged"]
        if staged:
            self.say(f"staged after the client was told DEADLINE_EXCEEDED: {staged}")
            self.assert_done(member.cli("ring", "clear"))

    def check_reads(self, member, keys):
        """What was there before the cut is read through the side that is cut off."""
        with member.client() as client:
            for key in sorted(keys)[:200]:
                answer = client.get_chunk(key, cluster.BUCKET)
                self.assertEqual(answer.status, 200, f"{key}: {answer}")
                self.assertEqual(answer.body, self.history.value(key))
            answer = client.get("/v1/seconds", bucket=cluster.BUCKET, from_=0, to=1 << 39)
            self.assertEqual(answer.status, 503, f"a list that may lack something: {answer}")

    def check_new(self, member, keys):
        """What the others took meanwhile: it may not say that this is not there, nor take more."""
        self.assertGreater(len(keys), 100)
        with member.client() as client:
            for key in sorted(keys)[:30]:
                answer = client.get_chunk(key, cluster.BUCKET)
                self.assertEqual(answer.status, 503, f"{key}: {answer}")
            key = f"{self.loads[0].first_epoch}:1:alone:T::chunk0"
            value = self.history.add_value(key, 1, 1000)
            answer = client.put_chunk(key, value, cluster.BUCKET)
            self.assertEqual(answer.status, 503, answer)

    def test_a_cut_in_one_direction(self):
        first, _, third = self.make_cluster(3)
        self.run_through(
            "one hears another no more",
            lambda: self.namespaces[third.name].set_rules(f"ip saddr {first.host} drop", ""),
            self.heal)

    def test_large_packets_are_lost(self):
        first, second, third = self.make_cluster(3)
        self.run_through(
            "small packets only",
            lambda: self.make_gray(second, self.address(first, third)), self.heal,
            lambda: self.say(f"health of {second.name}: " + ", ".join(
                f"{one['name']} {one['health']}" for one in first.view()["members"])))

    def make_gray(self, member, others):
        self.between(member, others, f"meta length > {LARGE_BYTES} drop")

    def test_a_client_of_the_ring_does_not_wait_for_a_gray_node(self):
        first, second, third = self.make_cluster(3)
        loads = ring_load.RingLoads(self)
        running = {"puts": loads.start(ring_load.PUT, RING_RATE, GRAY_SECONDS * 3),
                   "gets": loads.start(ring_load.GET, RING_RATE, GRAY_SECONDS * 3)}
        cluster.pause(GRAY_SECONDS)
        self.make_gray(second, self.address(first, third))
        cut = running["puts"].second() + 1
        cluster.pause(GRAY_SECONDS)
        self.heal()
        healed = running["puts"].second()
        for name, load in running.items():
            result = load.result()
            before, during = (ring_load.late(result, 1, cut - 1),
                              ring_load.late(result, cut - 1, healed))
            self.say(f"{name}: p99 {before[1]:.1f} ms before, {during[1]:.1f} ms with a gray link, "
                     f"{during[0]:.1f} ms in the worst second; a second: "
                     f"{[round(one['p99_ms']) for one in result['by_second']]}")
            self.assertEqual(result["failures"], {}, result)
            self.assertLess(during[0], MAX_GRAY_P99_MS)
        self.await_well()


if __name__ == "__main__":
    cluster.main()
