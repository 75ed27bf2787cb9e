"""A consumer's program fails on one event, again and again."""

import json
import pathlib
import signal
import subprocess
import time

from harness import process, support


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


if __name__ == "__main__":
    support.main()
