"""Nodes with one configuration form a cluster, and stop without failing a request."""

import json
import os
import shutil
import subprocess

from harness import support

COUNT = "SELECT count(*) AS n FROM events WHERE time > '-10m'"


def readiness(node):
    with node.client() as client:
        return client.get("/readyz")


def post(node):
    with node.client() as client:
        return client.request("POST", "/v1/events", b'{"type":"WEB"}')


def count(node):
    """None: the query has failed."""
    with node.client() as client:
        answer = client.request("POST", "/v1/query", json.dumps({"sql": COUNT}),
                                {"Content-Type": "application/json"})
    return answer.json()["rows"][0][0] if answer.status == 200 else None


class FormationTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.addresses = [support.free_address() for _ in range(3)]
        self.config = (f"{support.SMALL_SEGMENTS}partitions = 8\njoin = {self.addresses}\n"
                       "expected_nodes = 3\n")

    def launch(self, index):
        name = f"node{index}"
        return self.start(os.path.join(self.root, name), self.config, wait=False,
                          listen=self.addresses[index], arguments=["--name", name])

    def await_log(self, node, text):
        self.wait_until(lambda: text in node.log(), node.log)

    def await_formed(self, nodes):
        for node in nodes:
            node.await_ready()
        for node in nodes:
            self.wait_until(lambda: readiness(node).status == 200, node.log)

    def test_nodes_form_one_cluster_and_a_first_node_without_its_data_forms_no_other(self):
        second, first = self.launch(1), self.launch(0)
        for node in (first, second):
            self.await_log(node, f"waiting for {self.addresses[2]} (")
        self.assertFalse(os.path.exists(first.directory))
        nodes = [first, second, self.launch(2)]
        self.await_formed(nodes)
        self.wait_until(lambda: first.cli("ring", "status").returncode == 0, first.log)
        self.assertEqual(post(second).status, 200)

        for node in nodes:
            node.kill()
        shutil.rmtree(first.directory)
        first = self.launch(0)
        self.await_log(first, f"waiting for {self.addresses[1]}, {self.addresses[2]}")
        others = [self.launch(1), self.launch(2)]
        self.await_formed(others)
        with self.assertRaisesRegex(support.NodeDidNotStart, "ring readmit node0"):
            first.await_ready()
        self.wait_until(lambda: others[0].cli("ring", "readmit", "node0").returncode == 0,
                        "node0 is dead")
        first = self.launch(0)
        self.await_formed([first])
        self.wait_until(lambda: count(first) == 1, first.log)

    def test_a_cluster_refuses_writes_until_it_has_its_copies(self):
        founder = self.start(os.path.join(self.root, "node0"), listen=self.addresses[0],
                             arguments=["--name", "node0", "--partitions", "8"])
        founder.output("ring", "pause")
        self.stop(founder)
        nodes = [self.launch(0), self.launch(1)]
        for node in nodes:
            node.await_ready()
        self.assertIn(b"2 of 3 nodes", readiness(nodes[1]).body)
        nodes.append(self.launch(2))
        nodes[2].await_ready()
        for node in nodes:
            self.wait_until(lambda: b"first replicas" in readiness(node).body, node.log)
            self.assertEqual((readiness(node).status, post(node).status), (503, 503))
        nodes[0].output("ring", "resume")
        for node in nodes:
            self.wait_until(lambda: readiness(node).status == 200, node.log)
            self.assertEqual(post(node).status, 200)

    def move(self, nodes, indexes):
        """Stores an event, stops the cluster, and gives some nodes new addresses."""
        self.await_formed(nodes)
        self.wait_until(lambda: post(nodes[0]).status == 200, nodes[0].log)
        for node in nodes:
            node.kill()
        old = str(self.addresses)
        for index in indexes:
            self.addresses[index] = support.free_address()
        self.config = self.config.replace(old, str(self.addresses))

    def await_found(self, nodes):
        """Waits until each of the nodes knows where all of them are, and serves the event."""
        def addresses(node):
            listed = node.cli("ring", "members", "--format", "json")
            return {one["address"] for one in json.loads(listed.stdout)["members"]}

        self.await_formed(nodes)
        for node in nodes:
            self.wait_until(lambda: addresses(node) >= {one.grpc for one in nodes}, node.log)
        for node in nodes:
            self.wait_until(lambda: count(node) == 1, node.log)

    def test_a_cluster_finds_itself_when_all_addresses_have_changed(self):
        self.move([self.launch(index) for index in range(3)], range(3))
        nodes = [self.launch(index) for index in range(3)]
        self.await_found(nodes)
        self.wait_until(lambda: nodes[0].cli("ring", "status").returncode == 0, nodes[0].log)

    def test_nodes_can_take_the_addresses_that_the_others_had(self):
        self.move([self.launch(index) for index in range(3)], (0,))
        self.addresses = self.addresses[1:] + self.addresses[:1]
        self.await_found([self.launch(index) for index in range(3)])

    def test_a_node_finds_the_others_that_have_moved_while_it_was_down(self):
        self.move([self.launch(index) for index in range(3)], (0, 1))
        nodes = [self.launch(0), self.launch(1)]
        self.await_found(nodes)
        nodes.append(self.launch(2))
        nodes[2].await_ready()
        self.wait_until(lambda: count(nodes[2]) == 1, nodes[2].log)

    def test_force_recover_reaches_a_survivor_at_its_new_address(self):
        self.move([self.launch(index) for index in range(3)], range(3))
        survivor = self.launch(0)
        survivor.await_ready()
        recover = ("force-recover", "--i-destroyed-the-others", "--survivors")
        refused = self.assert_done(survivor.cli(*recover, "node0,node1"), 1)
        self.assertIn(b"survivor node1 (if it has moved, add its address", refused.stderr)
        self.assert_done(survivor.cli(*recover, "node0"))
        self.wait_until(lambda: survivor.grpc.encode() in survivor.output("ring", "members"),
                        survivor.log)
        self.wait_until(lambda: post(survivor).status == 200, survivor.log)

    def test_a_node_joins_through_the_first_address_that_answers(self):
        member = self.start()
        self.start(os.path.join(self.root, "new"),
                   arguments=["--name", "new", "--join", f"{self.addresses[0]},{member.grpc}"])
        listed = json.loads(member.output("ring", "members", "--format", "json"))
        self.assertEqual(len(listed["members"]), 2)

    def test_the_expected_nodes_must_be_listed(self):
        done = subprocess.run([support.DAEMON, "--data", self.directory, "--check-config",
                               "--join", self.addresses[0], "--expected-nodes", "3"],
                              capture_output=True, check=False)
        self.assertIn(b"list every node", self.assert_done(done, 2).stderr)


if __name__ == "__main__":
    support.main()
