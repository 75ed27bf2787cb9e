"""carillon riak: real clients of Riak, Perl's Sereal, and plain requests, before real nodes."""

import base64
import contextlib
import json
import os
import re
import signal
import socket
import struct
import subprocess
import time
import zlib

from harness import collector, hook_program, process, riak, support

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "riak")
INSTALLED = os.path.join(support.REPOSITORY, "build", "riak-clients")
CLIENTS = ("basho-riak-client", "no-riak")


def setUpModule():  # noqa: N802 (named by unittest)
    subprocess.run([os.path.join(SOURCE, "..", "..", "install_npm"), SOURCE, INSTALLED],
                   check=True, timeout=600)


def run_json(command, value=None):
    done = subprocess.run(command, input=json.dumps(value).encode(), capture_output=True,
                          env={**os.environ, "CARILLON_CLIENTS": INSTALLED}, timeout=120,
                          check=False)
    assert done.returncode == 0, done.stderr.decode()[-2000:]
    return json.loads(done.stdout.splitlines()[-1])


def npm_calls(client, gateway, *calls):
    return run_json(["node", os.path.join(SOURCE, "calls.mjs"), client, gateway.protobuf], calls)


def perl_documents(mode, events=None):
    return list(map(base64.b64decode, run_json(["perl", f"{SOURCE}/sereal.pl", mode], events)))


def perl_values(documents):
    return run_json(["perl", f"{SOURCE}/sereal.pl", "decode"],
                    [base64.b64encode(one).decode() for one in documents])


def chunk(epoch, number=0, kind="WEB"):
    return f"{epoch}:1:cell0:{kind}:app:chunk{number}"


def numbered(*numbers):
    return json.dumps([{"n": n} for n in numbers], separators=(",", ":")).encode()


class RiakTest(support.NodeTest):
    NODES = 1

    def setUp(self):
        super().setUp()
        self.nodes = self.start_ring(self.NODES, support.SMALL_SEGMENTS + "partitions = 16\n")
        self.node = self.nodes[0]
        self.now = int(time.time()) - 20
        self.gateway, self.client = self.start_gateway()

    def start_gateway(self, *arguments, **options):
        gateway = riak.Gateway(os.path.join(self.root, "riak.log"), self.node.grpc, *arguments,
                               **options)
        self.addCleanup(gateway.kill)
        return gateway, self.enterContext(riak.Client(gateway.protobuf))

    def sql(self, columns):
        return json.loads(self.node.output("sql", "--as", "json", "--all",
                                           f"SELECT {columns} FROM events"))[0]

    def store(self, epoch, values, client=None):
        """Puts each value, and then their list. Returns the keys."""
        keys = [chunk(epoch, number) for number in range(len(values))]
        for key, value in zip(keys, values):
            (client or self.client).put("data", key, value)
        (client or self.client).put("metadata", f"{epoch}-1", "|".join(keys))
        return keys

    def refused(self, pattern):
        return self.assertRaisesRegex(riak.Refused, pattern)


class ClientsTest(RiakTest):
    def test_what_both_clients_put_are_events_for_sql_read_tail_and_hooks(self):
        program = hook_program.Program()
        self.addCleanup(program.stop)
        self.node.output("hook", "create", "all", program.url, "--events", "--since", self.now)
        for index, client in enumerate(CLIENTS):
            epoch, second = self.now + index, f"{self.now + index}-1"
            keys = [chunk(epoch, number) for number in range(3)]
            values = [[{"n": 10 * index + 2 * i}, {"n": 10 * index + 2 * i + 1}] for i in range(3)]
            calls = [(["ping"], True), (["n_val", "data"], 3), (["get", "metadata", second], None),
                     (["get", "data", keys[0]], None)]
            calls += [(["put", "data", key, value], None) for key, value in zip(keys, values)]
            calls += [(["put", "metadata", second, "|".join(keys)], None),
                      (["get", "metadata", second], "|".join(keys)),
                      (["buckets"], ["data", "metadata"]),
                      (["keys", "metadata"], [f"{self.now + i}-1" for i in range(index + 1)]),
                      (["delete", "data", chunk(epoch, 9)], None)]
            calls += [(["get", "data", key], value) for key, value in zip(keys, values)]
            *results, refusal, pong = npm_calls(client, self.gateway, *(call for call, _ in calls),
                                                ["get", "users", "bob"], ["ping"])
            self.assertEqual(results, [wanted for _, wanted in calls], client)
            self.assertIn("use data and metadata", refusal["error"])
            self.assertTrue(pong)
        numbers = [*range(6), *range(10, 16)]
        self.assertEqual(self.sql("count(*)"), [12])
        self.assertEqual(self.sql("sum(n), min(subtype)"), [sum(numbers), "app"])
        self.assertEqual([one["n"] for one in collector.read_events(self.node)], numbers)
        tail = self.spawn(support.CLI, "--endpoint", self.node.grpc, "tail", "--from", self.now,
                          stdout=subprocess.PIPE)
        self.assertCountEqual([json.loads(tail.stdout.readline())["n"] for _ in numbers], numbers)
        self.wait_until(lambda: program.numbers() == set(numbers), "the hook has all events")

    def test_what_a_collector_stored_with_a_dictionary_is_readable(self):
        running = collector.Collector(os.path.join(self.root, "spool"), self.node.grpc,
                                      "--open", "shop")
        self.addCleanup(running.kill)
        events = [{"timestamp": self.now - 1100 + n, "type": "WEB", "page": f"/item/{n % 97}",
                   "agent": "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128",
                   "city": "Zürich", "price": n + 0.5, "cart": {"items": [n, None], "paid": True}}
                  for n in range(1001)]
        self.assertEqual(running.post(events[:-1]).status, 200)
        running.await_metric("dictionaries", 1)
        self.assertEqual(running.post(events[-1]).status, 200)
        running.await_metric("events_committed_total", len(events))
        epoch = events[-1]["timestamp"]
        key = self.client.get("metadata", f"{epoch}-1").decode()
        frame_header = self.node.output("get", key)[4]
        self.assertNotEqual(frame_header & 3, 0, "the chunk names no dictionary")
        stored = [json.loads(self.node.output("get", key, "--decode"))]
        self.assertLessEqual(events[-1].items(), stored[0].items())
        for name in CLIENTS:
            self.assertEqual(npm_calls(name, self.gateway, ["get", "data", key]), [stored])
        _, client = self.start_gateway("--sereal")
        (decoded,), = perl_values([client.get("data", key)])
        # Perl prints only 15 digits of a number.
        self.assertAlmostEqual(decoded.pop("_received"), stored[0].pop("_received"), places=3)
        self.assertEqual([decoded], stored)

    def test_the_requests_of_the_java_and_perl_clients(self):
        """Java reads the properties and gets each key before it puts it. Perl sends JSON."""
        with self.refused("epoch 12345 is .* old"):
            self.client.put("data", chunk(12345), numbered(0))
        self.node.output("bucket", "set", "events", "--ttl", "forever")
        self.client.call(riak.SET_CLIENT_ID, {1: b"1234"})
        self.assertEqual(self.client.call(riak.SERVER_INFO)[2], [b"2.2.3"])
        properties = riak.decode(self.client.call(riak.PROPERTIES, {1: "data"})[1][0])
        self.assertLessEqual({1, 2, 3, *range(8, 22)}, set(properties))
        keys = [chunk(12345, number) for number in range(3)]
        for number, key in enumerate(keys):
            self.assertIsNone(self.client.get("data", key))
            stored = self.client.put("data", key, numbered(number), more={3: b"old", 5: 9, 7: 1})
            self.assertEqual(riak.decode(stored[1][0])[1], [numbered(number)])
        self.client.put("metadata", "12345-1", json.dumps("|".join(keys)))
        content = self.client.get_content("metadata", "12345-1")
        self.assertEqual((content[1], content[2], content[7]),
                         (["|".join(keys).encode()], [b"text/plain"], [12345]))
        self.assertEqual(self.sql("count(*), sum(n)"), [3, 3])

    def test_perls_sereal_in_all_versions_and_compressions(self):
        _, client = self.start_gateway("--sereal")
        events = [{"n": n, "page": f"/a/long/path/of/more/than/31/bytes/{n % 3}", "none": None,
                   "name": "Zoë ☺", "tuning": {"ms": n / 8 + 0.1, "half": 0.5, "below": -n ** 5},
                   "tags": list(range(n % 20)), "id": 2 ** 64 - 1 - n} for n in range(60)]
        documents = perl_documents("encode", events)
        self.assertEqual({one[4] >> 4 for one in documents}, {0, 1, 2, 3, 4})
        documents.append(json.dumps(documents[-1].decode("latin-1"), ensure_ascii=False).encode())
        keys = self.store(self.now, documents, client)
        self.assertEqual(self.sql("count(*), sum(n)"),
                         [60 * len(keys), sum(range(60)) * len(keys)])
        self.assertEqual(perl_values(client.get("data", key) for key in keys), [events] * len(keys))
        self.assertEqual(self.client.get("data", keys[0]).decode(), json.dumps(
            events, sort_keys=True, separators=(",", ":")))
        client.put("data", keys[0], documents[5])  # the same events in other bytes

        objects, *others = perl_documents("special")
        keys = self.store(self.now + 1, [objects, *others], client)
        shared = {"list": [1, 2]}
        self.assertEqual(json.loads(self.client.get("data", keys[0])), [
            {"shared": shared, "latin": "café", "yes": True, "no": False},
            {"shared": shared, "scalar": 5}])
        self.assertEqual([client.get("data", key) for key in keys[1:]], others)
        self.assertIn("has a cycle", self.gateway.log())


class RulesTest(RiakTest):
    def test_random_values_come_back_exactly_and_sql_answers(self):
        sizes = [1, 2, 3, 500_000, *(int(500_000 ** self.random.random()) for _ in range(20))]
        values = [self.random.randbytes(size) for size in sizes]
        keys = self.store(self.now, [*values, numbered(7), b"[]"])
        with self.gateway.http_client() as http:
            for key, value in zip(keys, [*values, numbered(7), b"[]"]):
                self.assertEqual(self.client.get("data", key), value)
                self.assertEqual(http.get(f"/riak/data/{key}").body, value)
        self.assertEqual(self.sql("count(*)"), [len(values) + 1])
        self.assertEqual(self.sql("count(riak_value), sum(n)"), [len(values), 7])
        self.assertEqual(self.gateway.log().count("SQL cannot look into"), 1)

    def test_a_value_must_fit_into_a_chunk(self):
        self.assertIn("--max-chunk-bytes 2MiB", self.gateway.log())
        value = self.random.randbytes(700_000)
        with self.refused("takes at most 512000"):
            self.client.put("data", chunk(self.now), value)
        self.node.output("bucket", "set", "events", "--max-chunk-bytes", "2MiB")
        gateway, client = self.start_gateway()
        self.assertEqual(gateway.log(), "")
        client.put("data", chunk(self.now), value)

    def test_a_key_keeps_its_events(self):
        key, second = chunk(self.now), f"{self.now}-1"
        packed = subprocess.run(["zstd", "-19"], input=b'{"n":1}\n', capture_output=True,
                                check=True)
        with self.node.client() as http:
            self.assertLess(http.put_chunk(key, packed.stdout).status, 300)
        self.store(self.now, [b'[ {"n": 1} ]'])
        with self.refused("has other events"):
            self.client.put("data", key, numbered(2))
        for bucket, name, value in (("data", key, numbered(1)), ("metadata", second, key)):
            with self.refused("^match_found$"):
                self.client.put(bucket, name, value, more={10: 1})
        other = chunk(self.now, 1)
        self.client.delete("data", other)
        self.client.put("data", other, numbered(2, 3), more={10: 1})
        self.client.put("metadata", second, other)
        self.assertEqual(self.client.get("metadata", second).decode(), f"{key}|{other}")
        self.assertEqual(self.sql("count(*)"), [3])

        with self.refused("lists 2 keys; delete those"), riak.Client(self.gateway.protobuf) as one:
            one.delete("metadata", second)
        self.client.delete("data", key)
        with self.node.client() as http:
            page = http.get("/v1/seconds", chunks=1, to=self.now + 1, **{"from": self.now}).json()
        # The key under which a concurrent `delete --where` would store the rest is removed too.
        self.assertEqual(len(page["seconds"][0]["removed"]), 2)
        self.assertIsNone(self.client.get("data", key))
        with self.refused("was deleted"):
            self.client.put("data", key, numbered(1))
        self.client.put("metadata", second, f"{key}|{other}")
        self.assertEqual(self.sql("count(*), sum(n)"), [2, 5])
        self.client.delete("data", other)
        self.client.delete("metadata", second)
        self.assertIsNone(self.client.get("metadata", second))
        self.assertEqual(self.client.keys("metadata"), [])

    def test_a_put_is_repeated_in_another_order_or_as_it_was_read(self):
        key, events = chunk(self.now), [{"page": "café 日 😀", "ms": 12}]
        self.client.put("data", key, json.dumps(events, ensure_ascii=False))
        self.client.put("data", key, json.dumps(events, sort_keys=True))
        value = self.client.get("data", key)
        self.assertEqual(json.loads(value.decode("latin-1")), events)
        self.store(self.now, [value])
        self.assertEqual(self.sql("count(*), min(page)"), [1, "café 日 😀"])

    def test_a_list_in_a_json_string_has_events_and_comes_back_as_a_string(self):
        text = '[{"page":"café","n":1},{"page":"café","n":2}]'
        texts = [text, text.encode().decode("latin-1")]  # Perl's to_json and encode_json
        keys = self.store(self.now, [json.dumps(one) for one in texts])
        self.assertEqual(self.sql("sum(n), min(page), max(page)"), [6, "café", "café"])
        self.assertEqual(list(collector.read_events(self.node)), 2 * json.loads(text))
        for client in (self.client, self.start_gateway("--sereal")[1]):
            self.assertEqual([json.loads(client.get("data", key)) for key in keys], texts)

    def test_sereal_that_exceeds_the_memory_budget_is_stored_in_its_turn(self):
        event = b"\x51\x61a\x26" + riak.varint(1 << 20) + b"x" * (1 << 20)
        body = b"\x28\x2b\x20" + event * 32
        packed = zlib.compress(body, 1)
        value = b"=\xf3rl\x33\0" + riak.varint(len(body)) + riak.varint(len(packed)) + packed
        self.store(self.now, [value], self.start_gateway("--sereal")[1])
        self.assertEqual(self.sql("count(*)"), [32])

    def test_properties_can_be_set_to_the_values_that_they_have(self):
        reported = self.client.call(riak.PROPERTIES, {1: "data"})[1][0]
        for bucket in ("data", "metadata"):
            for properties in ({}, {1: 3, 2: 0, 5: 0}, reported):
                self.assertEqual(self.client.call(21, {1: bucket, 2: properties}), {})
        with self.gateway.http_client() as http:
            for properties, status in (({}, 204), (http.get("/riak/data").json()["props"], 204),
                                       ({"n_val": 2}, 400), ({"allow_mult": True}, 400),
                                       ({"backend": "memory"}, 400)):
                for path in ("/riak/data", "/buckets/data/props"):
                    answer = http.request("PUT", path, json.dumps({"props": properties}))
                    self.assertEqual(answer.status, status, properties)

    def test_a_client_that_reads_an_error_to_the_end_of_the_connection_gets_that_end(self):
        with self.refused("use data and metadata"):
            self.client.get("users", "bob")
        requests = [(21, {1: "data", 2: change}) for change in ({1: 2}, {2: 1}, {4: {2: "hook"}})]
        requests += [(29, {1: "data"}), (riak.DELETE, {1: "users", 2: "bob"})]
        clients = [self.enterContext(riak.Client(self.gateway.protobuf)) for _ in requests]
        for client, request in zip(clients, requests):
            with self.refused("use carillon bucket set|use data and metadata"):
                client.call(*request)
        self.assertEqual({client.input.read() for client in clients}, {b""})
        self.assertEqual(self.client.call(riak.PING), {})

    def test_a_key_of_an_earlier_bucket_with_the_same_name_is_refused(self):
        self.store(self.now, [numbered(1)])
        self.node.output("bucket", "remove", "events", "--yes")
        self.node.output("bucket", "create", "events")
        with self.refused("with its bucket"):
            self.client.put("data", chunk(self.now), numbered(1))

    def test_a_list_with_a_wrong_key_commits_nothing(self):
        key, second = chunk(self.now), f"{self.now}-1"
        self.client.put("data", key, numbered(1))
        for wrong, refusal in ((f"{self.now}:4:cell0:EMK::chunk3", "wrong second or dc: .* {};"),
                               (chunk(self.now + 1), "wrong second or dc: .* {};"),
                               (chunk(self.now, 1), "{}, which is not stored")):
            with self.refused(refusal.format(wrong)):
                self.client.put("metadata", second, f"{key}|{wrong}")
        self.assertIsNone(self.client.get("metadata", second))

    def test_a_kill_between_data_and_metadata_loses_nothing(self):
        keys = [chunk(self.now, 0), chunk(self.now, 1)]
        self.client.put("data", keys[0], numbered(1, 2, 3))
        self.gateway.kill()
        _, client = self.start_gateway()
        client.put("data", keys[1], numbered(4))
        client.put("metadata", f"{self.now}-1", "|".join(keys))
        self.assertEqual(self.sql("count(*)"), [4])
        self.assertEqual(self.sql("sum(n)"), [10])

    def test_neither_an_idle_gateway_nor_a_backfill_holds_seconds_back(self):
        def is_complete(epoch, bucket="events"):
            with self.node.client() as http:
                page = http.get("/v1/seconds", bucket=bucket, from_=epoch, to=epoch + 1).json()
            return page["seconds"][0]["complete"]

        self.store(self.now, [numbered(1)])
        self.assertTrue(is_complete(self.now))
        self.store(self.now + 1, [numbered(2)], self.start_gateway()[1])
        self.assertTrue(is_complete(self.now + 1))

        def load(epoch):
            self.node.output("load", "-", "--bucket", "shop", "--time", epoch, "--type", "WEB",
                             stdin=b"{}\n")

        self.node.output("bucket", "create", "shop")
        load(self.now)
        self.assertTrue(is_complete(self.now, "shop"))
        self.store(self.now - 3600, [numbered(3)], self.start_gateway("--bucket", "shop")[1])
        load(self.now + 1)
        self.assertTrue(is_complete(self.now + 1, "shop"))

    def test_a_wrapped_value_keeps_its_charset(self):
        key = chunk(self.now)
        content = {1: b"\xe9", 2: "text/plain", 3: "latin1"}
        self.client.call(riak.PUT, {1: "data", 2: key, 4: content})
        self.assertEqual(self.client.get_content("data", key)[3], [b"latin1"])
        with self.gateway.http_client() as http:
            self.assertEqual(http.get(f"/riak/data/{key}").headers["Content-Type"],
                             "text/plain; charset=latin1")

    def test_long_lists_of_keys(self):
        with open(os.path.join(self.root, "events"), "w+", encoding="utf-8") as file:
            for n in range(10_500):  # more than a page of a list
                print(json.dumps({"timestamp": self.now - n // 4200, "type": f"T{n % 4200}"}),
                      file=file)
            file.flush()
            self.node.output("load", file.name)
        keys = self.client.keys("data")
        self.assertEqual(len(set(keys)), 10_500)
        listed = self.client.get("metadata", f"{self.now}-1")
        self.assertEqual(listed.count(b"|"), 4199)
        self.client.put("metadata", f"{self.now}-1", listed)  # more than one commit takes
        self.assertEqual(self.sql("count(*)"), [10_500])
        with self.gateway.http_client() as http:
            self.assertEqual(http.get("/buckets/data/keys", keys="true").json(), {"keys": keys})
            pages = http.get("/buckets/data/keys", keys="stream").body.replace(b"}{", b"}\n{")
        self.assertEqual([key for page in pages.splitlines() for key in json.loads(page)["keys"]],
                         keys)

    def test_refusals_say_what_to_use_and_end_no_connection(self):
        key = chunk(self.now)

        def put(content):
            return riak.PUT, {1: "data", 2: key, 4: {1: "[]", **content}}

        for code, fields, advice in (
                (riak.GET, {1: "users", 2: key}, "use data and metadata"),
                (riak.GET, {1: "data", 2: key, 13: "maps"}, "use the type default"),
                (riak.GET, {1: "data", 2: "bob"}, "use a key such as"),
                (riak.PUT, {1: "data", 4: {1: "[]"}}, "use a key such as"),
                (*put({10: {1: "a_bin", 2: "x"}}), "secondary indexes; use carillon sql"),
                (*put({11: 1}), "tombstone; use a delete"),
                (*put({6: {1: "data"}}), "links; use"), (*put({9: {1: "a"}}), "metadata; use"),
                (25, {}, "indexes; use carillon sql"), (23, {}, "MapReduce; use carillon sql"),
                (27, {}, "search; use carillon sql"), (56, {}, "search; use"),
                *((code, {}, "use carillon view") for code in (50, 52, 80, 82)),
                (32, {}, "bucket set, and carillon hook"),
                (253, {}, "carillon login"), (255, {}, "TLS"), (200, {}, "unknown message code")):
            with self.refused(advice):
                self.client.call(code, fields)
        too_long = (20 << 20) + 1
        for message, why in ((b"", "is empty"), (b"\x09\xff", "malformed"),
                             (bytes(too_long), "the limit is")):
            self.client.socket.sendall(struct.pack(">I", len(message)) + message)
            with self.refused(why):
                self.client.receive(0)
        self.assertIsNone(self.client.get("data", key))

        path = f"/buckets/data/keys/{key}"
        with self.gateway.http_client() as http:
            for method, target, headers, advice in (
                    ("GET", "/riak/users/bob", {}, "use data and metadata"),
                    ("GET", "/types/maps/buckets/data/props", {}, "use the type default"),
                    ("PUT", path, {"x-riak-index-a_bin": "x"}, "secondary indexes"),
                    ("PUT", path, {"X-Riak-Meta-A": "x"}, "user metadata"),
                    ("PUT", path, {"Link": '</riak/data/a>; riaktag="b"'}, "links"),
                    ("GET", f"/riak/data/{key}/_,_,1", {}, "links"),
                    ("GET", "/buckets/data/index/a_bin/x", {}, "carillon sql"),
                    ("POST", "/mapred", {}, "MapReduce"), ("GET", "/search/query/a", {}, "search"),
                    ("POST", "/buckets/data/counters/a", {}, "carillon view"),
                    ("GET", "/types/maps/buckets/a/datatypes/b", {}, "carillon view"),
                    ("PUT", "/buckets/data/props", {}, "bucket set"),
                    ("PUT", "/riak/data", {}, "bucket set"),
                    ("POST", "/riak/data", {}, "use a key such as"),
                    ("GET", path, {"Authorization": "Basic YTpi"}, "carillon login")):
                answer = http.request(method, target, b"[]", headers)
                self.assertEqual(answer.status, 400, target)
                self.assertIn(advice, answer.body.decode())
                self.assertIsNone(answer.headers["Connection"])
            self.assertEqual(http.get(path).status, 404)

    def test_http(self):
        key = chunk(self.now)
        escaped = key.replace(":", "%3A")
        with self.gateway.http_client() as http:
            self.assertEqual(http.get("/ping").body, b"OK")
            self.assertEqual(http.get("/").json()["riak_kv_wm_buckets"], "/buckets")
            self.assertEqual(http.get("/stats").json()["riak_kv_version"], "2.2.3")
            self.assertEqual(http.get("/riak", buckets="true").json(),
                             {"buckets": ["data", "metadata"]})
            properties = http.get("/riak/data", keys="false").json()
            self.assertEqual(properties, http.get("/buckets/data/props").json())
            self.assertEqual(properties["props"]["n_val"], 3)
            put = http.request("PUT", f"/riak/data/{escaped}", b"raw", {
                "Content-Type": "a/b", "Content-Encoding": "gzip", "X-Riak-Vclock": "AA==",
                "Link": '</riak/data>; rel="up"'}, returnbody="true", w="3", unknown="1")
            self.assertEqual((put.status, put.body), (200, b"raw"))
            got = http.get(f"/buckets/data/keys/{key}")
            self.assertEqual([got.headers[name] for name in ("Content-Type", "Content-Encoding")],
                             ["a/b", "gzip"])
            self.assertTrue(all(got.headers[name]
                                for name in ("X-Riak-Vclock", "ETag", "Last-Modified")))
            for headers, status in (({"If-None-Match": "*"}, 412), ({}, 409)):
                self.assertEqual(http.request("PUT", f"/riak/data/{key}", b"x", headers).status,
                                 status)
            self.assertEqual(http.request("POST", f"/riak/metadata/{self.now}-1", key).status, 204)
            self.assertEqual(http.get("/riak/data", keys="true").json(),
                             {**properties, "keys": [key]})
            self.assertEqual(http.request("DELETE", f"/riak/data/{key}").status, 204)
            self.assertEqual(http.request("HEAD", f"/riak/data/{key}").status, 404)

    def test_pipelined_requests_are_answered_in_order(self):
        key = chunk(self.now)
        self.client.socket.sendall(
            riak.frame(riak.PUT, {1: "data", 2: key, 4: {1: numbered(1)}}) +
            riak.frame(riak.PUT, {1: "metadata", 2: f"{self.now}-1", 4: {1: key}}))
        self.assertEqual([self.client.receive(riak.PUT) for _ in range(2)], [{}, {}])
        key = chunk(self.now, 1)
        with riak.Client(self.gateway.http) as http:
            http.socket.sendall("".join(
                f"PUT /riak/{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n"
                f"Connection: {connection}\r\n\r\n{body}" for path, body, connection in (
                    (f"data/{key}", '[{"n":2}]', "keep-alive"),
                    (f"metadata/{self.now}-1", key, "close"))).encode())
            self.assertEqual(http.input.read().count(b"HTTP/1.1 204"), 2)
        self.assertEqual(self.sql("sum(n)"), [3])

    def test_only_programs_on_this_machine_are_served(self):
        path = f"/riak/data/{chunk(self.now)}"
        with self.gateway.http_client() as http:
            for method, headers in (("POST", {"Origin": "http://example.test"}),
                                    ("GET", {"Host": "example.test:8098"})):
                self.assertEqual(http.request(method, path, b"[]", headers).status, 403)
            self.assertEqual(http.get(path).status, 404)
        self.client.socket.sendall(b"POST")
        self.assertEqual(self.client.input.read(), b"")
        said = self.assert_done(self.node.cli("riak", "--listen", "0.0.0.0:0"), 2).stderr
        self.assertIn(b"not on loopback", said)
        said = self.assert_done(self.node.cli("riak", "--listen", self.gateway.protobuf), 1).stderr
        self.assertIn(b"choose other ports", said)

    def test_it_stops_with_clients_connected(self):
        self.client.call(riak.PING)
        with socket.create_connection(self.client.socket.getpeername()) as halfway:
            halfway.sendall(b"\0\0\0\x09\x09")
            self.assertEqual(self.gateway.stop(), 0, self.gateway.log())

    def test_a_removed_bucket_is_an_error_and_no_missing_key(self):
        self.node.output("bucket", "create", "shop")
        gateway, client = self.start_gateway("--bucket", "shop")
        self.node.output("bucket", "remove", "shop", "--yes")
        with self.refused("no bucket"):
            client.get("data", chunk(self.now))
        with gateway.http_client() as http:
            self.assertEqual(http.get(f"/riak/metadata/{self.now}-1").status, 409)

    def test_it_acts_with_the_rights_of_its_user(self):
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("correct horse")
        root = {"CARILLON_USER": "root", "CARILLON_PASSWORD_FILE": password}
        self.node.output("user", "create", "root", "--admin", "*", "--password-file", password)
        self.node.output("user", "create", "logger", "--read", "events", "--write", "events",
                         "--password-file", password, environment=root)
        gateway, client = self.start_gateway(environment={**root, "CARILLON_USER": "logger"})
        key, = self.store(self.now, [numbered(1)], client)
        with self.refused("admin"):
            client.delete("data", key)
        client = self.enterContext(riak.Client(gateway.protobuf))
        self.assertEqual(client.get("data", key), numbered(1))
        with gateway.http_client() as http:
            self.assertEqual(http.get(f"/buckets/data/keys/{key}/preflist").status, 200)

    def test_the_move_from_riak_runs_as_printed(self):
        """A gateway for another bucket stands for the old cluster."""
        self.node.output("bucket", "create", "old")
        old, client = self.start_gateway("--bucket", "old")
        first = self.now - 3600
        self.store(first, [perl_documents("encode", [{"ms": 5}, {"ms": 6}])[0]], client)
        self.store(first + 2, [b'[{"ms":7}]', b'[{"ms":8}]'], client)
        with open(os.path.join(support.REPOSITORY, "docs/using/RIAK.md"), encoding="utf-8") as file:
            page = file.read()
        script = "".join(re.findall(r"(?s)```sh\n(.*?)```", page))
        http = support.free_address()
        addresses = {"127.0.0.1:8098": http, "riak1.example.com:8098": old.http,
                     "--sereal &": f"--sereal --listen 127.0.0.1:0 --http {http} &"}
        for printed, used in addresses.items():
            self.assertIn(printed, script)
            script = script.replace(printed, used)
        shell = process.Process(
            ["bash", "-e", "-c", script + "kill %1; wait %1\n"], self.directory + ".sh.log",
            cwd=self.root, start_new_session=True,
            environment={"PATH": support.BINARIES + os.pathsep + os.environ["PATH"],
                         "CARILLON_ENDPOINT": self.node.grpc, "no_proxy": "127.0.0.1",
                         "first": str(first), "last": str(first + 3)})
        try:
            self.assertEqual(shell.process.wait(200), 0, shell.log())
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.process.pid, signal.SIGKILL)
        for shown in re.findall(r"(?s)```\n\n```\n(.*?)```", page):
            self.assertIn(shown, shell.log().replace("\r", ""))
        self.assertEqual(self.sql("count(*), sum(ms)"), [6, 42 + 26])


class RingTest(RiakTest):
    NODES = 3

    def test_reads_stay_on_one_node_and_writes_go_on_without_one(self):
        self.node.output("bucket", "create", "single", "--n-val", 1)
        gateway, client = self.start_gateway("--bucket", "single")
        values = [self.random.randbytes(300_000) for _ in range(12)]
        keys = self.store(self.now, values, client)

        def between_nodes():
            total = 0
            for node in self.nodes:
                with node.client() as http:
                    total += http.metric("carillon_peer_received_bytes_total")
            return total

        before = between_nodes()
        self.assertEqual([client.get("data", key) for key in keys], values)
        self.assertLess(between_nodes() - before, sum(map(len, values)) / 4)  # and not 2/3
        replicas = npm_calls(CLIENTS[0], gateway, *(["replicas", "data", key] for key in keys[:3]))
        for key, names in zip(keys, replicas):
            where = self.node.output("--bucket", "single", "ring", "where", key, "--format", "json")
            self.assertEqual(names, [home["name"] for home in json.loads(where)["homes"]])

        for second in range(8):
            if second == 2:
                self.node.kill()  # the one that the gateway was given
                self.node = self.nodes[1]
            epoch = self.now + second
            keys = [chunk(epoch, number) for number in range(3)]
            for key in keys:
                self.assertIsNone(self.client.get("data", key))
                self.client.put("data", key, numbered(1, 2))
                self.assertEqual(self.client.get("data", key), numbered(1, 2))
            self.assertIsNone(self.client.get("metadata", f"{epoch}-1"))
            self.client.put("metadata", f"{epoch}-1", "|".join(keys))
        self.assertEqual(self.sql("count(*), sum(n)"), [48, 72])


if __name__ == "__main__":
    support.main()
