"""Each kind of tail, after a restart has taken the change log away."""

import http.client
import itertools
import json
import signal
import subprocess
import time
import warnings

from harness import debian_python, programs, support  # noqa: F401

import carillon


class TailGapsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.now = int(time.time())
        self.put(old=self.now - 300, other=self.now - 200)

    def put(self, **epochs):
        with self.node.client() as client:
            for name, epoch in epochs.items():
                answer = client.request("PUT", f"/v1/chunks/{epoch}:1:{name}:WEB::chunk0",
                                        json.dumps({"name": name}), commit=1, seal=7)
                self.assertEqual(answer.status, 200, answer)

    def put_and_lose_the_log(self):
        self.put(late=self.now - 300, live=int(time.time()))
        self.node.kill()
        self.node = self.start()

    def test_python_gives_each_event_once(self):
        client = self.enterContext(carillon.Client(self.node.grpc))
        names = (event["name"] for event in client.follow("-6m"))
        self.assertEqual([next(names), next(names)], ["old", "other"])
        self.put_and_lose_the_log()
        with self.assertWarnsRegex(carillon.ResultWarning, "gap"):
            self.assertCountEqual([next(names), next(names)], ["live", "late"])

    def test_complete_seconds_in_python_have_each_event_once(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))
        client = self.enterContext(carillon.Client(self.node.grpc))
        found = ((event["name"], second.late) for second in client.follow_seconds("-6m")
                 for event in second.events)
        self.assertEqual([next(found), next(found)], [("old", False), ("other", False)])
        self.put_and_lose_the_log()
        self.assertCountEqual(itertools.islice(found, 2), [("live", False), ("late", True)])

    def test_the_command_prints_each_event_once(self):
        tail = self.spawn(programs.CLI, "--endpoint", self.node.grpc, "tail",
                          "--from", "-6m", "--for", "120", stdout=subprocess.PIPE)
        names = (json.loads(line)["name"] for line in tail.stdout)
        self.assertEqual([next(names), next(names)], ["old", "other"])
        tail.send_signal(signal.SIGSTOP)
        self.put_and_lose_the_log()
        tail.send_signal(signal.SIGCONT)
        self.assertCountEqual([next(names), next(names)], ["live", "late"])
        tail.terminate()
        self.assertEqual(tail.wait(), 3)

    def test_bare_events_break_off_only_where_no_other_log_has_the_commits(self):
        ring = self.start_ring(3)
        ring[0].output("bucket", "create", "single", "--n-val", 1)
        streams = {}
        for bucket in ("events", "single"):
            link = self.enterContext(ring[0].client()).connection
            link.request("GET", f"/v1/events?follow=1&bucket={bucket}")
            streams[bucket] = link.getresponse()
        self.stop(ring[2])
        self.start(ring[2].directory, arguments=["--name", "node3"])
        self.assertRaises(http.client.IncompleteRead, streams["single"].read)
        with ring[0].client() as client:
            self.assertEqual(client.request("POST", "/v1/events", b'{"name":"new"}').status, 200)
        self.assertEqual(json.loads(streams["events"].readline())["name"], "new")

    def test_a_resumed_stream_catches_up_in_the_order_of_earlier_releases(self):
        def read(**query):
            with self.node.client() as client:
                body = client.get("/v1/events", follow=1, with_="key", **query).body
            return [json.loads(line) for line in body.splitlines()]

        with self.node.client() as client:
            client.connection.request("GET", "/v1/events?follow=1&with=key&from=-6m&cursor=")
            lines = map(json.loads, client.connection.getresponse())
            cursor = next(line["cursor"] for line in lines
                          if int(line.get("cursor", "0").partition(".")[0]) >= self.now)
        self.put_and_lose_the_log()
        names = [line["event"]["name"] for line in read(cursor=cursor, limit=4) if "event" in line]
        self.assertEqual(names, ["late", "old", "other", "live"])


if __name__ == "__main__":
    support.main()
