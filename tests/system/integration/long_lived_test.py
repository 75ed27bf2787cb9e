"""Commands that run for months keep no value from their start, and report what they miss."""

import calendar
import json
import os
import pathlib
import re
import signal
import subprocess
import time
import urllib.parse

from harness import hook_program, moved_clock, process, support

DAY = 86_400
TTL = 8 * DAY
CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
MISSED = r" fell behind the ttl of bucket events, and missed the events between (\S+) and (\S+Z)"


class LongLivedTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.time = moved_clock.MovedClock.for_test(self)
        self.node = self.start(config=CONFIG)

    def now(self):
        return int(self.time.now())

    def line(self, number, age=0, **fields):
        return json.dumps({"timestamp": self.now() - age, "type": "APP", "n": number, **fields})

    def await_stored(self, number, since="-1h", node=None):
        def numbers():
            read = (node or self.node).cli("read", "--from", since, "--to", "now+1m")
            return [json.loads(line)["n"] for line in read.stdout.splitlines()]

        self.wait_until(lambda: number in numbers(), f"event {number} is stored")


class PipedLoadTest(LongLivedTest):
    def begin(self, *options):
        self.log = pathlib.Path(self.root, "load.log")
        with open(self.log, "wb") as log:
            self.load = self.spawn(support.CLI, "--endpoint", self.node.grpc, "load", *options, "-",
                                   stdin=subprocess.PIPE, stderr=log, cwd=self.root)

    def send(self, line):
        self.load.stdin.write(line.encode() + b"\n")
        self.load.stdin.flush()

    def end(self, code):
        self.load.stdin.close()
        self.assertEqual(self.load.wait(support.CLI_SECONDS), code, self.log.read_text())
        return self.log.read_text()

    def store_now_and_in_400_days(self, line_of, *options):
        self.begin(*options)
        for number in range(2):
            self.time.advance(400 * DAY * number)
            self.send(line_of(number))
            self.await_stored(number)

    def test_a_line_of_the_present_is_stored_and_an_expired_one_is_rejected(self):
        self.store_now_and_in_400_days(self.line)
        self.send(self.line(2, age=TTL + DAY))
        self.assertIn("1 expired, kept in stdin.rejects", self.end(3))

    def test_a_time_without_a_year_is_in_the_present_year(self):
        self.store_now_and_in_400_days(
            lambda n: time.strftime(f"%b %d %H:%M:%S {n}", time.gmtime(self.now())),
            "--pattern", r"%{TIME} (?P<n>\d+)")
        self.end(0)

    def test_time_now_is_when_the_line_comes(self):
        self.store_now_and_in_400_days(lambda n: f'{{"n":{n}}}', "--time", "now", "--type", "APP")
        self.end(0)

    def test_changes_of_the_bucket_apply(self):
        self.begin()
        self.send(self.line(0))
        self.await_stored(0)
        self.node.output("bucket", "set", "events", "--ttl", "30d", "--max-chunk-bytes", "2MiB")
        self.time.advance(2)
        self.send(self.line(1, age=20 * DAY, pad=self.random.randbytes(600_000).hex()))
        self.await_stored(1, "-21d")
        self.end(0)

    def pass_time_until(self, condition):
        def check():
            self.time.advance(2)
            return condition()

        self.wait_until(check, self.log.read_text)

    def kill_node_before(self, number, *options):
        self.begin(*options)
        self.send(self.line(0))
        self.await_stored(0)
        self.node.kill()
        self.send(self.line(number))

    def stop_node_before(self, number):
        self.kill_node_before(number)
        self.pass_time_until(lambda: "waiting while the pipe is open" in self.log.read_text())

    def test_a_given_timeout_ends_the_wait_although_the_pipe_is_open(self):
        self.kill_node_before(1, "--timeout", "1")
        self.assertEqual(self.load.wait(support.CLI_SECONDS), 1)
        self.assertNotIn("waiting while the pipe is open", self.end(1))

    def test_it_waits_for_a_node_that_is_down(self):
        self.stop_node_before(1)
        self.time.advance(DAY)
        self.send(self.line(2))
        self.node = self.start(config=CONFIG)
        for number in (1, 2):
            self.await_stored(number, "-2d")
        self.assertIn("loaded 3 events", self.end(0))

    def test_it_outlasts_an_outage_beyond_the_ttl(self):
        self.stop_node_before(1)
        self.time.advance(TTL + DAY)
        self.send(self.line(2))
        self.node = self.start(config=CONFIG)
        self.await_stored(2)
        # The line has waited in the writer, or else in the pipe.
        self.assertRegex(self.end(3), "loaded 2 events.*; 1 (lost|expired)")

    def test_it_gives_up_when_the_pipe_is_closed(self):
        self.stop_node_before(1)
        self.load.stdin.close()
        self.pass_time_until(lambda: self.load.poll() is not None)
        self.assertIn("stopped after", self.end(1))

    def test_it_gives_up_after_a_signal(self):
        self.stop_node_before(1)
        self.load.send_signal(signal.SIGTERM)
        self.pass_time_until(lambda: self.load.poll() is not None)
        self.assertEqual(self.load.returncode, 1)

    def test_only_the_newest_rejects_are_kept(self):
        self.begin()
        self.send(self.line(0))
        self.await_stored(0)
        for number in range(70):
            self.send(f"bad {number} " + "x" * (1 << 20))
        self.assertIn("70 bad, the newest kept in stdin.rejects.1 and stdin.rejects", self.end(3))
        kept = "".join(pathlib.Path(self.root, name).read_text()
                       for name in ("stdin.rejects.1", "stdin.rejects"))
        self.assertEqual(re.findall(r"bad (\d+)", kept), [str(n) for n in range(32, 70)])


class FollowerTest(LongLivedTest):
    def run_command(self, *arguments, node=None):
        command = process.Process([support.CLI, "--endpoint", (node or self.node).grpc, *arguments],
                                  os.path.join(self.root, f"{time.monotonic_ns()}.log"))
        self.addCleanup(command.kill)
        return command

    def store(self, number, age=0):
        """Returns the event's second."""
        line = self.line(number, age)
        self.node.output("load", "-", stdin=line.encode())
        return json.loads(line)["timestamp"]

    def await_text(self, command, text):
        self.wait_until(lambda: text in command.log(), command.log)

    def await_missed(self, read, who, second):
        """Waits for a report of missed events. It must cover `second`, and no kept one."""
        found = self.wait_until(lambda: re.search(who + MISSED, read()), read)
        first, limit = (calendar.timegm(time.strptime(text, "%Y-%m-%dT%H:%M:%SZ"))
                        for text in found.groups())
        self.assertTrue(first <= second < limit <= self.now() - TTL, (second, found[0]))

    def problems(self):
        status = self.node.cli("ring", "status", "--format", "json")
        return "\n".join(one["text"] for one in json.loads(status.stdout)["problems"])

    def test_a_consumer_and_an_export_report_the_events_that_expired_without_them(self):
        export = ("export", os.path.join(self.root, "files"), "--every", "10s")
        first = self.run_command(*export)
        self.wait_until(lambda: b"export-" in self.node.output("group", "list"), first.log)
        first.stop()
        self.node.output("group", "create", "all")
        second = self.store(0)
        self.time.advance(3600)
        self.wait_until(lambda: all(one["open_batches"] for one in map(
            json.loads, self.node.output("group", "list", "--format", "json").splitlines())),
            "both groups have a batch")
        self.assertNotIn("missed", self.problems())
        self.time.advance(TTL)
        self.store(1)
        refused = self.assert_done(self.node.cli("consume", "all"), 3)
        self.assertIn(b"they expired before group all read them", refused.stderr)
        consumer = self.run_command("consume", "all", "--partial")
        self.await_missed(consumer.log, "warning: group all", second)
        self.await_text(consumer, '"n": 1')
        self.await_missed(self.run_command(*export).log, "warning: this export", second)
        self.await_missed(self.node.log, "group all", second)
        self.await_missed(self.problems, r"group all, which \w+ runs,", second)
        self.wait_until(lambda: self.node.cli("ring", "status").returncode == 0, self.problems)

    def test_the_node_reports_the_events_that_expired_while_a_hook_failed(self):
        program = hook_program.Program(lambda *_: (503, b""))
        self.addCleanup(program.stop)
        self.node.output("hook", "create", "all", program.url, "--events")
        second = self.store(0)
        self.wait_until(lambda: b"503" in self.node.cli("hook", "status").stdout, self.node.log)
        self.stop(self.node)
        self.time.advance(TTL + DAY)
        self.node = self.start(config=CONFIG)
        self.await_missed(self.node.log, "hook all", second)

    def test_a_tail_reports_the_events_that_expired_while_it_stood_still(self):
        plain = self.run_command("tail", "--from", "-30d")
        tail = self.run_command("tail", "--from", "-30d", "--partial")
        self.store(0)
        for one in (plain, tail):
            self.await_text(one, '"n": 0')
            one.process.send_signal(signal.SIGSTOP)
        self.assertNotIn("missed", tail.log())
        self.time.advance(10)
        second = self.store(1)
        self.time.advance(TTL + DAY)
        for one in (plain, tail):
            one.process.send_signal(signal.SIGCONT)
        # The node reports the seconds that it had not named before the jump, and the command a
        # chunk that it had. The command's line comes first.
        self.wait_until(lambda: re.search("this tail" + MISSED, tail.log()), tail.log)
        if not re.search(rf"{second}:1:\S+ .*they expired during the read", tail.log()):
            self.await_missed(tail.log, "this tail", second)
        self.assertEqual(plain.process.wait(60), 3)
        self.assertIn("they expired during the read", plain.log())

    def test_a_tail_over_http_has_the_same_notice_and_the_same_now(self):
        connection = self.node.connect()
        self.addCleanup(connection.close)
        self.store(0)
        connection.request("GET", "/v1/events?follow=1&with=key&notices=1&from=-1m&where="
                           + urllib.parse.quote("time <= now()"))
        stream = connection.getresponse()
        self.assertIn(b'"n": 0', stream.readline())
        self.time.advance(2)
        self.store(1)
        self.assertIn(b'"n": 1', next(line for line in stream if b"notice" not in line))
        self.node.output("bucket", "set", "events", "--ttl", "1s", "--yes")
        self.node.process.send_signal(signal.SIGSTOP)
        self.time.advance(4)
        self.node.process.send_signal(signal.SIGCONT)
        notice = next(line for line in stream if b"missed" in line)
        self.assertRegex(json.loads(notice)["notice"], "this tail" + MISSED)

    def test_a_tail_over_http_keeps_its_start_for_a_condition_that_begins_at_now(self):
        connection = self.node.connect()
        self.addCleanup(connection.close)
        self.store(9, age=30)
        connection.request("GET", "/v1/events?follow=1&from=-1m&where="
                           + urllib.parse.quote("time > now()"))
        stream = connection.getresponse()
        self.time.advance(2)
        self.store(0)
        self.assertIn(b'"n": 0', next(line for line in stream if b'"n"' in line))

    def test_now_in_the_condition_of_a_follower_is_the_present(self):
        where = ("--from", "-1m", "--where", "time BETWEEN now() - interval '1 hour' AND now()")
        followers = [self.run_command("tail", *where), self.run_command("consume", "all", *where)]
        for number in range(2):
            self.time.advance(DAY * number)
            self.store(9, age=7200)
            self.store(number)
            for follower in followers:
                self.await_text(follower, f'"n": {number}')
        for follower in followers:
            self.assertNotIn('"n": 9', follower.log())

    def test_a_condition_that_begins_at_now_keeps_the_start_of_the_follower(self):
        self.store(9, age=30)
        where = ("--from", "-1m", "--where", "time > now()")
        followers = [self.run_command("tail", *where), self.run_command("consume", "all", *where)]

        def have_printed_a_new_event():  # the first may precede the start of a follower
            self.time.advance(2)
            self.store(0)
            return all('"n": 0' in follower.log() for follower in followers)

        self.wait_until(have_printed_a_new_event, "both print an event")
        for follower in followers:
            self.assertNotIn('"n": 9', follower.log())

    def test_a_backup_reports_the_events_that_expired_between_two_runs(self):
        for name, options in (("reported", ("--max-lag", "25h")), ("unreported", ())):
            path = os.path.join(self.root, name)

            def back_up(code=0):
                done = self.node.cli("backup", path, "--once", *options)
                return self.assert_done(done, code).stderr.decode()

            def count(since, *flags):
                return self.node.cli("sql", "--backup", path, *flags,
                                     f"SELECT count(*) FROM events WHERE time > '{since}'")

            self.store(0)
            self.assertNotIn("missed", back_up())
            for _ in range(2):  # a quiet bucket gets no files of events
                self.time.advance(TTL - DAY)
                self.assertNotIn("missed", back_up())
            self.time.advance(TTL - DAY)
            self.store(1)
            self.assertNotIn("missed", back_up())
            self.time.advance(10)
            second = self.store(2)
            self.time.advance(TTL + DAY)
            self.store(3)
            self.await_missed(lambda: back_up(3), "warning: this backup", second)
            self.assertNotIn("missed", back_up())
            self.assert_done(count("-1h"))
            for done in (count("-400d"), count("-400d", "--partial"),
                         self.node.cli("backup", "verify", path),
                         self.node.cli("backup", "status", path),
                         self.node.cli("restore", path, "--bucket", "events", "--into", name,
                                       "--ttl", "forever", "--yes")):
                self.assertIn(b"may lack events of bucket events", self.assert_done(done, 3).stderr)
            self.node.output("backup", "prune", path, "--close-gaps")
            self.assert_done(count("-400d"))

    def test_a_replication_reports_the_events_that_expired_while_it_was_stopped(self):
        target = self.start(os.path.join(self.root, "target"), CONFIG)
        replicate = ("replicate", self.node.grpc, "--dc", "1")
        self.store(0)
        service = self.run_command(*replicate, node=target)
        self.wait_until(lambda: target.cli("replicate", "status").returncode == 0
                        and b" ok " in target.cli("replicate", "status").stdout, service.log)
        service.stop()
        self.assertNotIn("missed", service.log())
        self.time.advance(10)
        second = self.store(1)
        self.time.advance(TTL + DAY)
        self.store(2)
        service = self.run_command(*replicate, node=target)
        self.await_missed(service.log, "warning: this replication", second)
        self.await_stored(2, node=target)

    def test_a_backup_outlives_the_node_that_it_was_started_with(self):
        nodes = [self.node]
        for _ in range(2):
            self.add_member(nodes, CONFIG)
        support.commit_ring(nodes)
        backup = self.run_command("--timeout", "2", "backup", os.path.join(self.root, "backup"),
                                  "--every", "1s")
        self.store(0)
        self.await_text(backup, "saved 1 event ")
        nodes[0].kill()
        self.node = nodes[1]
        self.node.output("load", "-", stdin=f"{self.line(1)}\n{self.line(2)}\n".encode())
        self.wait_until(lambda: sum(map(int, re.findall(r"saved (\d+) event", backup.log()))) == 3,
                        backup.log)


if __name__ == "__main__":
    support.main()
