"""Holds docs/openapi.yaml against the responses of a node."""

import json
import os
import time

from harness import debian_python, support  # noqa: F401

import jsonschema
import yaml

with open(os.path.join(support.REPOSITORY, "docs", "openapi.yaml"), encoding="utf-8") as file:
    API = yaml.load(file, yaml.CSafeLoader)
OPERATIONS = {operation["operationId"]: (method.upper(), path, operation)
              for path, item in API["paths"].items() for method, operation in item.items()}


def resolved(node):
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return API["components"][kind][name]


def validate(value, schema):
    jsonschema.Draft202012Validator({**schema, "components": API["components"]}).validate(value)


class OpenApiTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.client = self.enterContext(self.start().client())

    def call(self, name, body=None, part="x", **query):
        """Checks both bodies against their schemas, and returns the answer."""
        method, path, operation = OPERATIONS[name]
        if "{" in path:
            path = path[:path.index("{")] + part + path[path.rindex("}") + 1:]
        if isinstance(body, dict):
            validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
            body = json.dumps(body)
        answer = self.client.request(method, path, body, {"Content-Type": "application/json"},
                                     **query)
        responses = operation["responses"]
        self.assertTrue(str(answer.status) in responses or answer.status >= 400, (name, answer))
        described = resolved(responses.get(str(answer.status), responses["default"]))
        if "content" in described:
            media = answer.headers.get_content_type()
            self.assertIn(media, described["content"], name)
            if media in ("application/json", "application/problem+json"):
                validate(answer.json(), described["content"][media]["schema"])
        return answer

    def done(self, name, *arguments, **options):
        answer = self.call(name, *arguments, **options)
        self.assertLess(answer.status, 300, (name, answer))
        return answer

    def test_routes_know_the_parameters_that_are_described(self):
        for name, (_, _, operation) in OPERATIONS.items():
            for parameter in map(resolved, operation.get("parameters", [])):
                if parameter["in"] == "query" and parameter["name"] not in ("follow", "complete"):
                    answer = self.call(name, **{parameter["name"]: "1"})
                    self.assertNotIn(b"unknown parameter", answer.body, (name, parameter["name"]))

    def test_every_route_of_the_api_refuses_an_unknown_parameter(self):
        for name, operation in OPERATIONS.items():
            if any(str(part).startswith("/v1/") for part in operation[:2]):
                answer = self.call(name, dry_run="1")
                self.assertIn(b"unknown parameter", answer.body, name)

    def test_responses_have_the_described_form(self):
        now = int(time.time())
        self.done("postEvents", {"type": "WEB", "timestamp": now - 20})
        self.assertEqual(self.call("postEvents", b"oops").json()["errors"][0]["line"], 1)
        self.done("putSecond", b'{"type":"WEB"}', f"web7/{now - 30}", dc="named")
        again = self.done("putSecond", b"{}", f"web7/{now - 30}", dc="named")
        self.assertTrue(again.json()["late"])
        self.done("deleteWriter", dc="named")
        self.done("query", {"sql": "SELECT count(*) FROM events WHERE time > '-1h'"})
        self.done("putBucket", {"ttl": "1d"})
        self.done("createGroup", {"bucket": "events", "since": "-1m"})
        view = "SELECT date_trunc('hour', time) AS t, count(*) FROM events GROUP BY t"
        self.done("createView", {"sql": view}, part="v")
        self.done("createAlert", {"anomalies": {"bucket": "events"}})
        self.done("testAlert", {"sql": "SELECT type, count(*) FROM events WHERE time > '-1h' "
                                       "GROUP BY 1"})
        self.done("findAnomalies", {"bucket": "events", "from": now // 60 * 60 - 600,
                                    "to": now // 60 * 60, "step": 60})
        self.assertEqual(self.done("findLevels", {"events": [{"level": 50}, {"status": 503}, {}]})
                         .json(), {"levels": ["error", "error", None]})
        self.assertIn("level", self.done("findLevels", {"events": []}).json())
        line = {"msg": "a", "_trace_id": "b", "trace_id": "c", "status": 503, "responseTime": 1.5}
        self.assertEqual(
            self.done("findLevels", {"events": [line], "columns": True}).json()["columns"],
            [{"_level": "error", "_message": "a", "_trace_id": "b", "_duration_ms": 1.5,
              "_http_status": 503}])
        self.assertEqual(self.call("findLevels", {"events": [{}] * 1001}).status, 400)
        self.done("saveItem", {"kind": "query", "title": "t", "buckets": ["events"],
                               "content": "{}"})
        self.done("createHook", {"bucket": "x", "url": f"http://{support.free_address()}/"})
        job = self.done("startDeletion", {"from": "-2h", "to": "-1h"}, part="events").json()["job"]
        take = {"member": "m", "max_batches": 1, "wait_ms": 500}
        self.wait_until(lambda: self.call("takeBatches", take).json().get("batches"), "a batch")
        self.done("getJob", part=job["name"])
        self.done("getView", part="v", status=1)
        self.done("getGroup", status=1)
        self.done("getHook", status=1)
        self.done("muteAlert", {"seconds": 60})
        self.done("getAlert", status=1)
        self.done("listSeconds", chunks=1)
        for name, (method, path, _) in OPERATIONS.items():
            if method == "GET" and "{" not in path:
                self.done(name)
        self.done("resetGroup", {"to": "-1m"})
        self.done("replayHook", {"from": "-1m"})
        for name, (method, _, _) in OPERATIONS.items():
            if method == "DELETE":
                self.call(name)

    def test_a_writer_can_seal_and_can_tell_refused_commits_apart(self):
        now = int(time.time())
        key, second = f"{now}:1:c:WEB::chunk7", f"{now}-1"

        def reason_of_commit(value):
            commit = {"chunks": [support.describe(key, value)]}
            return self.call("commitSecond", commit, second).json().get("reason")

        self.assertEqual(reason_of_commit(b"value"), "CHUNK_NOT_STORED")
        self.done("putChunk", b"value", key)
        self.assertEqual(reason_of_commit(b"other"), "CHUNK_DIFFERS")
        self.assertIsNone(reason_of_commit(b"value"))
        self.assertEqual(self.done("getChunk", part=key).body, b"value")
        self.done("commitSecond", {"seal": {"writer": 2 ** 53 - 1, "epoch": now}}, second)
        self.assertEqual(self.done("listSeconds").json()["watermarks"], {"1": now})
        self.done("commitSecond", {"removed": [key]}, second)
        self.assertEqual(reason_of_commit(b"value"), "CHUNK_REMOVED")
        self.assertEqual(self.call("putChunk", b"value", key).json()["reason"], "CHUNK_REMOVED")


if __name__ == "__main__":
    support.main()
