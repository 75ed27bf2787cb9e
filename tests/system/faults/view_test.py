"""A view says what the events say, whatever happens to them and to the nodes."""

import json
import signal
import time

from harness import cluster

HOUR = 3600
VIEW = ("SELECT date_bin('10 min', time) AS t, page, count(*) AS n, sum(ms) AS ms, "
        "approx_count_distinct(visitor) AS visitors FROM events GROUP BY t, page")
ROUNDS = 3 * cluster.ROUNDS


class ViewTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.make_cluster(3)
        self.number = 0

    def load(self, events):
        """Into four hours, of which three have ended: mostly late, some ahead of the clock."""
        now = int(time.time())
        lines = []
        for _ in range(events):
            self.number += 1
            lines.append(json.dumps({
                "timestamp": now + 60 - self.random.randrange(4 * HOUR), "type": "WEB",
                "page": self.random.choice("abc"), "ms": self.random.randrange(100),
                "visitor": self.random.randrange(50), "number": self.number}) + "\n")
        self.assert_done(self.alive()[0].cli("load", "-", stdin="".join(lines).encode()))

    def ask(self, sql):
        with self.random.choice(self.alive()).client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
        self.assertEqual(answer.status, 200, answer)
        return sorted(answer.json()["rows"])

    def kept_hours(self):
        text = self.alive()[0].cli("--format", "json", "--bucket", "pages", "seconds",
                                   "--from", "-5h").stdout
        return len(json.loads(text)["seconds"])

    def restart(self, member):
        member.signal(signal.SIGKILL)
        member.kill()
        member.start()
        self.await_well()

    def await_same(self):
        bounds = "WHERE t >= '-6h'"
        self.wait_until(lambda: self.ask(f"SELECT * FROM pages {bounds}") == self.ask(
            f"SELECT * FROM ({VIEW}) AS plain {bounds}"), "the view says what events say")

    def test_a_node_that_was_paused_catches_up(self):
        self.load(500)
        self.assert_done(self.members[0].cli("view", "create", "pages", VIEW))
        self.wait_until(lambda: self.kept_hours() >= 3, "hours that have ended are kept")
        self.load(500)
        paused = self.members[1]
        paused.signal(signal.SIGSTOP)
        self.load(500)
        cluster.pause(12)
        paused.signal(signal.SIGCONT)
        self.await_well()
        self.load(500)
        self.await_same()

    def test_it_follows_the_events(self):
        self.load(2000)
        self.assert_done(self.members[0].cli("view", "create", "pages", VIEW))
        self.wait_until(lambda: self.kept_hours() >= 3, "hours that have ended are kept")
        for turn in range(ROUNDS):
            self.load(500)
            self.assert_done(self.members[1].cli(
                "delete", "--from", "-5h", "--to", "now", "--yes",
                "--where", f"number % 10 = {self.random.randrange(10)}"))
            # Word of what has changed may die with a node; one that starts looks at all its hours.
            if turn % 2 == 1:
                for member in self.members:
                    self.restart(member)
            self.await_same()
        self.wait_until(lambda: "stored results of view pages" in "".join(
            row[0] for row in self.ask("EXPLAIN SELECT * FROM pages")), "hours are stored again")
        self.assert_done(self.members[0].cli("view", "remove", "pages", "--yes"))
        self.assertIn(b"no bucket", self.members[0].cli("sql", "SELECT * FROM pages").stderr)


if __name__ == "__main__":
    cluster.main()
