"""CPU that questions in SQL cost a node: asked for the first time, and again.

Not among the tests that every run makes: `tests/system/faults/run query_measured`."""

import json
import subprocess
import threading
import time

from harness import cluster, support

EVENTS = 1_000_000
SECONDS = 600
QUESTIONS = {
    "count by page": "SELECT page, count(*) FROM events WHERE time > '-1h' GROUP BY page",
    "count, average, and p99 of a nested number by subtype":
        "SELECT subtype, count(*), avg(tuning.ms), percentile_cont(0.99) WITHIN GROUP "
        "(ORDER BY tuning.ms) FROM events WHERE time > '-1h' GROUP BY subtype",
    "count by type, from the lists alone":
        "SELECT type, count(*) FROM events WHERE time > '-1h' GROUP BY type"}


# What a dashboard shows of the last 15 minutes, each second anew.
PAGES = ["SELECT date_bin('5 s', time) AS t, type, count(*) FROM events WHERE time > '-15m' "
         "GROUP BY 1, 2",
         "SELECT date_bin('5 s', time) AS t, percentile_cont(0.95) WITHIN GROUP "
         "(ORDER BY tuning.ms) FROM events WHERE time > '-15m' AND type = 'WEB' GROUP BY 1"]
LIVE_PER_SECOND = 2000


class QueryMeasured(cluster.ClusterTest):
    def lines(self, first=None, seconds=SECONDS, events=EVENTS):
        first = first or int(time.time()) - SECONDS - 20
        choose = self.random.choice
        for number in range(events):
            yield json.dumps({
                "timestamp": first + number * seconds // events, "type": choose(["WEB", "API"]),
                "subtype": choose(["view", "click", "error"]),
                "user": f"{self.random.getrandbits(64):016x}",
                "page": choose(["home", "search", "checkout"]), "status": choose([200, 404, 500]),
                "tuning": {"ms": round(self.random.lognormvariate(3, 1), 3), "db": number % 50},
                "browser": "Mozilla/5.0 (X11; Linux x86_64)",
                "geo": {"country": choose(["nl", "de"]), "city": "Amsterdam"}},
                separators=(",", ":")) + "\n"

    def test_questions(self):
        node, = self.make_cluster(1)
        self.assert_done(node.cli("load", "-", stdin="".join(self.lines()).encode()))
        time.sleep(5)  # until the node is at rest
        for name, sql in QUESTIONS.items():
            for attempt in ("first", "again"):
                before, began = node.node.cpu_seconds(), time.monotonic()
                with node.client() as client:
                    answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
                took = time.monotonic() - began
                self.assertEqual(answer.status, 200, answer)
                spent = node.node.cpu_seconds() - before
                self.say(f"{name}, {attempt}: {spent:.2f} CPU s, {took:.3f} s")

    def ask(self, took):
        for sql in PAGES:
            began = time.monotonic()
            with self.random.choice(self.members).client() as client:
                answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
            self.assertEqual(answer.status, 200, answer)
            took.append(time.monotonic() - began)

    def put_rate(self):
        text = self.assert_done(self.members[0].cli(
            "--format", "json", "bench", "put", "--seconds", "8", "--connections", "8")).stdout
        return json.loads(text)["ops_per_second"]

    def test_a_live_dashboard(self):
        """Three nodes that take 2,000 events a second; then as many puts as they can."""
        self.make_cluster(3)
        past = self.lines(int(time.time()) - 900, 900, 900 * LIVE_PER_SECOND)
        self.assert_done(self.members[0].cli("load", "-", stdin="".join(past).encode()))
        live = self.spawn(support.CLI, "--endpoint", self.members[0].grpc, "load", "-",
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        first, took = [], []
        self.ask(first)
        for _ in range(30):
            now = int(time.time())
            live.stdin.write("".join(self.lines(now, 1, LIVE_PER_SECOND)).encode())
            live.stdin.flush()
            self.ask(took)
            time.sleep(1 - time.time() % 1)
        live.stdin.close()
        self.assertEqual(live.wait(60), 0)
        took.sort()
        self.say(f"the last 15 minutes: first {max(first):.3f} s, then median "
                 f"{took[len(took) // 2]:.3f} s, longest {took[-1]:.3f} s")

        rates = {True: [], False: []}
        for asks in (False, True) * 3:
            done = threading.Event()
            asker = threading.Thread(target=self.ask_each_second, args=(done,))
            if asks:
                asker.start()
            rates[asks].append(self.put_rate())
            done.set()
            if asks:
                asker.join()
        ratio = sorted(rates[True])[1] / sorted(rates[False])[1]
        self.say(f"puts while it is asked each second: {ratio:.2f} of those without")

    def ask_each_second(self, done):
        while not done.wait(1 - time.time() % 1):
            self.ask([])


if __name__ == "__main__":
    cluster.main()
