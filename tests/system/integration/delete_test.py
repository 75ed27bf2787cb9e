"""`carillon delete` and `carillon bucket remove` on one node."""

import concurrent.futures
import json
import os
import re
import subprocess
import threading
import time

from harness import support


class DeleteTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.first = int(time.time()) - 100
        self.range = ("--from", self.first, "--to", self.first + 10)
        self.path = os.path.join(self.root, "events.ndjson")
        with open(self.path, "w", encoding="utf-8") as file:
            for number in range(100):
                kind = "WEB" if number % 2 else "API"
                file.write(f'{{"timestamp":{self.first + number // 10},"type":"{kind}",'
                           f'"n":{number}}}\n')

    def cli(self, *arguments, code=0):
        return self.assert_done(self.node.cli(*arguments), code)

    def events(self, *options):
        return len(self.cli("read", *self.range, *options).stdout.splitlines())

    def test_a_condition_warns_of_values_of_another_type(self):
        events = "".join(json.dumps({"timestamp": self.first, "type": "WEB", "priority": value})
                         + "\n" for value in (3, 6, "high"))
        self.assert_done(self.node.cli("load", "-", stdin=events.encode()))
        where = (*self.range, "--where", "priority > 4")
        for command, code in ((["delete"], 1), (["read"], 0), (["read", "--newest", 5], 0)):
            self.assertRegex(self.cli(*command, *where, code=code).stderr, b"warning: .*priority")

    def test_a_filter_takes_no_name_that_0_1_0_spelled_alike(self):
        names = ("caf__", "café", "cafè")
        events = "".join(json.dumps({"timestamp": self.first, "type": "WEB", field: name}) + "\n"
                         for field in ("type", "subtype") for name in names)
        self.assert_done(self.node.cli("load", "-", stdin=events.encode()))
        self.assertNotIn(b"did you mean", self.cli("read", *self.range, "--type", "café").stderr)
        for flag in ("--type", "--subtype"):
            self.cli("delete", *self.range, flag, "caf__", "--yes")
            self.assertEqual([self.events(flag, name) for name in names], [0, 1, 1])

    def test_a_number_also_deletes_that_number_in_quotes(self):
        events = "".join(json.dumps({"timestamp": self.first, "type": "WEB", "user_id": one}) + "\n"
                         for one in (7, "7", "70", "007", 8))
        self.assert_done(self.node.cli("load", "-", stdin=events.encode()))
        self.cli("delete", *self.range, "--where", "user_id = 7", "--yes")
        left = self.cli("read", *self.range).stdout.splitlines()
        self.assertEqual([json.loads(line)["user_id"] for line in left], ["70", "007", 8])

    def test_changes_pass_by_an_endpoint_that_has_died(self):
        self.cli("load", self.path)
        self.cli("bucket", "create", "shop")
        dead = self.start(os.path.join(self.root, "dead"))
        dead.kill()
        for command in (("delete", *self.range, "--yes"), ("bucket", "remove", "shop", "--yes"),
                        ("tenant", "create", "acme"), ("key", "create", "acme")):
            self.assert_done(support.run_cli(*command, endpoint=f"{dead.grpc},{self.node.grpc}"))
        self.assertEqual(self.events(), 0)
        self.assertEqual(len(self.cli("--format", "json", "job", "list").stdout.splitlines()), 2)

    def test_the_matches_in_other_dcs_are_named(self):
        for dc in ("1", "ams"):
            self.cli("load", self.path, "--dc", dc)
        for dc, warnings in (("ams", [b"leaves 3 matching events in dc 1"]), ("1", [])):
            said = self.cli("delete", *self.range, "--dc", dc, "--where", "n < 3", "--yes").stderr
            self.assertEqual(re.findall(b"leaves.*", said), warnings)
        self.assertEqual(self.events(), 194)

    def test_the_preview_and_the_deletion_read_a_name_alike_in_any_bucket(self):
        self.cli("bucket", "create", "shop")
        events = "".join(json.dumps({"timestamp": self.first, "type": "WEB", **fields}) + "\n"
                         for fields in ({"shop": {"id": 1}}, {"id": 1}, {"id": 1}))
        self.assert_done(self.node.cli("--bucket", "shop", "load", "-", stdin=events.encode()))
        where = ("--bucket", "shop", *self.range, "--where", "shop.id = 1")
        self.assertEqual(len(self.cli("read", *where).stdout.splitlines()), 1)
        self.assertIn(b"deleted 1 event", self.cli("delete", *where, "--yes").stdout)
        self.assertEqual(self.events("--bucket", "shop"), 2)

    def test_the_matches_after_now_are_named(self):
        events = "".join(json.dumps({"timestamp": self.first + offset, "type": "WEB", "n": 1})
                         + "\n" for offset in (0, 390))
        self.assert_done(self.node.cli("load", "-", stdin=events.encode()))
        for to, warnings in (("now", [b"leaves 1 matching event"]), ("now+10m", [])):
            done = self.cli("delete", "--from", "-1h", "--to", to, "--where", "n = 1", "--yes")
            self.assertEqual(re.findall(b"leaves[^,]*", done.stderr), warnings)
            self.assertIn(b"deleted 1 event", done.stdout)

    def test_the_node_names_the_matches_that_stay(self):
        self.cli("load", self.path, "--dc", "ams")
        events = "".join(json.dumps({"timestamp": self.first + offset, "type": kind, "n": 1})
                         + "\n" for offset in (0, 390) for kind in ("WEB", "other"))
        self.assert_done(self.node.cli("load", "-", stdin=events.encode()))
        body = {"from": "-1h", "to": "now", "where": "n < 3", "type": "WEB,API", "dry_run": True}
        for more, expected in (({}, ["leaves 1 matching event"]),
                               ({"to": "now+10m"}, []),
                               ({"dc": "ams"}, ["leaves 1 matching event in dc 1"]),
                               ({"dc": "1", "to": "now+10m", "dry_run": False},
                                ["leaves 3 matching events in dc ams"])):
            answer = self.http(200, "POST", "/v1/buckets/events/delete", {**body, **more})
            self.assertEqual(re.findall("leaves[^,\n]*", "\n".join(answer["warnings"])), expected)

    def test_events_go_and_come_back_once(self):
        self.cli("load", self.path)
        before = self.cli("--format", "json", "seconds", *self.range).stdout
        said = self.cli("delete", *self.range, "--type", "WEB", code=1)
        self.assertIn(b"WEB", said.stdout)
        self.assertIn(b"50", said.stdout)
        self.assertIn(b"--yes", said.stderr)
        self.assertEqual(self.events(), 100)
        self.assertIn(b"deleted 50 events", self.cli(
            "delete", *self.range, "--type", "WEB", "--yes").stdout)
        self.assertEqual((self.events(), self.events("--type", "WEB")), (50, 0))
        after = self.cli("--format", "json", "seconds", *self.range).stdout
        revisions = [{one["revision"] for one in json.loads(text)["seconds"]}
                     for text in (before, after)]
        self.assertFalse(revisions[0] & revisions[1])
        for _ in range(2):
            self.cli("load", self.path)
            self.assertEqual(self.events(), 100)
        self.cli("delete", *self.range, "--yes")
        self.assertEqual(self.events(), 0)
        self.assertIn(b"nothing to delete", self.cli("delete", *self.range, "--yes").stdout)
        self.stop(self.node)
        self.node = self.start()
        self.assertEqual(self.events(), 0)
        for _ in range(2):
            self.cli("load", self.path)
            self.assertEqual(self.events(), 100)

    def test_single_events_go_and_come_back_once(self):
        self.cli("load", self.path)
        where = "n % 10 = 3 AND type = 'WEB'"
        said = self.cli("delete", *self.range, "--where", where, code=1)
        self.assertRegex(said.stdout.decode(), r"WEB +10\n")
        self.assertIn(b"syntax error", self.cli(
            "delete", *self.range, "--yes", "--where", "n = 1) OR (n = 2", code=2).stderr)
        self.assertIn(b"deleted 10 events", self.cli(
            "delete", *self.range, "--where", where, "--yes").stdout)
        self.assertEqual((self.events(), self.events("--where", where)), (90, 0))
        self.assertIn(b"nothing to delete", self.cli(
            "delete", *self.range, "--where", where, "--yes").stdout)
        self.assertIn(b"misspelt", self.cli("delete", *self.range, "--where", "nn = 1").stderr)
        self.cli("delete", *self.range, "--where", "n < 50 AND nothing IS NULL", "--yes")
        self.assertEqual(self.events(), 45)
        for _ in range(3):
            self.cli("load", self.path)
            numbers = [json.loads(line)["n"] for line in
                       self.cli("read", *self.range).stdout.splitlines()]
            self.assertEqual(sorted(numbers), list(range(100)))

    def test_readers_miss_nothing_else_meanwhile(self):
        self.cli("load", self.path)
        ended = threading.Event()
        short = []

        def read():
            while not ended.is_set():
                with self.node.client() as client:
                    found = client.get(f"/v1/events?from={self.first}").body.count(b'"WEB"')
                short.extend([found] if found != 50 else [])

        reader = threading.Thread(target=read)
        reader.start()
        for digit in range(0, 10, 2):
            self.cli("delete", *self.range, "--yes", "--where",
                     f"type = 'API' AND n % 10 = {digit}")
            self.assertEqual(self.events("--type", "WEB"), 50)
        ended.set()
        reader.join()
        self.assertEqual(short, [])

    def test_slow_readers_inside_a_second_get_no_event_twice(self):
        """The deletion replaces chunks that the readers have got, and chunks that they have not."""
        size, second = 7000, self.first
        with self.node.client() as client:
            for part in range(6):
                body = "".join(f'{{"n":{n},"pad":"{os.urandom(500).hex()}"}}\n'
                               for n in range(part * size, (part + 1) * size))
                answer = client.request("PUT", f"/v1/writers/web7/{second}", body, part=part)
                self.assertEqual(answer.status, 200, answer)
            client.connection.request("GET", f"/v1/events?from={second}&to={second + 1}")
            command = self.spawn(support.CLI, "--endpoint", self.node.grpc, "read", "--from",
                                 str(second), stdout=subprocess.PIPE)
            readers = [client.connection.getresponse(), command.stdout]
            beginnings = [reader.read(1 << 20) for reader in readers]
            self.cli("delete", *self.range, "--yes", "--where", "n % 20 = 7")
            for beginning, reader in zip(beginnings, readers):
                lines = (beginning + reader.read()).splitlines()
                numbers = {json.loads(line)["n"] for line in lines}
                self.assertEqual(len(lines), len(numbers))
                self.assertEqual({n % 20 for n in set(range(6 * size)) - numbers}, {7})
        self.assertEqual(command.wait(), 0)

    def numbers(self):
        return sorted(json.loads(line)["n"] for line in
                      self.cli("read", *self.range).stdout.splitlines())

    def http(self, status, method, path, body=None):
        with self.node.client() as client:
            answer = client.request(method, path, body=None if body is None else json.dumps(body))
        self.assertEqual(answer.status, status, (path, answer))
        return answer.json()

    def test_deletions_at_once_have_the_effect_of_all(self):
        self.cli("load", self.path)
        filters = [("--where", f"n % 10 = {digit}") for digit in (0, 2, 4, 1)] + [("--type", "WEB")]
        with concurrent.futures.ThreadPoolExecutor(len(filters)) as pool:
            list(pool.map(lambda one: self.cli("delete", *self.range, "--yes", *one), filters))
        self.assertEqual(self.numbers(), [n for n in range(100) if n % 10 in (6, 8)])
        self.cli("load", self.path)
        self.assertEqual(self.numbers(), list(range(100)))

    def test_what_cannot_be_meant_is_refused_by_every_api(self):
        self.cli("load", self.path)
        for name, value in (("where", ""), ("type", ""), ("subtype", ""), ("dc", ""), ("cell", ""),
                            ("where", "1=1"), ("where", "event <> 'purchase'")):
            self.cli("delete", *self.range, f"--{name}", value, "--yes", code=2)
            self.http(400, "POST", "/v1/buckets/events/delete",
                      {"from": 0, "to": "now", name: value})
        self.cli("delete", "--from", "20261225", "--to", "now", "--yes", code=2)
        for body in ({"from": 20261225, "to": "now"}, {"to": "now"}, {"from": 0}):
            self.http(400, "POST", "/v1/buckets/events/delete", body)
        self.assertEqual(self.events(), 100)
        start = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.first))
        self.assertIn(start.encode(), self.cli("delete", *self.range, code=1).stdout)

    def test_a_job_needs_no_caller_and_names_what_it_does_not_reach(self):
        self.cli("load", self.path)
        self.cli("group", "create", "billing")
        body = {"from": self.first, "to": "now", "where": "n < 30"}
        preview = self.http(200, "POST", "/v1/buckets/events/delete", {**body, "dry_run": True})
        self.assertIn("group billing", " ".join(preview["warnings"]))
        self.assertEqual(self.http(200, "GET", "/v1/jobs"), {"jobs": []})
        name = self.http(200, "POST", "/v1/buckets/events/delete", body)["job"]["name"]
        self.wait_until(lambda: self.http(200, "GET", f"/v1/jobs/{name}")["state"] == "done",
                        "the job is done")
        self.assertEqual(self.numbers(), list(range(30, 100)))
        self.stop(self.node)
        self.node = self.start()
        self.assertEqual(json.loads(self.cli("--format", "json", "job", "list").stdout),
                         self.http(200, "GET", f"/v1/jobs/{name}"))
        self.assertIn(b"30 events", self.cli("job", "show", name).stdout)
        self.cli("--bucket", "jobs", "delete", "--from", "0", "--to", "now", "--yes", code=1)

    def test_a_bucket_that_is_removed_by_http_leaves_nothing(self):
        self.cli("bucket", "create", "shop")
        self.cli("--bucket", "shop", "load", self.path)
        self.http(409, "DELETE", "/v1/buckets/shop?finish=1")
        self.http(200, "DELETE", "/v1/buckets/shop")
        self.http(200, "DELETE", "/v1/buckets/shop?finish=1")
        self.cli("bucket", "create", "shop")
        self.assertEqual(self.events("--bucket", "shop"), 0)

    def test_the_admin_of_a_bucket_needs_no_other_right(self):
        self.cli("bucket", "create", "shop")
        self.cli("--bucket", "shop", "load", self.path)
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("a long password 1")
        self.cli("user", "create", "admin", "--password-file", password)

        def run(user, *arguments, code=0):
            done = self.node.cli("--user", user, "--bucket", "shop", *arguments,
                                 environment={"CARILLON_PASSWORD_FILE": password})
            return self.assert_done(done, code)

        run("admin", "user", "create", "owner", "--admin", "shop", "--password-file", password)
        run("admin", "user", "create", "reader", "--read", "shop", "--password-file", password)
        erase = ("delete", *self.range, "--where", "n = 3", "--yes")
        remove = ("bucket", "remove", "shop", "--yes")
        for command in (erase, remove):
            self.assertIn(b"'admin' on 'shop'", run("reader", *command, code=1).stderr)
        self.assertIn(b"deleted 1 event", run("owner", *erase).stdout)
        self.assertIn(b"no jobs", run("reader", "job", "list").stdout)
        self.assertIn(b"99 events", run("owner", *remove).stdout)

    def test_by_http(self):
        key = f"{self.first}:1:cell0:WEB::chunk4294967297"
        with self.node.client() as client:
            self.assertEqual(client.put_chunk(key, b"value").status, 201)
            self.assertEqual(client.commit(self.first, {key: b"value"}).status, 201)
            path, body = f"/v1/seconds/{self.first}-1", json.dumps({"removed": [key]})
            self.assertEqual(client.request("POST", path, body=body).status, 201)
            self.assertEqual(client.request("POST", path, body=body).status, 200)
            self.assertEqual(client.get_chunk(key).status, 404)
            self.assertEqual(client.put_chunk(key, b"value").status, 409)
            self.assertEqual(client.seconds(), {(self.first, "1"): []})

    def test_a_bucket_goes_with_all_that_is_in_it(self):
        self.cli("bucket", "create", "shop", "--ttl", "forever")
        self.cli("--bucket", "shop", "load", self.path)
        self.assertEqual(self.events("--bucket", "shop"), 100)
        self.assertIn(b"100 events", self.cli("bucket", "remove", "shop", code=1).stderr)
        self.assertEqual(self.events("--bucket", "shop"), 100)
        self.cli("bucket", "remove", "shop", "--yes")
        self.assertIn(b"no bucket", self.cli("--bucket", "shop", "read", code=1).stderr)
        self.cli("bucket", "create", "shop", "--ttl", "forever")
        self.assertEqual(self.events("--bucket", "shop"), 0)
        self.cli("--bucket", "shop", "load", self.path)
        self.assertEqual(self.events("--bucket", "shop"), 100)

    def test_after_a_crash_what_was_deleted_is_no_damage(self):
        event = {"timestamp": self.first, "type": "WEB", "noise": os.urandom(20_000).hex()}
        self.assert_done(self.node.cli("load", "-", stdin=json.dumps(event).encode()))
        self.cli("delete", *self.range, "--yes")
        self.node.kill()
        self.node = self.start()
        self.assertEqual(self.events(), 0)
        self.assertNotIn("damaged", self.node.log())

    def test_what_others_need_stays(self):
        self.cli("bucket", "create", "dictionaries", "--ttl", "forever")
        self.cli("bucket", "remove", "dictionaries", "--yes", code=1)
        self.cli("--bucket", "dictionaries", "delete", *self.range, "--yes")  # nothing there
        tenant = os.path.join(self.root, "shop.toml")
        with open(tenant, "w", encoding="utf-8") as file:
            file.write('bucket = "rollups"\n')
        self.cli("tenant", "create", "shop", "--file", tenant)
        self.assertIn(b"shop", self.cli("bucket", "remove", "rollups", "--yes", code=1).stderr)


if __name__ == "__main__":
    support.main()
