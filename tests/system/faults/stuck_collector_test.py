"""A collector or an agent that does not pass its events on is named by `ring status`."""

import contextlib
import os
import pathlib
import time

from harness import collector, moved_clock, ports, relay, small_disk, support
from harness.problem_kinds import summary_in

UNHEALTHY = 3


class StuckCollectorTest(support.NodeTest):
    def start_collector(self, spool, endpoint, config=""):
        path = pathlib.Path(self.root, os.path.basename(spool) + ".toml")
        path.write_text(config)
        running = collector.Collector(spool, endpoint, "--open", "app", "--config", path)
        self.addCleanup(running.kill)
        return running

    def await_status(self, text, code, meanwhile=lambda: None):
        def status():
            meanwhile()
            return self.node.cli("ring", "status")

        found = support.poll(status, lambda it: text.encode() in it.stdout, 90)
        self.assertIn(text, found.stdout.decode())
        self.assertEqual(found.returncode, code)
        return found.stdout

    def tail_config(self):
        return f"[[tail]]\npaths = ['{self.root}/app.txt']\nstart = 'beginning'\n"

    def append_lines(self, count):
        with open(os.path.join(self.root, "app.txt"), "a", encoding="utf-8") as file:
            file.writelines(self.random.randbytes(500).hex() + "\n" for _ in range(count))

    @staticmethod
    def hurry(clock):
        """In steps, because a process that was suspended for long judges nothing."""
        clock.advance(4)
        time.sleep(1)

    def test_a_path_that_loses_large_packets(self):
        clock = moved_clock.MovedClock.for_test(self)
        relays = self.enterContext(relay.Relays())
        port = ports.free_port()
        self.node = self.start(config=f'{support.SMALL_SEGMENTS}advertise = "127.0.0.1:{port}"\n')
        relays.add(port, self.node.grpc.rpartition(":")[2])
        edge = self.start_collector(os.path.join(self.root, "spool"), f"127.0.0.1:{port}")
        self.await_status("all is well", 0)
        relays.narrow(port)
        self.assertEqual(edge.post({"pad": self.random.randbytes(40_000).hex()}).status, 200)
        status = self.await_status("the backlog does not shrink", UNHEALTHY,
                                   lambda: self.hurry(clock))
        self.assertIn(f":{edge.http.rpartition(':')[2]}, events have waited", status.decode())
        self.assertEqual(edge.metric("problems", kind="backlog", severity="warning"), 1)
        relays.narrow(port, False)
        self.await_status("all is well", 0, lambda: self.hurry(clock))
        self.assertEqual(len(collector.await_events(self.node, 1)), 1)

    def test_an_agent_over_its_quota(self):
        clock = moved_clock.MovedClock.for_test(self)
        self.node = self.start()
        self.append_lines(10)
        quota = "[tenants.app.quota]\nevents_per_day = {}\n"
        self.start_collector(os.path.join(self.root, "spool"), self.node.grpc,
                             self.tail_config() + quota.format(10))
        collector.await_events(self.node, 10)
        self.append_lines(5)
        self.await_status("raise the tenant's quota", UNHEALTHY, lambda: self.hurry(clock))
        pathlib.Path(self.root, "spool.toml").write_text(self.tail_config() + quota.format(1000))
        self.await_status("all is well", 0, lambda: self.hurry(clock))
        self.assertEqual(len(collector.await_events(self.node, 15)), 15)

    def fill_the_disk_of_an_agent(self, config, text, code):
        """The logs have allocated their space, so the read positions are the first to fail."""
        disk = small_disk.mount(self, os.path.join(self.root, "disk"), 64 << 20)
        os.symlink(os.path.join(self.root, "agent.log"), os.path.join(disk, "agent.log"))
        self.append_lines(1)
        agent = self.start_collector(os.path.join(disk, "agent"), self.node.grpc,
                                     config + self.tail_config())
        collector.await_events(self.node, 1)
        other = os.path.join(disk, "other.log")

        def fill():
            with contextlib.suppress(OSError), open(other, "ab", buffering=0) as file:
                while file.write(bytes(1 << 20)):
                    pass

        fill()
        self.append_lines(100)
        status = self.await_status(text, code, fill)
        self.assertIn("the spool cannot be written", status.decode())
        self.assertNotEqual(summary_in(status), "all is well")
        self.assert_done(self.node.cli("collector", "status", "--all"), UNHEALTHY)
        os.remove(other)
        self.await_status("all is well", 0)
        self.assertEqual(len(collector.await_events(self.node, 101)), 101, agent.log())

    def test_an_agent_with_a_full_disk(self):
        self.node = self.start()
        self.fill_the_disk_of_an_agent("", "on the collector", UNHEALTHY)

    def test_an_agent_with_a_full_disk_behind_a_collector(self):
        self.node = self.start()
        edge = self.start_collector(os.path.join(self.root, "edge"), self.node.grpc,
                                    "[tenants.app]\npacked_chunks = true\n")
        pathlib.Path(self.root, "key").write_text("any\n")
        self.fill_the_disk_of_an_agent(
            f"[send]\nto = ['http://{edge.http}']\nkey_file = '{self.root}/key'\n",
            "on the agent app/", 0)


if __name__ == "__main__":
    support.main()
