"""Makes the programs in CARILLON_BIN send JSON, and saves it: `json_tours.py TOUR FILE`.

FILE gets the documents by a label, which says where they came from. A tour also runs with released
programs, so it asserts little. The label has the exit code or the HTTP status instead.
"""

import collections
import contextlib
import datetime
import json
import pathlib
import re
import shlex
import subprocess
import sys
import time
import unittest

import yaml

from harness import collector, hook_program, support, surface
from integration import notifications_test, rights_test, surface_test

VIEW = "SELECT date_bin('1 min', time) AS t, count(*) AS n FROM events GROUP BY t"
# It has each kind of column that an alert distinguishes.
ALERT = ("SELECT country, status >= 500 AS failed, count(*) AS n, max(time) AS newest, "
         "max(time) - min(time) AS span, last(message) AS sample, last(page) AS sample_page "
         "FROM events WHERE time > '-1h' AND status = 503 GROUP BY 1, 2")
ERRORS = ("--from", "-1d", "--to", "now+1h", "--where", "status = 503", "--yes")


class Tour(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.sent = collections.defaultdict(list)
        self.now = int(time.time())
        self.past = (self.now // 3600 - 3) * 3600

    def note(self, label, text):
        """Keeps the JSON documents of `text`. Other text leaves only its label."""
        documents = self.sent[label]
        with contextlib.suppress(ValueError):
            documents += surface.json_values(text if isinstance(text, str) else text.decode())

    def note_command(self, name, code, output, errors):
        if code == 2:  # this version lacks the command or a flag
            return
        self.note(f"carillon {name} ({code})", output)
        for line in errors.splitlines():
            if line.startswith(b"{"):
                self.note(f"carillon {name} ({code}) on stderr", line)

    def command(self, node, label, *arguments):
        done = node.cli("--format", "json", *label.split(), *arguments)
        self.note_command(label, done.returncode, done.stdout, done.stderr)
        return done.stdout

    def request(self, server, label, method, path, body=None, **query):
        text = body if body is None or isinstance(body, (str, bytes)) else json.dumps(body)
        with server.client() as client:
            answer = client.request(method, path, text, surface_test.JSON, **query)
        self.note(f"{label} ({answer.status})", answer.body)
        return answer

    def note_files(self, *patterns):
        for path in (path for one in patterns for path in pathlib.Path(self.root).glob(one)):
            if path.is_file():
                data = (subprocess.check_output(["zstd", "-dc", path]) if path.suffix == ".zst"
                        else path.read_bytes())
                name = re.sub(r"[0-9a-f]*\d[0-9a-f]*", "#", str(path.relative_to(self.root)))
                self.note(f"file {name}", data)

    def receiver(self):
        program = hook_program.Program()
        self.addCleanup(program.stop)
        return program

    def start_with_incident(self):
        """A node with half an hour of events, and some older ones. One country has errors."""
        node = self.start()
        seconds = (*range(self.past, self.past + 8), *range(self.now - 1800, self.now + 50, 2))
        node.output("load", "-", stdin="\n".join(json.dumps({
            "timestamp": second, "type": "WEB", "country": country, "ms": 50 + n % 7,
            "message": f"line {n}", "page": "home",
            "status": 503 if country == "BR" and n % 2 and not 8 < n < 600 else 200})
            for n, second in enumerate(seconds) for country in ("BR", "DE")).encode())
        return node


class Commands(Tour, rights_test.RightsTest):
    """Every command: rights_test.py fails unless it has an example of each."""

    @property
    def job(self):
        """Always the same one: the jobs of one second are listed by their random names."""
        jobs = map(json.loads, self.as_admin("job", "list", "--format", "json").splitlines())
        return next(job["name"] for job in jobs if "where" in job)

    def runTest(self):  # noqa: N802 (named by unittest)
        self.prepare_files()
        self.prepare_source()
        self.prepare_cluster()
        rights, errors = rights_test.documented_rights(), pathlib.Path(self.root, "errors")
        for name, arguments, wanted in rights_test.examples():
            # build_release builds neither the benchmarks nor the PostgreSQL extension.
            if name.startswith(("bench", "psql")):
                continue
            self.user = rights[name]
            words = self.words_of(name, arguments.replace("--format json", ""))
            # A list shows more to an admin.
            right = "admin *" if name.endswith(("list", "status")) else self.user
            with errors.open("wb") as file:
                code, printed = self.run_as(self.login_for(name, right),
                                            ["--format", "json", *words], wanted, stderr=file)
            self.note_command(name, code, printed, errors.read_bytes())
        self.note_files("data/audit.log")


class Routes(Tour):
    """Every operation of docs/openapi.yaml. Each definition has the name `x`."""

    def bodies(self):
        """Of the operations that must run first, or need a body; in their order."""
        return {
            "postEvents": '{"type":"WEB"}\nnot JSON', "putBucket": {"ttl": "1d"},
            "query": {"sql": "SELECT country, sum(page) FROM events WHERE time > '-1h' GROUP BY 1"},
            "putChunk": b"value",
            "commitSecond": {"chunks": [support.describe(self.key, b"value")]},
            "createGroup": {"bucket": "events", "since": "-1m"}, "createView": {"sql": VIEW},
            "createHook": {"bucket": "events", "url": self.receiver().url},
            "createAlert": {"sql": ALERT}, "testAlert": {"sql": ALERT},
            "muteAlert": {"seconds": 60}, "replayHook": {"from": "-1m"},
            "resetGroup": {"to": "-2m"},
            "takeBatches": {"member": "m", "max_batches": 1, "wait_ms": 10_000},
            "findAnomalies": {"bucket": "events", "from": self.now - 900, "to": self.now,
                              "step": 10, "by": "country", "levels": True},
            "findLevels": {"events": [surface_test.LOG_LINE]},
            "saveItem": {"kind": "query", "title": "t", "buckets": ["events"], "content": "{}"},
            "startDeletion": {"from": "-2h", "to": "-1h"}}

    def call(self, name, body=None, **query):
        method, path = self.operations[name]
        label = " ".join([method, path, *query])
        if name in ("putChunk", "getChunk", "commitSecond"):
            query["bucket"] = "x"
        path = path.format(name=self.names.get(name, "x"), key=self.key, second=f"{self.now}-1")
        return self.request(self.node, label, method, path, body, **query)

    def runTest(self):  # noqa: N802 (named by unittest)
        api = yaml.safe_load(pathlib.Path(support.REPOSITORY, "docs/openapi.yaml").read_bytes())
        self.operations = {operation["operationId"]: (method.upper(), path)
                           for path, item in api["paths"].items()
                           for method, operation in item.items()}
        self.node, self.key = self.start_with_incident(), f"{self.now}:1:c:WEB::chunk7"
        self.names = {name: "v" for name in self.operations if name.endswith("View")}
        self.names["closeBucket"] = "empty"
        for command in ("tenant create shop", "key create shop", "bucket create empty",
                        f"backup {self.root}/backup --once --max-lag 1h"):
            self.node.output(*shlex.split(command))
        first = {name: self.call(name, body) for name, body in self.bodies().items()}
        self.names["getJob"] = first["startDeletion"].json()["job"]["name"]
        self.names["removeCopy"] = self.call("listCopies").json()["copies"][0]["name"]
        self.wait_until(lambda: b"firing" in self.node.output("alert", "list"), "the alert fires")
        for name in ("getView", "getGroup", "getHook", "getAlert"):
            self.call(name, status=1)
        self.call("listSeconds", chunks=1)
        self.call("getEvents", with_="key", limit=1)
        self.call("query", {"sql": "SELECT FROM"})
        self.call("findLevels", {"events": [surface_test.LOG_LINE], "columns": True})
        self.call("findLevels", {"events": []})
        for method in ("GET", "PUT", "POST", "DELETE"):
            for name in sorted(self.operations.keys() - first.keys()):
                if self.operations[name][0] == method:
                    self.call(name, {} if method in ("PUT", "POST") else None)
        for name in self.operations:
            self.call(name, unknown=1)  # for the members of an error
        self.call("stageRing", {"verb": "weight", "words": ["node1", "200"]})
        self.call("commitRing", {"plan": self.call("planRing", {}).json()["plan"]})


class Collector(Tour):
    """The answers of each protocol, the events that it stores, and the collector's reports."""

    def runTest(self):  # noqa: N802 (named by unittest)
        node, root = self.start(), pathlib.Path(self.root)
        (root / "app.log").write_text("ERROR a line\n", "utf-8")
        (root / "edge.toml").write_text(
            f"archive = '{root}/archive'\nhost = {{every_seconds = 1, stream = 'host'}}\n"
            f"tail = [{{paths = ['{root}/app.log'], start = 'beginning', stream = 'lines'}}]\n",
            "utf-8")
        edge = collector.Collector(f"{root}/spool", node.grpc, "--open", "shop", "--config",
                                   root / "edge.toml")
        self.addCleanup(edge.kill)
        for method, path, body in (
                *surface_test.COLLECTOR_ROUTES, ("POST", "/v1/events", {"type": "WEB", "id": "a"}),
                ("POST", "/v1/traces", collector.spans("spans")),
                ("POST", "/v1/logs", {"resourceLogs": [{"scopeLogs": [{"logRecords": [
                    {"severityText": "INFO", "body": {"stringValue": "a line"}}]}]}]}),
                ("POST", "/loki/api/v1/push", {"streams": [
                    {"stream": {"job": "loki"}, "values": [[str(time.time_ns()), "a line"]]}]})):
            self.request(edge, f"collector {method} {path}", method, path, body)
            if body is not None:
                self.request(edge, f"collector {method} {path} broken", method, path, "{")
        for name in ("WEB", "lines", "host"):
            self.assertTrue(collector.await_events(node, 1, type_=name), name)
        with node.client() as client:
            self.wait_until(lambda: b"seconds_since" in client.get("/v1/collectors").body,
                            "the collector reports")
        self.request(node, "GET /v1/collectors", "GET", "/v1/collectors")
        self.request(edge, "collector GET /status", "GET", "/status")
        self.command(node, "collector status", edge.http)
        self.command(node, "collector status --all")
        self.stop(edge)
        for event in collector.read_events(node):
            self.sent[f"stored event {event.get('type')} {event.get('subtype', '')}"].append(event)
        self.note_files("archive/**/*")


class Alerts(Tour):
    """Each kind of alert fires and ends at each kind of receiver."""

    def note_status(self, node, names, phase):
        for name in names:
            self.note(f"carillon alert show {name}, {phase}",
                      node.output("--format", "json", "alert", "show", name))

    def await_requests(self, has_ended):
        def ends(body):
            if isinstance(body, dict):
                return [change["state"] == "resolved" for change in body["changes"]]
            return [datetime.datetime.fromisoformat(one["endsAt"]).timestamp() <= time.time()
                    for one in body]

        for name, receiver in self.receivers.items():
            self.wait_until(lambda: any(has_ended in ends(body) for body in receiver.bodies),
                            f"a notification of {name}", 200)

    def runTest(self):  # noqa: N802 (named by unittest)
        node, self.receivers = self.start_with_incident(), {}
        definitions = {"rows": [ALERT], "removed": [ALERT],
                       "anomalies": ["--anomalies", "--by", "country"],
                       "failing": ["SELECT ms FROM events WHERE time > '-1h' LIMIT 2"]}
        for kind, definition in definitions.items():
            for form in ("webhook", "alertmanager"):
                receiver = self.receivers[f"{kind}-{form}"] = notifications_test.Webhook()
                self.addCleanup(receiver.stop)
                node.output("alert", "create", f"{kind}-{form}", *definition, "--every", "5s",
                            "--resolve-after", 0, "--to", receiver.url, "--as", form,
                            "--summary", "a summary", "--link", "https://example.com/")
        self.await_requests(has_ended=False)
        self.note_status(node, self.receivers, "firing")
        self.command(node, "alert test", "rows-webhook")
        self.command(node, "ring status")
        self.request(node, "GET /v1/cluster", "GET", "/v1/cluster")
        kept = [name for name in self.receivers if name.startswith(("rows", "anomalies"))]
        for name in self.receivers.keys() - kept:
            node.output("alert", "remove", name)
        node.output("delete", *ERRORS)
        self.await_requests(has_ended=True)
        self.note_status(node, kept, "resolved")
        for name, receiver in self.receivers.items():
            self.sent[f"notification {name}"] += receiver.bodies
        for event in collector.read_events(node, "alert_history"):
            self.sent[f"alert_history {event['alert']} {event['state']}"].append(event)


class Followers(Tour):
    """What hooks, groups, and exports get of events, and of their deletion."""

    EXPORTS = {"plain": "", "keys": "--with-key", "table": "--table --column ms:integer",
               "parquet": "--packing parquet --column ms:integer"}

    def runTest(self):  # noqa: N802 (named by unittest)
        node = self.start_with_incident()
        span = ("--from", self.past, "--to", self.past + 3600)
        for name, flags in (("keys", ()), ("events", ("--events",))):
            hook = self.receiver()
            node.output("hook", "create", name, hook.url, "--since", "-1m", *flags)
            self.wait_until(lambda: hook.seconds, "the hook is called")
            node.output("hook", "replay", name, *span)
            self.wait_until(lambda: any("replay" in one for one in hook.seconds), "the replay")
            self.sent[f"hook with {name}"] += hook.events
            self.sent[f"parameters of a hook with {name}"] += hook.seconds
        node.output("view", "create", "minutes", VIEW)
        node.output("group", "create", "all", "--from", "-2m")
        for wanted in (b"503", b'"removed"'):
            self.wait_until(lambda: wanted in self.command(
                node, "consume --with-key", "all", "--for", 2), f"the group gets {wanted}")
            for name, flags in self.EXPORTS.items():
                self.command(node, f"export {flags}", f"{self.root}/export/{name}", *span)
            self.note_files("export/**/*")
            self.command(node, "delete", *ERRORS)
        self.command(node, "erase", f"{self.root}/export/table", "--where", "ms = 50", "--yes")
        self.note_files("export/**/*")
        for label in ("read --with-second --limit 1", "tail --with-second --from -1m --for 2",
                      "types WEB", "view show minutes", "hook status", "group show all",
                      "job list", "dictionary list"):
            self.command(node, label)


def main():
    name, output = sys.argv[1:]
    (tour,) = [one() for one in Tour.__subclasses__() if one.__name__ == name]
    result = tour.run(unittest.TestResult())
    for _, error in result.errors + result.failures:
        sys.exit(f"with {support.BINARIES}: {error}")
    pathlib.Path(output).write_text(json.dumps(tour.sent), "utf-8")


if __name__ == "__main__":
    main()
