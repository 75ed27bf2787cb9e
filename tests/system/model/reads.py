"""Reads a bucket in many ways, and compares each result with the model."""

import collections
import concurrent.futures
import contextlib
import re
import subprocess
import threading
import urllib.parse

from harness import load
from model import files
from model.bucket import FOREVER, SLACK, USERS, WORDS
from model.world import Refusal, accepted

VIEW = ("SELECT date_bin('1 hour', time) AS t, u, count(*) AS c, sum(k) AS s FROM {bucket} "
        "GROUP BY t, u")
LOSS_WARNING = re.compile(r"events of \S+ .*may be missing: .*")


class LossRefusal(Refusal):
    """The node has refused a read for a loss, or for a lost chunk."""


def get_events(node, **query):
    """The k of each event of GET /v1/events."""
    url = f"http://{node.http}/v1/events?{urllib.parse.urlencode(query)}"
    done = subprocess.run(["curl", "-sS", "--noproxy", "*", "-m", "60", "-D", "/dev/stderr", url],
                          capture_output=True, check=False)
    head = done.stderr.decode()
    status = int(head.split()[1]) if head.startswith("HTTP/") else 503
    if status == 500 and LOSS_WARNING.search(done.stdout.decode()):
        raise LossRefusal(done.stdout.decode())
    if status != 200 and status not in load.RETRIED:
        raise AssertionError(f"{url}: {status} {done.stdout[:300]}")
    if status != 200 or done.returncode != 0:
        raise Refusal(f"{url}: {head!r}")
    return files.ks_in(done.stdout)


def try_reading(world, *words, **options):
    """The output of a command that reads."""
    output, errors = world.try_command(*words, codes=(0, 3), **options)
    if "too few replicas" in errors or "does not respond" in errors or "UNAVAILABLE" in errors:
        raise Refusal(errors.replace("DATA_LOSS", "lost"))
    if "accept a partial result" in errors:
        raise LossRefusal(errors)
    return output


def read_by_command(world, *arguments, **options):
    """The k of each event of `carillon read`."""
    return files.ks_in(try_reading(world, "read", *arguments, **options).encode())


def whole_or_rest(read):
    """Calls `read(partial)`, and asks for the rest only if a loss is in the way. Returns the result
    and that refusal."""
    try:
        return read(False), ""
    except LossRefusal as refusal:
        return read(True), str(refusal)


@contextlib.contextmanager
def meanwhile(world, bucket):
    """Reads the bucket again and again during the block. No read that succeeds may double an
    event, or lack one that the reads before and after it have."""
    def by_http():
        return get_events(node, bucket=bucket.name, to="now+1m", **{"from": bucket.origin})

    def by_sql():
        answer = node.request("POST", "/v1/query", {
            "sql": f"SELECT k FROM {bucket.name} WHERE epoch >= {bucket.origin}"})
        return [k for k, in answer.json()["rows"]] if answer.status == 200 else None

    def read_on():
        while not has_ended.is_set():
            for way in (by_http, by_sql):
                with contextlib.suppress(Refusal):
                    results.append(way())
            has_ended.wait(0.02 * len(results))

    node, has_ended, results = world.any_node(), threading.Event(), []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        reading = pool.submit(read_on)
        try:
            yield
        finally:
            has_ended.set()
    reading.result()
    counts = [collections.Counter(ks) for ks in results if ks is not None]
    for number, count in enumerate(counts):
        doubled = [k for k in count if count[k] > 1 and not bucket.events[k].is_rewritten]
        lacking = 0 < number < len(counts) - 1 and [
            k for k in counts[number - 1].keys() & counts[number + 1].keys()
            if k not in count and not bucket.has_damage]
        if doubled or lacking:
            raise AssertionError(f"a read beside a deletion doubles k={doubled}, lacks k={lacking}")
    world.counts["reads beside a deletion"] += len(counts)


def some_range(world, bucket):
    """A first second and a limit, with up to a quarter of the stored events between them."""
    now = world.now()
    seconds = sorted(event.second for event in bucket.events.values() if event.gone_by > now)
    seconds = seconds or [bucket.origin]
    first = world.chance.randrange(len(seconds))
    last = min(len(seconds) - 1, first + world.chance.randrange(1 + len(seconds) // 4))
    return seconds[first], seconds[last] + 1


class Reading:
    """One attempt to read a random range at one node. Each way returns the errors of its result."""

    def __init__(self, world, bucket, node):
        self.world, self.bucket, self.node = world, bucket, node
        self.chance = world.chance
        self.first, self.limit = self.chance.choice(
            [(bucket.origin, int(world.now()) + 60)] * 2 + [some_range(world, bucket)])
        self.rows = f"FROM {bucket.name} WHERE epoch >= {self.first} AND epoch < {self.limit}"
        self.began = world.now()
        self.warnings = ""

    def errors_of_warnings(self):
        """A read is refused for each open loss that has taken events of its range, and no other."""
        has_warned = LOSS_WARNING.search(self.warnings)
        if not self.bucket.has_loss:
            return has_warned and {f"no loss is open, but '{has_warned[0]}'": []}
        lost = [event.k for event in self.bucket.lost_events()
                if self.first <= event.second < self.limit and not event.deletions]
        return lost and not has_warned and {"lost without a refusal": lost}

    def _in_range(self, fits):
        return lambda event: self.first <= event.second < self.limit and fits(event)

    def _events(self, ks, fits=lambda event: True):
        return self.bucket.errors_of_events(ks, self._in_range(fits), self.began, self.world.now())

    def _groups(self, rows, key_of, fits=lambda event: True):
        return self.bucket.errors_of_groups(rows, key_of, self._in_range(fits), self.began,
                                            self.world.now())

    def _get(self, **filters):
        ks, self.warnings = whole_or_rest(lambda partial: get_events(
            self.node, bucket=self.bucket.name, to=self.limit, partial=int(partial),
            **{"from": self.first}, **filters))
        return ks

    def _sql(self, text):
        def ask(partial):
            answer = self.node.request("POST", "/v1/query", {"sql": text, "partial": partial})
            if answer.status == 500 and LOSS_WARNING.search(answer.body.decode()):
                raise LossRefusal(answer.body.decode())
            return accepted(answer)

        answer, self.warnings = whole_or_rest(ask)
        if re.search("too few replicas|does not respond", "\n".join(answer["warnings"])):
            raise Refusal(f"{text}: partial: {answer['warnings']}")
        return answer["rows"]

    def http(self):
        return self._events(self._get())

    def http_with_filters(self):
        m = self.chance.randrange(5)
        return self._events(self._get(type="A", where=f"n.m = {m}"),
                            lambda event: event.type == "A" and event.k % 5 == m)

    def command_line(self):
        ks, self.warnings = whole_or_rest(lambda partial: read_by_command(
            self.world, "--bucket", self.bucket.name, "--from", self.first, "--to", self.limit,
            *["--partial"] * partial, endpoint=self.node.grpc))
        return self._events(ks)

    def sql_field(self):
        return self._events([k for k, in self._sql(f"SELECT k {self.rows}")])

    def sql_search(self):
        word = self.chance.choice(WORDS)
        rows = self._sql(f"SELECT k {self.rows} AND event LIKE '%{word}%'")
        return self._events([k for k, in rows], lambda event: event.word == word)

    def sql_newest_events(self):
        user = self.chance.choice(USERS)
        rows = self._sql(f"SELECT event {self.rows} AND u = '{user}' ORDER BY time DESC")
        return self._events([event["k"] for event, in rows], lambda event: event.user == user)

    def sql_counts_by_type(self):
        return self._groups(self._sql(f"SELECT type, count(*) {self.rows} GROUP BY 1"),
                            lambda event: event.type)

    def sql_counts_by_hour(self):
        hour = "extract(epoch FROM date_bin('1 hour', time))::bigint"
        return self._groups(self._sql(f"SELECT {hour}, count(*) {self.rows} GROUP BY 1"),
                            lambda event: event.hour)

    def sql_sums_by_user(self):
        return self._groups(self._sql(f"SELECT u, count(*), sum(k) {self.rows} GROUP BY 1"),
                            lambda event: event.user)

    def sql_sums_by_sparse_field(self):
        f = self.chance.randrange(3)
        rows = self._sql(
            f"SELECT f{f}, count(*), sum(k) {self.rows} AND f{f} IS NOT NULL GROUP BY 1")
        return self._groups(rows, lambda event: event.k % 11, lambda event: event.k % 3 == f)

    def view(self):
        """A view stops updating an hour once some of its events have expired or are lost."""
        self.first, self.limit = self.bucket.origin, FOREVER
        rows = self._sql("SELECT extract(epoch FROM t)::bigint, u, sum(c), sum(s) "
                         f"FROM {self.bucket.name_of('v')} "
                         f"WHERE t >= to_timestamp({self.bucket.origin}) GROUP BY 1, 2")
        now = self.world.now()
        frozen = {one.hour for one in self.bucket.events.values()
                  if one.stored_until < now + SLACK or one.is_lost}

        def is_updated(hour):
            return hour not in frozen and hour + self.bucket.ttl > now + SLACK

        return self.bucket.errors_of_groups(
            [((hour, user), *sums) for hour, user, *sums in rows if is_updated(hour)],
            lambda event: (event.hour, event.user),
            lambda event: is_updated(event.hour), self.began, now)


WAYS = [way for name, way in vars(Reading).items()
        if callable(way) and not name.startswith(("_", "errors"))]


def errors_of(way, reading):
    return way(reading) or reading.errors_of_warnings()


def check(world, bucket, count=len(WAYS), node=None):
    """Reads in `count` random ways, at `node` or at random nodes."""
    ways = [way for way in WAYS if bucket.has_view or way is not Reading.view]
    for way in world.chance.sample(ways, min(count, len(ways))):
        asked = node or world.any_node()
        errors = world.insist(lambda: errors_of(way, Reading(world, bucket, asked)))
        world.counts["reads"] += 1
        if errors:
            raise AssertionError(
                f"{way.__name__} at {asked.name}: {bucket.describe(errors, world.now())}")
