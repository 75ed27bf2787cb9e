"""Checks the promise of complete seconds: a second that is called complete has every punctual
event of every live writer.

`Checker` notes the chunks that each second had when it was first called complete. In the end, each
punctual event must be in one of those chunks. `Watcher` feeds a checker from the lists of nodes.
"""

import collections
import contextlib
import http.client
import json
import threading
import time

from harness import http_client, waiting

NO_ANSWER = (OSError, http.client.HTTPException)
ASK_SECONDS = 3


def second_of(key):
    """The dc and the epoch of a chunk key."""
    epoch, dc, _ = key.split(":", 2)
    return dc, int(epoch)


def ask(address, method, path, body=None, **query):
    """Returns the JSON of a successful request, or None."""
    with contextlib.suppress(*NO_ANSWER):
        with http_client.HttpClient(http_client.connect(address)) as client:
            client.connection.timeout = ASK_SECONDS
            answer = client.request(method, path, body, **query)
        if answer.status in (200, 201):
            return answer.json()
    return None


def stored_events(address, first, **query):
    """Returns the key and the event of each event from the second `first` on."""
    def read():
        with contextlib.suppress(*NO_ANSWER):
            with http_client.HttpClient(http_client.connect(address)) as client:
                return client.get("/v1/events", from_=first, to="now+1m", with_="key",
                                  **query)
        return None

    answer = waiting.poll(read, lambda one: one and one.status < 500)
    if not answer or answer.status != 200:
        raise AssertionError(f"{address} returns no events: {answer}")
    return [(line["key"], line["event"]) for line in map(json.loads, answer.body.splitlines())]


class Checker:
    """Covers the seconds from `first` on. One thread notes; others may read."""

    def __init__(self, first):
        self.first = first
        self.complete_to = {}  # by dc
        self.keys = set()  # that their seconds had when those were first called complete

    def note(self, watermarks, keys):
        """`keys` has all chunks that the reader knew when it learnt of the `watermarks`."""
        for key in keys:
            dc, epoch = second_of(key)
            if self.complete_to.get(dc, 0) < epoch <= watermarks.get(dc, 0):
                self.keys.add(key)
        self.complete_to = {dc: max(self.complete_to.get(dc, 0), watermarks.get(dc, 0))
                            for dc in {*self.complete_to, *watermarks}}

    def next_second(self):
        """A list for note_list must begin here or earlier."""
        return max(self.first, min(self.complete_to.values(), default=0) + 1)

    def note_list(self, page, first):
        """`page`: of GET /v1/seconds?chunks=1 from the second `first` on."""
        last = page["next_from"] - 1 if page["next_from"] else float("inf")
        watermarks = {dc: min(epoch, last) for dc, epoch in page["watermarks"].items()}
        for dc in watermarks.keys() - self.complete_to.keys():  # its earlier seconds are not listed
            if first > self.first:
                self.complete_to = {**self.complete_to, dc: 0}
                del watermarks[dc]
        if not page.get("partial"):
            self.note(watermarks, [key for second in page["seconds"] for key in second["keys"]])

    def is_complete(self, key):
        dc, epoch = second_of(key)
        return self.first <= epoch <= self.complete_to.get(dc, 0)

    def has_joined_late(self, key):
        return self.is_complete(key) and key not in self.keys

    def errors(self, punctual):
        """`punctual` has the name of the writer and the chunk key of each punctual event."""
        late = collections.defaultdict(list)
        for writer, key in punctual:
            if self.has_joined_late(key):
                late[writer].append(second_of(key)[1])
        return [f"{writer}: {len(epochs)} punctual events joined {len(set(epochs))} complete "
                f"seconds: {sorted(set(epochs))[:12]}" for writer, epochs in sorted(late.items())]


class Watcher(Checker):
    """Lists the newest seconds at each node in turn, until the end of the test.

    `nodes` is a list of HTTP addresses, which the test may change."""

    PAUSE_SECONDS = 0.1

    def __init__(self, test, nodes, bucket="events"):
        super().__init__(int(time.time()) + 1)
        self.nodes, self.bucket = nodes, bucket
        self.stopped = threading.Event()
        test.addCleanup(self.stopped.set)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        while not self.stopped.is_set():
            for node in list(self.nodes):
                first, began = self.next_second(), time.monotonic()
                if page := ask(node, "GET", "/v1/seconds", from_=first, to="now+1m", chunks=1,
                               bucket=self.bucket):
                    self.note_list(page, first)
                self.stopped.wait(self.PAUSE_SECONDS + min(time.monotonic() - began, 0.3))

    def await_complete(self, dcs, seconds=waiting.WAIT_SECONDS):
        """Waits until the present second is complete in all `dcs`."""
        now = int(time.time())

        def behind():
            return {dc: now - self.complete_to.get(dc, 0) for dc in dcs
                    if self.complete_to.get(dc, 0) < now}

        waiting.wait_until(lambda: not behind(), lambda: f"seconds behind: {behind()}", seconds)
