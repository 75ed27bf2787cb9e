"""A node of the last release and a node of this build answer generated queries alike.

Both have the same events, whose fields are sparse: the newest events that lack a field exceed
every sample. Three of the generators are those whose queries PostgreSQL judges in other tests.
"""

import os
import time

from compare import differences, sparse_tables
from compare.sparse_tables import HOUR
from harness import releases, support
from integration import sql_analyses_test as analyses
from integration import sql_functions_test as functions
from integration import sql_judge_test as judge

QUERIES = int(os.environ.get("CARILLON_QUESTIONS", "400"))
CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
support.TEST_SECONDS = 1800


def difference_of(sql, old, new):
    """The kind and the detail of the worst difference between two answers, or None."""
    had, has = old.json(), new.json()
    if old.status != new.status:
        return ("answered", f"was {had['detail']}") if new.status == 200 else (
            "refused", f"{new.status} instead of {old.status}, {has['detail']}")
    if old.status != 200:
        return None
    if rows := analyses.first_difference(sql, has["rows"], had["rows"]):
        return "rows", rows
    for member in ("columns", "partial"):
        if had[member] != has[member]:
            return member, f"{has[member]} instead of {had[member]}"
    if bool(had["warnings"]) != bool(has["warnings"]):  # their wording may change
        return ("warning added" if has["warnings"] else "warning lost",
                (has["warnings"] or had["warnings"])[0])
    return None


class QueriesTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.now = int(time.time())
        self.released = releases.programs(releases.UPGRADE_FROM)
        self.old = self.start(f"{self.root}/old", CONFIG, program=f"{self.released}/carillond")
        self.new = self.start(f"{self.root}/new", CONFIG)

    def load(self, events, bucket="events"):
        lines = analyses.as_lines(events)
        for node, program in ((self.old, f"{self.released}/carillon"), (self.new, support.CLI)):
            if bucket != "events":
                node.output("bucket", "create", bucket, program=program)
            node.output("--bucket", bucket, "load", "-", stdin=lines, program=program)

    def ask(self, node, sql):
        return analyses.ask(node, sql, as_of=self.now)

    def compare(self, queries, qualified=None):
        """`qualified` has a spelling without bare names for each query. The report of a difference
        says if this build's answer is the release's answer to that spelling."""
        found, answered = [], 0
        for sql in queries:
            old, new = self.ask(self.old, sql), self.ask(self.new, sql)
            answered += old.status == 200
            if difference := difference_of(sql, old, new):
                kind, detail = difference
                if qualified and not difference_of(sql, self.ask(self.old, qualified[sql]), new):
                    kind += ", as with qualified names"
                found.append(f"{kind}: {detail[:200]} <- {sql}".replace("\n", "\\n"))
        print(f"{len(queries)} queries, {answered} answered by the release, {len(found)} differ")
        differences.check("queries", found)
        self.assertGreater(answered, len(queries) / 3)

    def test_names_of_sparse_fields(self):
        first = (self.now // HOUR - sparse_tables.PERIODS) * HOUR
        tables = sparse_tables.SparseTables(self.random, first)
        self.load(tables.events(*sparse_tables.TYPES))
        self.load(tables.events(sparse_tables.BUCKET), sparse_tables.BUCKET)
        qualified = dict(tables.make_query() for _ in range(QUERIES))
        self.compare(list(qualified), qualified)

    def test_conditions_and_aggregates(self):
        self.load({**event, "timestamp": event["timestamp"] - HOUR}
                  for event in judge.make_events(self.random))
        self.load(sparse_tables.period(self.now - HOUR, type="WEB"))
        questions = judge.Questions(self.random)
        self.compare([questions.make().replace(judge.MORE, "time > '-2h' AND")
                      for _ in range(QUERIES)])

    def test_column_files_of_the_release_give_the_answers_of_the_events(self):
        def has_columns(node):
            plan = self.ask(node, "EXPLAIN ANALYZE SELECT max(ms), max(_level), max(_duration_ms), "
                                  f"{self.random.random()} FROM events WHERE time > '-6h'").body
            return b"come from column files" in plan and b"without a column" not in plan

        self.new.output("bucket", "set", "events", "--columns", "off")
        levels = ["info", "ERROR", 50, "E", None]
        self.load({**event, "timestamp": event["timestamp"] - 3 * HOUR,
                   "level": self.random.choice(levels), "order": self.random.randrange(10**12)}
                  for event in judge.make_events(self.random))
        self.wait_until(lambda: has_columns(self.old), "the release has built columns", 200)
        self.old.stop()
        self.old = self.start(f"{self.root}/old", CONFIG)
        where = "FROM events WHERE time > '-6h'"
        self.assertIn(b"come from column files",
                      self.ask(self.old, f"EXPLAIN ANALYZE SELECT min(ms) {where}").body)
        questions = judge.Questions(self.random)
        self.compare([f"SELECT _level, count(*), max(_duration_ms) {where} GROUP BY 1 ORDER BY 1",
                      *(f"SELECT count(*) {where} AND event::text ILIKE '%{word}%'"
                        for word in ["ann", "error", *self.random.sample(range(10**5), 20)]),
                      *(questions.make().replace(judge.MORE, "time > '-6h' AND")
                        for _ in range(QUERIES))])

    def test_joins_windows_and_arrays(self):
        self.load(analyses.make_events(self.random))
        # The queries break ties by the time or the id.
        self.load({**event, "timestamp": event["timestamp"] + n % 1000 / 1000, "id": f"n{n}"}
                  for n, event in enumerate(sparse_tables.period(self.now - 3100, type="WEB")))
        self.load(({**one, "type": "CUSTOMER", "timestamp": self.now - 60}
                   for one in analyses.CUSTOMERS), "customers")
        self.compare([*analyses.read_queries(),
                      *(analyses.make_join(self.random) for _ in range(QUERIES))])

    def test_functions(self):
        fields = {f"{letter.lower()}{number}": value
                  for letter, (_, values) in functions.FIELDS.items()
                  for number, value in enumerate(values)}
        self.load([{"type": "T", "timestamp": self.now - 60, **fields}])
        calls = [*functions.expressions(functions.FORMS),
                 *functions.expressions(functions.AGGREGATES, with_constants=False)]
        self.random.shuffle(calls)
        self.compare([f"SELECT {call} FROM events WHERE time > '-1h'"
                      for call in calls[:20 * QUERIES]])


if __name__ == "__main__":
    support.main()
