"""The wall clock of a node jumps while it runs, or is off when it starts: writes, reads, and what is
kept survive."""

from harness import cluster, shim

JUMP_SECONDS = 3600
WEEKS_SECONDS = 30 * 86400  # longer than the bucket keeps anything
NOTICED_SECONDS = 15
FAULT_SECONDS = 4
QUIET_SECONDS = 2


class ClockTest(shim.ShimTest):
    def jump(self, members, seconds, what):
        begin = cluster.now()
        for member in members:
            member.set_clock_ahead(seconds)
        cluster.pause(FAULT_SECONDS)
        for member in members:
            member.set_clock_ahead(0)
        writes = self.history.between(begin, cluster.now())
        self.say(f"{what}: {len(writes)} writes, p99 {cluster.quantile(writes, 0.99):.3f} s, "
                 f"longest {cluster.quantile(writes, 1):.2f} s")
        self.assertGreater(len(writes), 100)
        cluster.pause(QUIET_SECONDS)

    def check(self, *jumps):
        members = self.make_cluster(3)
        homes, version = self.owners(), members[0].view()["version"]
        load = self.start_load()
        cluster.pause(QUIET_SECONDS)
        for count, seconds in jumps:
            self.jump(members[:count], seconds, f"{count} of 3 by {seconds} s")
        load.stop()
        self.check_operations()
        self.finish()
        self.assertEqual(self.owners(), homes)
        self.assertEqual(members[0].view()["version"], version)
        self.assertFalse(any(member.metric("carillon_identity_refused") for member in members))
        self.check_homes_agree()

    def test_clocks_jump_ahead_and_back(self):
        self.check((1, JUMP_SECONDS), (3, JUMP_SECONDS))

    def test_one_clock_falls_back_then_all(self):
        self.check((1, -JUMP_SECONDS), (3, -JUMP_SECONDS))

    def await_ahead(self, member, seconds):
        self.wait_until(lambda: abs(member.metric("carillon_clock_ahead_seconds") - seconds) < 60,
                        f"{member.name} knows that its clock is off by {seconds} s", NOTICED_SECONDS)

    def check_off(self, member):
        """Its clock is off, and nobody notices but whoever looks after it."""
        self.await_ahead(member, WEEKS_SECONDS)
        status = member.cli("ring", "status")
        self.assertEqual(status.returncode, 3, status)
        self.assertRegex(status.stdout.decode(),
                         rf"{member.name}: its clock is (29|30) days ahead")
        committed = set(self.history.listed)
        self.assertGreater(len(committed), 100)
        with member.client() as client:
            listed = {key for keys in client.seconds(cluster.BUCKET).values() for key in keys}
        self.assertEqual(committed - listed, set())
        self.assertEqual(member.metric("carillon_segments_expired_total"), 0)

    def test_a_clock_that_is_off_by_weeks_hides_and_removes_nothing(self):
        member = self.make_cluster(3)[1]
        load = self.start_load()
        cluster.pause(QUIET_SECONDS)
        member.set_clock_ahead(WEEKS_SECONDS)
        cluster.pause(FAULT_SECONDS)
        self.check_off(member)
        member.kill()  # it is off from the start
        member.start()
        self.check_off(member)
        member.set_clock_ahead(0)
        self.await_ahead(member, 0)
        load.stop()
        self.check_operations()
        self.finish()
        self.check_homes_agree()


if __name__ == "__main__":
    cluster.main()
