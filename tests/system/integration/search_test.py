"""Searches of the whole event, and deletions, cost by their matches once an hour has column files.
The tests count the bytes that nodes read, and not time."""

import glob
import json
import os
import re
import time

from harness import support

HOUR = 3600
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
DELETIONS = max(4, int(os.environ.get("CARILLON_EFFORT", "100")) // 10)
support.TEST_SECONDS = max(support.TEST_SECONDS, 5 * DELETIONS)


class SearchTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = int(time.time()) // HOUR * HOUR - 3 * HOUR
        self.asked = 0
        self.nodes = []

    def event(self, n, second):
        return {"timestamp": self.first + second, "type": "A", "n": n, "user": f"u{n % 5000}",
                "trace": TRACE if n == 777 else f"{self.random.getrandbits(128):032x}",
                "text": f"order {self.random.randrange(10**7)} is sent" if n != 999 else "Deadlock",
                "http": {"ms": self.random.randrange(5000) / 4, "tags": [n % 700, "web"]}}

    def load(self, events):
        lines = "\n".join(json.dumps(event) for event in events)
        self.assert_done(self.nodes[0].cli("load", "-", stdin=lines.encode()))

    def query(self, select, where="true"):
        """No cached result answers it."""
        self.asked += 1
        sql = f"{select} FROM events WHERE epoch >= {self.first} AND dc <> 'x{self.asked}' AND "
        with self.nodes[0].client() as client:
            answer = client.request("POST", "/v1/query", body=json.dumps({"sql": sql + where}))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def plan(self, where):
        rows = self.query("EXPLAIN ANALYZE SELECT max(n)", where)["rows"]
        return "\n".join(row[0] for row in rows)

    def await_columns(self, hours=1):
        """The condition skips all chunks, so waiting reads none."""
        self.wait_until(lambda: f"{hours} hours come from column" in self.plan("subtype = 'none'"),
                        "each hour has its files", 180)

    def opened_bytes(self):
        """Of the chunks that the nodes have decompressed."""
        total = 0
        for node in self.nodes:
            with node.client() as client:
                total += float(client.metric("carillon_decompressed_bytes_total"))
        return total

    def delete(self, where, hour=0):
        first = self.first + hour * HOUR
        self.assert_done(self.nodes[0].cli("delete", "--from", first, "--to", first + HOUR,
                                           "--where", where, "--yes"))

    def test_a_search_and_a_deletion_read_only_the_chunks_of_their_matches(self):
        self.nodes = [self.start()]
        self.load(self.event(n, n // 200) for n in range(140_000))  # three blocks
        self.await_columns()
        scan = "length(event::text) > 0"
        all_bytes = self.query("SELECT count(*)", scan)["read"]["value_bytes"]
        reported = float(re.search(r"computed 700 chunks of (\S+) MB", self.plan(scan))[1]) * 1e6
        self.assertAlmostEqual(reported, all_bytes, delta=all_bytes / 4)

        for part, n in ((TRACE, 777), (TRACE[3:25].upper(), 777), ("eadloc", 999)):
            before = self.opened_bytes()
            answer = self.query("SELECT event", f"event::text ILIKE '%{part}%'")
            self.assertEqual([row[0]["n"] for row in answer["rows"]], [n])
            self.assertLess(self.opened_bytes() - before, all_bytes / 100)
            self.assertLess(answer["read"]["value_bytes"], all_bytes / 3)

        before = self.opened_bytes()
        self.delete(f"trace = '{TRACE}'")
        self.await_columns()
        self.assertLess(self.opened_bytes() - before, all_bytes / 2, "one block is rebuilt")
        self.assertEqual(self.query("SELECT count(n)")["rows"], [[139_999]])
        self.assertEqual(self.query("SELECT n", f"event::text LIKE '%{TRACE}%'")["rows"], [])

    def test_a_busy_bucket_gets_all_columns_once_it_is_searched(self):
        self.live_at(self.first + 600)
        self.nodes = [self.start()]
        search = "event::text ILIKE '%deadlock%'"

        def load_burst(second):
            """More than 8 MB a second, over the 15 seconds that count at least."""
            self.load({"timestamp": self.first + second, "type": "A", "n": n, "pad": "x" * 15_000,
                       "text": "Deadlock" if n == 7 else "ok"} for n in range(8400))

        # Without a field in use, such a bucket has no files at all.
        self.nodes[0].output("bucket", "set", "events", "--pinned-fields", "n")
        load_burst(500)
        self.wait_until(lambda: glob.glob(f"{self.directory}/columns/*.columns"), "a file", 180)
        self.await_columns()  # a file has its name before queries can use it
        self.assertIn("without a column: event", self.plan(search))
        self.wait_until(lambda: "without a column" not in self.plan(search), "all columns", 180)
        before = self.opened_bytes()
        self.assertEqual(self.query("SELECT count(*)", search)["rows"], [[1]])
        self.assertEqual(self.opened_bytes(), before)

    def some_condition(self, event):
        """SQL that matches `event` and perhaps others, and the same in Python."""
        def text_of(one):
            return json.dumps(one, separators=(",", ":")).lower()

        at = self.random.choice([text_of(event).index(event["trace"]) + 20,
                                 text_of(event).index(event["user"]) - 4])
        piece, tag = text_of(event)[at:at + self.random.randrange(9, 20)], event["http"]["tags"][0]
        n = event["n"]
        return self.random.choice([
            (f"event::text ILIKE '%{piece}%'", lambda one: piece in text_of(one)),
            (f"\"user\" = '{event['user']}' -- a comment",
             lambda one: one["user"] == event["user"]),
            (f"http.ms = {event['http']['ms']} OR missing > 0",
             lambda one: one["http"]["ms"] == event["http"]["ms"]),
            (f"any_element(http.tags, http.tags::text = '{tag}') AND NOT n = 1 + {n}",
             lambda one: one["http"]["tags"][0] == tag and one["n"] != 1 + n),
            (f"epoch = {event['timestamp']} AND missing IS NULL AND n % 9 = {n % 9}",
             lambda one: one["timestamp"] == event["timestamp"] and one["n"] % 9 == n % 9)])

    def test_deletions_miss_no_event_beside_late_events(self):
        """The deletions take turns among the hours, so that they meet column files."""
        hours = min(DELETIONS, 100)
        self.first -= hours * HOUR
        self.nodes = self.start_ring(3)
        events = [[self.event(n, hour * HOUR + n // 50) for n in range(2000)]
                  for hour in range(hours)]
        self.load(one for some in events for one in some)
        for deletion in range(DELETIONS):
            round_, hour = divmod(deletion, hours)
            if hour == 0:
                self.await_columns(hours)
            old = events[hour]
            late = [self.event(5000 + round_ * 20 + n, hour * HOUR + n * 2 + 5) for n in range(20)]
            self.load(late)
            chosen = self.random.choice(late if (hour + round_) % 2 else old)
            where, matches = self.some_condition(chosen)
            self.delete(where, hour)
            events[hour] = [one for one in old + late if not matches(one)]
            kept = [one["n"] for one in events[hour]]
            self.assertLess(len(kept), len(old + late), where)
            first = self.first + hour * HOUR
            left = self.query("SELECT count(*), sum(n)", f"epoch BETWEEN {first} AND {first + 99}")
            self.assertEqual(left["rows"], [[len(kept), sum(kept)]], where)


if __name__ == "__main__":
    support.main()
