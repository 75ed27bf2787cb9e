"""The columns of the table of hangs: every way to write, read, query, and follow, side by side.

Each event has a number `n`. A read must have each event that was acknowledged before it began, and
none twice. A follower must get each acknowledged event.
"""

import collections
import contextlib
import http.client
import itertools
import json
import subprocess
import threading
import time

import carillon
import psycopg

from harness import debian_python, hook_program, postgres, slow_disk, support

support.TEST_SECONDS = 500
PAUSE_SECONDS = 3
PATIENCE_SECONDS = 120
SINCE = "-3h"
LIVE = "-10m"  # followers leave out the old events
SICK_NODE = ("POST to the node", "GET from the node", "HTTP query of the node",
             "HTTP follow of the node")
AT_LEAST_ONCE = ("consume", "Python consumer", "hook")
now = time.monotonic


class Refused(Exception):
    """An error that the product has reported."""


ERRORS = (Refused, carillon.Error, psycopg.Error, OSError, http.client.HTTPException)


def numbers_in(lines):
    for line in filter(bytes.strip, lines):
        event = json.loads(line)
        if "n" not in event:
            raise Refused(line)  # the last line of a stream that has failed
        yield event["n"]


def request(server, *arguments, **options):
    with server.client() as client:
        answer = client.request(*arguments, **options)
    if answer.status != 200:
        raise Refused(repr(answer))
    return answer


class Ledger:
    def __init__(self):
        self.numbers = itertools.count(1)
        self.sent = set()
        self.old = set()
        self.spooled = set()
        self.stored = {}  # the time of the acknowledgement, by number
        self.violations = []

    def new_event(self, age=0):
        n = next(self.numbers)
        self.sent.add(n)
        if age:
            self.old.add(n)
        # No id: replicas are compared at the end, and repair skips the claims of the last minutes.
        return {"type": "web", "timestamp": int(time.time()) - age, "n": n}

    def check(self, name, found, wanted):
        doubled = [n for n, count in collections.Counter(found).items() if count > 1]
        for what, numbers in (("lacks", wanted - set(found)), ("doubles", doubled),
                              ("invents", set(found) - self.sent)):
            if numbers:
                self.violations.append(f"{name} {what} {sorted(numbers)}")


class Caller(threading.Thread):
    """Repeats a call. `calls` has the start, the end, and the error of each."""

    def __init__(self, call, stopping):
        super().__init__(daemon=True)
        self.call, self.stopping, self.calls = call, stopping, []
        self.start()

    def run(self):
        while not self.stopping.is_set():
            began, error = now(), None
            try:
                self.call()
            except ERRORS as raised:
                error = raised
            self.calls.append((began, now(), error))
            self.stopping.wait(PAUSE_SECONDS + min(now() - began, 4))  # spares a busy machine

    def has_advanced(self, since):
        return any(began >= since and not error for began, _, error in self.calls)

    def longest_wait(self, since):
        return max(ended - began for began, ended, _ in self.calls if ended >= since)

    def errors(self):
        return [error for _, _, error in self.calls if error]


class Follower:
    """Its wait lasts from the acknowledgement of an event to its arrival."""

    def __init__(self, ledger, numbers=()):
        self.ledger, self.numbers, self.arrivals, self._errors = ledger, [], {}, []
        threading.Thread(target=self.take, args=(numbers,), daemon=True).start()

    def take(self, numbers):
        try:
            for n in numbers:
                self.numbers.append(n)
                self.arrivals.setdefault(n, now())
        except (*ERRORS, ValueError) as error:  # also when the test closes its source
            self._errors.append(error)

    def _waits(self, since):
        return [self.arrivals[n] - at for n, at in self.ledger.stored.copy().items()
                if at >= since and n in self.arrivals]

    def has_advanced(self, since):
        return bool(self._waits(since))

    def longest_wait(self, since):
        return max(self._waits(since))

    def errors(self):
        return self._errors


class ColumnsTest(slow_disk.SlowDiskCluster, postgres.PostgresTest):
    """Three nodes. `sick` runs the hook, and is the first endpoint of every client."""

    def endpoint_of(self, member):
        return member.grpc

    def start_columns(self):
        self.ledger, self.stopping = Ledger(), threading.Event()
        self.hook_works = threading.Event()
        self.hook_works.set()
        self.columns = {"hook": Follower(self.ledger)}
        self.make_cluster(3)
        self.post(self.members[0], ages=range(3600, 7200, 150))
        self.sick = self._create_hook()
        nodes = sorted(self.members, key=lambda one: one is not self.sick)
        self.healthy = nodes[1]
        self.endpoints = ",".join(map(self.endpoint_of, nodes))
        self.edge = self.start_collector(self.endpoints)
        self.database = self.serve(*(one.node for one in nodes))
        self.python = self.enterContext(carillon.Client(self.endpoints))
        self.writer = self.python.writer()
        self.addCleanup(self.stopping.set)
        for name, call in {**self._writers(), **self._readers()}.items():
            self.columns[name] = Caller(call, self.stopping)
        for name, numbers in self._followers().items():
            self.columns[name] = Follower(self.ledger, numbers)
        self.await_progress()

    def _create_hook(self):
        """Returns the node that runs it."""
        def answer(_, events):
            self.hook_works.wait()
            self.columns["hook"].take(event["n"] for event in events)
            return 200, b""

        program = hook_program.Program(answer)
        self.addCleanup(program.stop)
        self.addCleanup(self.hook_works.set)
        self.members[0].node.output("hook", "create", "audit", program.url, "--events",
                                    "--since", LIVE)
        return self.wait_until(lambda: [one for one in self.members if b'"audit"' in request(
            one, "GET", "/metrics").body], "a node runs the hook")[0]

    def _cli(self, *words, **options):
        done = support.run_cli(*words, endpoint=self.endpoints, **options)
        if done.returncode != 0:
            raise Refused(done.stderr.decode())
        return done.stdout

    def spawn_cli(self, *words, **options):
        return self.spawn(support.CLI, "--endpoint", self.endpoints, *words, cwd=self.root,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, **options)

    @contextlib.contextmanager
    def _storing(self, ages=(0,)):
        events = [self.ledger.new_event(age) for age in ages]
        yield events
        self.ledger.stored.update({event["n"]: now() for event in events})

    def post(self, member, ages=(0,)):
        with self._storing(ages) as events:
            request(member, "POST", "/v1/events", json.dumps(events))
        return {event["n"] for event in events}

    def _writers(self):
        def load():
            with self._storing() as (event,):
                self._cli("load", "-", stdin=json.dumps(event).encode())

        def python():
            with self._storing() as (event,):
                self.writer.write(event)
                self.writer.flush()

        def collector():
            event = self.ledger.new_event()
            with self.edge.client() as client:
                client.connection.timeout = 20  # a request that is in the spool's queue stays there
                answer = client.request("POST", "/v1/events", json.dumps(event))
            if answer.status != 200:
                raise Refused(repr(answer))
            self.ledger.spooled.add(event["n"])

        return {"load": load, "Python writer": python, "collector": collector,
                "POST": lambda: self.post(self.healthy),
                "POST to the node": lambda: self.post(self.sick)}

    def read_through(self, member):
        return list(numbers_in(request(member, "GET", "/v1/events", from_=SINCE,
                                       to=int(time.time()) + 5).body.splitlines()))

    def _readers(self):
        def sql():  # a new constant defeats the cache of results
            return ("SELECT n::int FROM web WHERE time > now() - interval '3 hours' "
                    f"AND n > -{next(constants)}")

        def first(rows):
            return [row[0] for row in rows]

        def query(member):
            answer = request(member, "POST", "/v1/query", json.dumps({"sql": sql()}))
            return first(answer.json()["rows"])

        def checked(name, read):
            def call():
                wanted = set(self.ledger.stored)
                self.ledger.check(name, list(read()), wanted)
            return call

        constants = itertools.count()
        end = int(time.time()) + 3600
        return {name: checked(name, read) for name, read in {
            "read": lambda: numbers_in(
                self._cli("read", "--from", SINCE, "--to", end).splitlines()),
            "Python read": lambda: [event["n"] for event in self.python.read(SINCE, end)],
            "GET": lambda: self.read_through(self.healthy),
            "GET from the node": lambda: self.read_through(self.sick),
            "sql": lambda: map(int, self._cli("sql", "--as", "csv", sql()).split()[1:]),
            "Python query": lambda: first(self.python.query(sql())),
            "HTTP query": lambda: query(self.healthy),
            "HTTP query of the node": lambda: query(self.sick),
            "PostgreSQL": lambda: first(self.database.execute(sql())),
        }.items()}

    def _followers(self):
        def follow(member):
            with member.client() as client:
                client.connection.timeout = None
                client.connection.request("GET", f"/v1/events?follow=1&from={LIVE}")
                yield from numbers_in(client.connection.getresponse())

        def python(code):
            program = f"import carillon, json\nclient = carillon.Client('{self.endpoints}')\n{code}"
            return self.spawn(debian_python.PYTHON, "-uc", program, stdout=subprocess.PIPE,
                              environment={"PYTHONPATH": debian_python.CLIENT})

        programs = {
            "tail": self.spawn_cli("tail", "--from", LIVE),
            "consume": self.spawn_cli("consume", "billing", "--from", LIVE, "--exec",
                                      "while [ -e consumer_hangs ]; do sleep 1; done; cat"),
            "Python follow": python(f"for e in client.follow('{LIVE}'): print(json.dumps(e))"),
            "Python consumer": python(f"for batch in client.consumer('mail', start='{LIVE}'):\n"
                                      "  for e in batch: print(json.dumps(e))")}
        return {"HTTP follow": follow(self.healthy), "HTTP follow of the node": follow(self.sick),
                **{name: numbers_in(one.stdout) for name, one in programs.items()}}

    def await_progress(self, but=()):
        """Waits until each column has done work that began after this call."""
        def stuck():
            return {name: column.errors()[-1:] for name, column in self.columns.items()
                    if name not in but and not column.has_advanced(since)}

        since = now()
        self.wait_until(lambda: not stuck(), stuck, PATIENCE_SECONDS)

    def check_ledger(self):
        """After the fault: all heals without a command, and all ways have the same events."""
        self.await_progress()
        self.stopping.set()
        for column in self.columns.values():
            if isinstance(column, Caller):
                column.join()
        self.await_well()
        wanted = self.ledger.spooled | set(self.ledger.stored)
        for member in self.members:
            found = support.poll(lambda: self.read_through(member), wanted.issubset)
            self.ledger.check(member.name, found, wanted)
        wanted |= set(found)  # with the writes that failed, and completed late
        wanted -= self.ledger.old
        for name, column in self.columns.items():
            if isinstance(column, Follower):
                found = support.poll(column.numbers.copy, wanted.issubset)
                self.ledger.check(name, set(found) if name in AT_LEAST_ONCE else found, wanted)
        self.assertEqual(self.ledger.violations, [])

    def stop_writing(self):
        """Ends the seals and the records of progress, which nodes that stop in turn would miss."""
        self.writer.close()
        self.edge.stop()
        self.healthy.node.output("hook", "remove", "audit")
        for group in ("billing", "mail"):
            self.healthy.node.output("group", "remove", group)

    def errors(self, but=()):
        return {name: column.errors() for name, column in self.columns.items()
                if column.errors() and name not in but}

    def print_row(self, row, began, named=None, but=()):
        waits = sorted(((column.longest_wait(began), name) for name, column in self.columns.items()
                        if name not in but), reverse=True)
        longest = ", ".join(f"{name} {wait:.1f} s" for wait, name in waits[:4])
        print(f"\nrow: {row}; named: {f'{named - began:.0f} s' if named else '-'}; "
              f"longest waits: {longest}; errors: {self.errors(but) or 'none'}", flush=True)
