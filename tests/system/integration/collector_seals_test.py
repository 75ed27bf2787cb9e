"""No second becomes complete while a collector holds a punctual event of it."""

import os
import pathlib
import signal
import time

from harness import collector, ports, relay, support
from collector_test import WithCollector


class CollectorSealsTest(WithCollector):
    def configured(self, text):
        path = pathlib.Path(self.root, "collector.toml")
        path.write_text(text)
        return "--config", path

    def seconds(self):
        """The watermark, and the number of events of each second."""
        with self.node.client() as client:
            page = client.get(f"/v1/seconds?from={self.now - 10}").json()
        return (page["watermarks"].get("1", 0),
                {one["epoch"]: one["events"] for one in page["seconds"]})

    def seal_as_logger(self, epoch):
        with self.node.client() as client:
            answer = client.request(
                "PUT", f"/v1/chunks/{int(time.time())}:1:logger:app::chunk1?commit=1"
                f"&seal=7&seal_epoch={epoch}", b"")
        self.assertLess(answer.status, 300, answer.body)

    def read_until_complete(self, last):
        """Returns the events that each second had when it was first complete."""
        first = {}

        def read():
            watermark, counts = self.seconds()
            for epoch in range(self.now - 10, watermark + 1):
                first.setdefault(epoch, counts.get(epoch, 0))
            return watermark >= last

        self.wait_until(read, "the seconds become complete", 60)  # sooner than a writer is given up
        return first

    def start_behind_relay(self, relays):
        """Restarts the node so that collectors reach it only through the returned port."""
        port = ports.free_port()
        self.stop(self.node)
        self.directory += "2"
        self.node = self.start(config=f'{support.SMALL_SEGMENTS}advertise = "127.0.0.1:{port}"\n')
        relays.add(port, self.node.grpc.rpartition(":")[2])
        return port

    def test_events_with_ids_hold_their_seconds_through_a_stall(self):
        edge = self.start_collector()
        self.accept(edge, {"id": "first", "timestamp": time.time()}, 1)
        collector.await_events(self.node, 1)
        self.node.process.send_signal(signal.SIGSTOP)
        for number in range(20):
            self.accept(edge, {"id": number, "timestamp": time.time()}, 1)
            time.sleep(0.25)
        last = int(time.time())
        self.node.process.send_signal(signal.SIGCONT)
        self.assertEqual(sum(self.read_until_complete(last).values()), 21)

    def test_the_first_event_of_a_bucket_holds_its_second_against_a_logger(self):
        self.seal_as_logger(self.now - 5)
        edge = self.start_collector(*self.configured("lateness_ms = 4000"))
        self.accept(edge, {"n": 1}, 1)
        last = int(time.time())
        time.sleep(1)
        self.seal_as_logger(last)
        self.assertEqual(sum(self.read_until_complete(last).values()), 1)

    def test_a_restart_with_a_backlog_holds_its_seconds_and_no_longer(self):
        relays = self.enterContext(relay.Relays())
        port = self.start_behind_relay(relays)

        def start():
            edge = collector.Collector(self.spool(), f"127.0.0.1:{port}", "--open", "acme",
                                       *self.configured("drain_seconds = 1"))
            self.addCleanup(edge.kill)
            return edge

        edge = start()
        self.accept(edge, {"n": 1}, 1)
        collector.await_events(self.node, 1)
        relays.narrow(port)
        self.accept(edge, {"pad": self.random.randbytes(40_000).hex()}, 1)
        last = int(time.time())
        edge.await_metric("chunks_waiting", 1)
        edge.process.terminate()
        self.wait_until(lambda: os.path.exists(os.path.join(self.spool(), "OUTBOX")), edge.log)
        relays.narrow(port, False)
        self.assertEqual(edge.process.wait(60), 0)
        self.seal_as_logger(last)
        self.assertLess(self.seconds()[0], last)
        edge = start()
        self.assertEqual(sum(self.read_until_complete(last).values()), 2)
        self.assertEqual(edge.stop(), 0)
        last = int(time.time())
        self.seal_as_logger(last)
        self.read_until_complete(last)

    def test_a_tenant_that_fills_the_spool_blocks_only_itself(self):
        self.node.output("bucket", "create", "noisy", "--quota", "1KB")
        (calm, calm_lines), (noisy, noisy_lines) = self.make_key("calm"), self.make_key("noisy")
        edge = self.start_collector(
            *self.configured("spool_mib = 32"), open_=None,
            tenants=f"[tenants.calm]\n{calm_lines}[tenants.noisy]\nbucket = 'noisy'\n{noisy_lines}")

        def post(key, count):
            events = [{"pad": self.random.randbytes(2000).hex()} for _ in range(count)]
            return edge.post(events, X_Write_Key=key)

        self.wait_until(lambda: b"full for tenant noisy" in post(noisy, 150).body, edge.log, 120)
        for _ in range(20):
            post(noisy, 20)
            self.assertEqual(post(calm, 20).status, 200)
        self.assertEqual(sum(self.read_until_complete(int(time.time())).values()), 400)
        with edge.client() as client:
            self.assertEqual(client.get("/readyz").status, 200)
        status = self.assert_done(self.node.cli("collector", "status", edge.http), 3)
        self.assertIn(b"refuses the tenant that fills it: noisy (", status.stdout)

        self.node.output("bucket", "set", "noisy", "--quota", "1GB")
        self.wait_until(lambda: edge.metric("chunks_waiting") == 0, edge.log, 120)
        self.wait_until(lambda: post(noisy, 1).status == 200, edge.log)

    def writers(self):
        """The names of the collectors and agents among the writers."""
        lines = self.node.output("seconds", "--writers").decode().splitlines()
        return {line.split()[0] for line in lines if line.startswith(("collector.", "agent."))}

    def test_a_killed_collector_continues_its_writer(self):
        other = collector.Collector(os.path.join(self.root, "other"), self.node.grpc, "--open", "a")
        self.addCleanup(other.kill)
        edge = self.start_collector()
        for one in (other, edge):
            self.accept(one, {"n": 1}, 1)
        self.read_until_complete(int(time.time()))
        names = self.writers()
        self.assertEqual(len(names), 2)
        edge.kill()
        self.start_collector()
        self.read_until_complete(int(time.time()))
        self.assertEqual(self.writers(), names)

    def test_a_collector_announces_itself_in_a_bucket_that_is_created_again(self):
        self.node.output("bucket", "create", "again")
        (key, lines), (other_key, other_lines) = self.make_key("acme"), self.make_key("other")
        edge = self.start_collector(open_=None, tenants=(
            f"[tenants.acme]\n{lines}[tenants.other]\nbucket = 'again'\n{other_lines}"))
        self.assertEqual(edge.post({"n": 1}, X_Write_Key=key).status, 200)

        def is_writer():
            self.assertEqual(edge.post({"n": 2}, X_Write_Key=other_key).status, 200)
            return b"collector." in self.node.output("--bucket", "again", "seconds", "--writers")

        self.wait_until(is_writer, edge.log)
        edge.process.send_signal(signal.SIGSTOP)  # so that it never finds the bucket missing
        self.node.output("bucket", "remove", "again", "--yes")
        self.wait_until(lambda: self.node.cli("bucket", "create", "again").returncode == 0,
                        "the name is free")
        edge.process.send_signal(signal.SIGCONT)
        self.wait_until(is_writer, edge.log)

    def start_with_agent(self, endpoint=None):
        """Returns a collector, and a function that starts an agent that sends to addresses."""
        key, lines = self.make_key("acme")
        pathlib.Path(self.root, "key").write_text(key)
        tenants = self.configured(f"[tenants.acme]\npacked_chunks = true\n{lines}")

        def start(name, *arguments):
            started = collector.Collector(os.path.join(self.root, name), *arguments)
            self.addCleanup(started.kill)
            return started

        def start_agent(*addresses):
            config = pathlib.Path(self.root, "agent.toml")
            urls = [f"http://{address}" for address in addresses]
            config.write_text(f"[send]\nto = {urls}\nkey_file = '{self.root}/key'\n")
            return start("agent", "127.0.0.1:1", "--open", "agent", "--config", config)

        return start("edge", endpoint or self.node.grpc, *tenants), start_agent

    def test_a_second_waits_for_an_agent_through_an_outage_and_a_kill(self):
        edge, start_agent = self.start_with_agent()
        agent = start_agent(edge.http)
        self.accept(agent, {"n": 1}, 1)
        self.read_until_complete(int(time.time()))
        self.wait_until(lambda: len(self.writers()) == 2, self.writers)
        agent.kill()
        agent = start_agent("127.0.0.1:1")
        self.accept(agent, {"n": 2}, 1)
        last = int(time.time())
        self.wait_until(lambda: time.time() > last + 6, "the collector has sealed that second")
        self.assertLess(self.seconds()[0], last)
        agent.kill()
        agent = start_agent(edge.http)
        self.assertEqual(sum(self.read_until_complete(last).values()), 2)
        self.assertEqual(agent.stop(), 0)
        self.read_until_complete(int(time.time()))

    def test_a_second_waits_for_an_agents_chunk_that_another_collector_holds(self):
        cut_off, start_agent = self.start_with_agent("127.0.0.1:1")
        edge = collector.Collector(self.spool(), self.node.grpc, "--config",
                                   pathlib.Path(self.root, "collector.toml"))
        self.addCleanup(edge.kill)
        agent = start_agent(edge.http)
        self.accept(agent, {"n": 1}, 1)
        self.read_until_complete(int(time.time()))
        self.wait_until(lambda: len(self.writers()) == 2, self.writers)
        agent.kill()
        agent = start_agent(cut_off.http, edge.http)
        self.accept(agent, {"n": 2}, 1)
        last = int(time.time())
        cut_off.await_metric("chunks_waiting", 1)
        agent.await_metric("send_failures_total", 1)
        self.assertLess(self.seconds()[0], last)
        cut_off.kill()
        self.assertEqual(sum(self.read_until_complete(last).values()), 2)


if __name__ == "__main__":
    support.main()
