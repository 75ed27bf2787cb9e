"""Questions in SQL to a ring of three: every node gives the answer that the events have, also when
one of them dies or hangs while it computes."""

import collections
import concurrent.futures
import json
import os
import re
import signal
import threading
import time

from harness import cluster
from integration import sql_judge_test

EVENTS = 30_000
QUESTIONS = int(os.environ.get("CARILLON_QUESTIONS", "5"))  # with a death in each
SECONDS = 60
PAGES = ["home", "search", "checkout", "Ünïcode", "a,\"b\""]


class QueryTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.make_cluster(3)
        first = int(time.time()) - SECONDS - 20
        self.events = [
            {"timestamp": first + self.random.randrange(SECONDS) + 0.5,
             "type": self.random.choice(["WEB", "API"]), "page": self.random.choice(PAGES),
             "ms": self.random.randrange(1000), "visitor": self.random.randrange(500)}
            for _ in range(EVENTS)]
        lines = "".join(json.dumps(event) + "\n" for event in self.events)
        self.assert_done(self.members[0].cli("load", "-", stdin=lines.encode()))

    def ask(self, member, sql, **more):
        with member.client() as client:
            answer = client.request("POST", "/v1/query",
                                    json.dumps({"sql": sql, "parameters": ["-10m"], **more}))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def check(self, member):
        """A count by type and page, a sum, and a number that one event alone has."""
        counts = collections.Counter((event["type"], event["page"]) for event in self.events)
        answer = self.ask(member, "SELECT type, page, count(*), min(ms) FROM events "
                                  "WHERE time > $1 GROUP BY type, page")
        self.assertEqual({(row[0], row[1]): row[2] for row in answer["rows"]}, dict(counts))
        self.assertFalse(answer["partial"])
        answer = self.ask(member, "SELECT sum(ms), count(DISTINCT visitor), max(time) FROM events "
                                  "WHERE time > $1 AND ms >= 500")
        slow = [event for event in self.events if event["ms"] >= 500]
        self.assertEqual(answer["rows"][0][:2], [sum(event["ms"] for event in slow),
                                                 len({event["visitor"] for event in slow})])

    def test_every_node_answers_while_one_dies(self):
        for member in self.members:
            self.check(member)
        victim = self.members[2]
        killer = threading.Timer(0.05, lambda: victim.signal(signal.SIGKILL))
        killer.start()
        for _ in range(10):
            for member in self.members[:2]:
                self.check(member)
        killer.join()
        victim.kill()
        victim.start()
        self.await_well()
        self.check(victim)

    def test_other_replicas_compute_the_share_of_a_node_that_hangs(self):
        """Without substitutes, the node that is asked would wait, and then fetch the chunks."""
        asked, stopped = self.members[0], self.members[2]

        def explain():
            return str(self.ask(asked, "EXPLAIN ANALYZE SELECT sum(ms) FROM events "
                                       "WHERE time > $1")["rows"])

        def meets_the_hanging_node():
            """False if the node was suspect before the query began, and so got no share."""
            self.await_well()
            stopped.signal(signal.SIGSTOP)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                checked = pool.submit(self.check, asked)
                plan = explain()
                checked.result()
            stopped.signal(signal.SIGCONT)
            self.assertNotIn("are read from other nodes", plan)
            return re.search(f"{stopped.name} computed [^']*other nodes took over", plan)

        self.wait_until(lambda: "other nodes" not in explain(), "each node has its chunks")
        self.wait_until(meets_the_hanging_node, "a query meets the hanging node")

    def test_a_death_in_each_question_changes_no_answer(self):
        """A ring of three says what a node alone says."""
        alone = self.make_member("alone").start()
        lines = "".join(json.dumps(event) + "\n"
                        for event in sql_judge_test.make_events(self.random))
        for member in (alone, self.members[0]):
            self.assert_done(member.cli("bucket", "create", "judged"))
            self.assert_done(member.cli("--bucket", "judged", "load", "-", stdin=lines.encode()))
        questions = sql_judge_test.Questions(self.random)
        for number in range(QUESTIONS):
            sql = questions.make().replace(sql_judge_test.MORE, "time > $1 AND")
            sql = sql.replace("FROM events", "FROM judged")
            wanted = sorted(self.ask(alone, sql)["rows"], key=repr)
            victim = self.members[number % 3]
            killer = threading.Timer(self.random.random() / 50,
                                     lambda: victim.signal(signal.SIGKILL))
            killer.start()
            rows = self.ask(self.members[(number + 1) % 3], sql)["rows"]
            self.assertEqual(sorted(rows, key=repr), wanted, sql)
            killer.join()
            victim.kill()
            victim.start()
            self.await_well()

    def test_the_command_line_asks_too(self):
        asked = self.members[1].cli(
            "sql", "--as", "csv", "SELECT page, count(*) AS n FROM events WHERE time > '-10m' "
            "GROUP BY page ORDER BY n DESC, page LIMIT 2")
        counts = collections.Counter(event["page"] for event in self.events)
        first = min(counts, key=lambda page: (-counts[page], page.encode()))
        text = self.assert_done(asked).stdout.decode()
        self.assertIn(str(counts[first]), text.splitlines()[1])
        refused = self.members[0].cli("sql", "SELECT count(*) FROM events")
        self.assertEqual(refused.returncode, 1)
        self.assertIn(b"no lower time bound", refused.stderr)
        newest = self.assert_done(self.members[0].cli(
            "sql", "--as", "ndjson", "--all",
            "SELECT time, event FROM events ORDER BY time DESC LIMIT 3"))
        latest = max(event["timestamp"] for event in self.events)
        for line in newest.stdout.splitlines():
            self.assertEqual(json.loads(line)["event"]["timestamp"], latest)


if __name__ == "__main__":
    cluster.main()
