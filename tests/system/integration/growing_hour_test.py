"""The column files of an hour that still grows give the answers that its events give."""

import concurrent.futures
import json
import time

from harness import support

HOUR = 3600
FORMS = ["SELECT _level, count(*), sum(n) FROM events WHERE {} GROUP BY 1 ORDER BY 1",
         "SELECT n FROM events WHERE {} AND event::text ILIKE '%77%' ORDER BY time DESC, n LIMIT 9",
         "SELECT type, max(_duration_ms) FROM events WHERE {} AND type < 's3' GROUP BY 1 "
         "ORDER BY 1"]


class GrowingHourTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = (int(time.time()) // HOUR - 2) * HOUR
        self.count = 0

    def post(self, node, path, body):
        with node.client() as client:
            answer = client.request("POST", path, json.dumps(body))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def add(self, nodes, count):
        events = [{"timestamp": self.first + self.random.randrange(200_000) / 1000, "n": n,
                   "type": f"s{n % 5}", "order": self.random.randrange(10**12), "ms": n % 97,
                   "message": self.random.choice(["INFO paid", "WARN slow", "ERROR refused"])}
                  for n in range(self.count, self.count + count)]
        self.count += count
        for node in nodes:
            self.post(node, "/v1/events", events)

    def rows(self, node, sql):
        return self.post(node, "/v1/query", {"sql": sql})["rows"]

    def plan(self, node, select):
        return str(self.rows(node, f"EXPLAIN ANALYZE SELECT {select} FROM events WHERE epoch >= "
                                   f"{self.first} AND epoch < {self.first + HOUR}"))

    def await_columns(self, node):
        self.wait_until(lambda: "1 hours come from column files" in self.plan(node, "max(n)"),
                        "the hour has its columns", 200)

    def test_the_first_chart_by_level_and_a_pinned_log_column_need_no_events(self):
        node = self.start()
        node.output("bucket", "set", "events", "--pinned-fields", "_message")
        self.add([node], 300)
        self.await_columns(node)
        self.assertNotIn("without a column", self.plan(
            node, "max(_level), max(_duration_ms), max(_http_status), max(_message)"))
        self.assertIn("without a column", self.plan(node, "max(_trace_id)"))
        self.wait_until(lambda: "without a column" not in self.plan(
            node, f"max(_trace_id || '{self.random.random()}')"), "a lacking column is built", 200)

    def test_answers_equal_those_of_events_beside_late_events_deletions_and_definitions(self):
        ring = self.start_ring(3)
        both = [ring[0], self.start(config=support.SMALL_SEGMENTS + "columns_percent = 0\n")]

        def compare():
            for form in FORMS * 2:
                first = self.first + self.random.randrange(100_000) / 1000
                sql = form.format(f"time >= to_timestamp({first})")
                self.assertEqual(self.rows(both[0], sql), self.rows(both[1], sql), sql)

        def lists_only_what_is_new():
            self.add(both, 1)
            return "seconds are unchanged" in self.plan(ring[0], "max(n)")

        self.add(both, 1500)
        self.await_columns(ring[0])
        self.wait_until(lists_only_what_is_new, "a query uses an earlier list")
        for step in range(4):
            self.add([ring[step % 3], both[1]], 2)
            compare()
            for node in both:
                node.output("bucket", "set", "events", "--log-column",
                            f"_level=CASE WHEN n % 5 = {step} THEN 'debug' ELSE _level END")
            compare()
        kept = f"SELECT count(n) FROM events WHERE epoch >= {self.first} AND n % 4 > 0"
        wanted = self.rows(both[1], kept)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            deletions = [pool.submit(node.output, "delete", "--from", self.first + 95, "--to",
                                     self.first + 135, "--where", "n % 4 = 0", "--yes")
                         for node in both]
            while not deletions[0].done():
                self.assertEqual(self.rows(ring[0], kept), wanted)
            for deletion in deletions:
                deletion.result()
        compare()
        ring[2].kill()
        self.add(both, 2)
        compare()


if __name__ == "__main__":
    support.main()
