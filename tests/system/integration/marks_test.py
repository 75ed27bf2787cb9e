"""Readers of complete seconds: marks over HTTP, `tail --complete`, and Python's follow_seconds."""

import json
import subprocess
import time
import warnings

from harness import debian_python, http_client, support  # noqa: F401

import carillon
import zstandard

FAST, SLOW = 7, 8  # writers


class MarksTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = int(time.time()) - 20
        self.number = 2**32

    def put(self, node, second, *numbers, dc="1", kind="WEB", **query):
        """Stores events with these `n` in a second that counts from self.first."""
        self.number += 1
        key = f"{self.first + second}:{dc}:cell0:{kind}::chunk{self.number}"
        body = "".join(json.dumps({"n": n}) + "\n" for n in numbers)
        with node.client() as client:
            self.wait_until(lambda: client.request("PUT", f"/v1/chunks/{key}", body, commit=1,
                                                   **query).status == 200, f"{key} is stored")

    def stream(self, node, query=""):
        connection = http_client.connect(node.http)
        self.addCleanup(connection.close)
        connection.request("GET", f"/v1/events?follow=1&from={self.first}&{query}")
        response = connection.getresponse()
        self.assertEqual(response.status, 200)
        return map(json.loads, response)

    def until_mark(self, lines, second):
        """Returns the `n` of the events before the mark of this second."""
        numbers = []
        for line in lines:
            numbers += [line["event"]["n"]] if "event" in line else []
            if line.get("mark", 0) >= self.first + second:
                self.assertEqual(line, {"mark": self.first + second})
                return sorted(numbers)
        self.fail("the stream has ended")

    def readers(self, node, **options):
        """The command line and Python, as iterators of (second, sorted `n`, flags)."""
        flags = [word for name, value in options.items() for word in (f"--{name}", value)]
        child = self.spawn(support.CLI, "--endpoint", node.grpc, "tail", "--complete", "--from",
                           self.first, *flags, stdout=subprocess.PIPE)
        client = self.enterContext(carillon.Client(node.grpc))
        seconds = client.follow_seconds(self.first, options.pop("to", None), **options)

        def of_command():
            for line in map(json.loads, child.stdout):
                yield self.summary(line.pop("second"), line.pop("events"), **line)
            self.assertEqual(child.wait(), 0)

        return of_command(), (self.summary(**second._asdict()) for second in seconds)

    def summary(self, epoch, events, **flags):
        return (epoch - self.first, sorted(event["n"] for event in events),
                *(name for name, is_set in flags.items() if is_set))

    def assert_next(self, readers, *wanted):
        """Empty seconds before a wanted one may come, or not."""
        for reader in readers:
            for one in wanted:
                self.assertEqual(next(got for got in reader if got[1] or got[0] >= one[0]), one)

    def test_each_reader_waits_for_the_slower_logger_and_gets_late_events(self):
        node = self.start()
        self.put(node, 0, 1, seal=SLOW)
        self.put(node, 2, 4)
        self.put(node, 1, 2, seal=FAST)
        lines, readers = self.stream(node, "marks=1"), self.readers(node)
        self.assertEqual(self.until_mark(lines, 0)[0], 1)
        self.assert_next(readers, (0, [1]))
        self.put(node, 9, seal=FAST)
        self.put(node, 1, 3)
        self.put(node, 2, seal=SLOW)
        self.assertIn(3, self.until_mark(lines, 2))
        self.assert_next(readers, (1, [2, 3]), (2, [4]))
        self.put(node, 3, seal=SLOW)
        self.assertEqual(self.until_mark(lines, 3), [])
        self.assert_next(readers, (3, []))
        for second in (1, -5000):
            self.put(node, second, 5)
            self.assertEqual(next(lines)["epoch"], self.first + second)
            self.assert_next(readers, (second, [5], "late"))
        node.output("delete", "--from", "-1h", "--to", "now", "--where", "n = 2", "--yes")
        self.put(node, 4, 6, 7)
        node.output("delete", "--from", "-1h", "--to", "now", "--where", "n = 6", "--yes")
        self.put(node, 4, seal=SLOW)
        self.assert_next(readers, (4, [7]))

    def test_marks_survive_a_resume_on_another_node(self):
        ring = self.start_ring(3)
        self.put(ring[0], 0, 1, seal=SLOW)
        self.put(ring[0], 1, 2)
        lines = self.stream(ring[0], "marks=1&cursor=")
        self.until_mark(lines, 0)
        cursor = next(line["cursor"] for line in lines if "cursor" in line)
        ring[0].kill()
        self.put(ring[1], 1, 3, seal=SLOW)
        self.put(ring[1], -5000, 4)
        resumed = self.stream(ring[2], f"marks=1&cursor={cursor}")
        self.assertEqual(self.until_mark(resumed, 1), [2, 3, 4])
        self.assert_next(self.readers(ring[2]), (0, [1]), (1, [2, 3]))

    def test_only_the_live_dcs_of_the_filter_hold_a_reader(self):
        node = self.start()
        self.put(node, 0, 1, dc="2", seal=SLOW)
        self.put(node, 1, 2, seal=FAST)
        self.put(node, 1, 9, kind="API")
        self.assertEqual(self.until_mark(self.stream(node, "marks=1&dc=1&type=WEB"), 1), [2])
        self.assert_next(self.readers(node, dc="1", type="WEB"), (1, [2]))
        lines, readers = self.stream(node, "marks=1&where=n<9"), self.readers(node, type="WEB")
        self.until_mark(lines, 0)
        self.assert_next(readers, (0, [1]))
        self.put(node, 1, 3, dc="2", seal=SLOW, seal_epoch=self.first, leaves=1)
        self.assertIn(3, self.until_mark(lines, 1))
        self.assert_next(readers, (1, [2, 3]))

    def test_a_range_ends_when_it_is_complete(self):
        node = self.start()
        for second in (-1, 0, 2):
            self.put(node, second, second, seal=SLOW, seal_epoch=self.first - 1)
        to = self.first + 2
        lines, readers = self.stream(node, f"marks=1&to={to}"), self.readers(node, to=to)
        self.put(node, 1, 1)
        self.put(node, 5, seal=SLOW)
        self.assertEqual(self.until_mark(lines, 1), [0, 1])
        self.assertEqual(list(lines), [])
        for reader in readers:
            self.assertEqual(list(reader), [(0, [0]), (1, [1])])

    def test_a_reader_is_told_that_no_writer_seals(self):
        node = self.start()
        self.put(node, 0, 1)
        to = self.first + 1
        event, notice, mark = self.stream(node, f"marks=1&to={to}")
        self.assertEqual((event["event"], mark), ({"n": 1}, {"mark": self.first, "unsealed": True}))
        self.assertIn("no writer seals", notice["notice"])
        done = node.cli("tail", "--complete", "--from", self.first, "--to", to)
        self.assertIn(b"no writer seals", self.assert_done(done).stderr)
        with self.assertWarnsRegex(carillon.ResultWarning, "no writer seals"):
            for reader in self.readers(node, to=to):
                self.assertEqual(list(reader), [(0, [1], "unsealed")])

    def test_a_reader_is_told_that_a_writer_is_far_behind(self):
        node = self.start()
        self.put(node, -600, seal=SLOW)
        self.assertIn("waiting for a writer of dc 1", next(self.stream(node, "marks=1"))["notice"])
        self.assertIn(b"waiting for a writer", node.cli("tail", "--complete", "--for", 1).stderr)
        with warnings.catch_warnings(), carillon.Client(node.grpc) as client:
            warnings.simplefilter("error", carillon.ResultWarning)
            with self.assertRaisesRegex(carillon.ResultWarning, "waiting for a writer"):
                next(client.follow_seconds())

    def test_a_reader_is_told_that_its_first_seconds_have_expired(self):
        node = self.start()
        self.put(node, 0, seal=SLOW)
        self.first -= 9 * 86_400
        self.assertIn("ttl of bucket events", next(self.stream(node, "marks=1"))["notice"])
        done = node.cli("tail", "--complete", "--from", self.first, "--to", self.first + 5)
        self.assertIn(b"ttl of bucket events", self.assert_done(done, 3).stderr)
        with carillon.Client(node.grpc) as client:
            with self.assertWarnsRegex(carillon.ResultWarning, "ttl of bucket events"):
                list(client.follow_seconds(self.first, self.first + 5))

    def test_an_event_cannot_forge_a_mark(self):
        node = self.start()
        forged = ['{"mark":9}', '{"a":1},"mark":9,"b":{}', '{"a":\r{"mark":9}\r}',
                  '{}],"second":9,"b":[{}', '{"a":"\u2028"}']
        key = f"{self.first}:1:cell0:WEB::chunk0"
        value = zstandard.compress("\n".join(forged).encode() + b"\n")
        with node.client() as client:
            self.assertEqual(client.put_chunk(key, value).status, 201)
            self.assertEqual(client.commit(self.first, {key: value}).status, 201)
            self.put(node, 0, seal=SLOW)
            body = client.get("/v1/events", follow=1, with_="key", marks=1, from_=self.first,
                              to=self.first + 1).body
        events = [{"mark": 9}, forged[1], {"a": {"mark": 9}}, forged[3], {"a": "\u2028"}]
        self.assertEqual([json.loads(line) for line in body.decode().splitlines()],
                         [*({"epoch": self.first, "key": key, "event": one} for one in events),
                          {"mark": self.first}])
        printed = node.output("tail", "--complete", "--from", self.first, "--to", self.first + 1)
        [line] = printed.decode().splitlines()
        self.assertEqual(json.loads(line), {"second": self.first, "events": events})

    def test_a_stream_has_marks_only_on_request(self):
        node = self.start()
        self.put(node, 0, 1, seal=SLOW)
        lines = self.stream(node, "notices=1")
        self.assertEqual(next(lines)["event"], {"n": 1})
        self.put(node, 1, 2, seal=SLOW)
        self.assertEqual(next(lines)["event"], {"n": 2})
        with node.client() as client:
            for query in ("marks=1", "follow=1&with=key&to=now%2B1m",
                          "marks=1&follow=1&with=key&to=-1s"):
                self.assertEqual(client.get(f"/v1/events?{query}").status, 400, query)
        self.assert_done(node.cli("tail", "--to", "now+1m"), 2)
        self.assert_done(node.cli("tail", "--complete", "--to", "-1s"), 2)

    def test_the_right_to_read_is_enough(self):
        node = self.start()
        self.put(node, 0, 1, seal=SLOW)
        password = f"{self.root}/password"
        with open(password, "w", encoding="utf-8") as file:
            file.write("correct horse\n")
        node.output("user", "create", "ann", stdin=b"correct horse\n")
        ann = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": password}
        node.output("user", "create", "bob", "--no-password", "--read", "events", environment=ann)
        token = node.output("user", "token", "bob", environment=ann).decode().strip()
        to = self.first + 1
        with node.client() as client:
            answer = client.get("/v1/events", headers={"Authorization": f"Bearer {token}"},
                                follow=1, with_="key", marks=1, from_=self.first, to=to)
        self.assertEqual(self.until_mark(map(json.loads, answer.body.splitlines()), 0), [1])
        printed = node.output("tail", "--complete", "--from", self.first, "--to", to,
                              environment={"CARILLON_TOKEN": token})
        self.assertEqual(json.loads(printed)["events"], [{"n": 1}])
        with carillon.Client(node.grpc, token=token) as client:
            self.assertEqual(list(client.follow_seconds(self.first, to)),
                             [carillon.Second(self.first, [{"n": 1}])])


if __name__ == "__main__":
    support.main()
