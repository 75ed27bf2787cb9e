"""How many tails a node serves, and where a tail may begin."""

import http.client
import json
import time

from harness import support


class HttpTailsTest(support.NodeTest):
    def open_tail(self, node, query=""):
        connection = http.client.HTTPConnection(node.http, timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", f"/v1/events?follow=1&{query}")
        return connection.getresponse()

    def put(self, node, epoch, n):
        with node.client() as client:
            answer = client.request("PUT", f"/v1/chunks/{epoch}:1:c:WEB::chunk{n}",
                                    json.dumps({"n": n}), commit=1)
        self.assertEqual(answer.status, 200, answer)

    def assert_serves(self, count, **settings):
        node = self.start(config=support.SMALL_SEGMENTS
                          + "".join(f"{key} = {value}\n" for key, value in settings.items()))
        tails = [self.open_tail(node) for _ in range(count)]
        self.assertEqual({tail.status for tail in tails}, {200})
        refusal = self.open_tail(node)
        self.assertEqual(refusal.status, 429)
        self.assertIn(f"the limit is {count};", json.load(refusal)["detail"])
        for n in range(3):
            self.put(node, int(time.time()), n)
        for tail in tails:
            self.assertEqual([json.loads(tail.readline())["n"] for _ in range(3)], [0, 1, 2])

    def test_the_limit_follows_the_memory(self):
        self.assert_serves(200, memory_mib=6400)

    def test_a_small_node_serves_32(self):
        self.assert_serves(32, memory_mib=256)

    def test_half_of_the_connections_stay_free(self):
        self.assert_serves(40, memory_mib=6400, max_connections=80)

    def test_a_tail_may_begin_in_the_future(self):
        node, first = self.start(), int(time.time()) + 100
        tails = [self.open_tail(node, f"from={first}&with=key&{more}")
                 for more in ("", "cursor=", "marks=1")]
        self.put(node, first - 1, 0)
        self.put(node, first, 1)
        for tail in tails:
            self.assertEqual(tail.status, 200)
            lines = map(json.loads, tail)
            self.assertEqual(next(line["event"] for line in lines if "event" in line), {"n": 1})
        with node.client() as client:
            self.assertEqual(client.get("/v1/events", from_=first).status, 400)


if __name__ == "__main__":
    support.main()
