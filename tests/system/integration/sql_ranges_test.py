"""PostgreSQL judges generated joins over ranges and sliding frames, in one part and in many.

CARILLON_QUESTIONS: how many of each are generated."""

import datetime
import os
import time
import unittest

from harness import peers, support
from sql_analyses_test import as_lines, ask, first_difference, judged_rows
from sql_large_stages_test import CONFIG, SMALL

GENERATED = int(os.environ.get("CARILLON_QUESTIONS", "200" if support.LONG else "25"))
EVENTS = 12_000  # several parts on a small node
SECONDS = 300
# For a join with GROUP BY, the nodes group the events by each compared value, such as `at`.
SPELLINGS = "strings that spell the same time are different groups; write ::timestamptz"

AGGREGATES = [
    "count(*)", "count(x.n)", "sum(x.n)", "avg(x.mixed)", "min(x.n)", "max(x.word)", "max(x.time)",
    "var_pop(x.n)", "bool_or(x.n > 490)", "sum(x.id) FILTER (WHERE x.n < 99)",
    "regr_slope(x.id * 2, x.id)"]
SUBQUERY_AGGREGATES = [
    *AGGREGATES, "count(DISTINCT x.word)", "sum(DISTINCT x.n)", "max(x.id) - e.id",
    "percentile_disc(0.9) WITHIN GROUP (ORDER BY x.n)", "mode() WITHIN GROUP (ORDER BY x.word)",
    "percentile_cont(0.3) WITHIN GROUP (ORDER BY x.n)", "string_agg(x.word, '' ORDER BY x.id)",
    "avg(x.n + e.n)", "count(*) FILTER (WHERE x.time < e.time)", "coalesce(min(x.n), -1)"]


def make_events(chance):
    """Times and values have ties and nulls. `n` mixes integers and fractions, `at` time zones, and
    `mixed` numbers and other types."""
    first = int(time.time()) - 3600
    for number in range(EVENTS):
        zone = datetime.timezone(datetime.timedelta(hours=chance.randrange(3)))
        at = datetime.datetime.fromtimestamp(first + chance.randrange(SECONDS), zone)
        fields = {"host": f"h{chance.randrange(5)}", "at": at.isoformat(),
                  "n": chance.randrange(500) + chance.choice([0, 0.5]),
                  "word": f"w{chance.randrange(30)}",
                  "mixed": chance.choice([chance.randrange(500)] * 8 + ["none", True])}
        yield {"timestamp": first * 1000 + chance.randrange(SECONDS * 10) * 100, "type": "log",
               "id": number, **{name: one for name, one in fields.items() if chance.random() < 0.9}}


def fill_judge(judge, events):
    judge.run("CREATE TABLE raw (event jsonb)")
    judge.run("COPY raw FROM STDIN", stdin=as_lines(events))
    judge.run("""CREATE TABLE log AS SELECT
        'epoch'::timestamptz + (event->>'timestamp')::bigint * interval '1 ms' AS time, fields.*,
        CASE jsonb_typeof(event->'mixed') WHEN 'number' THEN (event->'mixed')::int END AS mixed
        FROM raw, jsonb_to_record(event)
          AS fields(id int, host text, at timestamptz, n float8, word text);
        ANALYZE; ALTER DATABASE postgres SET jit = off""")


def make_range_join(chance):
    pick = chance.choice
    less, more = pick(["<", "<="]), pick([">", ">="])
    seconds, width = f"interval '{pick([0, 0.3, 2, 15])} s'", pick([0, 1.5, 20])
    key = pick(["", "x.host = e.host AND ", "x.host = e.host AND x.word = e.word AND "])
    within = key + pick([
        f"x.time {less} e.time AND x.time {more} e.time - {seconds}",
        f"e.time BETWEEN x.time AND x.time + {seconds}",
        f"x.time {more} e.time AND x.time - e.time {less} {seconds}",
        f"abs(extract(epoch FROM x.time - e.time)) {less} 1.5",
        f"x.at {more} e.at AND x.at {less} e.at + {seconds}",
        f"x.n {more} e.n AND x.n {less} e.n + {width}",
        f"x.mixed BETWEEN e.n - {width} AND e.n",
        f"x.n {less} e.n AND x.n + x.id % 9 {more} e.n"])
    within += pick(["", "", "", " AND x.id <> e.id", " AND x.word < e.word", " AND x.id % 3 > 0",
                    " AND (x.n > e.n OR x.n IS NULL)"])
    link = pick([within, within, f"{key}x.time {less} e.time", f"{key}x.n {more} e.n"])
    order = pick(["x.time", "x.time DESC", "x.n", "x.n DESC", "abs(x.id - e.id)"]) + ", x.id"
    outer = f"(SELECT * FROM log WHERE id % 300 = {chance.randrange(300)}) e"
    kind, one, other = pick(["", "LEFT"]), pick(SUBQUERY_AGGREGATES), pick(SUBQUERY_AGGREGATES)
    having = pick(["", "", "HAVING count(*) > 2"])
    return pick([
        f"SELECT e.id, count(*), sum(x.id) FROM {outer} {pick([kind, 'RIGHT'])} JOIN log x "
        f"ON {within} GROUP BY 1",
        f"SELECT e.id, count(*), sum(x.id) FROM log x {kind} JOIN {outer} ON {within} GROUP BY 1",
        f"SELECT id FROM {outer} WHERE {pick(['', 'NOT'])} EXISTS (SELECT FROM log x WHERE {link})",
        f"SELECT id, (SELECT {one} FROM log x WHERE {within} {having}) FROM {outer}",
        f"SELECT id, (SELECT x.id FROM log x WHERE {link} ORDER BY {order} LIMIT 1) FROM {outer}",
        f"SELECT e.id, l.* FROM {outer} {kind} JOIN LATERAL (SELECT {one} AS a, {other} AS b, e.n "
        f"FROM log x WHERE {within} {having}) l ON {pick(['true', 'l.a IS NOT NULL'])}",
        f"SELECT e.id, l.* FROM {outer} {kind} JOIN LATERAL (SELECT x.id, x.n - e.n AS d, e.word "
        f"FROM log x WHERE {link} ORDER BY {order} LIMIT 3 OFFSET {pick([0, 2])}) l "
        f"ON {pick(['true', 'l.d > 0'])}",
        f"SELECT e.id, l.* FROM {outer} {kind} JOIN LATERAL (SELECT x.word, count(*) + e.id FROM "
        f"log x WHERE x.host = e.host GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 2) l ON true"])


def make_frame(chance):
    pick = chance.choice
    direction = pick(["", "DESC", "NULLS FIRST"])
    unit, order, near, far = pick([
        ("ROWS", f"n {direction}, id", 3, 70), ("GROUPS", f"time {direction}", 1, 20),
        ("RANGE", f"n {direction}", 0.5, 6), ("RANGE", f"time {direction}", "'0.2 s'", "'3 s'")])
    bounds = [f"{far} PRECEDING", f"{near} PRECEDING", "CURRENT ROW", f"{near} FOLLOWING",
              f"{far} FOLLOWING"]
    start, end = (bounds[at] for at in sorted(chance.choices(range(len(bounds)), k=2)))
    partition = pick(["", "PARTITION BY host", "PARTITION BY word"])
    start = pick([start] * 5 + ["UNBOUNDED PRECEDING"])
    if partition.endswith("word"):  # PostgreSQL adds all rows of each such frame
        end = pick([end, "UNBOUNDED FOLLOWING"])
    return (f"SELECT * FROM (SELECT id, {pick(AGGREGATES)} OVER ({partition} ORDER BY {order} "
            f"{unit} BETWEEN {start} AND {end}) FROM log x) t WHERE id % 40 = 0")


@unittest.skipUnless(peers.POSTGRES, "no PostgreSQL server: tools/setup test")
class RangesTest(support.NodeTest):
    def test_answers_are_postgresql_s(self):
        nodes = [self.start(f"{self.root}/many", SMALL),
                 self.start(f"{self.root}/one", CONFIG + "memory_mib = 8192\n")]
        judge, events = peers.Postgres(self), list(make_events(self.random))
        fill_judge(judge, events)
        for node in nodes:
            node.output("load", "-", stdin=as_lines(events))
        for make in [make_range_join, make_frame] * GENERATED:
            sql = make(self.random)
            with self.subTest(sql):
                expected = judged_rows(judge, sql)
                for node in nodes:
                    answer = ask(node, sql).json()
                    self.assertIn("rows", answer)
                    self.assertIsNone(first_difference(sql, answer["rows"], expected))
                    if "mixed" not in sql:
                        self.assertLessEqual(set(answer["warnings"]), {SPELLINGS})


if __name__ == "__main__":
    support.main()
