"""Each kind of writer that Carillon ships, as a process that gets a few events a second.

Each writer has a dc of its own. In a shared dc, the slowest writer would hide a false seal of all
others. A `Pacer` seals these dcs on time, so a writer that is not live loses its seconds at once.
"""

import fcntl
import itertools
import json
import math
import os
import signal
import struct
import subprocess
import sys
import termios
import threading
import time

from harness import (
    collector, complete_seconds, ledger, ports, process, programs, slow_disk, waiting,
)

PAUSE_SECONDS = 0.4
LATENESS_SECONDS = 1  # of collectors and of `load`, after the end of a second
PYTHON_WRITER = """
import carillon, json, sys
with carillon.Client(sys.argv[1]) as client, client.writer(dc=sys.argv[2]) as writer:
    for line in sys.stdin:
        writer.write(json.loads(line))
"""


def deadline_of(epoch):
    return epoch + 1 + LATENESS_SECONDS


class Writer:
    """`nodes` have the attributes `grpc` and `http`. The name is also the dc.

    A writer is live only from its first seal. So the events of a new process count as punctual
    after `await_live`."""

    EXIT_CODES = (0,)

    def __init__(self, test, name, nodes):
        self.test, self.name, self.nodes = test, name, nodes
        self.dc = name
        self.endpoints = ",".join(node.grpc for node in nodes)
        self.numbers = itertools.count()
        self.on_time = set()  # the numbers of the events that a process accepted on time
        self.lives = []  # for each process: its first second as a live writer, and its last
        self.running = self._feeder = self._started = None
        self._is_fed = False
        test.addCleanup(self.kill)

    def path(self, suffix):
        return os.path.join(self.test.root, self.name + suffix)

    def start(self):
        self.running = self.launch()
        self._started = int(time.time()) + 1
        self._is_fed = True
        self._feeder = threading.Thread(target=self._feed, daemon=True)
        self._feeder.start()

    def _feed(self):
        while self._is_fed:
            n = next(self.numbers)
            try:
                if self.send({"writer": self.name, "n": n}):
                    self.on_time.add(n)
            except complete_seconds.NO_ANSWER:
                pass
            time.sleep(PAUSE_SECONDS)

    def is_on_time(self, event):
        return event["n"] in self.on_time

    def await_live(self):
        def has_committed():
            stored = complete_seconds.stored_events(self.nodes[0].http, self._started, dc=self.dc)
            return any(self.is_on_time(event) for _, event in stored)

        waiting.wait_until(has_committed, lambda: f"{self.name} commits: {self.running.log()}")
        self.lives.append([int(time.time()) + 1, math.inf])

    def is_punctual(self, key, event):
        _, epoch = complete_seconds.second_of(key)
        return self.is_on_time(event) and any(first <= epoch < end for first, end in self.lives)

    def _end_feeding(self):
        self._is_fed = False
        self._feeder.join()

    def _end_life(self):
        """The next process may write to the current second too."""
        if self.lives:
            self.lives[-1][1] = min(self.lives[-1][1], int(time.time()))

    def signal(self, number):
        self.running.process.send_signal(number)

    def stop(self):
        self._end_feeding()
        self.test.assertIn(self.end(), self.EXIT_CODES, f"{self.name}: {self.running.log()}")
        self._end_life()

    def end(self):
        return self.running.stop()

    def kill(self):
        if self.running:
            self._is_fed = False
            self.signal(signal.SIGKILL)
            self._end_feeding()
            self.running.kill()
            self._end_life()


class Collector(Writer):
    """Every other event has no time, and is punctual however long its request takes."""

    def __init__(self, test, name, nodes, has_ids=False):
        super().__init__(test, name, nodes)
        self.has_ids = has_ids
        self.disk = slow_disk.SlowDisk(self.path("-spool"))
        self.address = ports.free_address()

    def launch(self, *arguments):
        return collector.Collector(self.disk.directory, self.endpoints, "--open", "app", "--dc",
                                   self.dc, *arguments, listen=self.address,
                                   before=self.disk.preload)

    def send(self, event):
        now = time.time()
        if self.has_ids:
            event["id"] = f"{self.name}-{event['n']}"
        if event["n"] % 2:
            event["timestamp"] = now
        is_accepted = self.running.post(event).status == 200
        return is_accepted and ("timestamp" not in event or time.time() < deadline_of(int(now)))


class Agent(Collector):
    """Follows a file, whose lines get the time at which the agent reads them."""

    def launch(self):
        with open(self.path(".toml"), "w", encoding="utf-8") as file:
            file.write(f"[[tail]]\npaths = '{self.path('.json')}'\nformat = 'json'\n"
                       "start = 'beginning'\n")
        return super().launch("--config", self.path(".toml"))

    def send(self, event):
        with open(self.path(".json"), "a", encoding="utf-8") as file:
            print(json.dumps(event), file=file)
        return True


class SendingAgent(Collector):
    """Has `[send]`, to a collector of its own that outlives the agent's processes."""

    edge = None

    def launch(self):
        if self.edge is None:
            with open(self.path("-edge.toml"), "w", encoding="utf-8") as file:
                file.write("[tenants.app]\npacked_chunks = true\n")
            self.edge = collector.Collector(self.path("-edge"), self.endpoints, "--open", "app",
                                            "--dc", self.dc, "--config", self.path("-edge.toml"))
            self.test.addCleanup(self.edge.kill)
        with open(self.path(".key"), "w", encoding="utf-8") as file:
            file.write("wk_any")
        with open(self.path(".toml"), "w", encoding="utf-8") as file:
            file.write(f"[send]\nto = ['http://{self.edge.http}']\n"
                       f"key_file = '{self.path('.key')}'\n")
        return super().launch("--config", self.path(".toml"))


class Piped(Writer):
    """Gives each line of its standard input the time at which it reads the line."""

    environment = None

    def launch(self):
        return process.Process(self.command(), self.path(".log"), stdin=subprocess.PIPE, bufsize=0,
                               environment=self.environment)

    def send(self, event):
        self.running.process.stdin.write(json.dumps(event).encode() + b"\n")
        return True

    def end(self):
        self.running.process.stdin.close()
        self.running.process.wait(process.STOP_SECONDS)
        return self.running.stop()


class Cpp(Piped):
    def command(self):
        return [os.path.join(programs.BINARIES, "line_writer"), self.endpoints, self.dc]


class Python(Piped):
    environment = {"PYTHONPATH": os.path.join(programs.REPOSITORY, "client/python")}

    def command(self):
        return [programs.PYTHON, "-c", PYTHON_WRITER, self.endpoints, self.dc]


class Logger(Piped):
    """The manual's logger, which ends by SIGTERM."""

    def __init__(self, test, name, nodes):
        super().__init__(test, name, nodes)
        self.dc = "1"

    def command(self):
        return [sys.executable, ledger.LOGGER, *(node.http for node in self.nodes)]

    def end(self):
        return self.running.stop()


class Load(Piped):
    """Has accepted a line when it has taken the line from its pipe."""

    def command(self):
        return [programs.CLI, "--endpoint", self.endpoints, "load", "-", "--dc", self.dc,
                "--type", "app", "--reject", self.path(".rejects")]

    def unread_bytes(self):
        size = fcntl.ioctl(self.running.process.stdin, termios.FIONREAD, bytes(4))
        return struct.unpack("i", size)[0]

    def send(self, event):
        now = time.time()
        super().send({"timestamp": now, **event})
        while self.unread_bytes() and time.time() < deadline_of(int(now)):
            time.sleep(0.02)
        return time.time() < deadline_of(int(now))


class Host(Writer):
    """`carillon host`, which makes its own events. It loses the seconds of an outage."""

    EXIT_CODES = (0, 3)

    def launch(self):
        return process.Process([programs.CLI, "--endpoint", self.endpoints, "host", "--dc",
                                self.dc], self.path(".log"))

    def send(self, _):
        return False

    def is_on_time(self, _):
        return True


class Pacer:
    """A writer without events that seals each second of the `dcs` when it has ended.

    `nodes` is a list of HTTP addresses."""

    NUMBER = 7

    def __init__(self, test, nodes, dcs):
        self.nodes, self.dcs = itertools.cycle(nodes), dcs
        self.stopped = threading.Event()
        test.addCleanup(self.stopped.set)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        while not self.stopped.wait(1 - time.time() % 1):
            node = next(self.nodes)
            for dc in self.dcs:
                epoch = int(time.time()) - 1
                body = json.dumps({"chunks": [], "seal": {"writer": self.NUMBER, "epoch": epoch}})
                if complete_seconds.ask(node, "POST", f"/v1/seconds/{epoch}-{dc}", body) is None:
                    break
