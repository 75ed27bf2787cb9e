"""Senders that repeat each request, and the logger and the feeder that the manual prints."""

import collections
import concurrent.futures
import http.client
import itertools
import json
import pathlib
import subprocess
import sys
import threading
import time

from harness import complete_seconds, http_client, programs, writers

LOGGER = pathlib.Path(programs.REPOSITORY, "docs/examples/logger.py")
FEEDER = LOGGER.with_name("feeder.py")


def events_by_second(lines):
    """What a reader has after lines of the form {"second":E,"events":[...]}."""
    seconds = collections.defaultdict(list)
    for line in lines:
        earlier = seconds[line["second"]] if line.get("late") else []
        seconds[line["second"]] = earlier + line["events"]
    return seconds


def events_of(lines):
    return [event for events in events_by_second(lines).values() for event in events]


class Ledger:
    """Sends within its `with` block. `nodes` and `collectors` are HTTP addresses."""

    def __init__(self, test, nodes, collectors=(), pause=1.0):
        self.test, self.nodes, self.collectors, self.pause = test, nodes, collectors, pause
        self.sent, self.late = [], set()
        self.stopped, self.abandoned = threading.Event(), threading.Event()
        test.addCleanup(self.abandoned.set)
        self.output = pathlib.Path(test.root, "fed")
        with self.output.open("wb") as file:
            test.spawn(programs.PYTHON, FEEDER, *nodes, stdout=file)
        self.logger = test.spawn(sys.executable, LOGGER, *nodes, stdin=subprocess.PIPE, text=True)
        self.ways = [self.line, self.blob, self.post, *([self.with_id] if collectors else [])]
        self.senders = []
        self.watcher = None  # from the time at which all writers are live

    def __enter__(self):
        pool = concurrent.futures.ThreadPoolExecutor(len(self.ways))
        self.senders = [pool.submit(self.send, way) for way in self.ways]
        pool.shutdown(wait=False)
        return self

    def __exit__(self, error, *_):
        self.stopped.set()
        if error is None:
            for sender in self.senders:
                sender.result()
            self.logger.communicate()
            self.test.assertEqual(self.logger.returncode, 0)

    def send(self, way):
        for n in itertools.count():
            name = f"{way.__name__}-{n}"
            way(n, json.dumps({"id": name}))
            self.sent.append(name)
            if self.stopped.wait(self.pause):
                return

    def twice(self, addresses, *request):
        successes = 0
        for address in itertools.cycle(addresses):
            try:
                with http_client.HttpClient(http_client.connect(address)) as client:
                    answer = client.request(*request)
                self.test.assertIn(answer.status, (200, 429, 503, 504), answer)
                successes += answer.status == 200
            except (OSError, http.client.HTTPException):
                pass
            if successes == 2 or self.abandoned.wait(0.1):
                return

    def line(self, _, event):
        print(event, file=self.logger.stdin, flush=True)

    def blob(self, n, event):
        """Late by up to 40 s, with small and large numbers."""
        key = f"{int(time.time()) - n % 5 * 10}:1:cell0:blob::chunk{n + n % 2 * 2**32}"
        self.twice(self.nodes, "PUT", f"/v1/chunks/{key}?commit=1", event)

    def post(self, n, event):
        self.twice(self.nodes, "POST", "/v1/events", event, {"Idempotency-Key": str(n)})

    def with_id(self, _, event):
        now, event = time.time(), json.loads(event)
        self.twice(self.collectors, "POST", "/v1/events", json.dumps({**event, "timestamp": now}))
        if time.time() >= writers.deadline_of(int(now)):
            self.late.add(event["id"])

    def fed(self):
        lines = map(json.loads, self.output.read_bytes().split(b"\n")[:-1])
        return [event["id"] for event in events_of(lines)]

    def await_progress(self):
        """Waits until the feeder has printed a further event of each sender."""
        known = set(self.fed())
        self.test.wait_until(
            lambda: len({name.split("-")[0] for name in set(self.fed()) - known}) == len(self.ways),
            "each sender gets through")
        self.watcher = self.watcher or complete_seconds.Watcher(self.test, self.nodes)

    def check(self, node):
        """The store and the feeder have each event once. No complete second has grown."""
        self.test.wait_until(lambda: set(self.fed()) >= set(self.sent), "the feeder has all events")
        stored = node.output("read", "--from", "-1d").splitlines()
        self.test.assertCountEqual([json.loads(line)["id"] for line in stored], self.sent)
        self.test.assertCountEqual(self.fed(), self.sent)
        # The logger gives each event its time, and a collector allows for some lateness.
        punctual = [(way, key) for key, event in complete_seconds.stored_events(node.http, "-1d")
                    if (way := event["id"].split("-")[0]) in ("line", "with_id")
                    and event["id"] not in self.late]
        self.test.assertEqual(self.watcher.errors(punctual), [])
        return collections.Counter(name.split("-")[0] for name in self.sent)
