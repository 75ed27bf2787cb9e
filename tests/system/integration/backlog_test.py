"""A collector's memory does not follow the chunks that wait for a cluster that is down.

With CARILLON_LONG=1, a million chunks wait, and are then delivered."""

import json
import os
import pathlib
import time

from harness import collector, process, support

MIB = 1 << 20
if support.LONG:
    support.TEST_SECONDS = 3600


class BacklogTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.address = support.free_address()  # of a node that does not run yet
        self.config = pathlib.Path(self.root, "collector.toml")
        self.config.write_text("")
        self.now = int(time.time())

    def start_collector(self):
        running = collector.Collector(os.path.join(self.root, "spool"), self.address,
                                      "--open", "acme", "--config", self.config)
        self.addCleanup(running.kill)
        return running

    def lines(self, first, limit):
        """Events that each become a chunk: four types in each second."""
        return "".join(
            json.dumps({"timestamp": self.now - 60 - n // 4, "type": f"t{n % 4}", "n": n}) + "\n"
            for n in range(first, limit))

    def await_waiting(self, running, count):
        def has_count():
            time.sleep(0.2)
            return running.metric("chunks_waiting") == count

        self.wait_until(has_count, lambda: f"{count} chunks wait: {running.log()[-2000:]}",
                        support.TEST_SECONDS)

    @staticmethod
    def peak_mib(running):
        return process.peak_bytes(running.process.pid) / MIB

    def test_an_agent_starts_on_its_backlog_without_loading_it(self):
        count = 100_000
        log = pathlib.Path(self.root, "app.log")
        self.config.write_text(f'[[tail]]\npaths = "{log}"\nformat = "json"\nstream = "app"\n'
                               'start = "beginning"\n')
        running = self.start_collector()
        idle = self.peak_mib(running)
        log.write_text("".join(json.dumps({"timestamp": self.now - 60 - n}) + "\n"
                               for n in range(count)))
        self.await_waiting(running, count)
        running.kill()
        running = self.start_collector()
        self.await_waiting(running, count)
        self.assertLess(self.peak_mib(running) - idle, 50)  # a loaded chunk takes 1 KB

    def deliver_a_million(self):
        count, at_once = 1_000_000, 10_000
        running = self.start_collector()
        for first in range(0, count, at_once):
            body = self.lines(first, first + at_once)
            self.wait_until(lambda: running.post(body).status == 200, running.log,
                            support.TEST_SECONDS)
        self.await_waiting(running, count)
        peaks = {"outage": self.peak_mib(running)}
        running.kill()
        running = self.start_collector()
        self.await_waiting(running, count)
        peaks["restart"] = self.peak_mib(running)
        print(f"(peak MiB: {peaks})", end=" ", flush=True)
        node = self.start(config="", listen=self.address)
        self.await_waiting(running, 0)
        peaks["delivery"] = self.peak_mib(running)
        print(f"(peak MiB: {peaks}; CPU seconds after the restart: {running.cpu_seconds()}, "
              f"of the node: {node.cpu_seconds()})", end=" ", flush=True)
        self.assertLess(max(peaks.values()), 256)
        self.assertEqual(running.metric("dead_letter_bytes"), 0)
        totals = node.output("--timeout", "600", "--format", "json", "sql",
                             "SELECT count(*) AS events, sum(n) AS total FROM events "
                             "WHERE time > '-5d'", seconds=900)
        self.assertRegex(totals.decode(), rf"\b{count}\b.*\b{sum(range(count))}\b")

    if support.LONG:
        test_a_million_chunks_wait_within_256_mib_and_are_all_delivered = deliver_a_million


if __name__ == "__main__":
    support.main()
