"""A load balancer forgets its connections without a reset, and every client connects again."""

import os
import pathlib
import subprocess

from harness import collector, debian_python, relay, support  # noqa: F401

import carillon

RECOVERY_SECONDS = 150


class DeadConnectionTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.relays = self.enterContext(relay.Relays())
        self.port, target = support.free_port(), support.free_port()
        self.relays.add(self.port, target)
        self.endpoint = f"127.0.0.1:{self.port}"
        self.node = self.start(listen=f"127.0.0.1:{target}",
                               arguments=["--advertise", self.endpoint])

    def run_cli(self, *words, **options):
        return self.spawn(support.CLI, "--endpoint", self.endpoint, *words,
                          stderr=subprocess.DEVNULL, **options)

    def test_writers_and_followers_continue(self):
        outputs = []
        for words in (["tail"], ["consume", "billing", "--exec", "cat"]):
            outputs.append(pathlib.Path(self.root, words[0]))
            with outputs[-1].open("wb") as output:
                self.run_cli(*words, "--from", "-1m", stdout=output)
        load = self.run_cli("load", "--time", "now", "--type", "web", "-", stdin=subprocess.PIPE)
        edge = collector.Collector(os.path.join(self.root, "spool"), self.endpoint, "--open", "app")
        self.addCleanup(edge.kill)

        def deliver(word):
            load.stdin.write(b'{"n":"%s"}\n' % word.encode())
            load.stdin.flush()
            self.assertLess(edge.post({"n": word}).status, 300)
            self.wait_until(lambda: all(path.read_text().count(word) >= 2 for path in outputs),
                            lambda: str([path.read_text() for path in outputs]), RECOVERY_SECONDS)

        deliver("before")
        self.relays.forget(self.port)
        deliver("after")
        self.assertEqual(sorted(event["n"] for event in collector.read_events(self.node)),
                         ["after", "after", "before", "before"])

    def test_an_agent_gives_up_all_idle_connections(self):
        def start(name, *arguments):
            running = collector.Collector(os.path.join(self.root, name), self.endpoint,
                                          "--open", "app", *arguments)
            self.addCleanup(running.kill)
            return running

        tenants, config = pathlib.Path(self.root, "tenants"), pathlib.Path(self.root, "config")
        tenants.write_text("[tenants.app]\npacked_chunks = true\n")
        port = support.free_port()
        self.relays.add(port, int(start("edge", "--tenants", tenants).http.split(":")[1]))
        self.relays.delay(port, 0.5, 0.5)  # so that each chunk needs a connection
        key = pathlib.Path(self.root, "key")
        key.write_text("any")
        config.write_text(f"send = {{ to = ['http://127.0.0.1:{port}'], key_file = '{key}' }}")
        agent = start("agent", "--config", config)
        agent.post([{"type": f"t{n}"} for n in range(20)])
        agent.await_metric("chunks_committed_total", 20)
        self.relays.forget(port)
        agent.post({"type": "after"})
        self.assertEqual(len(collector.await_events(self.node, 21)), 21)
        self.assertEqual(agent.metric("send_failures_total"), 1)

    def python_client(self):
        """Returns a client with four idle connections, as after calls of several threads."""
        client = self.enterContext(carillon.Client(self.endpoint))
        client.query("SELECT 1")
        cluster = client._cluster
        for channel in [cluster._channel(self.endpoint) for _ in range(4)]:
            cluster._channels.get().give_back(self.endpoint, channel)
        return client

    def test_python_gives_up_all_idle_connections(self):
        client = self.python_client()
        self.relays.forget(self.port)
        self.assertEqual(list(client.read()), [])

    def test_python_repeats_a_query(self):
        client = self.python_client()
        self.relays.forget(self.port)
        self.assertEqual(client.query("SELECT 2").rows, [(2,)])


if __name__ == "__main__":
    support.main()
