"""The seals of `load`, `carillon host`, and the Python writer."""

import json
import logging
import os
import signal
import subprocess
import threading
import time
import unittest.mock

from harness import complete_seconds, debian_python, support  # noqa: F401

import carillon
from carillon import _outbox, _sender


class SealsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()

    def now(self):
        return int(time.time())

    def watermark(self):
        with self.node.client() as client:
            return client.get("/v1/seconds", from_=0, to=1).json()["watermarks"].get("1", 0)

    def seal_and_leave(self, epoch):
        """Plays another writer, which has finished `epoch`."""
        seal = {"writer": self.random.randrange(2**53), "epoch": epoch, "leaves": True}
        with self.node.client() as client:
            answer = client.request("POST", f"/v1/seconds/{epoch}-1",
                                    json.dumps({"chunks": [], "seal": seal}))
        self.assertEqual(answer.status, 201, answer)

    def assert_nobody_holds(self):
        self.seal_and_leave(now := self.now())
        self.assertGreaterEqual(self.watermark(), now)

    def stored(self):
        return [event for _, event in complete_seconds.stored_events(self.node.http, "-1d")]


class CommandsTest(SealsTest):
    def start_command(self, *words):
        return self.spawn(support.CLI, "--endpoint", self.node.grpc, *words, cwd=self.root,
                          stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0)

    def lines(self, epochs):
        return "".join(json.dumps({"timestamp": one, "type": "app"}) + "\n"
                       for one in epochs).encode()

    def assert_holds_while_it_is_paused(self, command):
        now = self.now()
        self.wait_until(lambda: self.watermark() > now, "it seals each second")
        for _ in range(2):
            command.send_signal(signal.SIGSTOP)
            time.sleep(1.1)
            self.seal_and_leave(now := self.now())
            self.assertLess(self.watermark(), now)
            command.send_signal(signal.SIGCONT)
            self.wait_until(lambda now=now: self.watermark() >= now, "it seals again")

    def test_a_pipe_is_a_live_writer_from_its_first_punctual_event_to_its_end(self):
        load = self.start_command("load", "-")
        load.stdin.write(self.lines([self.now() + 100]))
        self.assert_holds_while_it_is_paused(load)
        load.stdin.write(self.lines([self.now() - 60]))  # a late event is stored too
        load.stdin.close()
        self.assertEqual(load.wait(support.CLI_SECONDS), 0)
        self.assert_nobody_holds()

    def test_a_backfill_holds_no_watermark(self):
        first = self.now() - 80_000
        self.seal_and_leave(first - 1)
        load = self.start_command("load", "-")
        # With so many open seconds, it commits the oldest ones while it reads.
        load.stdin.write(self.lines(range(first, first + 4200)))
        with self.node.client() as client:
            self.wait_until(lambda: client.seconds(from_=first, to=first + 1), "a commit")
        self.assert_nobody_holds()
        load.stdin.close()
        self.assertEqual(load.wait(support.CLI_SECONDS), 0)

    def test_a_load_of_a_file_seals_its_seconds_at_its_end(self):
        path, now = os.path.join(self.root, "old.ndjson"), self.now()
        with open(path, "wb") as file:
            file.write(self.lines([now - 50, now - 90]))
        self.node.output("load", path)
        self.assertEqual(self.watermark(), now - 50)
        self.assert_nobody_holds()

    def test_a_pipe_of_old_events_seals_them_while_it_is_open(self):
        load, now = self.start_command("load", "-"), self.now()
        load.stdin.write(self.lines([now - 50]))
        self.wait_until(lambda: self.watermark() == now - 50, "a seal")
        self.assert_nobody_holds()

    def test_host_is_one_live_writer_from_its_start_to_its_end(self):
        host = self.start_command("host")
        self.assert_holds_while_it_is_paused(host)
        host.terminate()
        self.assertEqual(host.wait(support.CLI_SECONDS), 0)
        self.assert_nobody_holds()


class PythonTest(SealsTest):
    """The writer's clock stands, unless a test moves it."""

    def setUp(self):
        super().setUp()
        self.client = self.enterContext(carillon.Client(self.node.grpc))
        self.epoch = self.now() - 100
        self.clock_of_writer = unittest.mock.Mock(wraps=time)
        self.set_clock(self.epoch)
        self.enterContext(unittest.mock.patch.object(_sender, "time", self.clock_of_writer))
        self.seals = []  # the epoch of each, and the numbers of the events that were stored before
        self.before_seal = self.after_seal = lambda: None
        seal = _outbox.Outbox.seal

        def noting_seal(outbox, epoch, leaves=False):
            self.before_seal()
            self.seals.append((epoch, {event["n"] for event in self.stored()}))
            seal(outbox, epoch, leaves)
            self.after_seal()

        self.enterContext(unittest.mock.patch.object(_outbox.Outbox, "seal", noting_seal))

    def set_clock(self, epoch):
        self.clock_of_writer.time.return_value = epoch + 0.9

    def assert_seals_follow(self, numbers):
        self.wait_until(lambda: self.watermark() >= self.epoch, "a seal")
        for epoch, stored in self.seals:
            if epoch >= self.epoch:
                self.assertEqual(stored, numbers)

    def test_a_late_announcement_seals_no_buffered_event(self):
        writer = self.client.writer(check=False)
        with writer._sender.get()._changed:  # as if no node answered
            writer.write({"n": 0, "timestamp": self.epoch})
            self.set_clock(self.epoch + 10)
        self.assert_seals_follow({0})

    def test_an_event_that_waits_for_room_holds_the_seal(self):
        may_send = threading.Event()
        self.addCleanup(may_send.set)
        self.before_seal = may_send.wait
        writer = self.client.writer(max_buffered_bytes=1, check=False)
        sender = writer._sender.get()
        writer.write({"n": 0, "timestamp": self.epoch - 50})
        second = threading.Thread(target=writer.write, args=[{"n": 1, "timestamp": self.epoch}])
        second.start()
        self.wait_until(lambda: sender._wanted, "the second event waits")
        self.set_clock(self.epoch + 10)
        self.assertEqual(sender._finished_epoch(), self.epoch - 1)
        may_send.set()
        second.join()
        self.assert_seals_follow({0, 1})

    def test_a_writer_leaves_after_an_announcement_without_an_answer(self):
        def lose_the_answer():
            raise carillon.Error("DEADLINE_EXCEEDED", "no answer")

        self.after_seal = lose_the_answer
        writer = self.client.writer()
        self.wait_until(lambda: self.watermark() == self.epoch - 2, "the announcement arrives")
        writer.close()
        self.assert_nobody_holds()

    def test_a_writer_whose_chunks_are_refused_repeats_its_seal(self):
        def refuse(*_):
            raise carillon.Error("RESOURCE_EXHAUSTED", "over the quota")

        self.enterContext(unittest.mock.patch.object(_sender, "_REPEAT_SEAL_SECONDS", 0))
        writer = self.client.writer()
        with unittest.mock.patch.object(_outbox.Outbox, "_put_all", refuse):
            writer.write({"n": 0, "timestamp": self.epoch})
            self.wait_until(lambda: writer._sender.get().failure, "a refusal")
            self.set_clock(self.epoch + 10)
            count = len(self.seals)
            self.wait_until(lambda: len(self.seals) > count + 1, "two more seals")
        self.assert_seals_follow({0})


class HandlerTest(SealsTest):
    def test_a_closed_handler_seals_its_last_second_after_the_end_of_that_second(self):
        client = self.enterContext(carillon.Client(self.node.grpc))
        log = logging.Logger("shop")
        log.addHandler(handler := carillon.Handler(client.writer()))
        time.sleep(1 - time.time() % 1)
        log.warning("one record")
        handler.close()
        (event,) = self.stored()
        self.wait_until(lambda: self.watermark() >= int(event["timestamp"]), "the last seal")
        self.assertGreater(self.now(), event["timestamp"])


if __name__ == "__main__":
    support.main()
