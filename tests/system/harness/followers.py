"""Every kind of follower of the bucket `events`, for integration/followers_test.py.

Each is started with the first second, and continues on any of the nodes. Events have a number `n`.
"""

import json
import pathlib
import signal
import sys

from harness import debian_python, ledger, programs
from harness.hook_program import Program

PYTHON = f"""
import json, sys
sys.path.insert(0, {debian_python.CLIENT!r})
import carillon
client, first = carillon.Client(sys.argv[1]), int(sys.argv[2])
if sys.argv[3] == "follow":
    lines = client.follow(first, partial=True)
else:
    lines = (dict(one._asdict(), second=one.epoch) for one in client.follow_seconds(first))
for line in lines:
    print(json.dumps(line), flush=True)
"""


class Process:
    """A program that prints seconds, or else bare events."""

    def __init__(self, test, name, *command, is_complete=True, mirrors=False):
        self.name, self.is_complete = name, is_complete
        self.mirrors = mirrors  # it learns of deletions
        self._output = pathlib.Path(test.root, f"{name}.out")
        self._errors = pathlib.Path(test.root, f"{name}.err")
        with self._output.open("wb") as output, self._errors.open("wb") as errors:
            self._child = test.spawn(*command, stdout=output, stderr=errors)
        test.addCleanup(self.resume)

    def lines(self):
        return [json.loads(line) for line in self._output.read_bytes().split(b"\n")[:-1]]

    def events(self):
        return ledger.events_of(self.lines()) if self.is_complete else self.lines()

    def numbers(self):
        return sorted(event["n"] for event in self.events())

    def reports(self):
        """Whether it has said that events may be missing."""
        return (any(line.get("partial") for line in self.lines())
                or not self.is_complete and b" miss" in self._errors.read_bytes())

    def pause(self):
        self._child.send_signal(signal.SIGSTOP)

    def resume(self):
        self._child.send_signal(signal.SIGCONT)

    def __repr__(self):
        return f"{self.name}: {self.lines()[-8:]} {self._errors.read_text()[-900:]}"


class Hook:
    name, is_complete, mirrors = "hook", True, True

    def __init__(self, test, node, first):
        self._lines, self._is_paused = [], False
        program = Program(fails=lambda _: self._is_paused)
        program.note = lambda query, events: self._lines.append({
            "second": int(query["epoch"]), "events": events, "replaces": "late" in query,
            "partial": "partial" in query,
            "without": query["without"].split(",") if "without" in query else []})
        test.addCleanup(program.stop)
        node.output("hook", "create", "all", program.url, "--events", "--since", first)

    def lines(self):
        return list(self._lines)

    events, numbers = Process.events, Process.numbers

    def reports(self):
        return any(line["partial"] for line in self.lines())

    def pause(self):
        self._is_paused = True

    def resume(self):
        self._is_paused = False

    def __repr__(self):
        return f"hook: {self._lines[-8:]}"


def start_all(test, nodes, first):
    """The first is the manual's feeder, which begins a minute ago whatever `first` says."""
    endpoints = ",".join(node.grpc for node in nodes)
    tail = (programs.CLI, "--endpoint", endpoints, "tail", "--from", first)
    python = (sys.executable, "-c", PYTHON, endpoints, first)
    return [Process(test, "http", sys.executable, ledger.FEEDER, *(node.http for node in nodes),
                    mirrors=True),
            Process(test, "command", *tail, "--partial", is_complete=False),
            Process(test, "command_complete", *tail, "--complete"),
            Process(test, "python", *python, "follow", is_complete=False),
            Process(test, "python_seconds", *python, "follow_seconds"),
            Hook(test, nodes[0], first)]
