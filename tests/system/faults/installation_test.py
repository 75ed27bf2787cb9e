"""The mistakes of a first installation: the cluster works anyway, or a message names the fix."""

import os
import shutil

from harness import cluster, collector, network, support
from harness.problem_kinds import summary_in
from harness.slow_disk import is_ready


def status_of(member):
    return member.cli("ring", "status").stdout.decode()


class HostsTest(network.NetworkTest):
    def form(self, prepare):
        """Starts three nodes that form a cluster. `prepare` gets each before its start."""
        self.members = [self.make_member(f"node{number}") for number in (1, 2, 3)]
        for member in self.members:
            member.seed = member.grpc
            prepare(member)
        for member in self.members:
            member.arguments += ["--join", ",".join(one.seed for one in self.members),
                                 "--expected-nodes", "3"]
            member.start(wait=False)
        for member in self.members:
            member.node.await_ready()
        self.await_well()
        return self.members

    def test_a_cluster_forms_and_heals_without_udp_and_names_the_port(self):
        first, _, third = self.form(
            lambda it: self.between(it, self.others(it), "meta l4proto udp drop"))
        self.wait_until(lambda: f"let UDP pass to {third.grpc}" in status_of(first), "advice")
        self.assertEqual(summary_in(status_of(first).encode()), "all is well")
        third.kill()
        self.wait_until(lambda: "node3 is dead" in status_of(first), "node3 is dead")
        third.start()
        self.await_well()
        self.heal()
        self.wait_until(lambda: "gossip" not in status_of(first), "the advice has ended")

    def test_a_differing_gossip_key_is_named(self):
        def set_key(member):
            member.config += f'gossip_key = "{("2" if member.name == "node2" else "1") * 64}"\n'

        first, _, _ = self.form(set_key)
        self.wait_until(lambda: "reaches node2 only over TCP" in status_of(first)
                        and "have another gossip key" in status_of(first), "advice")

    def test_gossip_reaches_names_that_also_have_an_ipv6_address(self):
        hosts = os.path.join(self.root, "hosts")

        def name(member):
            with open(hosts, "a", encoding="ascii") as file:
                file.write(f"::1 {member.name}\n{member.host} {member.name}\n")
            member.seed = f"{member.name}:{member.grpc_port}"
            member.arguments += ["--advertise", member.seed]
            member.program = os.path.join(self.root, "with-hosts")

        with open(os.path.join(self.root, "with-hosts"), "w", encoding="utf-8") as file:
            file.write(f"""#!/bin/sh
                export RESOLV_MULTI=on
                exec unshare -m sh -c 'mount --bind {hosts} /etc/hosts && exec "$@"' \\
                  - {support.DAEMON} "$@"\n""")
        os.chmod(file.name, 0o755)
        for member in self.form(name):
            self.wait_until(lambda it=member: it.metric("carillon_gossip_packets_received_total"),
                            "a UDP packet has arrived")


class NamesTest(cluster.ClusterTest):
    def test_a_clone_warns_and_the_advice_names_both_processes(self):
        first, _, original = self.make_cluster(3)
        original.stop()
        clone = self.make_member("node4")
        shutil.copytree(original.directory, clone.directory)
        clone.start()
        self.assertIn("the data directory belongs to node3", clone.node.log())
        self.wait_until(lambda: is_ready(clone) and clone.grpc in status_of(first), "it is node3")
        original.start()
        advice = f"process at {clone.grpc}, so keep that one, and stop the one at {original.grpc}"
        self.wait_until(lambda: any(advice in status_of(one) for one in self.members[:2]),
                        lambda: status_of(first))

    def test_a_node_that_ran_alone_says_so_when_it_is_to_form_a_cluster(self):
        member, = self.make_cluster(1)
        member.stop()
        member.name = "node3"
        member.arguments += ["--join", f"{member.grpc},127.0.0.1:{cluster.free_port()}",
                             "--expected-nodes", "2"]
        member.start(wait=False)
        self.wait_until(lambda: "this node ran alone as node1" in member.node.log(),
                        member.node.log)

    def test_collectors_of_one_name_are_both_listed(self):
        node, = self.make_cluster(1)
        port = cluster.free_port()
        for host in (8, 9):
            edge = collector.Collector(os.path.join(self.root, f"spool{host}"), node.grpc,
                                       listen=f"127.0.0.{host}:{port}")
            self.addCleanup(edge.kill)

        def names():
            with node.client() as client:
                return [one["name"] for one in client.get("/v1/collectors").json()]

        self.wait_until(lambda: len(names()) == 2, names)
        self.assertEqual(len(set(names())), 1)


if __name__ == "__main__":
    cluster.main()
