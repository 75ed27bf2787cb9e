"""An acknowledged event is stored or is a dead letter, and is left out only as a proven repeat."""

import collections
import datetime
import gzip
import json
import os
import pathlib
import socket
import struct
import time
import unittest.mock

from harness import collector, ports, support
from collector_test import WithCollector

DAY = 86400


def written(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%F %T")


def packed_text(value):
    return b"\xdb" + struct.pack(">I", len(value)) + value


class RepeatsTest(WithCollector):
    def send_all(self, post):
        click, order = {"id": "buy", "n": 1}, {"id": 7, "n": 2, "timestamp": self.now}
        for _ in range(2):
            self.assertIn("without a check for repeats", post([click] * 3, {})["warnings"][0])
            answer = post([order] * 3, {})
            self.assertNotIn("warnings", post([{**click, "n": 3}] * 2, {"Idempotency-Key": "k"}))
        post([{"n": 4}], {})
        self.wait_until(lambda: self.counts() == {1: 6, 2: 3, 3: 2, 4: 1}, self.counts)
        return answer

    def counts(self):
        return collections.Counter(one["n"] for one in collector.read_events(self.node))

    def test_on_a_node(self):
        with self.node.client() as client:
            answer = self.send_all(lambda events, headers: client.request(
                "POST", "/v1/events", json.dumps(events), headers).json())
        self.assertEqual((answer["accepted"], answer["repeats"]), (3, 3))

    def test_on_a_collector(self):
        running = self.start_collector()
        self.send_all(lambda events, headers: running.post(events, **headers).json())


class UnfitEventsTest(WithCollector):
    def start_agent(self, format_, settings=""):
        self.log = pathlib.Path(self.root, "app.log")
        self.log.touch()
        config = pathlib.Path(self.root, "agent.toml")
        config.write_text(f'[[tail]]\npaths = ["{self.log}"]\nstream = "app"\n'
                          f'format = "{format_}"\nstart = "beginning"\n{settings}')
        return self.start_collector("--config", config)

    def append(self, line):
        with self.log.open("a") as file:
            print(line, file=file)

    def await_messages(self, wanted, seconds=600):
        def messages():
            events = collector.read_events(self.node, seconds=seconds)
            return sorted(one["message"] for one in events if "message" in one)

        self.wait_until(lambda: messages() == wanted, messages)

    def test_old_and_large_events_of_whole_batches_become_dead_letters(self):
        forward = ports.free_address()
        running = self.start_collector("--forward", forward, "--stream-tenant", "acme")
        values = [[f"{second}000000000", text]
                  for second, text in ((self.now, "paid"), (self.now - 400 * DAY, "ancient"))]
        answer = running.post({"streams": [{"stream": {"job": "shop"}, "values": values}]},
                              "/loki/api/v1/push", Content_Type="application/json")
        self.assertEqual(answer.status, 204, answer)
        large = os.urandom(600_000).hex().encode()
        host, port = forward.rsplit(":", 1)
        with socket.create_connection((host, int(port)), timeout=30) as link:
            link.sendall(b"\x94" + packed_text(b"app") + b"\xce" + struct.pack(">I", self.now)
                         + b"\x81" + packed_text(b"log") + packed_text(large)
                         + b"\x81" + packed_text(b"chunk") + packed_text(b"one"))
            self.assertIn(b"ack", link.recv(100))
        running.await_metric("dead_letter_events_total", 2)
        self.await_messages(["paid"])

    def test_a_new_line_with_an_old_date_is_stored_and_an_old_line_is_not(self):
        def line(text, age):
            return json.dumps({"message": text, "timestamp": self.now - age})

        backlog = f"{line('backlog', 30 * DAY)}\n{line('a', 0)}\n"
        pathlib.Path(self.root, "app.log").write_text(backlog)
        self.start_agent("json")
        self.await_messages(["a"])
        self.append(line("overdue", 30 * DAY))
        self.await_messages(["a", "overdue"])

    def test_an_agent_that_does_not_know_the_ttl_keeps_an_old_line(self):
        self.node.output("bucket", "set", "events", "--ttl", "90d", "--yes")
        address = self.node.grpc
        self.stop(self.node)
        old = {"message": "outage", "timestamp": self.now - 10 * DAY}
        pathlib.Path(self.root, "app.log").write_text(json.dumps(old) + "\n")
        running = self.start_agent("json")
        running.await_metric("tail_lines_total", 1)
        self.node = self.start(self.node.directory, listen=address)
        self.await_messages(["outage"], seconds=11 * DAY)
        self.assertEqual(collector.read_events(self.node, type_="app"), [])

    def test_only_a_new_line_without_a_zone_is_moved_to_the_present(self):
        with unittest.mock.patch.dict(os.environ, TZ="JST-9"):
            self.start_agent("log")
        self.append(first := f"{written(time.time())}Z ERROR the file is followed")
        self.await_messages([first])
        self.append(earlier := f"{written(time.time() - 3600)}Z ERROR an hour ago")
        self.append(in_utc := f"{written(time.time())} ERROR in UTC")
        self.await_messages(sorted([first, earlier, in_utc]), seconds=7200)
        self.await_messages(sorted([first, in_utc]))
        self.wait_until(lambda: b"set its `zone`" in self.node.cli("ring", "status").stdout,
                        lambda: self.node.cli("ring", "status"))


class LoadTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.first = int(time.time()) - 300

    def write(self, name, numbers):
        path = pathlib.Path(self.root, name)
        path.write_text("".join(json.dumps({"timestamp": self.first + n // 10, "type": "t", "n": n})
                                + "\n" for n in numbers))
        return path

    def numbers(self):
        return sorted(one["n"] for one in collector.read_events(self.node))

    def test_a_rotated_file_is_stored_once(self):
        log = self.write("app.log", range(100))
        self.node.output("load", log)
        rotated = self.write("app.log", range(105)).rename(f"{log}.1")
        self.node.output("load", self.write("app.log", range(105, 110)), rotated)
        self.assertEqual(self.numbers(), list(range(110)))

    def test_a_small_file_is_stored_once_through_rotations_and_a_large_one_after_a_move(self):
        self.node.output("load", self.write("app.log", range(5)))
        self.node.output("load", self.write("app.log.1", range(20)))
        packed = pathlib.Path(self.root, "app.log.2.gz")
        packed.write_bytes(gzip.compress(self.write("text", range(200)).read_bytes()))
        self.node.output("load", packed)
        for name in ("large", "moved"):
            self.node.output("load", self.write(name, range(200, 400)))
        self.assertEqual(self.numbers(), list(range(400)))

    def test_logs_that_begin_alike_are_both_stored_once(self):
        small = [self.write(f"web-{n}", range(20)) for n in (1, 2)]
        large = [self.write(f"api{n}.log", range(100, 300)) for n in (1, 2)]
        for paths in (small[:1], small[1:], small[::-1], large, large):
            self.node.output("load", *paths)
        self.assertEqual(self.numbers(), sorted([*range(20), *range(100, 300)] * 2))

    def test_sql_refuses_a_bucket_that_it_would_not_read(self):
        self.node.output("bucket", "create", "shop")
        self.node.output("load", self.write("app.log", range(5)))
        count = "SELECT count(*) FROM {} WHERE time > '-1h'"
        refused = self.assert_done(self.node.cli("sql", "--bucket", "shop", count.format("t")), 2)
        self.assertIn(b'FROM "shop"', refused.stderr)
        self.node.output("sql", "--bucket", "shop", count.format("shop"))


if __name__ == "__main__":
    support.main()
