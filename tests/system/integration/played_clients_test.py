"""Clients that no package manager here has: what their sources ask at their start and when they
send, with their defaults, a tenant's key, and nothing else told to them."""

import base64
import gzip
import hashlib
import json
import os
import socket
import time
import urllib.parse

from harness import collector, support
from collector_test import WithCollector
from streams_test import text

EMOJI = "\U0001f600"


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime())


def varint(number):
    out = b""
    while number > 127:
        out += bytes([number & 127 | 128])
        number >>= 7
    return out + bytes([number])


def field(number, value):
    """Of protobuf: a text or message, or a number."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    value = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(value)) + value


def snappy(plain):
    """One block of literals."""
    out = varint(len(plain))
    for at in range(0, len(plain), 60):
        piece = plain[at:at + 60]
        out += bytes([len(piece) - 1 << 2]) + piece
    return out


def sha512(*pieces):
    return hashlib.sha512(b"".join(pieces)).hexdigest()


class PlayedClientsTest(WithCollector):
    def setUp(self):
        super().setUp()
        self.key, lines = self.make_key()
        config = os.path.join(self.root, "collector.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write("forward_shared_key = 'fluent key'\n[tenants.acme]\n" + lines)
        self.running = self.start_collector("--config", config, "--stream-tenant", "acme",
                                            "--forward", "127.0.0.1:0", "--syslog", "127.0.0.1:0",
                                            open_=None)
        self.client_name = ""
        self.wanted = {}  # by their marks
        self.basic = {"Authorization": self.basic_of("any", self.key)}

    @staticmethod
    def basic_of(user, password):
        return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()

    def mark(self, **fields):
        """A text for an event, which is then to be stored once, with these fields."""
        mark = f"event {len(self.wanted)} of {self.client_name} {EMOJI}"
        self.wanted[mark] = fields
        return mark

    def ask(self, method, path, body=None, status=200, **headers):
        """The body of the answer; names of headers with '_' for '-'."""
        if isinstance(body, (dict, list)):
            body = json.dumps(body, ensure_ascii=False)
        body = body.encode() if isinstance(body, str) else body
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        with self.running.client() as client:
            answer = client.request(method, path, body=body, headers=headers)
        self.assertEqual(answer.status, status, (method, path, answer))
        return answer

    def connect(self, name):
        host, _, port = self.running.addresses[name].rpartition(":")
        connection = socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS)
        self.addCleanup(connection.close)
        return connection

    def play_filebeat(self):
        """elastic/beats: eslegclient, licenser, idxmgmt, outputs/elasticsearch."""
        shown = {"Authorization": "ApiKey " + base64.b64encode(f"any:{self.key}".encode()).decode(),
                 "User_Agent": "Elastic-Filebeat/8.17.0 (linux; amd64)"}
        root = self.ask("GET", "/", **shown)
        self.assertGreaterEqual(int(root.json()["version"]["number"].split(".")[0]), 8)
        license_ = self.ask("GET", "/_license?human=false", **shown).json()["license"]
        self.assertEqual((license_["type"], license_["status"]), ("basic", "active"))
        for path in ("/_ilm/policy/filebeat", "/_index_template/filebeat-8.17.0",
                     "/_data_stream/filebeat-8.17.0"):
            self.ask("GET", path, **shown)
        self.ask("PUT", "/_index_template/filebeat-8.17.0", {"index_patterns": []}, **shown)
        lines = "".join(json.dumps(one) + "\n" for one in (
            {"create": {"_index": "filebeat-8.17.0"}},
            {"@timestamp": now(), "message": self.mark(type="filebeat-8")}))
        answer = self.ask("POST", "/_bulk?filter_path=errors%2Citems.%2A.error%2Citems.%2A.status",
                          gzip.compress(lines.encode()), Content_Encoding="gzip",
                          Content_Type="application/json; charset=UTF-8", **shown).json()
        self.assertEqual([one["create"]["status"] for one in answer["items"]], [201])

    def play_logstash(self):
        """logstash-output-elasticsearch: http_client/pool.rb, license_checker.rb."""
        self.ask("HEAD", "/", **self.basic)
        self.assertEqual(self.ask("GET", "/", **self.basic).headers["X-Elastic-Product"],
                         "Elasticsearch")
        self.assertIn("license", self.ask("GET", "/_license", **self.basic).json())
        self.ask("HEAD", "/_index_template/ecs-logstash", **self.basic)
        self.ask("HEAD", "/logstash", **self.basic)
        lines = "".join(json.dumps(one) + "\n" for _ in range(2) for one in (
            {"create": {"_id": None, "_index": "logs-generic-default", "routing": None}},
            {"message": self.mark(type="logs-generic-default")}))
        self.assertFalse(self.ask("POST", "/_bulk", lines, Content_Type="application/json",
                                  **self.basic).json()["errors"])

    def play_promtail_and_alloy(self):
        """grafana/loki: promtail/client; grafana/alloy: common/loki/client."""
        entry = field(1, field(1, int(time.time())) + field(2, 5)) + field(2, self.mark(type="web"))
        stream = field(1, '{job="web", filename="/var/log/a.log"}') + field(2, entry)
        self.ask("POST", "/loki/api/v1/push", snappy(field(1, stream)), 204, **self.basic,
                 Content_Type="application/x-protobuf", User_Agent="promtail/3.0.0")

    def play_vector(self):
        """vector: src/sinks/loki, elasticsearch, splunk_hec, with their health checks."""
        self.ask("GET", "/ready", **self.basic)
        stream = field(1, '{app="vector"}') + field(2, field(1, field(1, int(time.time())))
                                                    + field(2, self.mark(type="vector")))
        self.ask("POST", "/loki/api/v1/push", snappy(field(1, stream)), 204, **self.basic,
                 Content_Type="application/x-protobuf", Content_Encoding="snappy")
        self.ask("GET", "/_cluster/health", **self.basic)
        lines = (json.dumps({"index": {"_index": "vector-2026.12.24", "_type": "_doc"}}) + "\n"
                 + json.dumps({"message": self.mark(type="vector-2026")}) + "\n")
        self.ask("POST", "/_bulk", lines, Content_Type="application/x-ndjson", **self.basic)
        splunk = {"Authorization": f"Splunk {self.key}"}
        self.ask("GET", "/services/collector/health/1.0", **splunk)
        self.ask("POST", "/services/collector/event",
                 {"event": {"message": self.mark()}, "fields": {}, "time": time.time(),
                  "host": "h"}, X_Splunk_Request_Channel="0-1", **splunk)

    def play_dockers_splunk_driver(self):
        """moby: daemon/logger/splunk."""
        self.ask("OPTIONS", "/services/collector/event/1.0")
        events = "".join(json.dumps({
            "event": {"line": self.mark(), "source": "stdout", "tag": "1f2e3d4c5b6a"},
            "time": f"{time.time():f}", "host": "h"}) for _ in range(2))
        self.ask("POST", "/services/collector/event/1.0", events,
                 Authorization=f"Splunk {self.key}")

    def play_segments_libraries(self):
        """analytics-ruby: transport.rb; analytics-java: SegmentService, AnalyticsClient."""
        shown = {"Authorization": self.basic_of(self.key, ""), "Content_Type": "application/json"}
        for path in ("/v1/import", "/v1/import/"):
            batch = [{"type": "track", "event": self.mark(type="track"), "userId": "u",
                      "messageId": path, "timestamp": now()}]
            answer = self.ask("POST", path, {"batch": batch, "sentAt": "x"}, **shown).json()
            self.assertNotIn("error", answer)

    def play_posthogs_phones(self):
        """posthog-android: PostHogApi.kt; posthog-ios: PostHogApi.swift."""
        headers = {"Content_Type": "application/json; charset=utf-8"}
        config = self.ask("GET", f"/array/{self.key}/config", **headers).json()
        self.assertFalse(config["sessionRecording"])
        flags = self.ask("POST", "/flags/?v=2", {"api_key": self.key, "distinct_id": "u"},
                         **headers).json()
        self.assertIn("flags", flags)
        batch = [{"event": "bought", "distinct_id": "u", "uuid": "0190", "timestamp":
                  now(), "properties": {"title": self.mark(type="bought")}}]
        body = json.dumps({"api_key": self.key, "batch": batch}, ensure_ascii=False)
        self.ask("POST", "/batch", gzip.compress(body.encode()), Content_Encoding="gzip", **headers)

    def play_mixpanels_phones(self):
        """mixpanel-swift: FlushRequest.swift; mixpanel-android: HttpService.java."""
        def events():
            return json.dumps([{"event": "bought", "properties": {
                "token": self.key, "distinct_id": "u", "time": int(time.time() * 1000),
                "$insert_id": str(len(self.wanted)), "title": self.mark(type="bought")}}],
                              ensure_ascii=False).encode()
        answer = self.ask("POST", "/track/?ip=1", gzip.compress(events()), Content_Encoding="gzip",
                          Content_Type="application/json")
        self.assertEqual(answer.body, b"1")
        form = urllib.parse.urlencode({"data": base64.b64encode(events()), "verbose": "1"})
        answer = self.ask("POST", "/track/?ip=1", form,
                          Content_Type="application/x-www-form-urlencoded")
        self.assertEqual(answer.json()["status"], 1)

    def play_webhooks_of_cloud_events(self):
        """cloudevents/spec: http-webhook.md; Azure Event Grid."""
        hook = f"/hook?access_token={self.key}"
        allowed = self.ask("OPTIONS", hook, WebHook_Request_Origin="eventgrid.azure.net").headers
        self.assertEqual(allowed["WebHook-Allowed-Origin"], "eventgrid.azure.net")
        event = {"specversion": "1.0", "id": "1", "source": "/a", "type": "made",
                 "data": {"title": self.mark(type="made")}}
        self.ask("POST", hook, [event], 204, Content_Type="application/cloudevents-batch+json")

    def play_fluent_bit_with_a_shared_key(self):
        """fluent-bit: plugins/out_forward/forward.c."""
        client = self.connect("forward")
        helo = client.recv(1023)
        nonce = helo[helo.index(b"nonce") + 7:][:16]
        salt, host = b"s" * 16, b"fluent-bit"
        digest = sha512(salt, host, nonce, b"fluent key")
        client.sendall(b"\x96" + b"".join(text(part) for part in (
            "PING", host, salt, digest, "", sha512(b""))))
        pong = client.recv(1023)
        self.assertEqual(pong[:7], b"\x95" + text("PONG") + b"\xc3", pong)
        # [[time, metadata], record], as from version 2.1 on.
        now = int(time.time()).to_bytes(4, "big") + bytes(4)
        entries = (b"\x92\x92\xd7\x00" + now + b"\x80\x81" + text("log")
                   + text(self.mark(type="kube", subtype="var.log.web")))
        name = sha512(entries)[:32]
        client.sendall(b"\x93" + text("kube.var.log.web")
                       + b"\xc6" + len(entries).to_bytes(4, "big") + entries
                       + b"\x83" + text("chunk") + text(name) + text("size") + b"\x01"
                       + text("fluent_signal") + b"\x00")
        self.assertEqual(client.recv(511), b"\x81" + text("ack") + text(name))

    def play_syslog_of_devices(self):
        """Cisco's IOS and ASA, Heroku (logplex), Aruba."""
        lines = [f"<189>28: *Mar  1 00:00:02.345: %SYS-5-CONFIG_I: {self.mark(type='SYS')}",
                 f"<166>Dec 18 2026 15:00:00 asa1 : %ASA-6-302013: {self.mark(hostname='asa1')}",
                 f"<143>Dec 18 15:00:00 2026 aruba1 sapd[2345]: {self.mark(hostname='aruba1')}"]
        host, _, port = self.running.addresses["syslog"].rpartition(":")
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:  # as they send by default
            for line in lines:
                client.sendto(line.encode(), (host, int(port)))
        message = (f"<190>1 {now()} host app web.3 - "
                   + self.mark(type="app", proc_id="web.3")).encode()
        with self.connect("syslog") as client:
            client.sendall(f"{len(message)} ".encode() + message)

    def test_they_are_answered_as_they_want_and_their_events_are_kept(self):
        names = [name for name in dir(self) if name.startswith("play_")]
        for name in names:
            self.client_name = name[len("play_"):]
            with self.subTest(self.client_name):
                getattr(self, name)()
        events = collector.await_events(self.node, len(self.wanted))
        self.assertEqual(len(events), len(self.wanted), events)
        for mark, fields in self.wanted.items():
            found = [one for one in events if mark in json.dumps(one, ensure_ascii=False)]
            self.assertEqual(len(found), 1, (mark, found))
            for name, value in fields.items():
                self.assertEqual(found[0].get(name), value, found)


if __name__ == "__main__":
    support.main()
