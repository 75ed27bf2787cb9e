"""A running carillon-collector, and the events that it has stored."""

import json
import re
import time

from harness import http_client, process, waiting
from harness.programs import COLLECTOR

COMMIT_SECONDS = waiting.WAIT_SECONDS  # the longest an accepted event may take to be read
CollectorDidNotStart = process.DidNotStart


class Collector(process.Server):
    """Keeps its log beside its spool."""

    def __init__(self, spool, endpoint, *arguments, listen="127.0.0.1:0", program=COLLECTOR,
                 **options):
        """`options` go to process.Server."""
        self.spool = spool
        super().__init__(
            [program, "--endpoint", endpoint, "--http", listen, "--spool", spool, *arguments],
            spool.rstrip("/") + ".log", **options)

    def client(self, name="http"):
        return http_client.HttpClient(http_client.connect(self.addresses[name]))

    def post(self, body, path="/v1/events", **headers):
        """One request on a connection of its own; names of headers with '_' for '-'."""
        if not isinstance(body, (bytes, str)):
            body = json.dumps(body)
        with self.client() as client:
            return client.request("POST", path, body=body, headers={
                name.replace("_", "-"): value for name, value in headers.items()})

    def await_status(self, is_wanted):
        """Its status, when it is as wanted, or after COMMIT_SECONDS."""
        def status():
            with self.client() as client:
                return client.get("/status").json()

        return waiting.poll(status, is_wanted)

    def await_metric(self, name, least, **labels):
        waiting.wait_until(lambda: self.metric(name, **labels) >= least,
                           lambda: f"{name} reaches {least}: {self.log()[-3000:]}")

    def metric(self, name, **labels):
        wanted = ",".join(f'{key}="{value}"' for key, value in labels.items())
        with self.client("admin" if "admin" in self.addresses else "http") as client:
            text = client.get("/metrics").body
        pattern = re.escape(f"carillon_collector_{name}" + (f"{{{wanted}}}" if wanted else ""))
        found = re.search(rf"^{pattern} (\S+)$", text.decode(), re.MULTILINE)
        return float(found.group(1)) if found else 0


def spans(service):
    """An OpenTelemetry request with 20 spans, of which four have failed."""
    began = time.time_ns()
    return {"resourceSpans": [{
        "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
        "scopeSpans": [{"spans": [{
            "name": f"GET /r{n}", "traceId": f"{n:032x}", "spanId": f"{n:016x}", "kind": 2,
            "startTimeUnixNano": str(began), "endTimeUnixNano": str(began + n * 10**6),
            "status": {"code": 0 if n % 5 else 2}} for n in range(1, 21)]}]}]}


def read_events(node, bucket="events", seconds=3600, type_=None):
    """All events of the last hour, as objects."""
    now = int(time.time())
    arguments = ["read", "--bucket", bucket, "--from", now - seconds, "--to", now + 600]
    if type_ is not None:
        arguments += ["--type", type_]
    result = node.cli(*arguments)
    if result.returncode != 0:
        raise AssertionError(result)
    return [json.loads(line) for line in result.stdout.splitlines()]


def await_events(node, count, **options):
    """Waits until there are `count` events, and returns all there are."""
    return waiting.poll(lambda: read_events(node, **options), lambda events: len(events) >= count)
