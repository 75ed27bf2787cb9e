"""The RPCs, commands, flags, keys, routes, JSON members, metrics, and headers remain that the
manual of the last release shows. harness/promise.py has the rule for those that do not.

`surface_test.py --write DIRECTORY` records those of the programs in CARILLON_BIN.
"""

import concurrent.futures
import glob
import gzip
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import tomllib
import unittest

from harness import collector, hook_program, promise, releases, support
from harness.surface import (
    INCLUDE, describe_alerts, describe_calls, describe_headers, describe_json, describe_metrics,
    describe_openapi, describe_programs, is_shown, json_values, program, run, shown_calls)

SURFACE = pathlib.Path(releases.path(releases.NEWEST, "surface"))
CONFIGURED = ("carillond", "carillon-collector")

EVENT = b'{"type": "WEB", "subtype": "app", "n": 1}\n'
GZIP_EVENT = gzip.compress(EVENT)  # its put without a commit gets a warning
LOG_LINE = {"level": "error", "msg": "m", "trace_id": "t", "status": 503, "duration_ms": 1}
JSON = {"Content-Type": "application/json"}

# One route of each protocol, and the routes that clients probe. The tests with real and recorded
# clients check the protocols themselves.
COLLECTOR_ROUTES = (
    ("GET", "/livez", None), ("GET", "/readyz", None), ("GET", "/healthz", None),
    ("POST", "/shop/visits", {"events": [{"n": 1}]}),
    ("GET", "/js/v3/global_id", None),
    ("POST", "/js/v3/event/shop/visits", {"n": 1}),
    ("POST", "/android/v3/event", {"shop.visits": [{"n": 1}]}),
    ("POST", "/ios/v3/event", {"shop.visits": [{"n": 1}]}),
    ("POST", "/postback/v3/event/shop/visits", {"n": 1}),
    ("POST", "/v1/batch", {"batch": [{"type": "track", "event": "e", "userId": "u"}]}),
    ("POST", "/v1/track", {"event": "e", "userId": "u"}),
    ("POST", "/services/collector/event", {"event": "e"}),
    ("POST", "/services/collector/raw", {"n": 1}),
    ("GET", "/services/collector/health", None),
    ("POST", "/_bulk", '{"index": {"_index": "logs"}}\n{"n": 1}\n'),
    ("POST", "/logs/_doc", {"n": 1}),
    ("GET", "/_license", None), ("GET", "/_cluster/health", None),
    ("POST", "/v1/logs", {"resourceLogs": []}), ("POST", "/v1/traces", {"resourceSpans": []}),
    ("POST", "/loki/api/v1/push", {"streams": []}),
    ("POST", "/i/v0/e/", {"event": "e", "distinct_id": "u"}),
    ("POST", "/flags/", {}),
    ("POST", "/com.snowplowanalytics.snowplow/tp2", {"schema": "iglu:", "data": [{"e": "pv"}]}),
    ("POST", "/track", [{"event": "e", "properties": {}}]),
    ("POST", "/2/httpapi", {"events": [{"event_type": "e", "user_id": "user1"}]}),
    ("POST", "/api/1/store/", {"message": "m"}),
    ("POST", "/collectd", [{"plugin": "cpu", "values": [1]}]),
)


class Answers(support.NodeTest):
    def ask(self, node, *arguments):
        """Of an answer the fields, under the verb without what varies."""
        printed = node.cli("--format", "json", *arguments).stdout
        verb = " ".join(word for word in arguments if re.fullmatch("[a-z-]+", word))
        return describe_json(f"carillon {verb}", json.loads(printed))

    def describe_verbs(self, node, key):
        yield from self.ask(node, "key", "create", "shop")
        for verb in (("seconds",), ("bucket", "list"), ("bucket", "show", "events"),
                     ("tenant", "list"), ("key", "list"), ("ring", "weight", "node1", "200"),
                     ("ring", "plan"), ("ring", "status"), ("ring", "members"),
                     ("ring", "transfers"), ("ring", "where", key), ("ring", "history")):
            yield from self.ask(node, *verb)

    def describe_routes(self, node, key):
        moment = int(key.split(":")[0])
        span = {"from_": moment, "to": moment + 1}
        with node.client() as client:
            for path, query in (("/v1/seconds", {**span, "chunks": 1}), ("/v1/buckets", {}),
                                ("/v1/buckets/events", {}), ("/v1/cluster", {}),
                                ("/v1/buckets/none", {})):
                yield from describe_json(f"GET {path}", client.get(path, **query).json())
            for path in ("/", "/livez", "/readyz", "/healthz"):
                yield f"GET {path} {client.get(path).status}"
            yield f"GET /v1/chunks/KEY {client.get_chunk(key).status}"
            yield f"GET /v1/events {client.get('/v1/events', **span).status}"
            yield from describe_metrics(client.get("/metrics").body.decode())

    def describe_collector(self, node):
        one = collector.Collector(os.path.join(self.root, "spool"), node.grpc, "--open", "shop")
        self.addCleanup(one.kill)
        answer = one.post(EVENT)
        yield f"POST /v1/events {answer.status}"
        yield from describe_json("POST /v1/events", answer.json())
        collector.await_events(node, 2)
        with one.client() as client:
            yield from describe_json("collector GET /status", client.get("/status").json())
            yield from describe_metrics(client.get("/metrics").body.decode())
        yield from self.ask(node, "collector", "status", one.http)

    def describe_answers(self):
        """What a node, a collector, and the command line say, after one event through each."""
        node = self.start()
        key = f"{int(time.time())}:1:cell0:WEB:app:chunk0"
        self.assert_done(node.cli("put", key, "-", "--encode", "--commit", stdin=EVENT))
        self.assert_done(node.cli("tenant", "create", "shop"))
        for describe in (self.describe_verbs, self.describe_routes):
            yield from describe(node, key)
        yield from self.describe_collector(node)
        # One node alone is well: there are problems when another has joined and owns nothing yet.
        second = support.Node(os.path.join(self.root, "second"), support.SMALL_SEGMENTS,
                              arguments=("--name", "node2", "--join", node.grpc))
        self.addCleanup(second.kill)
        yield from self.ask(node, "ring", "status")
        self.stop(node)


class WiderAnswers(Answers):
    """The commands, routes, and metrics that need more than one event on a plain node."""

    def answer(self, node, label, *arguments, **options):
        """The fields of a command's JSON output, under the command's name `label`."""
        done = node.cli("--format", "json", *label.split(), *arguments, **options)
        for value in json_values(self.assert_done(done).stdout.decode()):
            yield from describe_json(f"carillon {label}", value)

    def route(self, client, method, path, body=None, label=None, **query):
        """The status and the fields of a route's answer."""
        if body is not None and not isinstance(body, (str, bytes)):
            body = json.dumps(body)
        answer = client.request(method, path, body, JSON if body else None, **query)
        where = f"{method} {label or path}"
        yield f"{where} {answer.status}"
        if "json" in answer.headers.get("Content-Type", "") and answer.body:
            yield from describe_json(where, answer.json())
        return answer

    def describe_events(self, node, second):
        key = f"{second}:1:cell0:WEB:app:chunk0"
        span = ("--from", second, "--to", second + 1)
        yield from self.answer(node, "put", key, "-", "--encode", "--commit", stdin=EVENT)
        yield from self.answer(node, "load", "--time", second, "-", stdin=EVENT)
        yield from self.answer(node, "read", *span, "--with-second")
        yield from self.answer(node, "sql", "SELECT n FROM events", "--all")
        yield from self.answer(node, "host", "--for", 1)
        with node.client() as client:
            yield from self.route(client, "GET", "/v1/events", label="/v1/events?with=key",
                                  from_=second, to=second + 1, limit=1, with_="key")
            yield from self.route(client, "POST", "/v1/query",
                                  {"sql": "SELECT n FROM events", "all": True})
            yield from self.route(client, "POST", "/v1/query", {"sql": "SELECT FROM"},
                                  label="/v1/query (bad SQL)")
            yield from self.route(client, "PUT", "/v1/buckets/mine", {"n_val": 1})
            yield from self.route(client, "PUT", f"/v1/chunks/{key}", GZIP_EVENT,
                                  label="/v1/chunks/KEY", bucket="mine")
            yield from self.route(client, "POST", f"/v1/seconds/{second}-1",
                                  {"chunks": [support.describe(key, GZIP_EVENT)]},
                                  label="/v1/seconds/EPOCH-DC", bucket="mine")
            yield from self.route(client, "PUT", f"/v1/chunks/{key[:-1]}1", EVENT,
                                  label="/v1/chunks/KEY?commit=1", bucket="mine", commit=1)
            yield from self.route(client, "PUT", f"/v1/chunks/{key[:-1]}1", EVENT,
                                  label="/v1/chunks/KEY?commit=1 (repeated, with a seal)",
                                  bucket="mine", commit=1, seal=7, seal_epoch=second - 1, leaves=1)
            yield from self.route(client, "GET", f"/v1/seconds/{second}-1",
                                  label="/v1/seconds/EPOCH-DC", bucket="mine")
            yield from self.route(client, "PUT", "/v1/buckets/empty", {})
            yield from self.route(client, "DELETE", "/v1/buckets/empty")
        yield from self.answer(node, "delete", "--bucket", "mine", *span, "--yes")
        yield from self.answer(node, "bucket create", "other")
        yield from self.answer(node, "bucket set", "other", "--n-val", 1, "--yes")
        yield from self.answer(node, "bucket remove", "other", "--yes")

    def describe_feeds(self, node, second):
        """Views, hooks, and consumer groups."""
        hook = hook_program.Program()
        self.addCleanup(hook.stop)
        sql = "SELECT date_bin('1 min', time) AS t, count(*) AS n FROM events GROUP BY t"
        yield from self.answer(node, "view create", "minutes", sql)
        yield from self.answer(node, "hook create", "mine", hook.url, "--since", second)
        yield from self.answer(node, "group create", "readers", "--from", second, "--type", "WEB")
        self.wait_until(lambda: hook.seconds, "the hook is called")
        consumed = []
        self.wait_until(lambda: consumed.extend(self.answer(
            node, "consume", "readers", "--with-key", "--for", 1)) or consumed, "the group reads")
        yield from consumed
        self.wait_until(lambda: any(".kept.from " in line for line in self.answer(
            node, "view show", "minutes")), "the view is stored")
        for label, *arguments in (("view list",), ("view show", "minutes"), ("hook list",),
                                  ("hook status",), ("group list",), ("group show", "readers"),
                                  ("view remove", "minutes", "--yes"), ("hook remove", "mine"),
                                  ("group remove", "readers")):
            yield from self.answer(node, label, *arguments)

    def describe_catalog(self, node, second):
        """Posted events, the feed, definitions by HTTP, alerts, saved items, and jobs."""
        view = "SELECT date_bin('1 min', time) AS t, count(*) AS n FROM events GROUP BY t"
        alert = "SELECT count(*) AS n FROM events WHERE time > '-1d'"
        yield from self.answer(node, "alert create", "busy", alert)
        yield from self.answer(node, "alert test", "busy")
        self.wait_until(lambda: b"firing" in node.output("alert", "list"), "the alert fires")
        for label, *arguments in (("alert list",), ("alert mute", "busy", "--for", 600),
                                  ("alert show", "busy"), ("job list",)):
            yield from self.answer(node, label, *arguments)
        with node.client() as client:
            for method, path, body in (
                    ("POST", "/v1/events", {"type": "WEB", "timestamp": second}),
                    ("POST", "/v1/levels", {"events": [LOG_LINE], "columns": True}),
                    ("POST", "/v1/levels", {"events": []}),
                    ("GET", "/v1/changes", None), ("GET", "/v1/jobs", None),
                    ("PUT", "/v1/views/counts", {"sql": view}),
                    ("DELETE", "/v1/views/counts", None),
                    ("PUT", "/v1/groups/all", {"bucket": "events"}), ("GET", "/v1/groups", None),
                    ("DELETE", "/v1/groups/all", None),
                    ("PUT", "/v1/saved/shop", {"kind": "board", "title": "Shop", "content": "{}",
                                               "buckets": ["events"], "version": 0}),
                    ("GET", "/v1/saved", None), ("GET", "/v1/alerts", None),
                    ("POST", "/v1/alerts/busy/mute", {"seconds": 60}),
                    ("DELETE", "/v1/alerts/busy", None)):
                yield from self.route(client, method, path, body)
            yield from self.route(client, "GET", "/v1/hours", from_=second)

    def describe_writers(self, node):
        """A named logger, and readers of its complete second."""
        second = int(time.time()) - 1
        with node.client() as client:
            yield from self.route(client, "PUT", f"/v1/writers/web7/{second}", EVENT,
                                  label="/v1/writers/NAME/EPOCH", dc="named")
            yield from self.route(client, "GET", "/v1/writers")
            yield from self.answer(node, "seconds --writers")
            yield from self.route(client, "DELETE", "/v1/writers/web7", label="/v1/writers/NAME",
                                  dc="named")
            stream = client.get("/v1/events", complete=1, dc="named", from_=second, to=second + 1)
            yield from describe_json("GET /v1/events?complete=1",
                                     json.loads(stream.body.splitlines()[0]))
        yield from self.answer(node, "tail --complete", "--dc", "named", "--from", second,
                               "--to", second + 1)

    def describe_copies(self, node):
        backup = os.path.join(self.root, "backup")
        yield from self.answer(node, "backup", backup, "--once")
        yield from self.answer(node, "backup verify", backup)
        yield from self.answer(node, "erase", backup, "--where", "n = 1", "--dry-run")
        yield from self.answer(node, "backup prune", backup, "--keep", "400d")
        with node.client() as client:
            yield from self.route(client, "GET", "/v1/copies")
        other = self.start(os.path.join(self.root, "other"))
        yield from self.answer(other, "restore", backup)
        yield from self.answer(other, "replicate", node.grpc, "--dc", 1, "--once")
        self.stop(other)

    def describe_top(self, node):
        """While requests arrive: `top` omits the rates of an idle node."""
        with concurrent.futures.ThreadPoolExecutor() as pool, node.client() as client:
            top = pool.submit(list, self.answer(node, "top"))
            while not concurrent.futures.wait([top], timeout=0.02).done:
                client.get("/v1/seconds")
        return (line for line in top.result() if ".requests[]" not in line)  # those in flight

    def describe_ring(self, node):
        yield from self.describe_top(node)
        for label in ("ring upgrade", "ring wait", "bucket list --sizes", "version"):
            yield from self.answer(node, label)
        with node.client() as client:
            sizes = client.get("/v1/sizes").json()  # by bucket
            yield from describe_json("GET /v1/sizes.BUCKET", sizes["events"])
            for path in ("nodes", "activity", "ring", "ring/transfers", "ring/history"):
                yield from self.route(client, "GET", f"/v1/{path}")
            stage = {"verb": "weight", "words": ["node1", "200"]}
            yield from self.route(client, "POST", "/v1/ring/stage", stage)
            for action in ("pause", "resume", "abort", "clear"):
                yield from self.route(client, "POST", f"/v1/ring/{action}", {})
            yield from self.route(client, "POST", "/v1/ring/stage", stage)
            plan = yield from self.route(client, "POST", "/v1/ring/plan", {})
            yield from self.route(client, "POST", "/v1/ring/commit", {"plan": plan.json()["plan"]})

    def start_collector(self, node, name, config):
        path = os.path.join(self.root, f"{name}.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(config)
        one = collector.Collector(os.path.join(self.root, name), node.grpc, "--config", path,
                                  "--open", "shop")
        self.addCleanup(one.kill)
        return one

    def describe_collectors(self, node):
        """A collector with a replica, a mirror, an archive, a file to tail, and host metrics."""
        key_file, log = (os.path.join(self.root, name) for name in ("replica.key", "app.log"))
        for path in (key_file, log):
            with open(path, "w", encoding="utf-8") as file:
                file.write("sixteen-characters-or-more\n")
        yield from self.answer(node, "tenant create", "shop")
        key = json.loads(node.cli("--format", "json", "key", "create", "shop").stdout)["key"]
        replica = f"127.0.0.1:{support.free_port()}"
        peer = self.start_collector(
            node, "peer", f"[replica]\nlisten = '{replica}'\nkey_file = '{key_file}'\n")
        main = self.start_collector(node, "main", f"""
            mirror = 'http://{peer.http}'
            archive = '{self.root}/archive'
            replica = {{name = 'main', to = ['http://{replica}'], key_file = '{key_file}'}}
            tail = [{{paths = ['{log}'], start = 'beginning'}}]
            host = {{every_seconds = 1}}
            """)
        self.wait_until(lambda: main.post({"type": "WEB", "id": "e1", "timestamp": time.time()},
                                          Authorization=f"Bearer {key}").status == 200, "a post")
        self.wait_until(lambda: main.metric("dedup_checked_total", tenant="shop"), "a claim")
        for method, path, body in COLLECTOR_ROUTES:
            with main.client() as client:
                yield from (f"collector {line}" for line in self.route(client, method, path, body))
        for one in (main, peer):
            with one.client() as client:
                yield from describe_json("collector GET /status", client.get("/status").json())
                yield from describe_metrics(client.get("/metrics").body.decode())
        with node.client() as client:
            self.wait_until(lambda: sum(
                "seconds_since" in one["ring"] for one in client.get("/v1/collectors").json()) == 2,
                "both collectors report")
            for path in ("/v1/collectors", "/v1/tenants"):
                yield from self.route(client, "GET", path)
        yield from self.answer(node, "tenant show", "shop")
        listed = json.loads(node.cli("--format", "json", "collector", "status", "--all").stdout)
        yield from describe_json("carillon collector status --all", listed)
        for one in (main, peer):
            one.kill()
        yield from self.answer(node, "collector forget", listed[0]["status"]["name"])

    def describe_users(self, node):
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("a password for this test\n")
        admin = {"CARILLON_USER": "admin", "CARILLON_PASSWORD_FILE": password,
                 "CARILLON_PROFILE": os.path.join(self.root, "profile.json")}
        yield from self.answer(node, "user create", "admin", "--password-file", password)
        for label, *arguments in (("user token", "admin", "--note", "a note", "--expires", "1d"),
                                  ("user list",)):
            yield from self.answer(node, label, *arguments, environment=admin)

    def describe_all(self):
        yield from self.describe_answers()
        node = self.start(os.path.join(self.root, "wider"))
        second = int(time.time()) - 2 * 3600  # a view stores only hours that are over
        yield from self.describe_events(node, second)
        yield from self.describe_feeds(node, second)
        yield from self.describe_catalog(node, second)
        for describe in (self.describe_copies, self.describe_collectors, self.describe_writers,
                         self.describe_ring, self.describe_users):
            yield from describe(node)
        self.stop(node)
        for label in ("check", "segment losses"):
            yield from self.answer(node, label, node.directory)
        yield from self.answer(node, "segment dump", min(glob.glob(f"{node.directory}/*/*.seg")))
        yield from self.answer(node, "init", "--data", os.path.join(self.root, "new"))


class RecordedTest(WiderAnswers):
    def assert_kept(self, name, lines):
        released = (SURFACE / name).read_text("utf-8").splitlines()
        self.assertGreater(len(released), 0)
        self.assertEqual(promise.broken(released, lines), [])

    def test_verbs_and_flags(self):
        self.assert_kept("flags.txt", describe_programs())

    def test_answers_and_metrics(self):
        self.assert_kept("answers.txt", self.describe_all())

    def test_installed_headers(self):
        self.assert_kept("headers.txt", describe_headers())

    def test_names_of_alerts(self):
        self.assert_kept("alerts.txt", describe_alerts())

    def test_calls_and_their_fields(self):
        self.assert_kept("calls.txt", describe_calls())

    def test_a_generated_client_finds_its_operations_and_fields(self):
        released = set(describe_openapi(SURFACE / "openapi.yaml"))
        self.assertGreater(len(released), 200)
        now = describe_openapi(os.path.join(support.REPOSITORY, "docs", "openapi.yaml"))
        self.assertEqual(promise.broken(released, now), [])


class ConfigurationTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.files = pathlib.Path(shutil.copytree(SURFACE, f"{self.root}/surface"))

    def output(self, name, path, *arguments):
        """Removes each key that the program refuses and that has an upgrade step."""
        while True:
            done = subprocess.run([program(name), "--config", path, *arguments], cwd=path.parent,
                                  capture_output=True, text=True, check=False)
            gone = promise.listed_names().intersection(promise.WORD.findall(done.stderr))
            lines = path.read_text("utf-8").splitlines(keepends=True)
            kept = [line for line in lines if line.partition(" = ")[0] not in gone]
            if done.returncode == 0 or kept == lines:
                return self.assert_done(done).stdout
            path.write_text("".join(kept), "utf-8")

    def test_configurations_mean_the_same(self):
        for name in CONFIGURED:
            path = self.files / f"{name}.toml"
            read = tomllib.loads(self.output(name, path, "--print-config"))
            released = tomllib.loads(path.read_text("utf-8"))
            self.assertEqual({key: read.get(key) for key in released}, released, name)

    def test_the_collector_accepts_every_key_of_its_tables(self):
        """--print-config omits the tables. The collector refuses a key that it does not know."""
        paths = list(self.files.glob("tables/*.toml"))
        self.assertGreater(len(paths), 0)
        for path in paths:
            self.output("carillon-collector", path, "config", "check")


class ClientTest(support.NodeTest):
    def test_a_program_of_a_user_compiles_and_runs(self):
        """The build compiles uses_client.cc; here it runs."""
        path = program("uses_client")
        self.assertTrue(os.path.exists(path), "build the target uses_client")
        node = self.start()
        for bucket in ("events", "removals", "orders"):
            node.output("bucket", "create", bucket, "--if-not-exists")
            node.output("--bucket", bucket, "group", "create", f"{bucket}-readers",
                        "--from", "-10m")
        environment = {**os.environ, "CARILLON_PROFILE": os.path.join(self.root, "profile.json")}
        self.assertEqual(run(path, node.grpc, env=environment), b"all is as it was\n")
        self.stop(node)


def write(directory):
    """What this version offers and its manual shows, for the next version."""
    class Writing(WiderAnswers):
        def runTest(self):  # pylint: disable=invalid-name
            self.assertTrue(describe_headers(), f"no headers in {INCLUDE}")
            manual = promise.Manual("HEAD")
            for name, lines in (
                    ("flags.txt", describe_programs()),  # `carillon help` is part of the manual
                    ("answers.txt", [one for one in self.describe_all() if is_shown(manual, one)]),
                    ("alerts.txt", describe_alerts()),
                    ("calls.txt", shown_calls(manual)),
                    ("headers.txt", filter(manual.shows, describe_headers()))):
                with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
                    file.writelines(f"{line}\n" for line in sorted(set(lines)))

    return unittest.TextTestRunner().run(Writing()).wasSuccessful()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        sys.exit(not write(sys.argv[2]))
    support.main()
