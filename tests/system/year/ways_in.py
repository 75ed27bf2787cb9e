"""The ways by which events enter a deployment, named as its processes."""

import json
import os
import time

from harness import riak

KEPT_POD_LOGS = 3
# These accept events while the cluster is down.
BUFFERED = ("collector", "agent", "load-json", "load-log")
ALL = (*BUFFERED, "riak", "node")


def lines_of(events):
    return "".join(json.dumps(event) + "\n" for event in events)


class WaysIn:
    def __init__(self, deployment, now):
        self.deployment = deployment
        self.now = now
        self.pod_logs = []

    def send(self, name, events):
        """Raises OSError, AssertionError, or riak.Refused if the way does not accept them."""
        getattr(self, "_by_" + name.replace("-", "_"))(events)

    def rotate_logs(self, round_):
        """Rotates the application's log, and replaces the oldest pod."""
        logs = self.deployment.logs
        if (logs / "app.log.1").exists():
            (logs / "app.log.1").rename(logs / "app.log.2")
        if (logs / "app.log").exists():
            (logs / "app.log").rename(logs / "app.log.1")
        self.pod_logs.append(logs / f"pod-{round_}.log")
        if len(self.pod_logs) > KEPT_POD_LOGS:
            self.pod_logs.pop(0).unlink(missing_ok=True)

    def _by_agent(self, events):
        for path, part in ((self.deployment.logs / "app.log", events[::2]),
                           (self.pod_logs[-1], events[1::2])):
            with open(path, "a", encoding="utf-8") as file:
                file.write(lines_of(part))
            os.utime(path, (self.now(), self.now()))

    def _by_collector(self, events):
        """Twice, as after a lost response."""
        for _ in range(2):
            answer = self.deployment.processes["collector"].post(
                [{**event, "id": f"e{event['n']}"} for event in events])
            assert answer.status == 200, answer

    def _by_node(self, events):
        for node in self.deployment.nodes[:2]:
            with node.client() as client:
                answer = client.request("POST", "/v1/events", lines_of(events),
                                        {"Idempotency-Key": f"k{events[0]['n']}"})
            assert answer.status == 200, answer

    def _write_to_pipe(self, name, text):
        pipe = self.deployment.processes[name].process.stdin
        pipe.write(text.encode())
        pipe.flush()

    def _by_load_json(self, events):
        self._write_to_pipe("load-json", lines_of(events))

    def _by_load_log(self, events):
        """As in syslog, a time has no year."""
        self._write_to_pipe("load-log", "".join(
            time.strftime(f"%b %e %T {event['round']} {event['n']}\n",
                          time.gmtime(event["timestamp"])) for event in events))

    def _by_riak(self, events):
        second = events[0]["timestamp"]
        values = {f"{second}:1:cell0:app:riak:chunk{event['n']}": [event] for event in events}
        with riak.Client(self.deployment.processes["riak"].protobuf) as client:
            for key, value in values.items():
                client.put("data", key, json.dumps(value))
            client.put("metadata", f"{second}-1", "|".join(values))
