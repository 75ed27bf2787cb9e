"""Alerts, anomalies, and saved items in real nodes, with Debian's Alertmanager and webhooks."""

import http.client
import http.server
import json
import os
import subprocess
import threading
import time
import unittest

from harness import backups, support

# Its templates are found relative to this directory (tests/system/install_peers).
ALERTMANAGER = os.path.join(support.REPOSITORY, "build", "alertmanager")
FAILING = ("SELECT http.route AS \"http.route\", sum(n) AS n FROM events WHERE time > '-1h' "
           "GROUP BY 1 HAVING sum(n) > 0")


class Webhook:
    """Keeps the JSON that it gets. With `location` it responds with a redirect.

    With `echoes` it refuses each request, and quotes its path and its login."""

    def __init__(self, location=None, echoes=False):
        bodies = self.bodies = []
        logins = self.logins = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):  # noqa: N802 (named by http.server)
                logins.append(self.headers["Authorization"])
                bodies.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                if echoes:
                    self.send_error(401, explain=f"{self.path} {logins[-1]}")
                    return
                self.send_response(307 if location else 200)
                if location:
                    self.send_header("Location", location)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/in"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


def ask(node, method, path, body=None):
    with node.client() as client:
        return client.request(method, path, body=None if body is None else json.dumps(body))


def load(node, events, **options):
    lines = "".join(json.dumps({"timestamp": time.time() - 10, "type": "WEB", **event}) + "\n"
                    for event in events)
    node.output("load", "--dictionaries", "off", "-", stdin=lines.encode(), **options)


def status_of(node, name, **options):
    return json.loads(node.output("alert", "show", name, "--format", "json", **options))["status"]


def rises(status):
    """Of an alert on anomalies. On a slow machine the end of the test's events is a fall."""
    labels = [one["labels"] for one in status["instances"]]
    return [(one.get("series"), one["measure"]) for one in labels if one["kind"] == "up"]


class AlertTest(backups.BackupTest):
    def webhook(self, **options):
        webhook = Webhook(**options)
        self.addCleanup(webhook.stop)
        return webhook

    def http(self, node, status, method, path, body=None):
        answer = ask(node, method, path, body)
        self.assertEqual(answer.status, status, (method, path, answer))
        return answer.json()

    def start_alertmanager(self, url):
        config = os.path.join(self.root, "alertmanager.yml")
        with open(config, "w", encoding="utf-8") as file:
            json.dump({"route": {"receiver": "test", "group_by": ["..."], "group_wait": "0s",
                                 "group_interval": "1s"},
                       "receivers": [{"name": "test", "webhook_configs": [{"url": url}]}]}, file)
        address = support.free_address()
        self.spawn(os.path.join(ALERTMANAGER, "usr/bin/prometheus-alertmanager"),
                   f"--config.file={config}", f"--storage.path={self.root}/alertmanager",
                   f"--web.listen-address={address}", "--cluster.listen-address=",
                   cwd=ALERTMANAGER, stderr=subprocess.DEVNULL)
        return address

    @unittest.skipUnless(os.path.isdir(ALERTMANAGER), "no Alertmanager: tests/system/install_peers")
    def test_reaches_alertmanager_survives_its_node_fires_once_and_ends(self):
        pager = self.webhook()
        address = self.start_alertmanager(pager.url)
        nodes = self.start_ring(3)

        def pages():
            return [(one["status"], one["labels"]["http_route"]) for body in pager.bodies
                    for one in body["alerts"] if one["labels"]["alertname"] == "errors"]

        def active():
            with support.HttpClient(http.client.HTTPConnection(address)) as client:
                return client.get("/api/v2/alerts", filter="alertname=errors").json()

        def owners():
            firing = b'carillon_alerts_firing{name="errors"} 1'
            return [node for node in nodes if firing in ask(node, "GET", "/metrics").body]

        nodes[0].output("alert", "create", "errors", FAILING, "--every", "2s", "--for", "2s",
                        "--to", f"http://{address}/api/v2/alerts")
        load(nodes[0], [{"http": {"route": "/pay"}, "n": 1}])
        self.wait_until(pages, "Alertmanager pages")
        owner = self.wait_until(owners, "a node runs the alert")[0]
        owner.kill()
        nodes.remove(owner)
        self.wait_until(owners, "another node runs the alert")
        [before] = active()
        self.wait_until(lambda: active()[0]["endsAt"] > before["endsAt"], "it renews the alert")
        self.assertEqual(before["annotations"], {"n": "1"})

        load(nodes[0], [{"http": {"route": "/pay"}, "n": -1}])
        self.wait_until(lambda: len(pages()) > 1, "the alert ends")
        self.assertEqual(pages(), [("firing", "/pay"), ("resolved", "/pay")])
        history = nodes[0].output("sql", "--as", "csv", "SELECT state FROM alert_history "
                                  "WHERE time > '-1h' AND labels.http_route = '/pay' ORDER BY time")
        self.assertEqual(history.split(), [b"state", b"pending", b"firing", b"resolved"])

    def test_an_alert_whose_range_is_its_interval_sees_each_late_event_once(self):
        node, chat = self.start(), self.webhook()
        # A row's label lists the events of its range, so a second sight would be a second row.
        query = ("SELECT string_agg(id, ' ') AS ids FROM events WHERE time > '-2s' "
                 "HAVING count(*) > 0")
        node.output("alert", "create", "each", query, "--every", "2s", "--to", chat.url)
        self.wait_until(lambda: status_of(node, "each")["state"] == "ok", "the alert runs")
        sent, first = [], int(time.time())

        def send_due_events():
            """Four events a second, one of them at its very start, and up to 5 s late."""
            for quarter in range(24):
                stamp = first + quarter / 4
                if str(quarter) not in sent and time.time() >= stamp + quarter % 6:
                    event = {"type": "WEB", "timestamp": stamp, "id": str(quarter)}
                    self.assertLess(ask(node, "POST", "/v1/events", event).status, 300)
                    sent.append(str(quarter))
            return len(sent) == 24

        self.wait_until(send_due_events, "all events are sent")
        self.wait_until(lambda: status_of(node, "each")["evaluated_at"] > first + 16,
                        "the last range is evaluated")
        seen = [one for body in chat.bodies for change in body["changes"]
                if change["state"] == "firing" for one in change["labels"]["ids"].split()]
        self.assertCountEqual(seen, sent)

    def test_each_alertmanager_gets_its_own_secret_and_hears_of_a_removal(self):
        receivers = [self.webhook() for _ in range(3)]
        entries = []
        for receiver, secret in zip(receivers, ("Bearer s3cret", "ann:s3cret")):
            path = os.path.join(self.root, f"secret{len(entries)}")
            with open(path, "w", encoding="utf-8") as file:
                file.write(secret + "\n")
            entries.append(receiver.url.removesuffix("/in") + "=" + path)
        node = self.start(
            config=support.SMALL_SEGMENTS + f"receiver_credentials = {json.dumps(entries)}\n")
        node.output("alert", "create", "beat", "SELECT 1 AS up", "--every", "1h", "--delay", "0",
                    "--as", "alertmanager", "--to", receivers[0].url,
                    "--also-to", receivers[1].url, "--also-to", receivers[2].url)
        self.wait_until(lambda: all(one.bodies for one in receivers), "all are notified")
        self.assertEqual([one.logins[0] for one in receivers],
                         ["Bearer s3cret", "Basic YW5uOnMzY3JldA==", None])
        node.output("alert", "mute", "beat", "--for", "2h")
        shown = node.output("alert", "show", "beat")
        self.assertIn(b"muted      until", shown)
        self.assertNotIn(b"s3cret", shown)
        self.assertRegex(node.output("alert", "list"), rb"beat +firing .* muted until")

        node.output("alert", "remove", "beat")
        for receiver in receivers:
            [first], [last] = receiver.bodies[0], receiver.bodies[-1]
            self.assertLess(last["endsAt"], first["endsAt"])

    def test_a_mute_holds_a_resolution_back_until_it_ends(self):
        node = self.start()
        receivers = {"webhook": self.webhook(), "alertmanager": self.webhook()}
        webhook, alertmanager = receivers.values()

        def define(*options):
            for name, receiver in receivers.items():
                node.output("alert", "create", name, FAILING, "--every", "2s", "--delay", "0",
                            "--as", name, "--to", receiver.url, "--replace", *options)

        def mute(duration):
            for name in receivers:
                node.output("alert", "mute", name, "--for", duration)

        def is_past_its_resolution(name):
            status = status_of(node, name)
            return 0 < int(status["changes"][-1]["resolved_at"]) < int(status["evaluated_at"])

        def ends():
            return [row["endsAt"] for body in alertmanager.bodies for row in body]

        def states():
            return [one["state"] for body in webhook.bodies for one in body["changes"]]

        load(node, [{"http": {"route": "/pay"}, "n": 1}])
        define("--resolve-after", "1h")
        self.wait_until(lambda: webhook.bodies and alertmanager.bodies, "both are notified")
        self.wait_until(lambda: all(status_of(node, name)["evaluated_at"] >
                                    status_of(node, name)["changes"][-1]["fired_at"]
                                    for name in receivers), "the deliveries are recorded")
        mute("1h")
        define()  # only this definition, which is muted, resolves the row at once
        load(node, [{"http": {"route": "/pay"}, "n": -1}])
        self.wait_until(lambda: all(map(is_past_its_resolution, receivers)), "both are resolved")
        renewals = len(ends())
        self.wait_until(lambda: len(ends()) > renewals, "the row does not expire in Alertmanager")
        self.assertEqual((states(), ends()), (["firing"], sorted(ends())))

        mute("0")
        self.wait_until(lambda: states() == ["firing", "resolved"], "the webhook is notified")
        self.wait_until(lambda: ends() != sorted(ends()), "Alertmanager is notified")

    def test_a_change_names_the_version_that_it_has_read(self):
        node = self.start()
        path, beat = "/v1/alerts/beat", {"sql": "SELECT 1 AS up"}
        first = self.http(node, 201, "PUT", path, beat)["version"]
        self.assertEqual(self.http(node, 200, "POST", path + "/mute", {"seconds": 60})["version"],
                         first)
        second = self.http(node, 201, "PUT", path, {**beat, "summary": "a", "version": first})
        stale = {**beat, "summary": "b", "version": first, "replace": True}
        self.assertEqual(self.http(node, 409, "PUT", path, stale)["code"], "ABORTED")
        self.http(node, 409, "DELETE", f"{path}?version={first}")
        self.assertEqual(self.http(node, 200, "GET", path), second)

        # A program that knows no versions changes only the receiver.
        third = self.http(node, 201, "PUT", path,
                          {**beat, "summary": "a", "url": self.webhook().url, "replace": True})
        self.http(node, 409, "PUT", path, {**beat, "version": second["version"]})
        self.http(node, 200, "DELETE", f"{path}?version={third['version']}")
        removed = self.http(node, 409, "PUT", path, {**stale, "version": third["version"]})
        self.assertIn("was removed", removed["detail"])
        self.http(node, 404, "GET", path)

    def test_the_admin_of_a_bucket_keeps_a_receiver_but_chooses_none(self):
        node, url = self.start(), self.webhook().url
        path, alert = "/v1/alerts/errors", {"sql": FAILING, "url": url}
        self.http(node, 201, "PUT", path, alert)
        node.output("user", "create", "ann", stdin=b"correct horse")
        ann = {"CARILLON_TOKEN": self.token_of(node, "ann")}
        node.output("user", "create", "bob", "--admin", "events", "--no-password", environment=ann)
        bob = {"Authorization": "Bearer " + self.token_of(node, "bob")}
        with node.client() as client:
            read = client.request("GET", path, headers=bob).json()
            self.assertEqual(read["url"] + "/in", url)
            edit = {**alert, "url": read["url"], "summary": "new", "version": read["version"]}
            for change, status in (({"url": read["url"] + "/other"}, 403),
                                   ({"sql": FAILING + " LIMIT 5"}, 403),
                                   ({"version": 0, "replace": True}, 403), ({}, 201), ({}, 409)):
                answer = client.request("PUT", path, json.dumps({**edit, **change}), bob)
                self.assertEqual(answer.status, status, (change, answer))
        shown = json.loads(node.output("alert", "show", "errors", "--format", "json",
                                       environment=ann))
        self.assertEqual((shown["url"], shown["summary"]), (url, "new"))

    def token_of(self, node, user):
        file = os.path.join(self.root, "password")
        with open(file, "w", encoding="utf-8") as out:
            out.write("correct horse")
        ann = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": file}
        return node.output("user", "token", user, environment=ann).decode().strip()

    def test_a_replacement_says_that_the_alert_stays_muted(self):
        node = self.start()
        create = ("alert", "create", "beat", "SELECT 1 AS up", "--replace")
        self.assertEqual(self.assert_done(node.cli(*create)).stderr, b"")
        node.output("alert", "mute", "beat")
        self.assertIn(b"stays muted until", self.assert_done(node.cli(*create)).stderr)
        node.output("alert", "mute", "beat", "--for", "0")
        self.assertNotIn(b"muted", node.output("alert", "list"))

    def test_no_error_quotes_a_secret_that_a_receiver_echoes(self):
        by_token, by_path = receivers = [Webhook(echoes=True) for _ in range(2)]
        for receiver in receivers:
            self.addCleanup(receiver.stop)
            receiver.server.RequestHandlerClass.error_message_format = "%(explain)s"
        path = os.path.join(self.root, "secret")
        with open(path, "w", encoding="utf-8") as file:
            file.write("Bearer very-s3cret\n")
        entry = by_token.url.removesuffix("/in") + "=" + path
        node = self.start(config=support.SMALL_SEGMENTS + f'receiver_credentials = ["{entry}"]\n')
        for name, url in (("token", by_token.url), ("path", by_path.url + "?key=very-s3cret")):
            node.output("alert", "create", name, "SELECT 1 AS up", "--delay", "0", "--to", url)
            self.wait_until(lambda: "HTTP 401" in status_of(node, name)["delivery_trouble"], name)
            self.assertNotIn("s3cret", status_of(node, name)["delivery_trouble"] + node.log())

    def test_no_error_of_a_hook_or_of_a_mistake_quotes_a_secret(self):
        receiver, other = self.webhook(echoes=True), self.webhook()
        receiver.server.RequestHandlerClass.error_message_format = "%(explain)s"
        entry = other.url.removesuffix("/in") + "=very-s3cret"  # in place of a file
        node = self.start(config=support.SMALL_SEGMENTS + f'receiver_credentials = ["{entry}"]\n')
        load(node, [{"n": 1}])
        node.output("hook", "create", "all", receiver.url + "/very-s3cret", "--since", "-1m")
        node.output("alert", "create", "beat", "SELECT 1 AS up", "--delay", "0", "--to", other.url)
        self.wait_until(lambda: b"HTTP 401" in node.cli("hook", "status").stdout, "the hook fails")
        self.wait_until(lambda: "credentials" in status_of(node, "beat")["delivery_trouble"],
                        "the alert fails")
        for command in (("hook", "status"), ("alert", "list"), ("ring", "status"),
                        ("hook", "create", "b", "http://ann:very-s3cret@127.0.0.1:1/"),
                        ("hook", "create", "b", "127.0.0.1:1/very-s3cret")):
            result = node.cli(*command)
            self.assertNotIn(b"s3cret", result.stdout + result.stderr)
        self.assertNotIn("s3cret", node.log())

    def test_other_hosts_must_be_allowed_and_redirects_are_not_followed(self):
        target = self.webhook()
        mover = self.webhook(location=target.url)
        # The same listener, under a spelling that the node does not take for its own machine.
        remote = mover.url.replace("127.0.0.1", "0x7f.0.0.1")
        alert = {"sql": "SELECT 1 AS up", "every_seconds": 2, "url": remote}
        hook = {"bucket": "events", "since": "-1m", "url": remote}

        def troubles():
            hooks = self.http(node, 200, "GET", "/v1/hooks?status=1")["hooks"]
            return status_of(node, "beat")["delivery_trouble"], hooks[0]["status"]["trouble"]

        node = self.start(config=support.SMALL_SEGMENTS + 'allowed_hosts = ["0x7f.0.0.1"]\n')
        load(node, [{"n": 1}])
        self.http(node, 201, "PUT", "/v1/alerts/beat", alert)
        self.http(node, 201, "PUT", "/v1/hooks/all", hook)
        self.wait_until(lambda: all("HTTP 307" in one for one in troubles()), "both are redirected")
        self.assertEqual(target.bodies, [])

        self.stop(node)
        node = self.start()
        load(node, [{"n": 2}])
        for path, body in (("alerts", alert), ("hooks", hook)):
            refusal = self.http(node, 400, "PUT", f"/v1/{path}/other", body)
            self.assertIn("allowed_hosts", refusal["detail"])
        self.wait_until(lambda: all("allowed_hosts" in one for one in troubles()), "both stop")
        self.wait_until(lambda: b"alert beat" in node.cli("ring", "status").stdout, "it is listed")

    def test_an_alert_fails_aloud_when_its_owner_loses_the_right(self):
        node, chat = self.start(), self.webhook()
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("correct horse\n")
        ann, bob, eve = (
            {"environment": {"CARILLON_USER": name, "CARILLON_PASSWORD_FILE": password}}
            for name in ("ann", "bob", "eve"))
        load(node, [{"http": {"route": "<b>\x1b"}, "n": 1}])
        node.output("user", "create", "ann", "--password-file", password)
        for user in (["bob", "--admin", "*"], ["eve", "--read", "rollups"]):
            node.output("user", "create", *user, "--password-file", password, **ann)

        def changes():
            return [(one["state"], *one["labels"].values())
                    for body in chat.bodies for one in body["changes"]]

        node.output("alert", "create", "errors", FAILING, "--every", 2, "--to", chat.url, **bob)
        self.wait_until(changes, "the webhook is called")
        self.assertIn(b"route=<b>\\x1b", node.output("alert", "show", "errors", **ann))
        self.assertIn(b"no alerts", node.output("alert", "list", **eve))
        self.assertIn(b"PERMISSION_DENIED", node.cli("alert", "test", "x", FAILING, **eve).stderr)
        node.output("user", "remove", "bob", **ann)
        self.wait_until(lambda: "'bob' was removed" in status_of(node, "errors", **ann)["trouble"],
                        "the alert fails")
        kept, failure = status_of(node, "errors", **ann)["instances"]
        self.assertEqual((kept["state"], failure["labels"]["alertname"]),
                         ("firing", "CarillonAlertFailing"))
        self.assertEqual(changes()[0], ("firing", "<b>\x1b"))
        if support.LONG:
            self.wait_until(lambda: len(changes()) > 1, "the failure is sent", seconds=120)
            self.assertEqual(changes()[1:], [("firing", "errors", "CarillonAlertFailing")])

    def test_the_route_and_an_alert_find_the_failing_country(self):
        node, now = self.start(), int(time.time())
        load(node, [{"timestamp": now - ago, "country": country, "visitor": self.random.random(),
                     "ms": self.random.lognormvariate(4, 0.3),
                     "status": 503 if country == "BR" and ago < 600 and ago % 4 == 0 else 200}
                    for ago in range(1800, -58, -2) for country in ("BR", "DE")])
        screen = {"bucket": "events", "from": now - 900, "to": now, "step": 10, "by": "country"}
        report = self.http(node, 200, "POST", "/v1/anomalies", screen)
        first = report["changes"][0]
        self.assertEqual((first["series"], first["measure"], first["end"]), ("BR", "errors", None))
        self.assertAlmostEqual(first["start"], now - 600, delta=20)
        self.assertAlmostEqual(first["level"], 0.5, delta=0.05)
        self.assertEqual([one["judged"] for one in report["series"]],
                         [["count", "errors", "duration"]] * 3)
        self.assertEqual(report["warnings"], [])
        self.assertEqual((first["usual_low"], first["usual_high"]), (0, 0))
        self.assertNotIn("levels", report["series"][0])
        report = self.http(node, 200, "POST", "/v1/anomalies", {**screen, "levels": True})
        [errors] = [one["levels"]["errors"] for one in report["series"] if one["series"] == "BR"]
        self.assertEqual(len(errors), (report["to"] - report["from"]) // 10)
        self.assertEqual((max(errors[:29]), min(errors[32:])), (0, 0.4))

        past = {"sql": "SELECT count(*) FROM events WHERE time > '-1m'", "as_of": now - 600}
        self.assertEqual(self.http(node, 200, "POST", "/v1/query", past)["rows"], [[60]])
        self.http(node, 400, "POST", "/v1/query", {**past, "as_of": 0})

        narrow = {**screen, "where": "country = $1", "parameters": ["DE"], "duration": "none"}
        report = self.http(node, 200, "POST", "/v1/anomalies", narrow)
        self.assertNotIn("errors", [one["measure"] for one in report["changes"]])
        self.assertEqual(report["series"][0]["not_judged"],
                         [{"measure": "duration", "reason": "no event has a duration"}])
        many = {**narrow, "by": "visitor", "where": "$1 = 'DE'"}
        report = self.http(node, 200, "POST", "/v1/anomalies", many)
        self.assertEqual((len(report["series"]), report["series_left_out"]), (101, 900))
        for bad in ({"step": 0}, {"to": 0}, {"by": "a, b"}, {"where": "("}, {"bucket": 'a"b'}):
            refusal = self.http(node, 400, "POST", "/v1/anomalies", {**screen, **bad})
            self.assertNotIn("at character", refusal["detail"])

        node.output("alert", "create", "countries", "--anomalies", "--by", "country")
        self.wait_until(lambda: status_of(node, "countries")["instances"], "the alert fires")
        self.assertCountEqual(rises(status_of(node, "countries")),
                              [("BR", "errors"), (None, "errors")])
        # That all events are new in a young bucket is no alert, but a new error is one.
        for where, wanted in (("country = 'DE'", []), ("status = 503", [(None, "count")])):
            body = {"anomalies": {"bucket": "events", "where": where}}
            tested = self.http(node, 200, "POST", "/v1/alerts/new/test", body)
            self.assertEqual(rises(tested), wanted)

    def test_errors_are_found_in_any_spelling_of_the_level(self):
        node = self.start()
        now = int(time.time())
        spellings = {"pino": ({"level": 30}, {"level": 50}),
                     "glog": ({"level": "I"}, {"level": "E"}),
                     "otel": ({"severity_number": 9}, {"severity_number": 17}),
                     "ecs": ({"log": {"level": "info"}}, {"log": {"level": "error"}}),
                     "loki": ({"message": '{"level":"info"}'}, {"message": '{"level":"error"}'})}
        lines = [json.dumps({"timestamp": now - ago, "type": name, "ms": 5,
                             **levels[ago < 300 and ago % 4 == 0]})
                 for ago in range(2, 1500, 2) for name, levels in spellings.items()]
        with node.client() as client:
            self.assertEqual(client.request("POST", "/v1/events", "\n".join(lines)).status, 200)
        screen = {"bucket": "events", "from": now - 900, "to": now, "step": 10, "by": "type"}
        report = self.http(node, 200, "POST", "/v1/anomalies", screen)
        self.assertCountEqual([one["series"] for one in report["changes"]
                               if one["measure"] == "errors"], [None, *spellings])
        self.assertEqual((report["warnings"], report["duration_unit"]), ([], "ms"))

    def test_a_restore_brings_saved_items_and_alerts_only_on_request(self):
        node, new, destination = self.start(), self.start_other("new"), self.directory_destination()
        board = {"kind": "board", "title": "Shop", "buckets": ["events"], "content": '{"a": 1}'}
        first = self.http(node, 200, "PUT", "/v1/saved/shop", board)
        board["version"] = first["version"]
        saved = self.http(node, 200, "PUT", "/v1/saved/shop", {**board, "title": "Orders"})
        self.http(node, 409, "PUT", "/v1/saved/shop", board)
        self.http(node, 409, "DELETE", f"/v1/saved/shop?version={first['version']}")
        self.http(node, 400, "PUT", "/v1/alerts/bad", {"sql": "SELECT count(*) FROM events"})
        self.http(node, 201, "PUT", "/v1/alerts/beat", {"sql": "SELECT 1 AS up"})
        tested = self.http(node, 200, "POST", "/v1/alerts/beat/test", {})
        self.assertEqual([one["values"] for one in tested["instances"]], [{"up": "1"}])

        self.back_up(node, destination)
        self.run_on(new, destination, "restore")
        self.assertEqual(self.http(new, 200, "GET", "/v1/saved"), {"saved": [saved]})
        self.assertEqual(self.http(new, 200, "GET", "/v1/alerts"), {"alerts": []})
        self.run_on(new, destination, "restore", "--with", "alerts")
        self.wait_until(lambda: status_of(new, "beat")["state"] == "firing", "the alert runs")


if __name__ == "__main__":
    support.main()
