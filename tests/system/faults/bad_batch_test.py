"""A consumer's program fails on one event, again and again."""

import json
import pathlib
import signal
import subprocess
import time

from harness import process, support
from harness.copying_consumer import CopyingConsumer


class BadBatchTest(support.NodeTest):
    def test_the_group_continues_and_is_a_problem_until_the_batch_is_set_aside(self):
        node = self.start()
        billed, aside = pathlib.Path(self.root, "billed"), pathlib.Path(self.root, "aside")
        billed.touch()

        def post(order, age):
            event = {"timestamp": int(time.time()) - age, "order": order}
            node.output("load", "-", stdin=json.dumps(event).encode())

        def consume(command):
            return self.spawn(support.CLI, "--endpoint", node.grpc, "consume", "billing", "--from",
                              "-3h", "--exec", command, stderr=subprocess.DEVNULL)

        def problems():
            status = json.loads(node.cli("ring", "status", "--format", "json").stdout)
            return [one["text"] for one in status["problems"] if one["kind"] == "follower_fails"]

        post("unfit", 7200)
        post("second", 600)
        consumer = consume(f"grep -v unfit >>{billed}")
        self.wait_until(lambda: "second" in billed.read_text(), "the good batch")
        self.wait_until(problems, "the problem")
        self.assertRegex(problems()[0], r"group billing.* keeps failing.*exited with 1")

        process.end(consumer, signal.SIGTERM)
        node.kill()
        node = self.start()
        self.wait_until(problems, "the problem, after a restart")
        consume(f"cat >>{aside}")
        self.wait_until(lambda: not problems(), "the end of the problem")
        self.assertEqual(json.loads(aside.read_text())["order"], "unfit")

    def test_an_outage_of_the_database_is_not_taken_for_bad_batches(self):
        consumer = CopyingConsumer(self, self.start())
        consumer.start()
        consumer.play_outage(5)
        self.assertEqual(consumer.await_order(), [1, 2, 3, 4, 5, 6])

    def test_200_bad_batches_hold_up_no_good_one_and_an_admin_skips_them(self):
        node = self.start()
        billed, first = pathlib.Path(self.root, "billed"), int(time.time()) - 5 * 3600
        billed.touch()

        def post(word, minutes):
            events = ({"timestamp": first + 60 * n, word: n} for n in minutes)
            node.output("load", "-", stdin="\n".join(map(json.dumps, events)).encode())

        def await_billed(minutes):
            self.wait_until(lambda: {json.loads(line)["good"] for line
                                     in billed.read_text().splitlines()} == set(minutes),
                            group, 180)

        def group():
            return json.loads(node.output("group", "show", "billing", "--format", "json"))

        good = [50, 120, 202]
        post("unfit", (n for n in range(203) if n not in good))
        post("good", good)
        command = (support.CLI, "--endpoint", node.grpc, "consume", "billing", "--from", "-6h",
                   "--exec", f"grep good >>{billed}")
        consumer = self.spawn(*command, stderr=subprocess.DEVNULL)
        await_billed(good)
        process.end(consumer, signal.SIGKILL)
        node.kill()
        node = self.start()
        self.spawn(*command, stderr=subprocess.DEVNULL)
        for minute in (210, 220):
            post("good", [minute])
            good.append(minute)
            await_billed(good)

        postponed = group()["postponed"]
        self.assertEqual(len(postponed), 200)
        self.assertIn(f"--batch {postponed[0]}".encode(), node.output("group", "show", "billing"))
        shown = node.output("group", "show", "billing", "--batch", postponed[7])
        self.assertEqual(json.loads(shown)["unfit"], 7)
        self.assertEqual(node.cli("group", "skip", "billing", postponed[0] + "0").returncode, 1)
        node.output("group", "skip", "billing", *postponed)
        self.wait_until(lambda: group()["open_batches"] == 0, group)
        node.kill()
        node = self.start()
        post("good", [230])
        await_billed([*good, 230])
        self.assertNotIn("postponed", group())


if __name__ == "__main__":
    support.main()
