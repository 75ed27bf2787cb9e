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
        self.accept(edge, {"id": "first"}, 1)
        collector.await_events(self.node, 1)
        self.node.process.send_signal(signal.SIGSTOP)
        for number in range(20):
            self.accept(edge, {"id": number}, 1)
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

    def test_seconds_wait_for_the_chunks_of_an_agent(self):
        key, lines = self.make_key("acme")
        edge = self.start_collector(*self.configured("lateness_ms = 3000"), open_=None,
                                    tenants=f"[tenants.acme]\npacked_chunks = true\n{lines}")
        pathlib.Path(self.root, "key").write_text(key)
        config = pathlib.Path(self.root, "agent.toml")
        config.write_text(f"[send]\nto = ['http://{edge.http}']\nkey_file = '{self.root}/key'\n")
        agent = collector.Collector(os.path.join(self.root, "agent"), "127.0.0.1:1", "--open",
                                    "agent", "--config", config)
        self.addCleanup(agent.kill)
        for number in range(3):
            self.accept(agent, {"n": number}, 1)
            time.sleep(0.5)
        last = int(time.time())
        self.assertEqual(sum(self.read_until_complete(last).values()), 3)
        self.assertGreater(time.time(), last + 1 + 3 + 2, "the lateness, and the agent's time")


if __name__ == "__main__":
    support.main()
