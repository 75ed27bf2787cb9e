"""The cluster reports a collector that has gone silent, and a source that an agent cannot read."""

import json
import os
import pathlib
import socket

from harness import collector, moved_clock, process, support

FAILED, PARTIAL = 1, 3
PR_CAPBSET_DROP, CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH = 24, 1, 2


def obey_file_modes():
    """Also for root."""
    process.die_with_parent()
    for capability in (CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH):
        process.LIBC.prctl(PR_CAPBSET_DROP, capability, 0, 0, 0)


class SilenceTest(support.NodeTest):
    def start_collector(self, spool, config="", endpoint=None, **options):
        """Returns when self.node lists it."""
        path = pathlib.Path(self.root, spool + ".toml")
        path.write_text(config)
        running = collector.Collector(os.path.join(self.root, spool), endpoint or self.node.grpc,
                                      "--open", "acme", "--config", path, **options)
        self.addCleanup(running.kill)
        running.name = f"{socket.gethostname()}:{running.http.rpartition(':')[2]}"
        self.wait_until(lambda: running.name in self.listed(), running.log)
        return running

    def listed(self):
        result = self.node.cli("collector", "status", "--all", "--format", "json")
        return {one["url"]: one["status"] for one in json.loads(result.stdout)}

    def problems(self, kind):
        status = json.loads(self.node.cli("ring", "status", "--format", "json").stdout)
        return [one["text"] for one in status["problems"] if one["kind"] == kind]

    def get(self, path):
        with self.node.client() as client:
            return client.get(path).body.decode()

    def pass_a_minute(self, clock):
        """In steps, because a node that was suspended for long accuses nobody."""
        for _ in range(4):
            self.get("/v1/collectors")
            clock.advance(15)
        self.get("/v1/collectors")

    def await_only_silent(self, name):
        self.wait_until(lambda: [name in text for text in self.problems("collector_silent")]
                        == [True], lambda: self.problems("collector_silent"))

    def test_a_dead_collector_is_named_until_it_is_forgotten(self):
        clock = moved_clock.MovedClock.for_test(self)
        self.node = self.start()
        dead, stopped, replaced = map(self.start_collector, ("dead", "stopped", "replaced"))
        self.assertEqual(stopped.stop(), 0)
        replaced.kill()
        successor = self.start_collector("replaced")  # as a new pod: the same spool, another name
        self.assertCountEqual(self.listed(), [dead.name, stopped.name, successor.name])
        self.assertIn(b"stopped", self.node.output("collector", "status", "--all"))
        self.assertEqual(successor.stop(), 0)

        dead.kill()
        self.pass_a_minute(clock)
        self.await_only_silent(dead.name)
        status = self.node.output("ring", "status").decode()  # advice: the exit code is 0
        self.assertIn(f"the collector {dead.name} has not reported", status)
        self.assertNotIn("all is well", status)
        self.assertIn(f'carillon_silent_collector_seconds{{collector="{dead.name}"}}',
                      self.get("/metrics"))
        self.assertIn(b"silent", self.assert_done(
            self.node.cli("collector", "status", "--all"), PARTIAL).stdout)

        self.stop(self.node)
        self.node = self.start()
        self.pass_a_minute(clock)
        self.await_only_silent(dead.name)

        self.assert_done(self.node.cli("collector", "forget", "misspelt:7490"), FAILED)
        self.node.output("collector", "forget", dead.name)
        self.assertIn(b"all is well", self.node.output("ring", "status"))
        self.assertNotIn(dead.name, self.node.output("collector", "status", "--all").decode())

    def test_a_node_knows_the_collectors_of_a_node_that_has_died(self):
        other, self.node = self.start_ring(2)
        running = self.start_collector("spool", endpoint=other.grpc)
        other.kill()
        self.assertIn(running.name, self.get("/v1/collectors"))

    def test_a_source_that_cannot_be_read_is_named_with_the_reason(self):
        self.node = self.start()
        closed = pathlib.Path(self.root, "containers")
        (closed / "abc").mkdir(parents=True)
        (closed / "abc/abc.log").write_text("paid\n")
        closed.chmod(0)
        self.addCleanup(closed.chmod, 0o700)
        patterns = [f"{closed}/*/*.log*", f"{closed}/abc/abc.log", f"{self.root}/not-yet/*.log"]
        agent = self.start_collector(
            "agent", f'[[tail]]\npaths = {json.dumps(patterns)}\nstream = "app"\n[journal]\n',
            before=obey_file_modes, environment={"PATH": self.root})  # which has no journalctl
        self.wait_until(lambda: len(self.problems("source_unreadable")) == 3, agent.log)
        status = self.node.output("ring", "status").decode()
        for text in (f"{closed} cannot be read: permission denied",
                     f"{closed}/abc/abc.log cannot be read: permission denied",
                     "the journal cannot be read: journalctl"):
            self.assertIn(f"on the collector {agent.name}, {text}", status)
            self.assertIn(text, self.node.output("collector", "status", agent.http).decode())
        self.assertIn(f"{closed} cannot be read: permission denied", agent.log())
        self.assertEqual(agent.log().count("matches no file"), 1)
        self.assertEqual(agent.metric("source_errors"), 3)
        self.assertIn(f'carillon_unreadable_sources{{collector="{agent.name}"}} 3',
                      self.get("/metrics"))
        closed.chmod(0o700)
        self.wait_until(lambda: len(self.problems("source_unreadable")) == 1, agent.log)


if __name__ == "__main__":
    support.main()
