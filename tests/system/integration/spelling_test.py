"""A node searches, groups, and deletes events alike, whichever JSON writer spelled them."""

import json
import os
import re
import time
import urllib.parse

from harness import support

HOUR = 3600
PHRASES = ["Müller", "/api/cart", "<nil>", "R&D", "订单", "😀", 'say "hi"', "C:\\Users", "a\nb"]
LONG = "cluster-autoscaler.kubernetes.io/" + "safe-to-evict" * 4


def compact(event, escaped=None):
    text = json.dumps(event, ensure_ascii=False, separators=(",", ":"))
    return re.sub(escaped, lambda one: f"\\u{ord(one[0][-1]):04X}", text) if escaped else text


WRITERS = {
    "JAVASCRIPT": compact,
    "PYTHON": json.dumps,
    "PHP": lambda event: json.dumps(event, separators=(",", ":")).replace("/", "\\/"),
    "GO": lambda event: compact(event, "[<>&]"),
    "DOTNET": lambda event: compact(event, r'[<>&\x80-\uffff]|\\"'),
}


def literal(phrase):
    return phrase.replace("\\", "\\\\")


class SpellingTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = int(time.time()) // HOUR * HOUR - 3 * HOUR
        self.node = self.start(config=support.SMALL_SEGMENTS + "columns_percent = 0\n")
        self.events = [{"timestamp": self.first + n % 10, "n": n,
                        "tags": self.random.sample(PHRASES, 2),
                        "pod": {LONG: self.random.choice(PHRASES)}} for n in range(1000)]
        for name, write in WRITERS.items():
            lines = "\n".join(map(write, self.events)).encode()
            self.assert_done(self.node.cli("load", "-", "--type", name, stdin=lines))

    def having(self, phrase):
        return [one for one in self.events if phrase in (*one["tags"], one["pod"][LONG])]

    def rows(self, outputs, rest):
        sql = f"SELECT {outputs} FROM events WHERE epoch >= {self.first} {rest}"
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", body=json.dumps({"sql": sql}))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()["rows"]

    def assert_finds(self, condition, events):
        self.assertEqual(dict(self.rows("type, sum(n)", f"AND {condition} GROUP BY type")),
                         dict.fromkeys(WRITERS, sum(one["n"] for one in events)), condition)

    def assert_answers(self):
        for phrase in PHRASES:
            self.assert_finds(f"event::text ILIKE '%{literal(phrase)}%'", self.having(phrase))
            self.assert_finds(f"event ~ '{literal(phrase)}'", self.having(phrase))
            tagged = [one for one in self.events if phrase in one["tags"]]
            self.assert_finds(f"tags LIKE '%{literal(phrase)}%'", tagged)
            self.assert_finds(f"any_element(tags, tags = '{phrase}')", tagged)
            self.assert_finds(f"\"pod.{LONG}\" = '{phrase}'",
                              [one for one in self.events if one["pod"][LONG] == phrase])
        counts = self.rows("count(DISTINCT type)", "GROUP BY tags")
        self.assertEqual({count for count, in counts}, {len(WRITERS)})

    def test_events_and_columns_give_the_same_answers(self):
        self.assert_answers()
        self.stop(self.node)
        self.node = self.start(config=support.SMALL_SEGMENTS + "columns_percent = 50\n")
        path = f"{self.directory}/columns/events-{self.first // HOUR}.columns"
        self.wait_until(lambda: os.path.exists(path), "a column file is made", 120)
        self.assert_answers()

    def test_reading_and_deletion_find_every_spelling(self):
        where = "event LIKE '%Müller%'"
        query = urllib.parse.urlencode({"from": self.first, "to": self.first + 10, "where": where})
        with self.node.client() as client:
            lines = client.request("GET", "/v1/events?" + query).body.splitlines()
        found = self.having("Müller")
        self.assertEqual(len(lines), len(found) * len(WRITERS))
        self.assert_done(self.node.cli("delete", "--from", self.first, "--to", self.first + 10,
                                       "--where", where, "--yes"))
        self.assert_finds("true", [one for one in self.events if one not in found])


if __name__ == "__main__":
    support.main()
