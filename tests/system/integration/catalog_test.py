"""Views, hooks, and groups through every API of real nodes, and the buckets that they need."""

import concurrent.futures
import json
import os
import pathlib
import time

from harness import support

VIEW = "SELECT date_trunc('hour', time) AS t, count(*) AS n FROM shop GROUP BY t"


def ask(node, method, path, body=None):
    with node.client() as client:
        return client.request(method, path, body=None if body is None else json.dumps(body))


class CatalogTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.url = f"http://127.0.0.1:{support.free_port()}/"
        self.cli("bucket", "create", "shop")

    def cli(self, *arguments, **options):
        return self.assert_done(self.node.cli(*arguments, **options))

    def http(self, status, method, path, body=None):
        answer = ask(self.node, method, path, body)
        self.assertEqual(answer.status, status, (method, path, answer))
        return answer.json()

    def assert_stays(self, bucket, reason):
        self.assertIn(reason, self.http(409, "DELETE", f"/v1/buckets/{bucket}")["detail"])
        refused = self.assert_done(self.node.cli("bucket", "remove", bucket, "--yes"), 1)
        self.assertIn(reason, refused.stderr.decode())

    def test_routes_manage_every_kind(self):
        view = self.http(201, "PUT", "/v1/views/pages", {"sql": VIEW, "ttl": "30d"})
        self.assertEqual((view["bucket"], view["ttl_seconds"], view["columns"]),
                         ("shop", 30 * 86400, ["t", "n"]))
        self.assertEqual(self.http(200, "GET", "/v1/views?bucket=shop"), {"views": [view]})
        self.assertEqual(self.http(200, "GET", "/v1/views?bucket=events"), {"views": []})
        self.assertIn("hours", self.http(200, "GET", "/v1/views/pages?status=1")["kept"])

        hook = {"url": self.url, "bucket": "shop", "since": "-1h"}
        since = self.http(201, "PUT", "/v1/hooks/alarm", hook)["since"]
        self.assertAlmostEqual(since, time.time() - 3600, delta=600)
        self.assertEqual(self.http(200, "POST", "/v1/hooks/alarm/replay", {"from": 5, "to": 9}),
                         {"from": 5, "to": 9})
        status = self.http(200, "GET", "/v1/hooks?status=1")["hooks"][0]["status"]
        self.assertGreaterEqual(status["delivered_to"], since)

        group = self.http(201, "PUT", "/v1/groups/billing", {"bucket": "shop"})
        reset = self.http(200, "POST", "/v1/groups/billing/reset", {"to": since})
        self.assertEqual(reset["since"], since)
        self.assertGreater(reset["generation"], group["generation"])
        self.assertEqual(self.http(200, "GET", "/v1/groups/billing?status=1")["lag"]["bytes"], 0)

        for path, body in (("views/pages", {"sql": VIEW}), ("hooks/alarm", hook),
                           ("groups/billing", {"bucket": "shop"})):
            self.http(409, "PUT", f"/v1/{path}", body)
            self.http(400, "PUT", f"/v1/{path}2", {**body, "sinse": 0})
            self.http(400, "PUT", f"/v1/{path}2", {**body, "since": 1 << 60})
            self.http(200, "DELETE", f"/v1/{path}")
            self.http(404, "GET", f"/v1/{path}")
        self.http(404, "GET", "/v1/buckets/pages")
        self.cli("bucket", "remove", "shop", "--yes")

    def test_text_that_cannot_be_meant_is_refused(self):
        self.http(400, "PUT", "/v1/hooks/alarm", {"url": self.url + "a b", "bucket": "shop"})
        for action in ("replace", "remove"):
            self.http(400, "POST", f"/v1/dictionaries/shop/{action}", {"type": ""})

    def test_no_caller_removes_a_bucket_that_is_needed(self):
        self.cli("bucket", "create", "dictionaries", "--ttl", "forever")
        self.cli("bucket", "create", "orders")
        self.cli("view", "create", "pages", VIEW)
        self.cli("--bucket", "orders", "group", "create", "billing")
        for bucket, reason in (("dictionaries", "cannot be read without"), ("shop", "view pages"),
                               ("pages", "is a view"), ("orders", "group billing"),
                               ("views", "system bucket"), ("groups", "system bucket")):
            self.assert_stays(bucket, reason)
        self.http(409, "PUT", "/v1/buckets/groups", {"ttl": "30d"})
        self.assert_done(self.node.cli("bucket", "set", "groups", "--ttl", "30d"), 1)
        self.assertIn("reserved", self.http(400, "PUT", "/v1/buckets/hooks", {})["detail"])
        self.assert_done(self.node.cli("bucket", "create", "claims-data"))
        self.assertIn(b"billing", self.cli("group", "list").stdout)

    def test_a_finished_export_goes_with_its_bucket_and_its_files_stay(self):
        files = pathlib.Path(self.root, "files")
        export = ("--bucket", "old", "export", files, "--from", "-3h", "--to", "-1h")
        self.cli("bucket", "create", "old")
        self.node.output("--bucket", "old", "load", "--time", "-2h", "-", stdin=b'{"type":"WEB"}')
        self.cli(*export)
        (written,) = files.glob("**/*.ndjson.zst")
        content = written.read_bytes()
        self.cli("bucket", "remove", "old", "--yes")
        self.assertEqual(self.http(200, "GET", "/v1/groups")["groups"], [])
        self.cli("bucket", "create", "old")
        self.node.cli(*export)
        self.assertEqual(written.read_bytes(), content)

    def test_a_short_ttl_warns_of_views(self):
        self.cli("bucket", "set", "shop", "--ttl", "1h")
        for command in (["view", "create", "pages", VIEW], ["view", "show", "pages"],
                        ["bucket", "set", "shop", "--ttl", "90m"]):
            self.assertIn(b"only whole hours", self.cli(*command).stderr)
        warnings = self.http(200, "PUT", "/v1/buckets/shop", {"ttl": "1h"})["warnings"]
        self.assertIn("view pages", warnings[0])
        self.assertEqual(self.cli("bucket", "set", "shop", "--ttl", "2h").stderr, b"")

    def test_a_ttl_that_is_shorter_or_has_no_unit_gets_a_warning(self):
        def warnings(status, bucket, ttl):
            return self.http(status, "PUT", f"/v1/buckets/{bucket}", {"ttl": ttl}).get("warnings")

        self.assertIsNone(warnings(200, "shop", "forever"))
        self.assertEqual(warnings(200, "shop", "3d"), [
            "bucket shop now hides its events that are older than 3d; its ttl was forever"])
        for ttl in ("3d", 4 * 86400):
            self.assertIsNone(warnings(200, "shop", ttl))
        for status, ttl in ((201, 30), (200, "30")):
            self.assertEqual(warnings(status, "new", ttl),
                             ["ttl 30 means 30 seconds: name the unit, as in 30d or 36h"])
        self.assertIsNone(warnings(200, "new", "30s"))

    def test_nobody_needs_a_right_on_a_system_bucket(self):
        self.cli("--bucket", "shop", "load", "--time", int(time.time()) - 60, "-",
                 stdin=b'{"type":"WEB","n":7}')
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("correct horse\n")
        self.cli("user", "create", "ann", "--password-file", password)
        ann, owner, reader, other = (
            {"environment": {"CARILLON_USER": name, "CARILLON_PASSWORD_FILE": password}}
            for name in ("ann", "owner", "reader", "other"))
        for user in (["owner", "--admin", "shop"], ["reader", "--read", "shop"],
                     ["other", "--admin", "events"]):
            self.cli("user", "create", *user, "--password-file", password, **ann)

        self.cli("view", "create", "pages", VIEW, **owner)
        self.cli("--bucket", "shop", "group", "create", "billing", "--from", "-1h", **owner)
        self.assert_done(self.node.cli("--bucket", "shop", "hook", "create", "mine", self.url,
                                       **owner), 1)
        count = ["sql", "--as", "csv", "SELECT sum(n) FROM pages"]
        self.assertEqual(self.cli(*count, **reader).stdout.split()[-1], b"1")
        self.assertIn(b"PERMISSION_DENIED", self.node.cli(*count, **other).stderr)
        self.wait_until(lambda: self.cli("consume", "billing", "--for", 2, **reader).stdout,
                        "the reader gets the event")
        refused = self.assert_done(self.node.cli("group", "remove", "billing", **reader), 1)
        self.assertIn(b"needs 'admin'", refused.stderr)
        self.assertIn(b"no groups", self.cli("group", "list", **other).stdout)
        self.assertIn(b"no views", self.cli("view", "list", **other).stdout)
        self.cli("view", "remove", "pages", "--yes", **owner)
        self.cli("group", "remove", "billing", **owner)


class ClusterCatalogTest(support.NodeTest):
    def test_of_creations_through_all_nodes_at_once_one_succeeds(self):
        nodes = self.start_ring(3)
        group, view = {"bucket": "events"}, {"sql": VIEW.replace("shop", "events")}
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            for path, body in (("groups/a", group), ("groups/b", group), ("views/c", view)):
                asked = [pool.submit(ask, nodes[i % 3], "PUT", f"/v1/{path}", {**body, "since": i})
                         for i in range(6)]
                answers = [one.result() for one in asked]
                self.assertEqual(sorted(one.status for one in answers), [201] + [409] * 5, answers)
                created = next(one.json() for one in answers if one.status == 201)
                stored = ask(nodes[0], "GET", f"/v1/{path}").json()
                self.assertEqual(stored["since"], created["since"])
        with nodes[0].client() as client:
            self.assertEqual(len(client.seconds("groups", 0, 1)[0, "1"]), 2)


if __name__ == "__main__":
    support.main()
