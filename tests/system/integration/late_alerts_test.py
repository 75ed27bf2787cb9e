"""Alerts allow for late events, and report what would keep them from firing."""

import json
import time

from harness import support

COUNT = "SELECT count(*) AS n FROM events WHERE time > '-5m' AND {} HAVING count(*) > 0"


class LateAlertsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.now = int(time.time())

    def post(self, path, body):
        with self.node.client() as client:
            answer = client.request("POST", path, json.dumps(body))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def printed(self, *command):
        done = self.assert_done(self.node.cli(*command))
        return (done.stdout + done.stderr).decode()

    def span(self, start, seconds, **fields):
        return {"type": "job", "timestamp": start, "name": "bill", "span_kind": "internal",
                "trace_id": "1" * 32, "span_id": "2" * 16, "duration_ms": seconds * 1000, **fields}

    def test_long_spans_are_no_outage_and_their_errors_have_a_sample(self):
        failed = {"span_status": "error", "status_message": "no rate"}
        # The spans reach two minutes further than they could, for a test that runs slowly.
        self.post("/v1/events", [
            self.span(second, 360, **(failed if second > self.now - 600 else {}))
            for second in range(self.now - 2400, self.now - 240, 15) for _ in range(30)])
        rows = self.printed("alert", "test", "jobs", "--anomalies")
        self.assertNotIn("kind=down", rows)
        self.assertIn("bill: no rate", rows)
        late = self.post("/v1/anomalies", {"bucket": "events", "only_lateness": True})
        self.assertEqual(late["late_seconds"], 360)

    def test_an_alert_names_the_delay_that_sees_a_long_span(self):
        self.post("/v1/events", [self.span(self.now - 365, 365, span_status="error"),
                                 self.span(self.now - 900, 900)])
        errors = COUNT.format("_level = 'error'")
        # The check gives up if the node is busy.
        self.wait_until(lambda: "--delay 380s" in self.printed("alert", "test", "a", errors),
                        "the alert warns")
        self.assertNotIn("late", self.printed("alert", "create", "a", errors, "--delay", "380s"))
        self.assertNotIn("late", self.printed("alert", "test", "a", COUNT.format("type = 'web'")))

    def test_what_is_printed_is_found_or_gets_a_warning(self):
        self.post("/v1/events", [{"level": "ERROR", "message": "GET /cart \x1b[31m500\x1b[0m (x)"}])
        self.assertIn("/cart", self.printed("read", "--grep", "/cart 500 (x"))
        typed = "_level = 'ERROR'"
        for command in (("read", "--where", typed), ("alert", "create", "a", COUNT.format(typed)),
                        ("alert", "create", "b", "--anomalies", "--where", typed)):
            self.assertIn("'ERROR' matches no computed _level", self.printed(*command), command)


if __name__ == "__main__":
    support.main()
