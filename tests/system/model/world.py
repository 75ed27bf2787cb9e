"""The state of one run, and requests that are repeated as a user repeats them.

A busy machine can make any request time out. So an error that may pass is a failure only if it
stays, while a report of lost data and every wrong result fail the run at once.
"""

import collections
import contextlib
import itertools
import os
import random
import re
import threading
import time

from harness import load, programs, releases, waiting
from harness.moved_clock import MovedClock
from model.bucket import DAY, FOREVER, HOUR, Bucket
from model.nodes import PATIENCE_SECONDS, Cluster

HISTORY = 45 * DAY  # no event is older at the start
SLOW_SECONDS = 4  # the log of the steps names longer waits
LOSS = re.compile(r"DATA_LOSS|[Uu]nreadable|nobody stores|close-loss")
# Copies and followers are behind after every pause, and `copies` checks them.
PROBLEMS_OF_COPIES = {"follower_lags", "follower_waits", "export_near_ttl", "columns_behind",
                      "collector", "follower_missed", "collector_silent", "copy_behind",
                      "copy_failing", "copy_silent", "copy_deletions", "overloaded", "dead_letters",
                      "collector_refused"}
SECONDS_OF_UNIT = {"s": 1, "m": 60, "h": HOUR, "d": DAY, "w": 7 * DAY}


class Refusal(Exception):
    """An error that may pass, or a result that is marked as partial."""


def ttl_text(ttl):
    return "forever" if ttl in (0, FOREVER) else f"{ttl}s"


def parse_ttl(text):
    return sum(int(number) * SECONDS_OF_UNIT[unit]
               for number, unit in re.findall(r"(\d+)([smhdw])", text)) or FOREVER


def accepted(answer, statuses=(200, 201, 202)):
    """Returns the JSON of an http_client.Answer."""
    if answer.status in load.RETRIED:
        raise Refusal(repr(answer))
    if answer.status not in statuses:
        raise AssertionError(repr(answer))
    return answer.json()


class World:
    def __init__(self, root, plan, log):
        self.root, self.plan, self.log = root, plan, log
        self.clock = MovedClock(root)
        self.clock.advance((plan["first_minute"] * 60 - int(time.time())) % HOUR)
        self.now = self.clock.now
        self.origin = int(self.now()) // HOUR * HOUR - HISTORY
        # Of the command line and the services.
        self.programs = releases.programs() if plan["upgrades"] else programs.BINARIES
        self.cluster = Cluster(self.path("cluster"), self.programs, self.clock)
        self.cluster.has_second_disks = plan.get("second_disks", False)
        self.service_clock = self.clock.branch()
        self.chance = random.Random(0)  # each step has its own, so a replay may leave steps out
        self.buckets = {name: Bucket(name, plan["ttl"], self.origin) for name in ("events", "side")}
        self.numbers = itertools.count(1)  # of events
        self.posts, self.loads = [], []  # which a later step may repeat
        self.deletions = {}  # by the name of the job
        self.services = {}  # by name
        self.cleanup = contextlib.ExitStack()
        self.target = None  # the cluster of the second data centre
        self.collector_address = None
        self.completeness = None  # while the collector is known to be a live writer
        self.killer = None
        self.counts = collections.Counter()

    @property
    def events(self):
        """The bucket that all copies follow, except in the drill."""
        return self.buckets["events"]

    @property
    def copies(self):
        return self.events.copies

    def path(self, *names):
        return os.path.join(self.root, *names)

    def any_node(self):
        return self.chance.choice(self.cluster.serving())

    def insist(self, attempt, heals=True):
        """Returns the first result of `attempt` that is no Refusal.

        `heals`: after some failures, the nodes that are down return."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        for failures in itertools.count(1):
            try:
                return attempt()
            except Refusal as refusal:
                self.counts["repeated requests"] += 1
                self.log(f"  refused: {refusal}")
                if LOSS.search(str(refusal)) or time.monotonic() > deadline:
                    raise AssertionError(str(refusal)) from None
            if heals and failures >= 3:
                self.await_killer()
                self.cluster.heal()
            time.sleep(min(0.2 * failures, 3))

    def call(self, method, path, body=None):
        return self.insist(lambda: accepted(self.any_node().request(method, path, body)))

    @contextlib.contextmanager
    def _logs_if_slow(self, what):
        began = time.monotonic()
        yield
        if (took := time.monotonic() - began) > SLOW_SECONDS:
            self.log(f"  {took:.0f} s for {what}")

    def try_command(self, *words, codes=(0,), endpoint=None, tolerated=None,
                    tolerated_partial=None):
        """Runs `carillon` once, and returns its standard output and its standard error.

        `tolerated`: a pattern of the errors with which it may also exit with 1.
        `tolerated_partial`: the same for 3."""
        with self._logs_if_slow(" ".join(map(str, words[:4]))):
            done = programs.run_cli(*words, endpoint=endpoint or self.cluster.endpoints(),
                                    cwd=self.root, seconds=PATIENCE_SECONDS,
                                    program=os.path.join(self.programs, "carillon"))
        pattern = {1: tolerated, 3: tolerated_partial}.get(done.returncode)
        if done.returncode in codes or (pattern and pattern.search(done.stderr.decode())):
            return done.stdout.decode(), done.stderr.decode()
        error = Refusal if done.returncode in (1, 3) else AssertionError
        raise error(f"carillon {' '.join(done.args[1:])} exits with {done.returncode}: "
                    f"{done.stdout[-300:].decode()} {done.stderr[-600:].decode()}")

    def command(self, *words, **options):
        return self.insist(lambda: self.try_command(*words, **options))

    def await_none(self, find_errors):
        """Waits until `find_errors` returns nothing; otherwise its last result fails the run."""
        with self._logs_if_slow(find_errors.__qualname__):
            errors = waiting.poll(find_errors, lambda found: not found, PATIENCE_SECONDS)
        if errors:
            raise AssertionError(errors)

    def await_ttl(self, name, ttl):
        def find_errors():
            answers = [one.request("GET", f"/v1/buckets/{name}") for one in self.cluster.serving()]
            return [f"a node does not learn the ttl {ttl}: {one}" for one in answers
                    if one.status != 200 or parse_ttl(one.json()["ttl"]) != ttl]

        self.await_none(find_errors)

    def await_same_state(self):
        self.await_none(lambda: len({node.view()["version"] for node in self.cluster.serving()}) > 1
                        and "the nodes do not agree on the cluster state")

    def create_bucket(self, bucket, **properties):
        self.buckets[bucket.name] = bucket
        self.call("PUT", f"/v1/buckets/{bucket.name}", {"ttl": ttl_text(bucket.ttl), **properties})
        self.await_ttl(bucket.name, bucket.ttl)

    def kill_soon(self, seconds):
        """Kills a node during the next step, unless one is down already."""
        if self.cluster.is_complete():
            self.killer = threading.Timer(seconds, self.cluster.kill, [self.any_node()])
            self.killer.start()

    def await_killer(self):
        if self.killer:
            self.killer.join()

    def heal(self):
        """Returns the nodes that were down, once they run and know each bucket's ttl."""
        self.await_killer()
        returned = self.cluster.heal()
        for name, bucket in self.buckets.items() if returned else ():
            self.await_ttl(name, bucket.ttl)
        return returned

    def problems(self):
        return self.call("GET", "/v1/ring")["problems"]

    def settle(self):
        """Waits until all nodes run and have caught up."""
        def matters(problem):
            if problem["severity"] == "info":
                return problem["kind"] in ("catching_up", "moves")
            if problem["kind"] == "follower_fails":  # a hook's program may be down on purpose
                return not any(getattr(self.buckets[name].copies.get("hook"), "is_down", False)
                               for name in problem["buckets"] if name in self.buckets)
            if problem["kind"] == "loss":
                return not any(bucket.has_loss for bucket in self.buckets.values())
            return problem["kind"] not in (*PROBLEMS_OF_COPIES, "restarting")  # its own kills

        self.heal()
        self.await_none(lambda: list(filter(matters, self.problems())))
