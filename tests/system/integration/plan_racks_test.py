"""A plan shows the racks, and warns of one that a node without a rack makes."""

import json

from harness import cluster


class PlanRacksTest(cluster.ClusterTest):
    def test_a_replacement_without_a_rack(self):
        first, *_ = self.make_cluster(3)

        def ring(*arguments):
            return self.assert_done(first.cli("ring", *arguments)).stdout.decode()

        for number, rack in enumerate("abc", 1):
            ring("rack", f"node{number}", rack)
        self.assertIn("\nracks: a (node1), b (node2), c (node3)\n", ring("plan", "--look"))
        self.change_ring(first)
        self.add_node("node4")
        ring("replace", "node3", "node4")
        plan = ring("plan")
        self.assertIn("\nracks: a (node1), b (node2), rack1 (node4)\n", plan)
        self.assertRegex(plan, "risk: node4 makes the new rack rack1.*ring rack node4 RACK")
        ring("rack", "node4", "c")
        plan = ring("plan")
        self.assertIn("\nracks: a (node1), b (node2), c (node4)\n", plan)
        self.assertNotIn("new rack", plan)
        members = json.loads(ring("plan", "--format", "json"))["members"]
        self.assertEqual({one["name"]: one["rack"] for one in members}["node4"], "c")


if __name__ == "__main__":
    cluster.main()
