"""Named loggers that PUT their seconds, as threads, and the ledger of what they were promised."""

import collections
import gzip
import http.client
import json
import math
import random
import threading
import time

from harness import complete_seconds, waiting

TIMEOUT_SECONDS = 30  # above a node's own patience, so that no attempt outlives its logger's leave


class Logger(threading.Thread):
    """Sends a few events of two types for each second, in order, until each has a 200.

    Now and then it is killed while a request is under way, or leaves, and restarts at once."""

    def __init__(self, name, bucket, nodes, stopped):
        super().__init__(name=name, daemon=True)
        self.bucket, self.nodes, self.stopped = bucket, nodes, stopped
        self.random = random.Random(name)
        self.link = None
        self.acknowledged = {}  # by the event's number: its second, if it is punctual
        self.errors = []
        self.restarts = self.events = 0
        self.live_from = math.inf

    def attempt(self, method, path, body, awaits_answer=True):
        try:
            self.link = self.link or http.client.HTTPConnection(self.random.choice(self.nodes),
                                                                timeout=TIMEOUT_SECONDS)
            packed = gzip.compress(body) if path and self.random.random() < 0.3 else body
            self.link.request(method, f"/v1/writers/{self.name}{path}?bucket={self.bucket}", packed)
            if awaits_answer:
                response = self.link.getresponse()
                text = response.read()
                if response.status == 200:
                    return json.loads(text)
                if response.status < 500 and response.status not in (408, 429):
                    self.errors.append(f"{self.name}: {response.status} {text}")
                    return {}
        except complete_seconds.NO_ANSWER:
            pass
        self.link.close()
        self.link = None
        return None

    def insist(self, method, path, body=b""):
        while (answer := self.attempt(method, path, body)) is None:
            time.sleep(0.5)
        return answer

    def announce(self, second):
        self.insist("PUT", f"/{second - 1}")
        self.live_from = int(time.time()) + 1

    def send(self, second):
        numbers = range(self.events, self.events + self.random.randrange(4))
        self.events = numbers.stop
        body = b"".join(b'{"type":"t%d","writer":"%s","n":%d}\n' % (n % 2, self.name.encode(), n)
                        for n in numbers)
        if self.random.random() < 0.02:
            self.attempt("PUT", f"/{second}", body, awaits_answer=False)
            self.restarts += 1
        answer = self.insist("PUT", f"/{second}", body)
        if answer.get("accepted") != len(numbers):
            self.errors.append(f"{self.name}: {len(numbers)} events got {answer}")
        self.acknowledged.update(dict.fromkeys(numbers, second >= self.live_from and second))

    def run(self):
        second = int(time.time())
        self.announce(second)
        while not self.stopped.wait(max(0, second + 1 + self.random.random() / 2 - time.time())):
            self.send(second)
            second += 1
            if second >= int(time.time()) and self.random.random() < 0.01:
                self.insist("DELETE", "")
                self.restarts += 1
                self.announce(second)
        self.insist("DELETE", "")


class Fleet:
    """`count` loggers in each of three buckets, which have an n_val of 1, 2, and 3.

    `nodes` is a list of HTTP addresses, which the test may change."""

    def __init__(self, test, node, nodes, count):
        self.nodes, self.stopped, self.watchers = nodes, threading.Event(), {}
        test.addCleanup(self.stopped.set)
        for n_val in (1, 2, 3):
            node.output("bucket", "create", f"fleet{n_val}", "--n-val", n_val)
        for bucket in ("fleet1", "fleet2", "fleet3"):
            for address in nodes:
                waiting.wait_until(lambda b=bucket, a=address: complete_seconds.ask(
                    a, "GET", f"/v1/buckets/{b}"), "the bucket is known")
            self.watchers[bucket] = complete_seconds.Watcher(test, nodes, bucket=bucket)
        self.loggers = [Logger(f"{bucket}-web{n}", bucket, nodes, self.stopped)
                        for bucket in self.watchers for n in range(count)]
        for logger in self.loggers:
            logger.start()

    def await_complete(self, seconds):
        for watcher in self.watchers.values():
            watcher.await_complete(["1"], seconds)

    def finish(self):
        """Stops the loggers. Returns a summary, and the promises that were broken."""
        self.stopped.set()
        errors, total = [], 0
        for logger in self.loggers:
            logger.join()
            errors += logger.errors
        for bucket, watcher in self.watchers.items():
            stored = complete_seconds.stored_events(self.nodes[0], "-1d", bucket=bucket)
            own = {logger.name: logger for logger in self.loggers if logger.bucket == bucket}
            found = collections.Counter((event["writer"], event["n"]) for _, event in stored)
            wanted = collections.Counter((name, n) for name in own for n in own[name].acknowledged)
            errors += [f"stored {found[one]} times: {one}"
                       for one in [*(wanted - found), *(found - wanted)]][:9]
            errors += watcher.errors((event["writer"], key) for key, event in stored
                                     if own[event["writer"]].acknowledged.get(event["n"]))
            total += len(stored)
        restarts = sum(logger.restarts for logger in self.loggers)
        return f"{len(self.loggers)} loggers, {restarts} restarts, {total} events", errors
