"""A bucket's own definitions of `_level` and its siblings, wherever these columns are used."""

import json
import shlex
import time

import readme_test
from harness import support
from typing_test import on_terminal

RECENT = "time > '-1h'"


class LogDefinitionsTest(support.NodeTest):
    def fill(self, node, events):
        self.node = node
        second = int(time.time()) - 100
        self.post("/v1/events", [{"timestamp": second + n, "n": n, **event}
                                 for n, event in enumerate(events)])

    def post(self, path, body):
        with self.node.client() as client:
            answer = client.request("POST", path, json.dumps(body))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def define(self, text, code=0):
        done = self.node.cli("bucket", "set", "events", "--log-column", text)
        return self.assert_done(done, code).stderr.decode()

    def values(self, sql):
        answer = self.post("/v1/query", {"sql": sql})
        self.assertEqual(answer["warnings"], [], sql)
        return [row[0] for row in answer["rows"]]

    def test_the_examples_of_the_manual(self):
        self.fill(self.start(), [{"timing": {"total": 0.012}}, {"duration_ms": 7, "level": "warn"},
                                 {"message": "web shop/s1 10/0/30/69/109 503 2750 - -"},
                                 {"type": "game", "level": "error"}])
        (block,) = readme_test.blocks("docs/reference/SQL.md", "sh", "--log-column")
        for line in block.replace("\\\n", "").splitlines():
            if words := shlex.split(line, comments=True):
                self.node.output(*words[1:])
        for name, wanted in (("_duration_ms", [12, 7, None, None]),
                             ("_http_status", [None, None, 503, None]),
                             ("_level", [None, "warning", None, None])):
            sql = f"SELECT {name} FROM events WHERE {RECENT} ORDER BY n"
            self.assertEqual(self.values(sql), wanted)

    def test_a_replaced_definition_and_a_misspelt_field_are_reported(self):
        self.fill(self.start(), [{"spent": 1.5}, {"upstream": 0.25}] * 45)
        first = "_duration_ms=coalesce(spent * 1000, _duration_ms)"
        for _ in range(2):
            self.assertNotRegex(self.define(first), "replaced|warning")
        second = self.define(first.replace("spent", "upstraem"))
        self.assertIn(f"replaced the definition {first};", second)
        self.assertIn("the field upstraem; did you mean upstream?", second)
        self.assertIn("removed the definition _duration_ms=", self.define("_duration_ms="))

    def test_queries_readers_and_deletions_follow_a_definition(self):
        self.fill(self.start_ring(2)[0], [{"grade": "FATAL", "msg": "a"}, {"level": "error"},
                                          {"grade": "FATAL", "_level": "debug"}])
        self.assertIn("did you mean grade?", self.define("_level=grde"))
        self.assertRegex(self.define("_level=coalesce(grade, 'info')"), r"event +error +\{")
        self.node.output("view", "create", "levels", "SELECT date_trunc('second', time) AS time, "
                         "n, _level, count(*) FROM events GROUP BY 1, 2, 3")
        for source in ("events", "levels", "(SELECT * FROM events) e",
                       f"(SELECT *, lag(n) OVER (ORDER BY n) FROM events WHERE {RECENT}) e",
                       f"(SELECT * FROM events WHERE {RECENT} ORDER BY n LIMIT 9) e"):
            self.assertEqual(self.values(f"SELECT _level FROM {source} WHERE {RECENT} ORDER BY n"),
                             ["error", "info", "debug"], source)
        self.assertEqual(self.values(f"SELECT b._level FROM events a LEFT JOIN events b ON b.n = "
                                     f"a.n + 1 AND b.{RECENT} WHERE a.{RECENT} ORDER BY a.n"),
                         ["info", "debug", None])
        errors = "events._LEVEL = 'error' AND event._level IS NULL AND msg <> '_level'"
        with self.node.client() as client:
            self.assertEqual(client.get("/v1/events", where=errors).json()["n"], 0)
        for command in (("read",), ("read", "--newest", 9), ("tail", "--from", "-5m", "--for", .1)):
            self.assertEqual(json.loads(self.node.output(*command, "--where", errors))["n"], 0)
        self.assertIn(" ERROR a ", on_terminal(self.node.grpc, "read")[1])
        shown = self.post("/v1/levels", {"bucket": "events", "events": [{"grade": "W"}]})
        self.assertEqual(shown["levels"], ["warning"])
        self.node.output("delete", "--from", "-1h", "--to", "now", "--where", "_level = 'error'",
                         "--yes")
        self.define("_level=")
        self.assertEqual(self.values(f"SELECT n || _level FROM events WHERE {RECENT} ORDER BY n"),
                         ["1error", "2debug"])

    def test_a_backup_is_queried_and_erased_by_its_definition(self):
        def saved(where):
            return self.node.output("sql", "--as", "csv", "--backup", backup,
                                    f"SELECT n FROM events WHERE {RECENT} AND {where}").split()[1:]

        self.fill(self.start(), [{"grade": "error"}, {"grade": "info", "level": "error"}])
        self.define("_level=grade")
        backup = f"{self.root}/backup"
        self.node.output("backup", backup, "--once")
        self.assertEqual(saved("_level = 'error'"), [b"0"])
        self.node.output("erase", backup, "--where", "_level = 'error'", "--yes")
        self.assertEqual(saved("true"), [b"1"])

    def test_a_bad_definition_is_refused(self):
        self.node = self.start()
        for name, sql in (("level", "a"), ("_level", "a +"), ("_level", "a) || (b"),
                          ("_level", "a -- b"), ("_message", "now()"), ("_message", "time"),
                          ("_message", "max(a)"), ("_message", "random()"), ("_message", "$1"),
                          ("_message", "(SELECT a FROM other LIMIT 1)")):
            self.assertIn(name, self.define(f"{name}={sql}", code=2))
            with self.node.client() as client:
                for bucket in ("events", "new"):
                    answer = client.request("PUT", f"/v1/buckets/{bucket}",
                                            json.dumps({"log_columns": {name: sql}}))
                    self.assertEqual(answer.status, 400, (sql, answer))


if __name__ == "__main__":
    support.main()
