"""What PostgreSQL before a node costs: CPU time of its session and of the node, and first answers.

CARILLON_EVENTS: how many are loaded."""

import json
import os
import subprocess
import time

from harness import postgres, support
from harness.process import cpu_seconds

EVENTS = int(os.environ.get("CARILLON_EVENTS", "400000"))
SECONDS = 600
QUERIES = {
    "average by page, computed by the node": "SELECT page, avg(price) FROM web GROUP BY page",
    "one column, fetched": "SELECT max(price) FROM web WHERE page ~ 'e'",
    "four columns, fetched":
        "SELECT count(*) FROM (SELECT time, page, price, id FROM web OFFSET 0) rows WHERE id > 'a'",
    "whole events as jsonb": "SELECT count(*) FROM web WHERE event ? 'page'",
}


class CostTest(postgres.PostgresTest):
    def setUp(self):
        super().setUp()
        self.node = self.start(config="")
        now = int(time.time()) - SECONDS - 5
        lines = (json.dumps({
            "timestamp": now + number * SECONDS // EVENTS, "type": "WEB", "id": f"e{number}",
            "page": f"page{self.random.randrange(20)}", "price": self.random.randrange(10**4) / 100,
            "agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko)",
            "tuning": {"wallclock": self.random.randrange(1000)}}) for number in range(EVENTS))
        self.assert_done(self.node.cli("load", "-", stdin="\n".join(lines).encode() + b"\n"))

    def test_cost(self):
        database = self.serve(self.node)
        session = database.info.backend_pid
        for name, sql in QUERIES.items():
            before = cpu_seconds(session), self.node.cpu_seconds()
            database.execute(sql).fetchall()
            spent = (cpu_seconds(session) - before[0],
                     self.node.cpu_seconds() - before[1])
            print(f"{name}: {EVENTS} events, session {spent[0]:.2f} s, node {spent[1]:.2f} s")

    def test_first_answer(self):
        folder = os.path.join("/tmp", os.path.basename(self.root))
        self.addCleanup(subprocess.run, ["rm", "-rf", folder], check=False)
        for name in ("the first time", *["again"] * 5):
            began = time.monotonic()
            with subprocess.Popen(
                    [support.CLI, "psql", "--data", folder, "--http", self.node.http, "--", "-qAtc",
                     "SELECT count(*) FROM web"], stdout=subprocess.PIPE) as psql:
                self.assertEqual(psql.stdout.readline(), b"%d\n" % EVENTS)
                print(f"first answer, {name}: {time.monotonic() - began:.2f} s")


if __name__ == "__main__":
    support.main()
