"""What one node sees counts on all, and a restarted node is ready when the others use it."""

import json
import os
import pathlib
import shutil
import socket
import ssl
import time
import unittest.mock

from harness import cluster, moved_clock, support
from harness.problem_kinds import summary_in

UNHEALTHY = 3


def problems_on(member):
    listed = json.loads(member.cli("--format", "json", "ring", "status").stdout)["problems"]
    return {one["kind"]: one["text"] for one in listed}


class RestartTest(cluster.ClusterTest):
    def await_ready(self, member):
        def is_ready():
            with member.client() as client:
                return client.get("/readyz").status == 200

        deadline = time.monotonic() + 50  # a node is ready after a minute in any case
        while not is_ready():  # without a pause, to meet the first moment
            self.assertLess(time.monotonic(), deadline)

    def test_a_ready_node_is_used_by_the_running_ones(self):
        members = self.make_cluster(3)
        for member in members:
            self.assertEqual(member.stop(), 0)
            self.await_ready(member.start())
            for other in members:
                health = {one["name"]: one["health"] for one in other.view()["members"]}
                self.assertNotIn(health[member.name], ("left", "dead"), other.name)
        for member in members:
            member.kill()
        self.await_ready(members[0].start())

    def test_a_ready_node_gets_no_refusal_from_before_its_start(self):
        first, second, third = self.make_cluster(3)
        third.kill()

        def read():
            with first.client() as client:
                return client.get("/v1/events", from_="-5s", strict=1).status

        for down_seconds in (1.7, 2):
            self.assertEqual(second.stop(), 0)
            until = time.monotonic() + down_seconds
            while time.monotonic() < until:  # the links of `first` to it fail again and again
                read()
                first.cli("ring", "status")
            self.await_ready(second.start())
            self.assertEqual(read(), 200)

    def test_a_node_that_keeps_restarting_is_named(self):
        clock = moved_clock.MovedClock.for_test(self)
        node = self.start()
        for _ in range(3):
            self.assertEqual(problems_on(node), {})
            node.kill()
            node = self.start()
        self.assertIn("node1 keeps restarting", problems_on(node)["restarting"])
        self.assertIsNone(summary_in(node.output("ring", "status")))
        clock.advance(60)
        self.assertNotIn("restarting", problems_on(node))
        self.stop(node)
        self.assertNotIn("restarting", problems_on(self.start()))


class AuthorityTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        for authority in ("old", "new"):
            self.issue(authority, "init")
        self.enterContext(
            unittest.mock.patch.dict(os.environ, CARILLON_CERTS=self.path("old/user-admin")))

    def path(self, name):
        return os.path.join(self.root, name)

    def issue(self, authority, *arguments):
        self.assert_done(support.run_cli("certs", *arguments, "--dir", self.path(authority)))

    def make_member(self, name):
        member = super().make_member(name)
        self.issue("old", "node", name, "--host", "127.0.0.1")
        member.arguments = ["--certs", self.path(f"old/{name}")]
        return member

    def trust_both(self, *owners):
        both = "".join(pathlib.Path(self.path(f"{one}/ca.crt")).read_text()
                       for one in ("old", "new"))
        for owner in owners:
            pathlib.Path(self.path(f"old/{owner}/ca.crt")).write_text(both)

    def test_two_nodes_that_refuse_each_other_are_a_problem_on_the_third(self):
        first, second, third = self.make_cluster(3)
        self.trust_both("node1", "node3", "user-admin")
        self.issue("new", "node", "node3", "--host", "127.0.0.1")
        self.assertEqual(third.stop(), 0)
        for name in ("node.crt", "node.key"):
            shutil.copy(self.path(f"new/node3/{name}"), self.path("old/node3"))
        third.start()
        self.wait_until(lambda: "node2 does not reach node3" in str(problems_on(first)),
                        lambda: problems_on(first))
        self.assert_done(first.cli("ring", "status"), UNHEALTHY)
        self.trust_both("node2")
        self.wait_until(lambda: all(one.cli("ring", "status").returncode == 0
                                    for one in (first, second, third)), "the remedy works")

    def test_a_client_that_refuses_the_certificate_is_named(self):
        clock = moved_clock.MovedClock.for_test(self)
        node = self.make_member("node1").start()
        self.addCleanup(node.kill)

        def connect(authority):
            context = ssl.create_default_context(cafile=self.path(f"{authority}/ca.crt"))
            with socket.create_connection((node.host, node.http_port), 30) as plain:
                with context.wrap_socket(plain, server_hostname=node.host) as connection:
                    connection.sendall(b"GET /livez HTTP/1.0\r\n\r\n")
                    connection.recv(1)

        def fail():
            with self.assertRaises(ssl.SSLCertVerificationError):
                connect("new")
            clock.advance(8)
            return problems_on(node).get("handshakes_fail")

        self.assertIn(f"from 127.0.0.1 to port {node.http_port} of node1 keep failing",
                      support.poll(fail, bool))
        connect("old")
        self.assertNotIn("handshakes_fail", problems_on(node))


if __name__ == "__main__":
    cluster.main()
