"""The stages of a query may have more rows than its result.

It loads a million events, so it runs only by its name, as in `tools/test --long stages`."""

from harness import support
from sql_large_stages_test import CONFIG, RECENT, StagesTest


class MillionEventsTest(StagesTest):
    def test_a_stage_has_more_rows_than_an_answer(self):
        nodes = self.start_ring(2, CONFIG + "memory_mib = 8192\n")
        self.load(nodes[0], 1020)
        self.assertEqual(self.rows(nodes[0], f"""SELECT count(*) FROM (
            SELECT time - lag(time) OVER (PARTITION BY u ORDER BY time) AS pause FROM events
            WHERE {RECENT}) t WHERE pause IS NULL OR pause > interval '30 min'"""), [[2000]])
        self.assertEqual(self.rows(nodes[1], f"""SELECT count(e.ms) FROM generate_series(
            to_timestamp({self.first}), to_timestamp({self.first + 7200}), '1 hour') h
            LEFT JOIN events e ON date_trunc('hour', e.time) = h GROUP BY h ORDER BY h"""),
                         [[510_000], [510_000], [0]])
        refused = self.ask(nodes[0], f"SELECT (SELECT 1) FROM events WHERE {RECENT}")
        self.assertIn("more than 1000000 rows", refused["detail"])


if __name__ == "__main__":
    support.main()
