"""The queries of dropped-answers.txt, lost-answers.txt, and named-answers.txt.

tests/data/released/README.md describes the data.
"""

import collections
import datetime
import functools
import itertools
import json
import pathlib
import re
import shutil
import subprocess

from harness import releases, replicas, support

CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
FIRST_PORT = 27480  # the stored ring has these addresses
RING = ("node1", "node2", "node3")
BUCKETS = ("one", "two", "events", "shrunk", "again")
COUNTS = ("SELECT (SELECT count(*) FROM one) AS one, (SELECT count(*) FROM two) AS two, "
          "(SELECT count(*) FROM shrunk) AS shrunk, (SELECT sum(n) FROM again) AS again")
LEVELS = ("SELECT _level, count(*), count(_http_status), sum(_duration_ms) FROM app "
          "GROUP BY 1 ORDER BY 1")
OTHER_EVENTS = b'{"n":0}\n'
UNTIL_NOW = ("--from", 0, "--to", "now")


def checksum(events):
    """The `cksum` of the sorted lines."""
    lines = b"".join(sorted(events.splitlines(keepends=True)))
    return subprocess.check_output(["cksum"], input=lines).decode().strip()


def checksums(node):
    """A line for each bucket."""
    return "".join(f"{bucket} {checksum(node.output('--bucket', bucket, 'read', *UNTIL_NOW))}\n"
                   for bucket in BUCKETS)


def sameness(found, wanted):
    return "same\n" if found == wanted else f"{found!r}\n"


class StoredRing:
    """Runs the nodes of an unpacked `directory`, which changes. `test` is a NodeTest."""

    def __init__(self, test, directory):
        self.test = test
        self.directory = pathlib.Path(directory)
        self.nodes = []

    @functools.cached_property
    def hour(self):
        return int(self.file("hour"))

    def file(self, name):
        return (self.directory / name).read_bytes()

    def start(self, *names):
        """Stops the running nodes, starts those of these directories, and returns the first."""
        self.stop()
        self.nodes = [self.test.start(str(self.directory / name), CONFIG,
                                      listen=f"127.0.0.1:{port}",
                                      http_listen=f"127.0.0.1:{port + 1}")
                      for name, port in zip(names, itertools.count(FIRST_PORT, 2))]
        first = self.nodes[0]
        self.test.wait_until(self.is_settled, first.log, 120)
        return first

    def is_settled(self):
        """The nodes of an older release first migrate its state, and serve nothing until then."""
        return all(node.cli("ring", "status").returncode == 0 for node in self.nodes)

    def stop(self):
        while self.nodes:
            self.test.stop(self.nodes.pop())


class DroppedAnswers(StoredRing):
    """Iterates over the text of dropped-answers.txt in parts."""

    def copies(self, ring):
        """For each bucket, the numbers of nodes that hold one of its partitions."""
        self.stop()
        holders = collections.Counter()
        for node in ring:
            self.test.assert_done(support.run_cli("check", node.directory))
            holders.update(place for place, (entries, _) in replicas.digests_of(node).items()
                           if entries > 0)
        return [(name, sorted({count for (_, bucket), count in holders.items() if bucket == name}))
                for name in BUCKETS[:4]]

    def frames(self, node):
        def repeats(key, *bodies):
            for body in bodies:
                with node.client() as client:
                    answer = client.request("PUT", f"/v1/chunks/{key}", body, commit=1)
                counts = answer.json()
                yield f"{answer.status} {counts.get('already_stored')} {counts.get('deleted')}\n"

        prefix, frame = f"{self.hour + 700}:1:cell0:blob", self.file("frame.zst")
        key = f"{prefix}:frame:chunk4294967296"
        yield ("== a logger's frame: its bytes, a repeat, a repeat without compression, "
               "and other events\n")
        with node.client() as client:
            yield sameness(client.get_chunk(key).body, frame)
        yield from repeats(key, frame, subprocess.check_output(["zstd", "-dc"], input=frame),
                           OTHER_EVENTS)
        yield "== a deleted frame: a repeat, and other events\n"
        yield from repeats(f"{prefix}:erased:chunk4294967297", self.file("erased.zst"),
                           OTHER_EVENTS)
        yield releases.csv_of(node, "SELECT subtype, count(*), sum(n) FROM blob GROUP BY 1 "
                                    "ORDER BY 1")

    def tail(self, node):
        """Reads until the tail has passed a new event, which comes after all stored ones."""
        cursor, found = self.file("cursor").decode().strip(), []
        node.output("load", "--time", "now", "-", stdin=b'{"type":"tail","is_last":true}')
        with node.client() as client:
            client.connection.request("GET",
                                      f"/v1/events?follow=1&with=key&type=tail&cursor={cursor}")
            for line in client.connection.getresponse():
                if b"is_last" in line:
                    break
                found += re.findall(r'"after":\d+', line.decode())
        return [f"{one}\n" for one in sorted(set(found))]

    def early_removal(self, node):
        with node.client() as client:
            warning = client.get("/v1/events", from_=self.hour).body.decode()
            moment = re.search(r"[\d-]{10}T[\d:]{8}", warning)[0]
            edge = int(datetime.datetime.fromisoformat(moment + "+00:00").timestamp())
            rest = client.get("/v1/events", from_=edge)
        problems = json.loads(node.output("--format", "json", "ring", "status"))["problems"]
        groups = releases.json_list(node.output("--format", "json", "group", "list"))
        numbers = re.findall(r'"n":\d+', rest.body.decode())
        lines = (f"edge {edge - self.hour}", "removed_early" in [one["kind"] for one in problems],
                 numbers[0], numbers[-1], len(numbers),
                 len(rest.headers.get_all("X-Carillon-Warning", [])),
                 *(group["name"] for group in groups))
        return [f"{line}\n" for line in lines]

    def __iter__(self):
        rebuilt = [f"rebuilt-{name}" for name in RING]
        for name, copy in zip(RING, rebuilt):
            subprocess.run(["cp", "-a", name, copy], cwd=self.directory, check=True)
            shutil.rmtree(self.directory / copy / "index")
        node = self.start(*RING)
        events = checksums(node)
        yield ("== events, after drops, merges, erasures, and the removal of a bucket whose name "
               f"was taken again\n{events}{releases.csv_of(node, COUNTS)}")
        with node.client() as client:
            uncommitted = f"{self.hour + 5}:1:cell0:never:committed:chunk0"
            yield f"{client.get_chunk(uncommitted, 'again').status}\n"
        yield "== the corrected log columns, from column files\n" + releases.csv_of(node, LEVELS)
        yield "== copies: one of one, two of two, three of the others\n"
        yield f"{self.copies(list(self.nodes))}\n"
        yield "== the same events after the indexes are rebuilt from the segments\n"
        yield sameness(checksums(self.start(*rebuilt)), events)

        node = self.start(*RING)
        yield from self.frames(node)
        yield "== a tail's cursor gives the events that came after it\n"
        yield from self.tail(node)

        node = self.start("empty")
        node.output("restore", self.directory / "backup")
        yield "== the backup, restored\n" + sameness(checksums(node), events)
        yield "== early removal: the edge, the warnings, and the events from the edge on\n"
        yield from self.early_removal(self.start("early"))


class LostAnswers(StoredRing):
    """Iterates over the text of lost-answers.txt in parts."""

    BUCKETS = ("events", "open", "closed")

    def is_settled(self):
        """The open loss is a problem that stays."""
        def kinds(node):
            status = node.cli("--format", "json", "ring", "status").stdout
            return status and {problem["kind"] for problem in json.loads(status)["problems"]}

        return all(kinds(node) == {"loss"} for node in self.nodes)

    def events(self, bucket):
        events = self.nodes[0].cli("--bucket", bucket, "read", "--partial", *UNTIL_NOW).stdout
        return f"{bucket} {checksum(events)} {len(events.splitlines())}\n"

    def names(self, bucket, loss):
        done = self.nodes[0].cli("--bucket", bucket, "read", "--partial", "--from", self.hour,
                                 "--to", self.hour + 60)
        return loss["cause"] in done.stderr.decode()

    def __iter__(self):
        node = self.start(*RING)
        yield "== the events that are left\n"
        yield from map(self.events, self.BUCKETS)
        yield "== the buckets whose reads name a loss\n"
        (loss,) = json.loads(node.output("--format", "json", "bucket", "show", "open"))["losses"]
        yield from (f"{bucket}\n" for bucket in self.BUCKETS if self.names(bucket, loss))
        yield "== the results of the hook on all nodes\n"
        yield releases.csv_of(node, "SELECT sum(events) AS events, sum(total) AS total "
                                    "FROM bucket.sums")
        hooks = releases.json_list(node.output("--format", "json", "hook", "list"))
        yield from (f"{hook['name']}\n" for hook in hooks)
        yield "== the open loss, refilled from the backup\n"
        node.output("--bucket", "open", "restore", self.directory / "backup", "--yes")
        yield self.events("open")


class NamedAnswers(StoredRing):
    """Iterates over the text of named-answers.txt in parts."""

    @functools.cached_property
    def first(self):
        return int(self.file("first"))

    def events(self):
        events = self.nodes[0].output("read", *UNTIL_NOW).replace(b"%d" % self.first, b"FIRST")
        return f"{checksum(events)} {len(events.splitlines())}\n"

    def repeat(self, writer, second, body, **query):
        with self.nodes[1].client() as client:
            answer = client.request("PUT", f"/v1/writers/{writer}/{self.first + second}", body,
                                    **query)
        self.test.assertEqual(answer.status, 200, answer)

    def resumed_totals(self):
        totals = {0: 53, 1: 20}
        with self.nodes[2].client() as client:
            answer = client.get("/v1/events", complete=1, wait="1s", from_=self.first,
                                to=self.first + 3, cursor=self.file("cursor").decode().strip())
        lines = iter(answer.body.splitlines())
        for head in map(json.loads, lines):
            second = head["second"] - self.first
            count = len(list(itertools.islice(lines, head["count"])))
            totals[second] = count + (totals.get(second, 0) if head.get("late") else 0)
        return sorted(totals.items())

    def __iter__(self):
        node = self.start(*RING)
        yield f"== the events\n{self.events()}"
        yield releases.csv_of(node, f"SELECT epoch - {self.first} AS second, type, count(*) AS "
                                    "events FROM events GROUP BY 1, 2 ORDER BY 1, 2")
        yield ("== after the loggers have repeated their seconds, which stores nothing and "
               "revives nothing\n")
        self.repeat("web7", 0, self.file("frame.zst"))
        self.repeat("web7", 1, "".join(f'{{"type":"visit","n":{n}}}\n' for n in range(70, 80)),
                    part=1)
        self.repeat("web8", 0, '{"type":"visit","n":51}\n{"type":"order","subtype":"paid","n":52}\n'
                               '{"type":"visit","n":53,"visitor":"v5"}\n')
        yield self.events()
        yield ("== the totals of a reader that had read the first two seconds, and resumes at its "
               f"cursor\n{self.resumed_totals()}\n")
