"""tail, consume, export, and graphite beside late events, deletions, and nodes that go away."""

import glob
import json
import os
import signal
import socket
import threading
import time

from harness import peers, support

VIEW = "SELECT epoch, n, count(*) AS events FROM events GROUP BY 1, 2"
DAY = 86400


class RunningClientsTest(support.NodeTest):
    def begin(self, nodes):
        """Starts the four clients at the first node."""
        self.node = nodes[-1]
        self.now = int(time.time())
        self.node.output("view", "create", "v", VIEW)
        self.carbon_lines = []
        carbon = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(carbon.close)
        threading.Thread(target=self.be_carbon, args=(carbon,), daemon=True).start()
        self.clients = {}
        for name, *options in (
                ("tail", "--from", self.now - 60),
                ("consume", "all", "--from", self.now - 60, "--exec", "cat"),
                ("export", self.path("files"), "--every", "1s", "--from", self.now - 60),
                ("graphite", "v", f"127.0.0.1:{carbon.getsockname()[1]}")):
            with open(self.path(name), "w") as out, open(self.path(name + ".log"), "w") as log:
                self.clients[name] = self.spawn(support.CLI, "--endpoint", nodes[0].grpc, name,
                                                *options, stdout=out, stderr=log)

    def be_carbon(self, server):
        with server.accept()[0] as connection, connection.makefile() as file:
            for line in file:
                self.carbon_lines.append(line.split())

    def path(self, name):
        return os.path.join(self.root, name)

    def text(self, name):
        with open(self.path(name), encoding="utf-8") as file:
            return file.read()

    def load(self, second, *numbers):
        lines = [json.dumps({"timestamp": second, "type": "WEB", "n": n}) + "\n" for n in numbers]
        self.assert_done(self.node.cli("load", "-", stdin="".join(lines).encode()))

    def numbers(self, name):
        """What a client has delivered."""
        if name == "graphite":
            counts = {int(path.split(".")[1]): count for path, count, _ in self.carbon_lines[:]}
            return sorted(n for n, count in counts.items() if count != "0")
        if name == "export":
            events = []
            for path in glob.glob(self.path("files/**/*.zst"), recursive=True):
                with open(path, "rb") as file:
                    events += peers.events_of(file.read(), path)
            return sorted(event["n"] for event in events)
        numbers = sorted(json.loads(line)["n"] for line in self.text(name).split("\n")[:-1])
        return sorted(set(numbers)) if name == "consume" else numbers  # at least once

    def expect(self, numbers, *names):
        for name in names or self.clients:
            def has_all(name=name):
                self.assertIsNone(self.clients[name].poll(), self.text(name + ".log"))
                return self.numbers(name) == numbers
            self.wait_until(has_all, f"{name} has {numbers}")

    def test_they_outlive_a_restart_of_their_only_node(self):
        self.begin([self.start()])
        self.load(self.now - 5, 1)
        self.expect([1])
        self.node.kill()
        self.wait_until(lambda: "trying again" in self.text("tail.log"), "tail has noticed")
        self.node = self.start()
        self.load(self.now - 4, 2)
        self.expect([1, 2])
        self.assertIn("gap", self.text("tail.log"))

    def test_they_go_on_while_their_node_is_frozen(self):
        nodes = self.start_ring(3)
        self.begin(nodes)
        self.load(self.now - 5, 1)
        self.expect([1])
        nodes[0].process.send_signal(signal.SIGSTOP)
        self.load(self.now - 4, 2)
        self.expect([1, 2])

    def test_tail_and_graphite_follow_changes_of_any_age(self):
        self.node = self.start()
        old = int(time.time()) - 3 * DAY
        self.load(old, 1)
        self.begin([self.node])
        self.load(self.now - 5, 2, 3)
        self.expect([2, 3], "tail", "graphite")
        self.load(old, 4, 5)
        self.expect([2, 3, 4, 5], "tail")
        self.expect([1, 2, 3, 4, 5], "graphite")
        self.node.output("delete", "--from", old, "--to", "now", "--where", "n IN (2, 4)", "--yes")
        self.expect([1, 3, 5], "graphite")
        self.load(self.now, 6)
        self.expect([2, 3, 4, 5, 6], "tail")


if __name__ == "__main__":
    support.main()
