"""No complete second grows by a punctual event. complete_long_test.py has the long faults."""

from harness import cluster

from complete_ledger import CompleteLedger


class CompleteTest(CompleteLedger):
    def test_stalls_slow_spools_an_outage_and_restarts(self):
        self.play(self.stall_the_nodes)
        self.play(self.stall_the_writers)
        self.play(self.slow_down_the_spools)
        self.play(self.kill_nodes, self.members, 4)
        self.play(self.restart_the_writers)
        self.check()


if __name__ == "__main__":
    cluster.main()
