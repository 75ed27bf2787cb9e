"""A ledger through nginx and HAProxy, while the node, the collector, and the proxy are killed and
restarted, and while the proxy shows a maintenance page with status 200.

Each acknowledged event must be stored once, and no short read may end with success.
"""

import collections
import concurrent.futures
import http.client
import json
import os
import sys
import threading

from harness import collector, ports, support

sys.path.append(os.path.join(support.REPOSITORY, "tests/system/integration"))
from proxies_test import CUT_OFF, WithProxies, request  # noqa: E402

PAGES = {"nginx": "server { listen %s; listen %s; return 200 'Back soon'; }",
         "haproxy": "listen page\n mode http\n bind %s\n bind %s\n"
                    " http-request return status 200 content-type text/html string 'Back soon'\n"}
BIG_EVENTS = 400  # more bytes than the sockets hold


class ProxyLedgerTest(WithProxies):
    def post(self, way, number):
        """Whether the receiver itself has acknowledged the event."""
        name = f"{way} {number}"
        event = json.dumps({"type": "app", "timestamp": self.now, "id": name, "message": name})
        try:
            answer = request(getattr(self.proxy, way), "POST", "/v1/events", event,
                             {"X-Write-Key": self.key, "Idempotency-Key": f"key-{number}"})
            return answer.status < 300 and isinstance(answer.json(), dict)
        except (OSError, http.client.HTTPException, ValueError):
            return False

    def keep_writing(self, way):
        while not self.stopping.wait(0.02):
            number = self.acknowledged[way]
            if way == "agent":
                self.append(f"agent {number}")
            elif not self.post(way, number):
                continue
            self.acknowledged[way] += 1

    def stored(self):
        return collections.Counter(
            event["message"] for event in collector.read_events(self.node, seconds=1800))

    def await_acknowledged(self):
        """Each writer advances, and all its events are stored once."""
        counts = {way: count + 5 for way, count in self.acknowledged.items()}
        self.wait_until(lambda: all(self.acknowledged[way] >= counts[way] for way in counts),
                        lambda: f"the writers advance: {self.acknowledged}")
        wanted = collections.Counter(f"{way} {n}" for way in counts for n in range(counts[way]))
        found = support.poll(self.stored, lambda found: not wanted - found)
        self.assertEqual(list(wanted - found), [], "lost")
        self.assertEqual([name for name, count in found.items() if count > 1], [], "twice")
        return wanted.total()

    def restart_node(self, end):
        getattr(self.node, end)()
        self.node = self.start(http_listen=self.node_address)

    def restart_collector(self, end):
        getattr(self.collector, end)()
        self.collector = self.start_behind_proxy(self.collector.http)

    def restart_proxy(self, shows_page):
        old = self.proxy
        old.process.kill()
        if shows_page:
            page = self.run_proxy(old.name, PAGES[old.name] % (old.node, old.collector), old.node)
            self.assertEqual(request(old.collector, "PUT", "/v1/chunks/x").status, 200)
            self.await_failures(self.agent, self.agent.metric("send_failures_total") + 3)
            page.kill()
        self.proxy = self.start_proxy(old.name, old.is_configured,
                                      [old.node, old.collector, old.grpc])

    def play(self, name, is_configured):
        self.node_address = ports.free_address()
        self.restart_node("stop")
        self.load({"type": "big", "timestamp": self.now - 3600 + n // 10, "pad": "x" * 100_000}
                  for n in range(BIG_EVENTS))
        self.proxy = self.start_proxy(name, is_configured)
        self.agent = self.run_agent(f"""
            send.to = ['http://{self.proxy.collector}']
            send.key_file = '{self.write("key", self.key)}'
            tail = [{{ paths = ['{self.root}/app.log'], start = 'beginning' }}]""")
        self.acknowledged = dict.fromkeys(("node", "collector", "agent"), 0)
        self.stopping = threading.Event()
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(3))
        self.addCleanup(self.stopping.set)
        for way in self.acknowledged:
            pool.submit(self.keep_writing, way)
        events, cut = self.await_acknowledged(), 0
        for fault, how in ((self.restart_node, "kill"), (self.restart_collector, "kill"),
                           (self.restart_proxy, False), (self.restart_node, "stop"),
                           (self.restart_collector, "stop"), (self.restart_proxy, True)):
            read = self.begin_read(self.proxy.node, "from=-2h&type=big")
            fault(how)
            try:
                self.assertEqual(read.read().count(b"\n"), BIG_EVENTS, (fault.__name__, how))
            except CUT_OFF:
                cut += 1
            events = self.await_acknowledged()
        self.assertGreater(cut, 0)
        self.assertEqual(self.agent.metric("dead_letter_events_total"), 0)
        print(f"{name}: {events} events stored once; {cut} of 6 reads failed, and none was short")

    def test_nginx_with_its_defaults(self):
        self.play("nginx", False)

    def test_nginx_as_in_the_manual(self):
        self.play("nginx", True)

    def test_haproxy_with_its_defaults(self):
        self.play("haproxy", False)

    def test_haproxy_as_in_the_manual(self):
        self.play("haproxy", True)


if __name__ == "__main__":
    support.main()
