"""Large rings and busy machines: no request through a running node fails or is partial, and every
acknowledged event is stored once.
"""

import json
import os
import random
import subprocess
import sys
import threading

from harness import cluster, support

RACKS = "abc"
SETTLE_SECONDS = 300
BUSY_SECONDS = 60
support.TEST_SECONDS = 850


class Ledger(threading.Thread):
    """Posts numbered events, and reads them back through another node. It repeats no request."""

    def __init__(self, members):
        super().__init__(daemon=True)
        self.members = list(members)
        self.random = random.Random(support.SEED)
        self.lock = threading.Lock()  # held for a whole step
        self.stopping = threading.Event()
        self.events = 0
        self.failure = None
        self.start()

    def use(self, members):
        """When this returns, no request goes to another member."""
        with self.lock:
            self.members = list(members)

    def ask(self, method, path, body=None, **query):
        member = self.random.choice(self.members)
        with member.client() as client:
            answer = client.request(method, path, body, **query)
        assert answer.status == 200, f"{member.name}: {method} {path}: {answer}"
        return answer

    def step(self):
        self.ask("POST", "/v1/events", json.dumps({"type": "L", "n": self.events}))
        self.events += 1
        counted = self.ask("POST", "/v1/query", json.dumps({
            "sql": "SELECT count(*), count(DISTINCT n) FROM events WHERE time > '-1h'"})).json()
        assert not counted["partial"], counted
        assert counted["rows"] == [[self.events] * 2], f"{self.events} events: {counted}"
        lines = self.ask("GET", "/v1/events", from_="-2m").body.splitlines()
        assert self.events - 1 in [json.loads(line)["n"] for line in lines], "the last event"

    def run(self):
        while not self.stopping.wait(0.5):
            try:
                with self.lock:
                    self.step()
            except Exception as error:  # pylint: disable=broad-except
                self.failure = repr(error)
                return


class LargeRingTest(cluster.ClusterTest):
    config = "ballast_mib = 0\nallocate_mib = 1\nmax_moving = 64\n"

    def grow(self, count):
        for number in range(len(self.everyone), count):
            member = self.make_member(f"node{number}")
            member.arguments = ["--rack", RACKS[number % len(RACKS)]]
            self.members.append(member.start(join=self.members[0] if number else None))
        self.change_ring(self.members[0], wait=False)
        self.await_well(SETTLE_SECONDS)

    def start_ledger(self):
        self.ledger = Ledger(self.members)
        self.addCleanup(self.ledger.stopping.set)

    def check(self, what):
        """The ledger takes some more steps."""
        wanted = self.ledger.events + 5
        self.wait_until(lambda: self.ledger.failure or self.ledger.events >= wanted, what)
        self.assertIsNone(self.ledger.failure, what)
        self.say(f"{what}: {self.ledger.events} events")

    def await_racks(self):
        self.wait_until(lambda: b"survive the loss of a rack"
                        in self.members[0].cli("ring", "status").stdout, "the racks to count")

    def all_see_all(self):
        views = [member.view() for member in self.members]
        return all(view and all(one["health"] == "alive" for one in view["members"])
                   for view in views)

    def test_27_nodes_lose_a_rack_grow_restart_and_shrink(self):
        self.grow(27)
        self.await_racks()
        self.start_ledger()
        self.check("27 nodes")

        rack = self.members[1::len(RACKS)]
        self.ledger.use(member for member in self.members if member not in rack)
        for member in rack:
            member.kill()
        self.wait_until(lambda: sum(one["health"] != "alive"
                                    for one in self.members[0].view()["members"]) == len(rack),
                        "the rack is known to be down")
        self.check("a rack is down")
        for member in rack:
            member.start()
        self.await_well(SETTLE_SECONDS)
        self.ledger.use(self.members)
        self.check("the rack is back")

        self.grow(30)
        self.ledger.use(self.members)
        self.check("30 nodes")

        for member in self.members:
            self.ledger.use(other for other in self.members if other is not member)
            self.assertEqual(member.stop(), 0)
            member.start()
            # A node that still takes this one for down would miss two racks at the next stop.
            self.wait_until(self.all_see_all, f"{member.name} is back", SETTLE_SECONDS)
        self.check("all are restarted")

        self.ledger.use(self.members[:24])
        for member in self.members[24:]:
            self.assert_done(self.members[0].cli("ring", "leave", member.name))
        self.change_ring(self.members[0], wait=False)
        self.wait_until(lambda: len(self.members[0].view()["members"]) == 24,
                        "six nodes have left", SETTLE_SECONDS)
        while len(self.members) > 24:
            self.members.pop().kill()
        self.await_well(SETTLE_SECONDS)
        self.check("24 nodes")

    def test_no_node_is_called_down_beside_busy_loops(self):
        self.grow(5)
        self.start_ledger()
        for _ in range(4 * len(os.sched_getaffinity(0))):
            loop = subprocess.Popen([sys.executable, "-c", "while True: pass"],
                                    preexec_fn=support.die_with_parent)
            self.addCleanup(loop.wait)
            self.addCleanup(loop.kill)
        self.assert_done(self.members[0].cli(
            "view", "create", "busy", "SELECT date_trunc('minute', time) AS t, count(*) AS n "
            "FROM events GROUP BY 1"))
        end = cluster.now() + BUSY_SECONDS
        while cluster.now() < end:
            for member in self.members:
                health = {one["health"] for one in member.view()["members"]}
                self.assertLessEqual(health, {"alive", "suspect"}, member.name)
            cluster.pause(0.5)
        self.check("beside busy loops")


if __name__ == "__main__":
    cluster.main()
