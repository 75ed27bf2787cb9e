"""The node knows what a log line means: in SQL, `read`, `tail`, alerts, and anomalies."""

import json
import time

from harness import collector, support
from typing_test import on_terminal


def utc(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class LogMeaningTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.now = int(time.time())

    def post(self, path, body):
        with self.node.client() as client:
            answer = client.request("POST", path, json.dumps(body))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def test_read_tail_and_alerts_filter_by_level_and_word(self):
        second = self.now - 5
        self.post("/v1/events", [
            {"timestamp": second, "n": 1, "level": "error", "msg": "No 100% 'stock'", "at": "a b"},
            {"timestamp": second, "n": 2, "message": "[14:05:01 ERR] no 100 stock"},
            {"timestamp": second, "n": 3, "message": "INFO no 100% 'stock'"}])
        errors = ("--where", "_level = 'error'")
        word = ("--grep", "no 100% 'S")
        for command in (("read",), ("read", "--newest", "9"),
                        ("tail", "--from", "-5m", "--for", "0.1")):
            for options, wanted in ((errors, [1, 2]), (word, [1, 3]), (errors + word, [1])):
                done = self.assert_done(self.node.cli(*command, *options))
                found = sorted(json.loads(line)["n"] for line in done.stdout.splitlines())
                self.assertEqual((found, done.stderr), (wanted, b""), (command, options))
        _, seen = on_terminal(self.node.grpc, "read", *errors, *word)
        shown = utc(second)[:-1].replace("T", " ")
        self.assertEqual(seen, f"{shown} ERROR No 100% 'stock'  n=1 at=\"a b\" type=event\n")
        _, seen = on_terminal(self.node.grpc, "read", *errors, *word, columns=52)
        self.assertEqual(seen, f"{shown} ERROR No 100% 'stock'  n=1 +2\n")
        created = self.assert_done(self.node.cli(
            "alert", "create", "errors", "SELECT count(*) AS n FROM events WHERE time > '-5m' "
            "AND _level = 'error' HAVING count(*) = 2"))
        self.assertNotIn(b"field", created.stderr)
        self.wait_until(lambda: b"firing" in self.node.output("alert", "list"), "the alert fires")

    def test_anomalies_find_failed_and_slow_requests_in_a_line_of_json(self):
        events = []
        for second in range(self.now - 2400, self.now, 15):
            is_bad = second > self.now - 300
            for i in range(30):
                line = {"level": 30, "res": {"statusCode": 502 if is_bad and i < 12 else 200},
                        "responseTime": (15 + (second + i * 7) % 11) * (20 if is_bad else 1)}
                events.append({"timestamp": second, "message": json.dumps(line)})
        self.post("/v1/events", events)
        found = self.post("/v1/anomalies",
                          {"bucket": "events", "from": self.now - 900, "to": self.now, "step": 15})
        rising = {one["measure"] for one in found["changes"] if one["kind"] in ("up", "new")}
        self.assertLessEqual({"errors", "duration"}, rising)
        self.assertEqual((found["duration_unit"], found["warnings"]), ("ms", []))

    def test_a_recorded_time_beats_a_guess_and_old_history_is_left_out(self):
        order = {"level": "error", "message": "refund", "date": utc(self.now - 3 * 86400)}
        with open(f"{self.root}/0.pod", "w", encoding="utf-8") as file:
            file.write(f"{utc(self.now - 30 * 86400)} stderr F ERROR long ago\n"
                       f"{utc(self.now - 60)} stdout F {json.dumps(order)}\n")
        with open(f"{self.root}/app.txt", "w", encoding="utf-8") as file:
            file.write(f"{utc(self.now - 30 * 86400)} ERROR long ago\n")
        with open(f"{self.root}/secret.pod", "w", encoding="utf-8") as file:
            file.write("left out\n")
        with open(f"{self.root}/agent.toml", "w", encoding="utf-8") as file:
            file.write(f"[[tail]]\npaths = '{self.root}/*.pod'\nexclude = '*/secret*'\n"
                       "format = 'container-json'\nstart = 'beginning'\n"
                       f"[[tail]]\npaths = '{self.root}/app.txt'\nformat = 'log'\n"
                       "start = 'beginning'\nmultiline = false\n")
        agent = collector.Collector(f"{self.root}/spool", self.node.grpc, "--open", "acme",
                                    "--config", f"{self.root}/agent.toml")
        self.addCleanup(agent.kill)
        agent.await_metric("tail_refused_lines_total", 2)
        self.assertEqual(agent.metric("tail_files"), 2)
        (event,) = collector.await_events(self.node, 1)
        self.assertEqual((event["message"], event["timestamp"]), ("refund", self.now - 60))
        for answer in (agent.post(order).json(), self.post("/v1/events", order)):
            self.assertIn("10 minutes before the time of arrival", answer["warnings"][0])


if __name__ == "__main__":
    support.main()
