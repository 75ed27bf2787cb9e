"""Tables whose fields come and go, and generated queries over one or two of them."""

import dataclasses
import re

# The product samples at most 1,000 events, 256 chunks, or 2 MiB. A period of a table has more.
PERIOD_EVENTS = 1200
PERIOD_CHUNKS = 300
PADDING = "x" * 1800
PERIODS = 3
HOUR = 3600

TYPES = ("visit", "purchase", "signup")  # in the bucket `events`
BUCKET = "ledger"
# The share of the events that have a field, in each period from the oldest on.
SHARES = ((1, 1, 1), (0.5, 0.5, 0.5), (0.01, 0.01, 0.01), (0.3, 0, 0), (0, 0.02, 0), (0, 0, 0.3),
          (1, 1, 0), (0, 0, 0))
NUMBERS = ("amount", "discount", "user_id", "ms", "score", "age", "items", "zone_id")
STRINGS = ("page", "referrer", "plan", "country", "coupon", "host", "agent", "label")

# {a} and {b} are tables, and {in_a} and {in_b} conditions on them. {x} is a field of a, {y} of b,
# and {z} of either; all three have one type. Every event has `k`.
SINGLE = (
    "SELECT {x}, count(*) FROM {a} WHERE {in_a} GROUP BY 1",
    "SELECT count({x}), min({x}), count(DISTINCT {x}) FROM {a} WHERE {in_a}",
    "SELECT k, {x} FROM {a} WHERE {in_a} ORDER BY 2 DESC NULLS LAST, 1 LIMIT 5",
    "SELECT k, {x} FROM {a} WHERE {in_a} ORDER BY time DESC, k LIMIT 5",
    "SELECT * FROM {a} WHERE {in_a} ORDER BY k LIMIT 2",
    "SELECT count(v), max(v) FROM (SELECT lag({x}) OVER (ORDER BY k) AS v FROM {a} WHERE {in_a}) t",
    "SELECT {x} FROM {a} WHERE {in_a} {combine} SELECT {y} FROM {b} WHERE {in_b}",
    "WITH t AS (SELECT * FROM {a} WHERE {in_a}) SELECT count({x}) FROM t a",
)
NESTED = (
    "SELECT count(*) FROM {a} WHERE {in_a} AND {x} {negate}IN (SELECT {y} FROM {b} WHERE {in_b})",
    "SELECT count(*) FROM {a} WHERE {in_a} AND {negate}EXISTS "
    "(SELECT 1 FROM {b} WHERE {in_b} AND b.k = a.k)",
    "SELECT count(*) FROM {a} WHERE {in_a} AND {negate}EXISTS "
    "(SELECT 1 FROM {b} WHERE {in_b} AND b.k = a.k AND {y} = {z})",
    "SELECT count(*) FROM {a} WHERE {in_a} AND {x} < (SELECT max({y}) FROM {b} WHERE {in_b})",
    "SELECT k, (SELECT count(*) FROM {b} WHERE {in_b} AND {y} = {z}) FROM {a} "
    "WHERE {in_a} AND k % 100 = 0",
    "SELECT count(v), min(v) FROM {a}, LATERAL (SELECT {y} AS v FROM {b} "
    "WHERE {in_b} AND b.k = a.k ORDER BY b.time LIMIT 1) t WHERE {in_a}",
)
JOINED = (
    "SELECT count(*), count({x}), max({y}) FROM {a} {side}JOIN {b} ON b.k = a.k AND {in_b} "
    "WHERE {in_a}",
    "SELECT {y}, count(*) FROM {a} JOIN {b} USING (k) WHERE {in_a} AND {in_b} GROUP BY 1",
)
OPTIONAL = re.compile(r"\[(\w\.)\]")  # a qualifier that the query leaves out


def period(first_second, **fields):
    """The events of one period, which take 50 minutes."""
    return [{"timestamp": first_second + n * PERIOD_CHUNKS // PERIOD_EVENTS * 10, **fields,
             "padding": PADDING} for n in range(PERIOD_EVENTS)]


@dataclasses.dataclass
class Source:
    """One use of a table in a query."""

    alias: str
    table: str
    range: str  # a condition
    fields: set  # those that some event of the table has


class SparseTables:
    def __init__(self, chance, first_second):
        self.chance, self.first = chance, first_second
        self.periods = {name: list(self._make_periods(name)) for name in (*TYPES, BUCKET)}

    def events(self, *tables):
        return [event for name in tables for events in self.periods[name] for event in events]

    def _make_periods(self, table):
        shares = {name: share for names in (NUMBERS, STRINGS)
                  for name, share in zip(names, self.chance.sample(SHARES, len(names)))}
        for number in range(PERIODS):
            events = period(self.first + number * HOUR, type="entry" if table == BUCKET else table)
            for k, event in enumerate(events, number * PERIOD_EVENTS):
                event.update({name: self._value(name) for name, share in shares.items()
                              if self.chance.random() < share[number]}, k=k)
            yield events

    def _value(self, field):
        number = self.chance.randrange(6)
        return number if field in NUMBERS else f"s{number}"

    def _source(self, alias):
        table = self.chance.choice(list(self.periods))
        first, limit = self.chance.choice(
            [(0, PERIODS), sorted(self.chance.sample(range(PERIODS + 1), 2))])
        return Source(alias, table, f"{alias}.epoch >= {self.first + first * HOUR} AND "
                                    f"{alias}.epoch < {self.first + limit * HOUR}",
                      set().union(*self.events(table)))

    def _field(self, names, scope):
        """A bare name means the first source of `scope` that has the field."""
        name = self.chance.choice(names)
        if self.chance.random() < 0.3:
            return f"{scope[0].alias}.{name}"
        return f"[{next((one for one in scope if name in one.fields), scope[0]).alias}.]{name}"

    def _condition(self, scope):
        names = self.chance.choice([NUMBERS, STRINGS])
        field, value = self._field(names, scope), repr(self._value(names[0]))
        return scope[0].range + self.chance.choice([
            "", "", "", "", f" AND {field} IS NULL", f" AND {field} IS NOT NULL",
            f" AND {field} >= {value}", f" AND coalesce({field}, {value}) = {value}"])

    def make_query(self):
        """Returns a query, and the same query with the table's alias before each sparse field."""
        pick = self.chance.choice
        forms, names = pick([SINGLE, NESTED, NESTED, JOINED]), pick([NUMBERS, STRINGS])
        a, b = self._source("a"), self._source("b")
        of_a, of_b = ([a, b], [b, a]) if forms is JOINED else ([a], [b])
        form = pick(forms)
        # A subquery can use a field of the outer row only to compare it with one of its own.
        own = [name for name in names if name in b.fields or "{z}" not in form]
        sql = form.format(
            a=f"{a.table} a", b=f"{b.table} b", in_a=self._condition(of_a),
            in_b=self._condition(of_b), x=self._field(names, of_a), y=self._field(own, of_b),
            z=self._field(names, [b, a]), negate=pick(["", "NOT "]), side=pick(["", "LEFT "]),
            combine=pick(["UNION", "INTERSECT", "EXCEPT"]))
        return OPTIONAL.sub("", sql), OPTIONAL.sub(r"\1", sql)
