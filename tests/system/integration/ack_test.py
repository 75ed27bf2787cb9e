"""What an acknowledgement promises: `ack = stored` by real nodes and a real collector."""

import json

from harness import collector, support
from collector_test import WithCollector

UNAVAILABLE = 503


class StoredTest(WithCollector):
    def body(self, *ids):
        return [{"timestamp": self.now, "type": "A", "id": one} for one in ids]

    def ids(self):
        return sorted(one["id"] for one in collector.read_events(self.node, type_="A"))

    def test_an_answer_comes_when_the_events_can_be_read(self):
        running = self.start_collector("--ack", "stored")
        for number in range(3):
            self.accept(running, self.body(f"e{number}"), 1)
            self.assertIn(f"e{number}", self.ids())

    def test_a_tenants_own_level_stands_over_the_collectors(self):
        running = self.start_collector("--ack", "stored", tenants="[tenants.acme]\nack = 'local'\n")
        self.node.kill()
        self.accept(running, self.body("e"), 1)

    def test_without_the_ring_it_is_503_and_a_second_try_is_no_second_event(self):
        config = self.root + "/ack.toml"
        with open(config, "w", encoding="utf-8") as file:
            file.write("ack = 'stored'\nack_timeout_ms = 1000\n")
        running = self.start_collector("--config", config)

        def send_until_stored(name):  # on a busy machine one second may be too short
            self.wait_until(lambda: running.post(self.body(name)).status == 200, running.log)

        send_until_stored("before")
        self.node.kill()
        with support.within(10):
            answer = running.post(json.dumps(self.body("away")))
        self.assertEqual(answer.status, UNAVAILABLE, answer)
        self.assertGreater(int(answer.headers["Retry-After"]), 0)
        self.node = self.start()
        send_until_stored("away")
        # Whatever the ring has heard: both tries are in this collector's spool.
        self.assertEqual(self.ids(), ["away", "before"])
        self.assertEqual(running.stop(), 0, running.log())


if __name__ == "__main__":
    support.main()
