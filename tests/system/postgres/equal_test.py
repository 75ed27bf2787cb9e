"""Generated queries get the same answer from nodes, which read events or the columns of hours that
are over, and from PostgreSQL over fetched rows.

CARILLON_QUESTIONS: how many."""

import datetime
import decimal
import glob
import json
import math
import os
import time

from harness import postgres, support

QUESTIONS = int(os.environ.get("CARILLON_QUESTIONS", 1000 if support.LONG else 300))
EVENTS = 1200
SECONDS = 3 * 86_400  # so that days and weeks begin within
ZONES = ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Lord_Howe"]


def make_events(chance):
    now = int(time.time()) - 60
    for number in range(EVENTS):
        # Most of them in one hour, so that it has columns.
        ago = SECONDS // 2 if number % 4 else chance.randrange(60) * SECONDS // 60
        event = {"timestamp": now - ago + chance.random(),
                 "type": chance.choice(["WEB", "WEB", "API"]), "subtype": chance.choice("abc"),
                 "id": number}
        for name, values in {
                "page": ["home", "search", "Checkout", "Ünïcode", 'a"b\\c', "", "it's", "$1"],
                "ms": [chance.randrange(-5, 100), chance.randrange(10**6)],
                "price": [round(chance.uniform(-10, 100), 2), 7, 0],
                "ok": [True, False],
                "userId": ["Ann", "bob", 17, "a\nb"],
                "tags": [["a", 1], {"b": None}, []],
        }.items():
            if chance.random() < 0.85:
                event[name] = chance.choice([*values, None])
        # Through the year, so that clocks change.
        half_hours = chance.randrange(365 * 48)
        due = datetime.datetime(2026, 1, 1) + datetime.timedelta(minutes=30 * half_hours)
        event["due"] = f"{due:%Y-%m-%dT%H:%M:%SZ}"
        if chance.random() < 0.7:
            event["who"] = {"age": chance.randrange(90), "first name": chance.choice(["x", "y"])}
        yield event


class Questions:
    """Makes queries as people and dashboards write them."""

    def __init__(self, chance):
        self.chance = chance

    def pick(self, *forms):
        form = self.chance.choice(forms)
        return form() if callable(form) else form

    def whole(self):
        return self.pick("ms", "ms", "who_age", "status", "id", lambda: f"({self.whole()} + 3)",
                         lambda: f"({self.whole()} / 7)", "ok::int", "id % 5",
                         lambda: f"CASE WHEN {self.condition(2)} THEN 1 ELSE 0 END",
                         lambda: f"coalesce({self.whole()}, -1)").replace("status", "who_age")

    def number(self):
        return self.pick("price", "price", "who_age::float8", lambda: f"({self.number()} * 2.5)",
                         lambda: f"(price + {self.whole()})")

    def text(self):
        return self.pick("page", "page", "userid", "subtype", "who_first_name",
                         lambda: f"coalesce({self.text()}, 'none')")

    def moment(self):
        ago = self.chance.randrange(SECONDS)
        at = datetime.datetime.fromtimestamp(time.time() - ago, datetime.timezone.utc)
        return self.pick(f"now() - interval '{ago} s'", f"'{at:%Y-%m-%dT%H:%M:%SZ}'",
                         f"'{at:%Y-%m-%d}'::date", f"'{at:%Y-%m-%d %H:%M}'::timestamp",
                         "current_date - 1")

    def condition(self, depth=0):
        sign = self.pick("=", "<>", "<", "<=", ">", ">=")
        forms = [
            lambda: f"{self.whole()} {sign} {self.pick(0, 7, 50, 2.5, self.whole)}",
            lambda: f"{self.number()} {sign} {self.pick(0, 7.25, 50, 'price')}",
            lambda: f"{self.text()} {sign} {self.pick(*map(repr_sql, PAGES))}",
            lambda: f"{self.text()} {self.pick('', 'NOT')} IN ('home', 'b', '17', '$1')",
            lambda: f"{self.whole()} {self.pick('', 'NOT')} IN (1, 2, 3, 50, 7)",
            lambda: f"{self.text()} {self.pick('', 'NOT')} LIKE {self.pick(*map(repr_sql, LIKE))}",
            lambda: f"{self.pick(self.whole, self.text, 'tags', 'price')} IS "
                    f"{self.pick('', 'NOT')} NULL",
            lambda: f"ok {self.pick('', 'IS TRUE', 'IS NOT FALSE', 'IS UNKNOWN')}",
            lambda: f"time {sign} {self.moment()}",
            lambda: f"time BETWEEN {self.moment()} AND now()",
            lambda: f"time::date {sign} current_date - 1",
            lambda: f"date_trunc('{self.pick('hour', 'day', 'week')}', time) {sign} "
                    f"date_trunc('day', ({self.moment()})::timestamptz)",
            lambda: f"extract(hour FROM time) {sign} 12",
            lambda: f"page {self.pick('', 'NOT')} ILIKE {self.pick(*map(repr_sql, LIKE))}",
            lambda: "tags @> '[1]'", lambda: "event ? 'who'", lambda: "page ~ '^h'"]
        if depth < 2:
            forms += [lambda: f"({self.condition(depth + 1)} AND {self.condition(depth + 1)})",
                      lambda: f"({self.condition(depth + 1)} OR {self.condition(depth + 1)})",
                      lambda: f"NOT ({self.condition(depth + 1)})"] * 2
        return self.pick(*forms)

    def key(self):
        unit = self.pick("hour", "day", "week", "month", "minute", "quarter", "year")
        time_ = self.pick("time", "due")
        return self.pick(
            self.text, self.text, self.whole, "ok", f"{time_}::date",
            f"date_trunc('{unit}', {time_})", f"date_trunc('{unit}', {time_}, 'Europe/Berlin')",
            f"date_trunc('{unit}', {time_} AT TIME ZONE 'America/New_York')",
            f"date_bin('{self.pick('1 hour', '90 s', '1 day')}', {time_}, '2020-01-01')",
            f"floor(extract(epoch FROM {time_}) / {self.pick(300, 3600)}) * 300",
            f"extract({self.pick('hour', 'dow', 'day', 'week', 'doy')} FROM {time_})",
            "to_char(time, 'YYYY-MM-DD')", "upper(page)", "lower(page)",
            f"{time_}::date::timestamptz", f"extract(hour FROM {time_})::int / 5",
            f"date_trunc('week', {time_} + interval '1 day') + interval '-1 day'",
            f"{time_} - interval '{self.pick('1 day', '1 month', '90 min')}'",
            f"{time_}::timestamp AT TIME ZONE 'America/New_York'",
            f"event #>> '{self.pick('{page}', '{who,age}', '{userId}', '{tags,0}')}'")

    def aggregate(self):
        call = self.pick(
            "count(*)", "count(*)", lambda: f"count({self.text()})", lambda: f"sum({self.whole()})",
            lambda: f"avg({self.whole()})", lambda: f"avg({self.number()})",
            lambda: f"sum({self.number()})",
            lambda: f"{self.pick('min', 'max')}({self.pick(self.whole, self.number, self.text)})",
            lambda: f"{self.pick('min', 'max')}(time)",
            lambda: f"stddev({self.pick('ms', 'price')})", "bool_or(ok)",
            lambda: f"count(DISTINCT {self.text()})",
            "percentile_cont(0.9) WITHIN GROUP (ORDER BY price)",
            lambda: f"approx_percentile(0.9, {self.pick('price', 'ms')})")
        filtered = self.chance.random() < 0.2
        return f"{call} FILTER (WHERE {self.condition(1)})" if filtered else call

    def make(self):
        table = self.pick("web", "web", "api", "events")
        where = f"FROM {table} WHERE {self.condition()}"
        kind = self.chance.random()
        if kind < 0.1:
            return f"SELECT {self.text()}, {self.whole()}, {self.number()}, time, tags {where}"
        if kind < 0.2:
            return f"SELECT time {where} ORDER BY time DESC LIMIT {self.pick(1, 5, 100)}"
        if kind < 0.25:
            return f"SELECT DISTINCT {self.key()} {where}"
        keys = [self.key() for _ in range(self.chance.randrange(3))]
        sql = f"SELECT {', '.join([*keys, self.aggregate(), self.aggregate()])} {where}"
        if keys:
            sql += " GROUP BY " + ", ".join(str(i + 1) for i in range(len(keys)))
        return sql + self.pick("", "", "", " HAVING count(*) > 5", " HAVING max(price) > 90")


PAGES = ["home", "b", "", "it's", "$1", 'a"b\\c', "Ü"]
LIKE = ["h%", "%e%", "_", "50\\%", "%ï%", "$_"]


def repr_sql(value):
    return "'" + value.replace("'", "''") + "'"


def order(row):
    return [(value is not None, str(type(value)) if not is_number(value) else "",
             round(float(value), 6) if is_number(value) else str(value)) for value in row]


def is_number(value):
    return isinstance(value, (int, float, decimal.Decimal)) and not isinstance(value, bool)


def same(a, b):
    if is_number(a) and is_number(b) and not isinstance(a, int):
        return math.isclose(a, b, rel_tol=1e-9, abs_tol=1e-9)
    return a == b and type(a) is type(b)


# What only PostgreSQL can, above scans that nodes share in.
ALL_OF_SQL = [
    "SELECT web.page, count(*) FROM web JOIN api USING (page) WHERE api.ms > 50 GROUP BY 1",
    "SELECT id, (SELECT count(*) FROM api WHERE api.ms < web.ms) FROM web WHERE id < 30",
    "SELECT page, ms, rank() OVER (PARTITION BY page ORDER BY ms, id) FROM web WHERE ms > 10",
    "SELECT id FROM web WHERE time > (SELECT min(time) FROM api) AND ms IN (SELECT ms FROM api)",
    "WITH p AS MATERIALIZED (SELECT page, sum(ms) AS s FROM web GROUP BY 1) "
    "SELECT * FROM p WHERE s > (SELECT avg(s) FROM p)",
    "SELECT page, n FROM (VALUES ('home'), ('search')) AS v (name), "
    "LATERAL (SELECT page, count(*) AS n FROM web WHERE page = v.name GROUP BY 1) AS counted",
    "SELECT type, grouping(type), count(*) FROM events GROUP BY ROLLUP (type)",
    "SELECT DISTINCT ON (page) page, id FROM web ORDER BY page, id DESC",
    "SELECT id FROM web WHERE page = 'home' UNION ALL SELECT id FROM api WHERE ms > 50",
    "SELECT id FROM web EXCEPT SELECT id FROM events WHERE subtype = 'a'",
    "SELECT count(*) FROM web WHERE page = ANY (ARRAY(SELECT page FROM api))",
    "SELECT max(time), min(ms), max(ms) FROM web",
    "SELECT time FROM web ORDER BY time DESC FETCH FIRST 3 ROWS WITH TIES",
    "SELECT time, id FROM web ORDER BY time DESC, id LIMIT 7",
    "SELECT count(*) FROM web WHERE time < 'infinity' AND time > '-infinity'",
    "SELECT count(*) FROM web WHERE time > '0044-03-15 BC'",
    "SELECT web FROM web WHERE id < 5", "SELECT 1 FROM web WHERE false", "SELECT tableoid FROM api",
]


class EqualTest(postgres.PostgresTest):
    def setUp(self):
        super().setUp()
        events = list(make_events(self.random))
        folder = f"{self.root}/with-columns"
        self.columns = self.ask(self.start(folder), events)
        self.pushed = self.ask(self.start(config=support.SMALL_SEGMENTS + "columns_percent = 0\n"),
                               events)
        self.fetched = self.connect()
        self.fetched.execute("SET carillon.push_down = off")
        self.wait_until(lambda: glob.glob(f"{folder}/columns/events-*.columns"), "columns", 120)

    def ask(self, node, events):
        """A connection to a server of this node alone, which stores the events."""
        lines = "".join(json.dumps(event) + "\n" for event in events)
        self.assert_done(node.cli("load", "-", stdin=lines.encode()))
        connection = self.serve(node)
        owner = self.connect("postgres")
        # They know the last hour only.
        owner.execute("DROP FOREIGN TABLE IF EXISTS web, api, events")
        owner.execute("SELECT carillon_refresh(since => '4 days')")
        for table in ("web", "api", "events"):
            owner.execute(f"ALTER FOREIGN TABLE {table} DROP COLUMN due, "
                          "ADD COLUMN due timestamptz OPTIONS (field 'due')")
        return connection

    def compare(self, sql, parameters=None):
        fetched = sorted(self.fetched.execute(sql, parameters).fetchall(), key=order)
        for way in (self.pushed, self.columns):
            pushed = sorted(way.execute(sql, parameters).fetchall(), key=order)
            alike = len(pushed) == len(fetched) and all(
                same(a, b) for left, right in zip(pushed, fetched) for a, b in zip(left, right))
            self.assertTrue(alike, (way is self.columns, pushed[:5], fetched[:5]))

    def test_all_of_sql(self):
        for sql in ALL_OF_SQL:
            with self.subTest(sql):
                self.compare(sql)

    def test_prepared_statements(self):
        for connection in (self.columns, self.pushed, self.fetched):
            connection.execute("SET plan_cache_mode = force_generic_plan")
        for page, pages, ms in (("home", ["home", "b"], 5), ("b", [], -1), (None, None, None)):
            for sql in ("SELECT id, ms FROM web WHERE page = %s AND ms > %s",
                        "SELECT page, sum(ms) FROM web WHERE page <> %s AND ms < %s GROUP BY 1"):
                self.compare(sql, (page, ms))
            self.compare("SELECT count(*) FROM web WHERE page = ANY (%s)", (pages,))
            self.compare("SELECT time FROM web ORDER BY time DESC LIMIT %s", (ms and abs(ms),))

    def test_generated_queries(self):
        pushed = self.pushed
        questions = Questions(self.random)
        whole = 0
        for number in range(QUESTIONS):
            if number % 50 == 0:
                zone = self.random.choice(ZONES)
                for connection in (self.columns, pushed, self.fetched):
                    connection.execute(f"SET timezone = '{zone}'")
            sql = questions.make()
            with self.subTest(sql=sql, zone=zone):
                self.compare(sql)
            plan = pushed.execute("EXPLAIN " + sql).fetchall()
            whole += "Filter" not in str(plan) and "Aggregate" not in str(plan)
        print(f"{QUESTIONS} queries, {whole} computed by nodes as a whole", flush=True)
        self.assertGreater(whole, QUESTIONS // 5)


if __name__ == "__main__":
    support.main()
