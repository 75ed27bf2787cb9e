"""In normal situations, this build behaves as the last release does.

Each tour of behaviour_tours.py runs with the programs of both, and must observe the same.
"""

import os
import pathlib
import unittest

from compare import differences
from harness import support

TOURS = pathlib.Path(__file__).with_name("behaviour_tours.py")


class BehaviourTest(support.NodeTest):
    def compare(self, tour):
        had, has = differences.run_tour(self, TOURS, tour)
        print(f"{len(had)} observations")
        differences.check("behaviour", [f"{label}: {has[label]} instead of {old}"
                                        for label, old in had.items() if has[label] != old])

    def test_the_status_of_a_working_cluster(self):
        self.compare("Cluster")

    def test_the_status_beside_a_slow_consumer(self):
        self.compare("SlowConsumer")

    @unittest.skipUnless(os.geteuid() == 0, "mounting a small disk needs root")
    def test_the_status_while_column_files_are_at_their_limit(self):
        self.compare("FullColumns")

    def test_the_order_of_batches(self):
        self.compare("Batches")

    def test_the_warnings_of_correct_queries(self):
        self.compare("Warnings")


if __name__ == "__main__":
    support.main()
