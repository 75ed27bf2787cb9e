"""A ring of real nodes, looked at and changed over HTTP as the dashboard does."""

import json
import os
import threading
import time

from harness import support

JSON = {"Content-Type": "application/json"}
MOVE_SECONDS = 90
CONFIG = support.SMALL_SEGMENTS + "sync_mib_per_second = 1\n"


class RingHttpTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.nodes = self.start_ring(1, CONFIG)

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

    def load(self, count):
        lines = "".join(json.dumps({"type": "WEB", "n": n, "pad": os.urandom(500).hex()}) + "\n"
                        for n in range(count))
        self.assert_done(self.nodes[0].cli("load", "--time", "now", "-", stdin=lines.encode()))

    def test_a_second_node_gets_its_share_by_the_plan_that_was_shown(self):
        self.load(10_000)
        self.add_member(self.nodes, CONFIG)
        self.wait_until(lambda: self.get("/v1/ring")["staged"] == ["join node2"], "node2 is staged")
        plan = self.post("/v1/ring/plan", {})
        self.assertGreater(plan["bytes_moved"], 5_000_000)
        self.assertGreater(plan["seconds"], plan["bytes_moved"] / 2 ** 20 * 0.9)  # 1 MiB/s
        self.post("/v1/ring/commit", {"plan": "0b5f8a52-0000-4000-8000-000000000000"}, status=409)
        self.post("/v1/ring/commit", {"plan": plan["plan"]})

        def has_time_left():
            left = self.get("/v1/ring/transfers")
            return left["bytes_left"] and left["seconds_left"]
        self.wait_until(has_time_left, "the time left is known", MOVE_SECONDS)
        self.wait_until(lambda: not any(self.get("/v1/ring")["moving"].values()),
                        "nothing moves", MOVE_SECONDS)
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
        self.add_member(self.nodes, CONFIG)
        self.nodes[1].kill()
        away = self.wait_until(
            lambda: [one for one in self.get("/v1/nodes") if "error" in one],
            "node2 is unreachable")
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


class PartialReadTest(support.NodeTest):
    def test_it_passes_over_the_chunks_of_a_dead_node(self):
        first, second = self.start_ring(2)
        self.assert_done(first.cli("bucket", "create", "one", "--n-val", 1))
        now = int(time.time())
        lines = "".join(json.dumps({"timestamp": now - at, "type": "A"}) + "\n"
                        for at in range(100))
        self.assert_done(first.cli("--bucket", "one", "load", "--dictionaries", "off", "-",
                                   stdin=lines.encode()))
        second.kill()
        self.wait_until(lambda: b"node2 is dead" in first.cli("ring", "status").stdout,
                        "node2 is dead")
        printed = first.cli("--bucket", "one", "read", "--from", "-10m", "--partial").stdout
        self.assertIn(len(printed.splitlines()), range(1, 100))
        with first.client() as client:
            answer = client.get("/v1/events?bucket=one&from=-10m&partial=1")
        self.assertEqual((answer.status, answer.body.splitlines()), (200, printed.splitlines()))


if __name__ == "__main__":
    support.main()
