"""A node opens the data that a node of the other architecture wrote, and adds to it.

CARILLON_OTHER_BIN names the directory of the other programs."""

import json
import os
import time

from harness import support

OTHER = os.path.join(support.REPOSITORY, os.environ["CARILLON_OTHER_BIN"], "carillond")
SQL = ("SELECT count(*), sum(n), sum(half), count(DISTINCT word) FROM web "
       "WHERE time > '-1d' AND word LIKE '%é%'")


class ExchangeTest(support.NodeTest):
    def test_each_reads_what_the_other_wrote(self):
        directory, first, events = os.path.join(self.root, "node"), int(time.time()) - 7200, []
        for program in (support.DAEMON, OTHER, support.DAEMON):
            node = self.start(directory, program=program)
            new = [{"timestamp": first + n // 10, "type": "web", "n": -n, "half": n / 2,
                    "word": f"café {n % 7}"} for n in range(len(events), len(events) + 1000)]
            self.assert_done(node.cli("load", "-", stdin="\n".join(map(json.dumps, new)).encode()))
            events += new
            lines = node.output("read", "--from", "-1d").splitlines()
            self.assertEqual(sorted(map(json.loads, lines), key=lambda one: -one["n"]), events)
            total = sum(range(len(events)))
            row = node.output("sql", "--as", "csv", SQL).splitlines()[1]
            self.assertEqual(list(map(float, row.split(b","))), [len(events), -total, total / 2, 7])
            self.stop(node)


if __name__ == "__main__":
    support.main()
