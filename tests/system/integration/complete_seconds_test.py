"""GET /v1/events?complete=1, and what else stops at complete seconds: SQL, hooks, and exports."""

import json
import pathlib
import time

from harness import debian_python, http_client, moved_clock, support  # noqa: F401
from harness.hook_program import Program

import zstandard

ZSTD = {"Accept-Encoding": "zstd"}


class CompleteSecondsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.time = moved_clock.MovedClock.for_test(self)
        self.node = self.start()
        self.client = self.enterContext(self.node.client())
        self.first = int(time.time()) - 30

    def put(self, writer, second, *numbers, body=None, **query):
        body = body or "".join(json.dumps({"n": n}) + "\n" for n in numbers)
        answer = self.client.request("PUT", f"/v1/writers/{writer}/{self.first + second}", body,
                                     **query)
        self.assertEqual(answer.status, 200, answer)

    def stream(self, query=""):
        """Yields the second from self.first, the numbers, and the flags. Sets self.cursor."""
        connection = http_client.connect(self.node.http)
        self.addCleanup(connection.close)
        connection.request("GET", f"/v1/events?complete=1&from={self.first}&{query}")
        lines = connection.getresponse()
        self.assertEqual(lines.status, 200)

        def parts():
            for head in map(json.loads, lines):
                events = [json.loads(lines.readline()) for _ in range(head.pop("count"))]
                self.cursor = head.pop("cursor")
                yield head.pop("second") - self.first, sorted(one["n"] for one in events), head
        return parts()

    def test_each_second_has_a_head_and_the_stream_ends_at_to(self):
        self.put("a", 0, 1)
        self.put("b", 0, 2)
        self.put("a", 2, 3, 4)
        parts = self.stream(f"to={self.first + 4}&where=n<>3")
        self.assertEqual(next(parts), (0, [1, 2], {}))
        self.put("a", 9, 5)
        self.put("b", 9)
        self.assertEqual(list(parts), [(1, [], {}), (2, [4], {}), (3, [], {})])
        self.assertEqual(list(self.stream(f"to={self.first + 4}&cursor={self.cursor}")), [])

    def test_a_long_run_of_empty_seconds_has_one_head(self):
        self.put("a", 0, 1)
        self.first -= 5000
        self.assertEqual(list(self.stream(f"to={self.first + 5001}")),
                         [(0, [], {}), (4999, [], {}), (5000, [1], {})])

    def test_a_resumed_stream_replaces_only_the_seconds_that_have_changed(self):
        self.put("a", 0, 1)
        self.put("a", 1, 2)
        parts = self.stream()
        self.assertEqual([next(parts), next(parts)], [(0, [1], {}), (1, [2], {})])
        self.put("a", 2, 3)
        self.assertEqual(next(parts), (2, [3], {}))
        cursor = self.cursor
        self.put("a", 0, 4)
        self.assertEqual(next(parts), (0, [4], {"late": True}))
        self.put("a", -5, 5)  # before `from`
        self.put("a", 3, 6)
        parts = self.stream(f"cursor={cursor}")
        self.assertCountEqual([next(parts), next(parts)],
                              [(0, [1, 4], {"replaces": True}), (3, [6], {})])
        self.put("a", 0, 7)
        self.assertEqual(next(parts), (0, [7], {"late": True}))
        self.node.output("delete", "--from", "-1h", "--to", "now", "--where", "n = 2", "--yes")
        self.assertEqual(next(parts), (1, [], {"replaces": True}))

    def test_a_cursor_after_replacements_gets_none_of_them_again(self):
        self.put("a", 19)
        parts = self.stream()
        self.assertEqual([next(parts)[0] for _ in range(20)], list(range(20)))
        for second in range(20):
            self.put("a", second, second)
        parts = self.stream(f"cursor={self.cursor}")
        self.assertEqual([next(parts) for _ in range(20)],
                         [(second, [second], {"replaces": True}) for second in range(20)])
        self.put("a", 20)
        self.assertEqual(next(self.stream(f"cursor={self.cursor}")), (20, [], {}))

    def test_old_seconds_get_late_events_and_a_gap_before_them_is_reported(self):
        self.first -= 7200
        self.put("a", 0, 1)
        self.put("a", 7200)
        parts = self.stream()
        self.assertEqual([next(parts), next(parts)], [(0, [1], {}), (7200, [], {})])
        self.put("a", 0, 2)
        self.assertEqual(next(parts), (0, [2], {"late": True}))
        self.node.output("delete", "--from", "-3h", "--to", "now", "--where", "n = 1", "--yes")
        self.assertEqual(next(parts), (0, [2], {"replaces": True}))
        self.node.kill()
        self.node = self.start()
        _, numbers, flags = next(self.stream(f"cursor={self.cursor}"))
        self.assertIn("because a node has restarted", flags.pop("notice"))
        self.assertEqual((numbers, flags), ([], {"late": True, "partial": True}))

    def test_a_reader_may_wait_less(self):
        self.put("fast", 0, 1)
        self.put("slow", -1)
        self.put("slow", 0)
        self.put("fast", 1, 2)
        self.put("fast", 30)
        wanted = [(0, [1], {}), (1, [2], {"partial": True, "without": ["slow"]})]
        self.assertEqual(list(self.stream(f"wait=1s&to={self.first + 2}")), wanted)
        done = self.node.cli("tail", "--complete", "--wait", "1s", "--from", self.first + 1,
                             "--to", self.first + 2)
        self.assertEqual(json.loads(self.assert_done(done, 3).stdout)["without"], ["slow"])

    def test_seconds_of_many_chunks_wait_for_their_writers_and_no_longer(self):
        self.first = int(time.time())
        body = "".join(json.dumps({"n": n, "type": f"t{n:03}"}) + "\n" for n in range(150))
        self.put("slow", -1)
        for second in range(2):
            self.put("fast", second, body=body)
        seconds = self.stream(f"wait=5s&to={self.first + 2}")
        self.put("slow", 0)
        self.assertEqual(list(seconds), [
            (0, list(range(150)), {}),
            (1, list(range(150)), {"partial": True, "without": ["slow"]})])

    def test_a_fresh_second_too_large_to_hold_has_its_true_count(self):
        lines = "".join(json.dumps({"n": n, "x": "x" * 1000}) + "\n" for n in range(5000))
        self.first = int(time.time())
        for writer in ("a", "b"):
            self.put(writer, 0, body=lines)
        self.assertEqual(list(self.stream(f"to={self.first + 1}")),
                         [(0, sorted([*range(5000)] * 2), {})])

    def test_stored_frames_pass_unopened_also_in_a_second_too_large_to_hold(self):
        lines = "".join(json.dumps({"n": n, "x": self.random.randbytes(500).hex()}) + "\n"
                        for n in range(6000))
        for part in range(4):
            self.put(f"w{part}", 0, body=lines)
        [stored] = self.client.get("/v1/seconds", from_=self.first).json()["seconds"]
        self.assertGreater(stored["value_bytes"], 8 << 20)
        body = self.client.get("/v1/events", headers=ZSTD, complete=1, compress=1,
                               from_=self.first, to=self.first + 1).body
        self.assertLess(len(body) - stored["value_bytes"], 300)
        head, *events = zstandard.ZstdDecompressor().stream_reader(
            body, read_across_frames=True).read().splitlines()
        self.assertEqual((json.loads(head)["count"], len(events)), (24_000, 24_000))
        [(_, numbers, _)] = self.stream(f"to={self.first + 1}&where=n<2")
        self.assertEqual(numbers, [0] * 4 + [1] * 4)

    def test_no_chunk_can_forge_a_head(self):
        head = json.dumps({"second": 9, "count": 0})
        key = f"{self.first}:1:cell0:WEB::chunk0"
        value = zstandard.compress(f'{head}\n\nno JSON\n{{"a":\r1}}\n{{"a":"\u2028"}}'.encode())
        self.assertEqual(self.client.put_chunk(key, value).status, 201)
        self.assertEqual(self.client.commit(self.first, {key: value}).status, 201)
        self.put("a", 0)
        for compress in (0, 1, 1):
            body = self.client.get("/v1/events", headers=ZSTD, complete=1, compress=compress,
                                   from_=self.first, to=self.first + 1).body
            if compress:
                body = zstandard.ZstdDecompressor().stream_reader(
                    body, read_across_frames=True).read()
            first, *events = map(json.loads, body.decode().splitlines())
            self.assertEqual((first["count"], events),
                             (4, [json.loads(head), "no JSON", {"a": 1}, {"a": "\u2028"}]))

    def test_bad_requests_name_their_cause(self):
        self.put("a", 0, 1)
        next(self.stream())
        for query, cause in (("complete=1&limit=1", "limit"), ("complete=1&wait=3m", "wait is"),
                             ("complete=1&cursor=1.1.1.", "without complete=1"),
                             (f"follow=1&cursor={self.cursor}", "with complete=1"),
                             ("complete=1&cursor=x", "invalid cursor"), ("wait=5s", "wait needs"),
                             ("complete=1&to=-1m", "from"), ("complete=1&cell=a/b", "cell")):
            answer = self.client.get(f"/v1/events?{query}")
            self.assertEqual(answer.status, 400, query)
            self.assertIn(cause.encode(), answer.body)
        self.assertEqual(self.client.get("/v1/events?complete=1&bucket=none").status, 404)

    def test_a_list_names_the_primary_of_each_chunk(self):
        self.put("a", 0, 1)
        [second] = self.client.get("/v1/seconds", from_=self.first, chunks=1).json()["seconds"]
        manifest = self.client.get(f"/v1/seconds/{self.first}-1").json()
        self.assertEqual((second["primaries"], manifest["primaries"]), (["node1"], ["node1"]))

    def test_a_query_stops_at_the_newest_complete_second(self):
        def count(table="events", call="complete_to('events')"):
            done = self.node.cli("sql", "--format", "csv", f"SELECT count(*) FROM {table} WHERE "
                                 f"time > '-1h' AND time <= {call}")
            return int(self.assert_done(done).stdout.split()[1]), done.stderr

        self.put("slow", 0, 1, type="web")
        self.put("fast", 1, 2, 3, type="web")
        self.assertEqual(count(), (1, b""))
        self.put("slow", 1, 4, type="web")
        self.put("fast", 2, 5, type="web")
        self.assertEqual(count("web", "COMPLETE_TO( 'web' )"), (4, b""))
        for _ in range(2):
            self.time.shift_wall_clock(65)
            self.put("fast", int(self.time.now()) - 1 - self.first)
        whole = "SELECT count(*) FROM events WHERE time > '-1h' AND time <= complete_to('events')"
        refused = self.assert_done(self.node.cli("sql", whole), 3)
        self.assertEqual(refused.stdout, b"")
        self.assertIn(b"lack the writer slow", refused.stderr)
        rest = self.assert_done(self.node.cli("sql", "--format", "csv", "--partial", whole), 3)
        self.assertEqual(rest.stdout.split()[1], b"5")
        self.assert_done(self.node.cli("sql", f"{whole} AND epoch <= {self.first + 1}"))
        self.assert_done(self.node.cli("seconds", "--dismiss", "slow"))
        self.assertEqual(count(), (5, b""))
        for call, cause in (("complete_to()", b"complete_to('events')"),
                            ("complete_to('nothing')", b"nothing")):
            self.assertIn(cause, self.node.cli("sql", f"SELECT {call}").stderr)

    def test_a_hook_seals_its_results_until_it_is_removed(self):
        def states():
            listed = self.client.get("/v1/writers", bucket="sums").json()
            return {one["writer"]: one["state"] for one in listed["writers"]}

        program = Program(lambda _, events: (200, b'{"n":%d}' % sum(one["n"] for one in events)))
        self.addCleanup(program.stop)
        self.node.output("bucket", "create", "sums")
        self.put("slow", 0, 1)
        self.put("fast", 0, 2)
        self.put("fast", 1, 10)
        self.node.output("hook", "create", "sum", program.url, "--events", "--since", self.first,
                         "--store", "sums:sum")
        self.wait_until(lambda: states() == {"hook.sum": "live"}, states)
        parts = self.stream("bucket=sums")
        self.assertEqual(next(parts), (0, [3], {}))
        self.put("slow", 1, 20)
        self.assertEqual(next(parts), (1, [30], {}))
        self.put("slow", 2)
        self.put("fast", 2)
        self.assertEqual(next(parts), (2, [], {}))
        self.node.output("hook", "remove", "sum")
        self.wait_until(lambda: not states(), states)

    def test_a_hook_that_stores_into_its_own_bucket_does_not_wait_for_itself(self):
        program = Program(lambda _, events: (200, b'{"n":0}'))
        self.addCleanup(program.stop)
        self.node.output("hook", "create", "own", program.url, "--events", "--since", self.first,
                         "--store", "events:own")
        for second in range(3):
            self.put("a", second, second + 1)
            self.wait_until(lambda second=second: second + 1 in program.numbers(), "it is called")
        writers = self.client.get("/v1/writers").json()["writers"]
        self.assertEqual([one["writer"] for one in writers], ["a"])

    def test_the_manifest_file_of_an_export_names_a_missing_writer(self):
        self.first = self.first // 60 * 60
        self.put("slow", 0, 1)
        self.put("fast", 1, 2)
        for _ in range(2):
            self.time.shift_wall_clock(65)
            self.put("fast", int(self.time.now()) - 1 - self.first)
        self.node.output("export", f"{self.root}/out", "--from", self.first, "--to",
                         self.first + 60, "--every", "1m")
        [manifest] = pathlib.Path(self.root, "out").glob("[0-9]*/**/*manifest*")
        self.assertEqual(json.loads(manifest.read_bytes())["without"], ["slow"])


if __name__ == "__main__":
    support.main()
