"""`=`, groups, joins, and deletions agree on which numbers and strings are equal."""

import collections
import json
import time

from harness import support

# As JSON. The values of one list are equal, and differ from all others.
CLASSES = [["7", '"7"', "7.0"], ["0", '"0"'], ["-3", '"-3"'], ["1.1", '"1.1"', "1.10"],
           ["1000", '"1000"', "1e3"], ["12345678901234567890123", '"12345678901234567890123"'],
           ['"12345678901234567890124"'], ['"8"'], ['"007"'], ['"7.0"'], ['"1.10"'], ['"1e3"'],
           ['"0e527193"'], ['"-0"'], ['"12345e6"'], ['"seven"']]
FIRST = int(time.time()) // 3600 * 3600 - 3 * 3600
ROWS = f"FROM events WHERE epoch >= {FIRST}"


def literal(value):
    return value.replace('"', "'")


class OneEqualityTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        values = [(kind, value) for kind, spellings in enumerate(CLASSES) for value in spellings]
        self.events = values + self.random.choices(values, k=200)
        self.random.shuffle(self.events)
        self.node.output("load", "-", stdin="".join(
            f'{{"timestamp":{FIRST + n},"type":"t","n":{n},"kind":{kind},"v":{value}}}\n'
            for n, (kind, value) in enumerate(self.events)).encode())
        self.sizes = collections.Counter(kind for kind, _ in self.events)

    def rows(self, sql):
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
        self.assertEqual(answer.status, 200, answer)
        return sorted(answer.json()["rows"])

    def test_queries_agree(self):
        others = ", ".join(str(n) for n in range(20, 60))
        for kind, spellings in enumerate(CLASSES):
            for value in map(literal, spellings):
                for condition in (f"v = {value}", f"v IN ({value}, {others})"):
                    self.assertEqual(self.rows(f"SELECT kind, count(*) {ROWS} AND {condition} "
                                               "GROUP BY 1"), [[kind, self.sizes[kind]]], condition)
        self.assertEqual(self.rows(f"SELECT min(kind), max(kind), count(*) {ROWS} GROUP BY v"),
                         [[kind, kind, size] for kind, size in sorted(self.sizes.items())])
        for distinct in (f"SELECT DISTINCT v {ROWS}", f"SELECT v {ROWS} UNION SELECT v {ROWS}"):
            self.assertEqual(self.rows(f"SELECT count(*) FROM ({distinct}) d"), [[len(CLASSES)]])
        self.assertEqual(self.rows(f"SELECT count(DISTINCT v) {ROWS}"), [[len(CLASSES)]])
        self.assertEqual(
            self.rows(f"SELECT count(*) FROM (SELECT v {ROWS}) e "
                      f"JOIN (SELECT DISTINCT v {ROWS}) d USING (v)"), [[len(self.events)]])

    def test_min_and_max_return_an_input(self):
        for kind, least, greatest in self.rows(f"SELECT kind, min(v), max(v) {ROWS} GROUP BY 1"):
            inputs = [json.loads(value) for value in CLASSES[kind]]
            inputs += [int(one) for one in inputs if str(one).isdigit() and str(int(one)) == one]
            self.assertIn(least, inputs)
            self.assertIn(greatest, inputs)

    def test_extremes_sort_as_numbers(self):
        times = ['"0.250"', '"9.5"', '"10.00"', "11", '"100.10"']
        self.node.output("load", "-", stdin="".join(
            f'{{"timestamp":{FIRST},"type":"web","url":{n},"ms":{ms}}}\n'
            for n, ms in enumerate(times)).encode())
        slowest = f"SELECT url, max(ms) AS m {ROWS} AND type = 'web' GROUP BY 1"
        for sql in (slowest, f"SELECT * FROM ({slowest}) s"):
            self.assertEqual(self.rows(f"{sql} ORDER BY m DESC LIMIT 2"), [[3, 11], [4, "100.10"]])
        self.assertEqual(self.rows(f"SELECT url, rank() OVER (ORDER BY m) FROM ({slowest}) s"),
                         [[n, n + 1] for n in range(len(times))])

    def test_sums_and_inequalities_still_read_every_spelling(self):
        kind = CLASSES.index(['"1.10"'])
        (total, count), = self.rows(f"SELECT sum(v), count(*) {ROWS} AND kind = {kind} AND v > 1")
        self.assertEqual((round(total / 1.1), count), (self.sizes[kind], self.sizes[kind]))

    def test_a_deletion_removes_what_its_condition_selects(self):
        def delete(value):
            return self.node.cli("delete", "--from", FIRST, "--to", "now", "--where",
                                 f"v = {value}", "--yes")

        self.assertIn(b"leading zero", delete("007").stderr)
        left = dict(self.sizes)
        for kind in [1, 3, *self.random.sample(range(4, len(CLASSES)), 3)]:
            self.assert_done(delete(literal(self.random.choice(CLASSES[kind]))))
            del left[kind]
            self.assertEqual(dict(self.rows(f"SELECT kind, count(*) {ROWS} GROUP BY 1")), left)


if __name__ == "__main__":
    support.main()
