"""Every way to read the events of a range, for integration/readers_test.py.

A way is a function of a Reading. It uses default settings, and returns an Outcome. Events have a
number `n`, and no two share a second.
"""

import contextlib
import dataclasses
import glob
import json
import os
import queue
import re
import socket
import subprocess
import tempfile
import threading
import unittest

from harness import peers, programs, riak, waiting
from harness.hook_program import Program

import carillon

MISSING = b" may be missing: "  # in every report of a loss
WAYS = {}  # by name
COVERED = set()  # the commands, routes, RPCs, and Python methods that the ways use


@dataclasses.dataclass
class Reading:
    test: object  # a NodeTest
    node: object
    first: int
    limit: int
    awaited: set  # a way without an end stops when it has these
    patience: float = waiting.WAIT_SECONDS  # or after so many seconds

    @property
    def range(self):
        return ("--from", self.first, "--to", self.limit)

    @property
    def where(self):
        return f"WHERE epoch >= {self.first} AND epoch < {self.limit}"

    def path(self, name):
        return os.path.join(self.test.root, name)

    def cli(self, *arguments, node=None):
        return (node or self.node).cli("--timeout", self.patience, *arguments)


@dataclasses.dataclass
class Outcome:
    numbers: list = None  # of the events
    count: int = None  # instead, of a way that only counts
    error: str = ""
    mark: str = ""  # how a way that must go on has told its reader of missing events
    goes_on: bool = False  # the way has no end, so it claims only the events up to its last one


def way(*covered):
    def register(function):
        WAYS[function.__name__] = function
        COVERED.update(covered)
        return function
    return register


def numbers_in(lines):
    return [json.loads(line)["n"] for line in lines.splitlines()]


def of_command(done, numbers=None, count=None):
    """`numbers` or `count` is a function of the output."""
    if done.returncode != 0:
        return Outcome(error=f"exit code {done.returncode}: {done.stderr.decode()}")
    return Outcome(numbers=numbers and numbers(done.stdout), count=count and count(done.stdout))


def column_of(csv):
    return [int(cell) for cell in csv.split()[1:]]


def events_in_table(table):
    return sum(map(int, re.findall(rb"^A +(\d+)", table, re.M)))


def await_events(reading, numbers, has_ended=lambda: False):
    waiting.poll(lambda: has_ended() or reading.awaited <= set(numbers()), seconds=reading.patience)
    return Outcome(numbers=list(numbers()), goes_on=True)


def follow_command(reading, name, *arguments, **options):
    return follow_program(reading, name, programs.CLI, "--endpoint", reading.node.grpc, *arguments,
                          **options)


def follow_program(reading, name, *command, numbers_of=None, mark=None):
    with open(reading.path(name), "wb") as output:
        child = reading.test.spawn(*command, stdout=output, stderr=subprocess.DEVNULL)

    def numbers():
        with open(reading.path(name), "rb") as output:
            return (numbers_of or numbers_in)(output.read().rpartition(b"\n")[0])

    outcome = await_events(reading, numbers, lambda: child.poll() is not None)
    outcome.error = "" if child.poll() is None else f"exit code {child.returncode}"
    child.kill()
    with open(reading.path(name), "rb") as output:
        outcome.mark = mark if mark and mark.encode() in output.read() else ""
    return outcome


@way("read", "ReadRange", "GetChunks")
def read(reading):
    return of_command(reading.cli("read", *reading.range), numbers_in)


@way()
def read_where(reading):
    return of_command(reading.cli("read", *reading.range, "--where", "n >= 0"), numbers_in)


@way()
def read_newest(reading):
    return of_command(reading.cli("read", *reading.range, "--newest", 1000), numbers_in)


@way("sql", "Query")
def sql_rows(reading):
    select = f"SELECT n FROM events {reading.where}"
    return of_command(reading.cli("sql", "--format", "csv", select), column_of)


@way()
def sql_count(reading):
    select = f"SELECT count(*) FROM events {reading.where}"
    return of_command(reading.cli("sql", "--format", "csv", select),
                      count=lambda csv: column_of(csv)[0])


@way("seconds", "ListSeconds")
def seconds(reading):
    done = reading.cli("seconds", *reading.range, "--format", "json")
    return of_command(done, count=lambda out: sum(one["events"]
                                                  for one in json.loads(out)["seconds"]))


@way("types")
def types(reading):
    return of_command(reading.cli("types", *reading.range), count=events_in_table)


def of_preview(reading, *arguments):
    """Without --yes, the command prints what it would delete, and refuses."""
    done = reading.cli("delete", *reading.range, *arguments)
    if b"nothing was deleted: add --yes" in done.stderr:
        done.returncode = 0
    outcome = of_command(done, count=events_in_table)
    is_marked = b"the preview is partial" in done.stderr or MISSING in done.stderr
    outcome.mark = "partial" if is_marked else ""
    return outcome


@way("delete")
def delete_preview(reading):
    return of_preview(reading)


@way()
def delete_preview_where(reading):
    return of_preview(reading, "--where", "n >= 0")


@way("tail", "Follow", "ListChanges", "GET /v1/changes")
def tail(reading):
    return follow_command(reading, "tail", "tail", "--from", reading.first)


@way()
def tail_complete(reading):
    def numbers_of(text):
        return [event["n"] for line in text.splitlines() for event in json.loads(line)["events"]]
    return follow_command(reading, "complete", "tail", "--complete", "--from", reading.first,
                          numbers_of=numbers_of, mark='"partial":true')


@way("consume", "TakeBatches")
def consume(reading):
    return follow_command(reading, "consume", "consume", "readers", "--from", reading.first)


@way("export")
def export(reading):
    def numbers(_):
        found = []
        for path in glob.glob(reading.path("export") + "/**/*.ndjson.*", recursive=True):
            with open(path, "rb") as file:
                found += [event["n"] for event in peers.events_of(file.read(), path)]
        return found

    child = reading.test.spawn(programs.CLI, "--endpoint", reading.node.grpc, "export",
                               reading.path("export"), *reading.range,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        out, said = child.communicate(timeout=reading.patience)
    except subprocess.TimeoutExpired:
        child.kill()
        return Outcome(error="it waits")
    return of_command(subprocess.CompletedProcess(child.args, child.returncode, out, said), numbers)


@way("backup", "ListHours", "GET /v1/hours")
def backup(reading):
    done = reading.cli("backup", reading.path("backup"), "--once", "--bucket", "events")
    if done.returncode == 0:
        done = reading.cli("sql", "--backup", reading.path("backup"), "--format", "csv",
                           f"SELECT n FROM events {reading.where}")
    return of_command(done, column_of)


@way("replicate")
def replicate(reading):
    target = reading.test.start(reading.path("target"))
    done = reading.cli("replicate", reading.node.grpc, "--dc", "1", "--once", node=target)
    if done.returncode == 0:
        done = target.cli("read", *reading.range)
    return of_command(done, numbers_in)


@way("hook")
def hook(reading):
    program = Program()
    reading.test.addCleanup(program.stop)
    done = reading.cli("hook", "create", "readers", program.url, "--events",
                       "--since", reading.first)
    if done.returncode != 0:
        return of_command(done)
    outcome = await_events(reading, lambda: [event["n"] for event in program.events])
    outcome.mark = "partial" if any("partial" in query for query in program.seconds) else ""
    return outcome


def create_view(reading, name):
    return reading.cli("view", "create", name, "--since", reading.first // 3600 * 3600,
                       "SELECT date_trunc('hour', time) AS t, n, count(*) AS events FROM events "
                       "GROUP BY t, n")


@way("view")
def view(reading):
    done = create_view(reading, "numbers")
    if done.returncode == 0:
        done = reading.cli("sql", "--all", "--format", "csv", "SELECT n FROM numbers")
    return of_command(done, column_of)


@way("graphite")
def graphite(reading):
    def numbers(said):
        if said.startswith(b"sent 0 "):
            return []
        with carbon.accept()[0] as connection, connection.makefile() as lines:
            return [int(line.split(".")[0]) for line in lines]

    done = create_view(reading, "plotted")
    if done.returncode != 0:
        return of_command(done)
    with socket.create_server(("127.0.0.1", 0)) as carbon:
        carbon.settimeout(waiting.WAIT_SECONDS)
        return of_command(reading.cli("graphite", "plotted", f"127.0.0.1:{carbon.getsockname()[1]}",
                                      "--names", "{n}.{column}", "--last", "4h", "--once"), numbers)


def of_postgres(reading, select, numbers=None, count=None):
    if not any(os.path.exists(os.path.join(programs.BINARIES, "..", place, "private-server"))
               for place in ("postgres", "share/carillon-postgresql")):
        raise unittest.SkipTest("no PostgreSQL extension: build the target carillon_postgres")
    # As root, the server runs under another account, which cannot enter the test's directory.
    with tempfile.TemporaryDirectory(prefix="carillon-psql-", dir="/tmp",
                                     ignore_cleanup_errors=True) as folder:
        done = reading.node.cli("psql", "--data", folder, "--http", reading.node.http, "--",
                                "-qX", "--csv", "-c", select)
        waiting.poll(lambda: not os.path.exists(os.path.join(folder, "data", "postmaster.pid")))
    return of_command(done, numbers, count)


@way("psql")
def postgres_rows(reading):
    return of_postgres(reading, f"SELECT n FROM a {reading.where}", column_of)


@way()
def postgres_count(reading):
    """The nodes compute it."""
    return of_postgres(reading, f"SELECT count(*) FROM events {reading.where}",
                       count=lambda csv: column_of(csv)[0])


def of_riak(reading, name, keys_of):
    gateway = riak.Gateway(reading.path(f"{name}.log"), reading.node.grpc)
    reading.test.addCleanup(gateway.kill)
    try:
        with riak.Client(gateway.protobuf) as client:
            values = [client.get("data", key) for key in keys_of(client)]
    except riak.Refused as refusal:
        return Outcome(error=str(refusal))
    return Outcome(numbers=[event["n"] for value in values if value for event in json.loads(value)])


@way("riak")
def riak_keys(reading):
    return of_riak(reading, "riak_keys", lambda client: client.keys("data"))


@way()
def riak_seconds(reading):
    """Gets the list of each second. The first ones have the events that must not be read."""
    def keys_of(client):
        for number in sorted(reading.awaited | set(range(30))):
            if keys := client.get("metadata", f"{reading.first + number}-1"):
                yield from keys.decode().split("|")
    return of_riak(reading, "riak_seconds", keys_of)


@way("alert", "POST /v1/alerts/{name}/test")
def alert(reading):
    body = json.dumps({"sql": f"SELECT count(*) AS value FROM events {reading.where}"})
    with reading.node.client() as client:
        answer = client.request("POST", "/v1/alerts/readers/test", body)
    if answer.status != 200 or answer.json().get("trouble"):
        return Outcome(error=repr(answer))
    return Outcome(count=int(answer.json()["instances"][0]["values"]["value"]))


def of_route(reading, method, path, body=None, numbers=None, count=None, headers=None, **query):
    with reading.node.client() as client:
        answer = client.request(method, path, body, headers=headers, **query)
    if answer.status != 200:
        return Outcome(error=repr(answer))
    return Outcome(numbers=numbers and numbers(answer), count=count and count(answer))


CURL = ("curl", "-sSfN", "--noproxy", "*")


def of_events_route(reading, *options):
    url = f"http://{reading.node.http}/v1/events?from={reading.first}&to={reading.limit}"
    return of_command(subprocess.run([*CURL, *options, url], capture_output=True, check=False),
                      numbers_in)


@way("GET /v1/events")
def http_events(reading):
    return of_events_route(reading)


@way()
def http_events_without_chunks(reading):
    return of_events_route(reading, "--http1.0")


@way()
def http_tail(reading):
    url = f"http://{reading.node.http}/v1/events?from={reading.first}&follow=1"
    return follow_program(reading, "http_tail", *CURL, url)


@way()
def http_tail_with_marks(reading):
    def numbers_of(text):
        lines = map(json.loads, text.splitlines())
        return [line["event"]["n"] for line in lines if "event" in line]
    url = f"http://{reading.node.http}/v1/events?from={reading.first}&follow=1&with=key&marks=1"
    return follow_program(reading, "http_marks", *CURL, url, numbers_of=numbers_of,
                          mark='"partial":true')


@way()
def http_complete_seconds(reading):
    def numbers_of(text):
        return [line["n"] for line in map(json.loads, text.splitlines()) if "n" in line]
    url = f"http://{reading.node.http}/v1/events?from={reading.first}&complete=1"
    return follow_program(reading, "http_complete", *CURL, url, numbers_of=numbers_of,
                          mark='"partial":true')


@way("POST /v1/query")
def http_query(reading):
    body = json.dumps({"sql": f"SELECT n FROM events {reading.where}"})
    return of_route(reading, "POST", "/v1/query", body,
                    numbers=lambda answer: [row[0] for row in answer.json()["rows"]])


@way()
def http_query_csv(reading):
    body = json.dumps({"sql": f"SELECT n FROM events {reading.where}"})
    return of_route(reading, "POST", "/v1/query", body, headers={"Accept": "text/csv"},
                    numbers=lambda answer: column_of(answer.body))


@way()
def http_query_ndjson(reading):
    body = json.dumps({"sql": f"SELECT n FROM events {reading.where}"})
    return of_route(reading, "POST", "/v1/query", body, headers={"Accept": "application/x-ndjson"},
                    numbers=lambda answer: numbers_in(answer.body))


@way("GET /v1/seconds")
def http_seconds(reading):
    return of_route(reading, "GET", "/v1/seconds", from_=reading.first, to=reading.limit,
                    count=lambda answer: sum(one["events"] for one in answer.json()["seconds"]))


@way("POST /v1/groups/{name}/take", "GET /v1/chunks/{key}")
def http_group(reading):
    """A batch may come twice, so each chunk counts once."""
    chunks, done, marks = {}, [], set()

    def request(*arguments, **options):
        return waiting.poll(lambda: client.request(*arguments, **options),
                            lambda answer: answer.status < 500, seconds=reading.patience)

    def take():
        turn = {"member": "one", "max_batches": 16, "wait_ms": 500, "done": done}
        answer = request("POST", "/v1/groups/http/take", json.dumps(turn))
        done.clear()
        marks.add(answer.json().get("status", {}).get("loss", ""))
        for batch in answer.json().get("batches", []):
            for key in batch.get("chunks", []):
                chunk = request("GET", f"/v1/chunks/{key}",
                                headers={"Accept": "application/x-ndjson"})
                chunks[key] = numbers_in(chunk.body) if chunk.status == 200 else []
                marks.add("" if chunk.status in (200, 404) else repr(chunk))
            done.append({"id": batch["id"]})
        return [number for numbers in chunks.values() for number in numbers]

    with reading.node.client() as client:
        group = json.dumps({"bucket": "events", "since": reading.first})
        answer = request("PUT", "/v1/groups/http", group)
        if answer.status not in (201, 409):  # 409: an attempt that failed has created it
            return Outcome(error=repr(answer))
        return dataclasses.replace(await_events(reading, take), mark="".join(marks))


def of_python(reading, call):
    try:
        with carillon.Client(reading.node.grpc, timeout=reading.patience) as client:
            return Outcome(numbers=call(client))
    except carillon.Error as error:
        return Outcome(error=str(error))


@way("Client.read", "Client.chunks", "Client.lines", "GetChunk")
def python_read(reading):
    return of_python(reading, lambda client: [
        event["n"] for event in client.read(reading.first, reading.limit)])


@way("Client.query")
def python_query(reading):
    return of_python(reading, lambda client: [
        row[0] for row in client.query(f"SELECT n FROM events {reading.where}")])


def follow_in_python(reading, events_of, marks=()):
    numbers, errors = [], queue.SimpleQueue()

    def run(client):
        try:
            for event in events_of(client):
                numbers.append(event["n"])
        except carillon.Error as error:
            errors.put(str(error))

    with carillon.Client(reading.node.grpc) as client:
        threading.Thread(target=run, args=(client,), daemon=True).start()
        outcome = await_events(reading, lambda: list(numbers), lambda: not errors.empty())
        outcome.mark = "partial" if any(marks) else ""
        with contextlib.suppress(queue.Empty):
            outcome.error = errors.get_nowait()
    return outcome


@way("Client.follow")
def python_follow(reading):
    return follow_in_python(reading, lambda client: client.follow(reading.first))


@way("Client.follow_seconds")
def python_follow_seconds(reading):
    def events_of(client):
        for second in client.follow_seconds(reading.first):
            marks.append(second.partial)
            yield from second.events
    marks = []
    return follow_in_python(reading, events_of, marks)


@way("Client.consumer")
def python_consumer(reading):
    def events_of(client):
        for batch in client.consumer("python", start=reading.first):
            yield from batch
            marks.append(batch.loss or batch.lost)
    marks = []
    return follow_in_python(reading, events_of, marks)
