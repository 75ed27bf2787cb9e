"""The JSON that this build sends has the members that the last release sends.

Each tour of json_tours.py runs with the programs of both. A member must keep its types, and one
that the release always sends must always be there. New members are only printed.
"""

import collections
import pathlib
import unittest

from compare import differences
from harness import support

TOURS = pathlib.Path(__file__).with_name("json_tours.py")
TYPES = {dict: "an object", list: "an array", str: "a string", bool: "a boolean", int: "a number",
         float: "a number"}
# Some members depend on timing, such as those of a request in flight. A difference counts if the
# release shows a fact in each of these runs, and this build in none.
RUNS = 4
support.TEST_SECONDS = 1800


def facts_of(path, values):
    """Yields pairs of a path and what a program may assume there, given all its `values`."""
    yield path, "exists"
    types = {TYPES.get(type(value)) for value in values}
    for name in types - {None}:
        yield path, f"can be {name}"
        if len(types) == 1:
            yield path, f"is only {name}"
    objects = [value for value in values if isinstance(value, dict)]
    for name in set().union(*objects):
        members = [one[name] for one in objects if name in one]
        yield from facts_of(f"{path}.{name}", members)
        if len(members) == len(objects):
            yield f"{path}.{name}", "is always there"
    if elements := [one for value in values if isinstance(value, list) for one in value]:
        yield from facts_of(f"{path}[]", elements)


def lost(had, has):
    """A line for each path that has lost facts, unless the whole of its parent is missing."""
    by_path = collections.defaultdict(list)
    for path, fact in sorted(had - has):
        by_path[path].append(fact)
    missing = [path for path, facts in by_path.items() if "exists" in facts]
    below = tuple(path + mark for path in missing for mark in ".[")
    return [f"{path}: " + ("missing" if path in missing else f"no longer {', '.join(facts)}")
            for path, facts in by_path.items() if not path.startswith(below)]


class FactsTest(unittest.TestCase):
    def test_what_counts_as_a_difference(self):
        had = set(facts_of("x", [{"a": {"b": 1}, "c": None}]))
        for values, wanted in (
                ([{"a": {"b": 2.5, "new": 1}, "c": None}], []),
                ([{}], ["x.a: missing", "x.c: missing"]),
                ([{"a": {"b": 1}, "c": 1}, {"a": {}, "c": 1}],
                 ["x.a.b: no longer is always there"]),
                ([{"a": {"b": b}, "c": 1} for b in (1, None)],
                 ["x.a.b: no longer is only a number"])):
            self.assertEqual(lost(had, set(facts_of("x", values))), wanted)


class JsonTest(support.NodeTest):
    def facts(self, tour):
        """Those of the release and those of this build, whose tours run side by side."""
        return [{fact for label, values in seen.items() for fact in facts_of(f"{label} ", values)}
                for seen in differences.run_tour(self, TOURS, tour)]

    def compare(self, tour):
        had, has = self.facts(tour)
        for _ in range(RUNS - 1):
            if all(differences.reason_for("json", line) for line in lost(had, has)):
                break
            old, new = self.facts(tour)
            had, has = had & old, has | new
        members = len({path for path, _ in had})
        print(f"{members} members", *(f"NEW {line.removesuffix(': missing')}" for line in
                                      lost(has, had) if line.endswith(": missing")), sep="\n")
        differences.check("json", lost(had, has))
        self.assertGreater(members, 100)

    def test_commands(self):
        self.compare("Commands")

    def test_routes_of_a_node(self):
        self.compare("Routes")

    def test_a_collector(self):
        self.compare("Collector")

    def test_notifications_of_alerts(self):
        self.compare("Alerts")

    def test_hooks_groups_and_exports(self):
        self.compare("Followers")


if __name__ == "__main__":
    support.main()
