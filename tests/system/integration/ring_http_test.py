"""A ring of real nodes, looked at and changed over HTTP as the dashboard does."""

import json
import os
import threading
import time
import unittest

from harness import support

JSON = {"Content-Type": "application/json"}
MOVE_SECONDS = 90
HEARD_SECONDS = 20


class RingHttpTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.nodes = [self.start_member(1)]

    def start_member(self, number, more=()):
        arguments = ["--name", f"node{number}", *more]
        if number > 1:
            arguments += ["--join", self.nodes[0].grpc]
        node = support.Node(os.path.join(self.root, f"node{number}"),
                            support.SMALL_SEGMENTS + "sync_mib_per_second = 1\n",
                            arguments=arguments)
        self.addCleanup(node.kill)
        return node

    def get(self, path, node=0, **query):
        with self.nodes[node].client() as client:
            answer = client.get(path, **query)
        self.assertEqual(answer.status, 200, (path, answer))
        return answer.json()

    def post(self, path, body, headers=None, status=200):
        with self.nodes[0].client() as client:
            answer = client.request("POST", path, json.dumps(body), headers or JSON)
        self.assertEqual(answer.status, status, (path, answer))
        return answer.json()

    def await_that(self, look, seconds):
        deadline = time.monotonic() + seconds
        while not (found := look()):
            self.assertLess(time.monotonic(), deadline, "it took too long")
            time.sleep(0.25)
        return found

    def load(self, count):
        lines = "".join(json.dumps({"type": "WEB", "n": n, "pad": os.urandom(500).hex()}) + "\n"
                        for n in range(count))
        self.assert_done(self.nodes[0].cli("load", "--time", "now", "-", stdin=lines.encode()))

    def test_a_second_node_gets_its_share_by_the_plan_that_was_shown(self):
        self.load(10_000)
        self.nodes.append(self.start_member(2))
        self.await_that(lambda: self.get("/v1/ring")["staged"] == ["join node2"], HEARD_SECONDS)
        plan = self.post("/v1/ring/plan", {})
        self.assertGreater(plan["bytes_moved"], 5_000_000)
        self.assertGreater(plan["seconds"], plan["bytes_moved"] / 2 ** 20 * 0.9)  # 1 MiB/s
        self.post("/v1/ring/commit", {"plan": "0b5f8a52-0000-4000-8000-000000000000"}, status=409)
        self.post("/v1/ring/commit", {"plan": plan["plan"]})

        def has_time_left():
            left = self.get("/v1/ring/transfers")
            return left["bytes_left"] and left["seconds_left"]
        self.await_that(has_time_left, MOVE_SECONDS)
        self.await_that(lambda: not any(self.get("/v1/ring")["moving"].values()), MOVE_SECONDS)
        same = self.nodes[0].cli("--format", "json", "ring", "history")
        self.assertEqual(json.loads(same.stdout), self.get("/v1/ring/history"))

        sizes = self.get("/v1/sizes")["events"]
        self.assertEqual(sizes["events"], 10_000)
        self.assertGreater(sizes["value_bytes"], 5_000_000)
        nodes = self.get("/v1/nodes", node=1)
        self.assertEqual({one["name"]: one["http_address"] for one in nodes},
                         {f"node{n}": node.http for n, node in enumerate(self.nodes, 1)})
        self.assertTrue(all(one["disk_bytes"] > one["disk_free_bytes"] > 0 for one in nodes))

    def test_a_member_that_is_away_has_only_its_name(self):
        self.nodes.append(self.start_member(2))
        self.nodes[1].kill()
        away = self.await_that(
            lambda: [one for one in self.get("/v1/nodes") if "error" in one], HEARD_SECONDS)
        self.assertEqual([sorted(one) for one in away], [["error", "name"]])
        self.assertEqual(away[0]["name"], "node2")

    def test_pages_of_others_change_nothing(self):
        foreign = {**JSON, "Origin": "http://evil.example"}
        own = {**JSON, "Origin": f"http://{self.nodes[0].http}"}
        self.post("/v1/ring/pause", {}, foreign, 403)
        self.post("/v1/ring/pause", {}, {"Content-Type": "text/plain"}, 415)
        self.post("/v1/ring/pause", {}, {**JSON, "Host": "evil.example"}, 403)
        self.post("/v1/ring/pause", {}, own)
        self.assertTrue(self.get("/v1/ring")["paused"])
        for headers, status in (({}, 201), (foreign, 403), (own, 200)):
            with self.nodes[0].client() as client:
                answer = client.request("PUT", "/v1/buckets/mine", "{}", headers)
            self.assertEqual(answer.status, status, answer)

    def test_a_stream_of_new_events_stays_open(self):
        connection = self.nodes[0].connect()
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/events?follow=1&with=key&where=n+%3E+1&limit=2")
        answer = connection.getresponse()
        loading = threading.Thread(target=self.load, args=(4,))
        loading.start()
        lines = [json.loads(line) for line in answer.read().splitlines()]
        loading.join()
        self.assertEqual([line["event"]["n"] for line in lines], [2, 3])
        self.assertTrue(all(line["key"].startswith(f"{line['epoch']}:") for line in lines))


if __name__ == "__main__":
    unittest.main()
