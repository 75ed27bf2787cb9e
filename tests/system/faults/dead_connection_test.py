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
