"""Rings that speak TLS: made so from nothing, and led there while they run."""

import os
import shutil

from harness import cluster, support


class TlsTest(cluster.ClusterTest):
    operation_seconds = support.promised(cluster.OPERATION_SECONDS)

    def setUp(self):
        super().setUp()
        self.certs = os.path.join(self.root, "certs")
        self.issue("init")

    def issue(self, *arguments):
        return self.assert_done(support.run_cli("certs", *arguments, "--dir", self.certs))

    def speak_tls(self):
        """From now on the command line does."""
        os.environ["CARILLON_CERTS"] = os.path.join(self.certs, "user-admin")
        self.addCleanup(os.environ.pop, "CARILLON_CERTS")

    def give_certs(self, member, tls):
        folder = os.path.join(self.certs, member.name)
        if not os.path.exists(folder):
            self.issue("node", member.name, "--host", "127.0.0.1")
        member.arguments = ["--certs", folder]
        member.config = f'{self.config}tls = "{tls}"\n'

    def make_member(self, name):
        member = super().make_member(name)
        if "CARILLON_CERTS" in os.environ:
            self.give_certs(member, "require")
        return member

    def restart_all(self, tls):
        for member in self.members:
            self.give_certs(member, tls)
            self.assertEqual(member.stop(), 0, member.node.log())
            member.start()
            self.await_well()

    def assert_kept_out(self, stranger, member, why):
        """He goes on asking, and says what he hears."""
        stranger.start(join=member, wait=False)
        self.addCleanup(stranger.kill)
        self.wait_until(lambda: why in stranger.node.log(), f"'{why}' in his log")
        self.assertNotIn(stranger.name, member.cli("ring", "status").stdout.decode())

    def test_a_ring_that_runs_goes_to_tls(self):
        self.make_cluster(3)
        load = self.start_load()
        self.restart_all("accept")
        self.speak_tls()
        self.restart_all("require")
        load.stop()
        self.check_operations()
        self.finish()
        del os.environ["CARILLON_CERTS"]
        refused = self.members[0].cli("ring", "status", "--timeout", "2")
        os.environ["CARILLON_CERTS"] = ""
        self.assertEqual(refused.returncode, 1)
        self.assertIn(b"speaks TLS only", refused.stderr)

    def test_gossip_without_a_key_is_reported(self):
        self.speak_tls()
        first, second, third = (self.make_member(f"node{number}") for number in (1, 2, 3))
        kept = os.path.join(self.root, "gossip.key")
        for member in (first, second, third):
            os.replace(os.path.join(self.certs, member.name, "gossip.key"), kept)
        self.assert_done(first.start().cli("ring", "status"))
        second.start(join=first)
        self.wait_until(lambda: first.cli("ring", "status").stdout.count(b"same gossip.key") == 2,
                        "both nodes name it")
        self.members += [first, second, third.start(join=first)]
        self.change_ring(first)
        self.wait_until(lambda: first.cli("ring", "status").returncode == 0, "it is only advice")
        for member in self.members:
            shutil.copy(kept, os.path.join(self.certs, member.name, "gossip.key"))
        self.restart_all("require")
        self.wait_until(lambda: b"gossip" not in first.cli("ring", "status").stdout, "it has ended")

    def test_a_ring_that_begins_with_tls_takes_no_strangers(self):
        self.speak_tls()
        first, *_ = self.make_cluster(3)
        load = self.start_load()
        cluster.pause(2)
        load.stop()
        self.check_operations()
        self.finish()
        other = os.path.join(self.root, "other")
        self.assert_done(support.run_cli("certs", "init", "--dir", other))
        self.assert_done(support.run_cli("certs", "node", "node9", "--host", "127.0.0.1",
                                         "--dir", other))
        stranger = cluster.Member(self.root, "node9", self.config,
                                  arguments=["--certs", os.path.join(other, "node9")])
        self.assert_kept_out(stranger, first, "certificate is not trusted")

    def test_a_node_with_a_wrong_certificate_is_as_good_as_away(self):
        self.speak_tls()
        members = self.make_cluster(3)
        every = ",".join(member.grpc for member in members)
        lines = b"".join(b'{"n":%d}\n' % n for n in range(100))
        load = ("load", "--type", "t", "--time", "now", "-")
        self.assert_done(support.run_cli(*load, endpoint=every, stdin=lines))
        other = os.path.join(self.root, "other")
        self.assert_done(support.run_cli("certs", "init", "--dir", other))
        self.assert_done(support.run_cli("certs", "node", "node2", "--host", "127.0.0.1",
                                         "--dir", other))
        second = members[1]
        self.assertEqual(second.stop(), 0, second.node.log())
        second.arguments = ["--certs", os.path.join(other, "node2")]
        second.start()
        for count in (100, 200, 300):
            read = self.assert_done(support.run_cli("read", "--from", "-1h", endpoint=every))
            self.assertEqual(read.stdout.count(b"\n"), count)
            self.assert_done(support.run_cli(*load, endpoint=every, stdin=lines))

    def test_a_user_is_no_node(self):
        """A user's certificate is of the same authority, but a node does not join with it."""
        self.speak_tls()
        first = self.make_member("node1").start()
        folder = os.path.join(self.certs, "node9")
        self.issue("node", "node9", "--host", "127.0.0.1")
        for end in ("crt", "key"):
            os.replace(os.path.join(self.certs, "user-admin", f"user.{end}"),
                       os.path.join(folder, f"node.{end}"))
        self.issue("user", "admin", "--again")
        stranger = cluster.Member(self.root, "node9", self.config, arguments=["--certs", folder])
        with self.assertRaises(support.NodeDidNotStart) as refused:
            stranger.start(join=first)
        self.assertIn("has the name 'user:admin'", refused.exception.log)


if __name__ == "__main__":
    cluster.main()
