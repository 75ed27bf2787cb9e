"""OpenTelemetry's logs and spans, by HTTP and by gRPC: from its SDK for Node.js, from gRPC's own
client, and frame by frame."""

import collections
import gzip
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import time

from harness import collector, debian_python, http2, ports, support  # noqa: F401

import grpc
import hpack

import clients_test
from collector_test import WithCollector

LOGS = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
METRICS = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export"
GOAWAY = 7


def field(number, payload):
    return http2.varint(number << 3 | 2) + http2.varint(len(payload)) + payload


def export(*bodies):
    """An ExportLogsServiceRequest."""
    return field(1, field(2, b"".join(field(2, field(5, field(1, body))) for body in bodies)))


def framed(message, is_compressed=False):
    return struct.pack(">BI", is_compressed, len(message)) + message


class SdkTest(WithCollector):
    def send_across_a_restart(self, protocol):
        clients_test.require_clients(self)
        key, lines = self.make_key()
        options = {"open_": None, "tenants": "[tenants.acme]\n" + lines,
                   "listen": ports.free_address()}
        running = self.start_collector(**options)
        environment = {"CARILLON_CLIENTS": clients_test.INSTALLED, "OTEL_SERVICE_NAME": "shop",
                       "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://{running.http}",
                       "OTEL_EXPORTER_OTLP_PROTOCOL": protocol,
                       "OTEL_EXPORTER_OTLP_HEADERS": f"Authorization=Bearer%20{key}"}
        # This SDK repeats no call of gRPC, so none may fall into the restart.
        is_repeated = protocol != "grpc"
        if not is_repeated:
            environment.update(OTEL_BLRP_SCHEDULE_DELAY="600000", OTEL_BSP_SCHEDULE_DELAY="600000")
        sdk = self.spawn("node", os.path.join(clients_test.SOURCE, "otel_sdk.mjs"), text=True,
                         environment=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

        def tell(*commands):
            print(*commands, sep="\n", file=sdk.stdin, flush=True)

        def await_done(command):
            self.assertIn(command + "\n", iter(sdk.stdout.readline, ""))

        tell(*(f"serve {n}" for n in range(10)), "flush")
        await_done("flush")
        self.assertEqual(running.stop(), 0)
        tell(*(f"serve {n}" for n in range(10, 20)), *["flush"] * is_repeated)
        await_done("serve 19")
        running = self.start_collector(**options)
        tell(*(f"serve {n}" for n in range(20, 30)))
        sdk.stdin.close()
        self.assertEqual(sdk.wait(), 0)
        self.assertEqual(running.stop(), 0)
        self.check_requests(30)

    def check_requests(self, count):
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": (
                "SELECT _trace_id, attributes.n, _message, _level, _duration_ms FROM events "
                "WHERE time > '-1h' AND type = 'shop' ORDER BY 2, 3")}))
        self.assertEqual(answer.status, 200, answer)
        traces = collections.defaultdict(list)
        for trace_id, *row in answer.json()["rows"]:
            traces[trace_id].append(row)
        self.assertEqual(list(traces.values()), [
            [[n, "GET /cart", "error" if n % 2 else "info", n + 0.5],
             [n, "low stock", "warning", None]] for n in range(count)])

    def test_protobuf(self):
        self.send_across_a_restart("http/protobuf")

    def test_json(self):
        self.send_across_a_restart("http/json")

    def test_grpc(self):
        self.send_across_a_restart("grpc")


class GrpcTest(WithCollector):
    def connect(self, running, credentials=None):
        options = [("grpc.enable_http_proxy", 0)]
        channel = (grpc.secure_channel(running.http, credentials, options) if credentials
                   else grpc.insecure_channel(running.http, options))
        self.addCleanup(channel.close)
        return channel

    def refusal(self, call, *arguments, **options):
        with self.assertRaises(grpc.RpcError) as raised:
            call(*arguments, **options)
        return raised.exception

    def stored(self, count):
        return sorted(event["body"] for event in collector.await_events(self.node, count))

    def test_tls_and_compression_share_the_port_with_https(self):
        certificate, key = (os.path.join(self.root, name) for name in ("tls.crt", "tls.key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=127.0.0.1",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate,
                        "-keyout", key], check=True, capture_output=True)
        running = self.start_collector("--tls-certificate", certificate, "--tls-key", key)
        with open(certificate, "rb") as file:
            credentials = grpc.ssl_channel_credentials(file.read())
        call = self.connect(running, credentials).unary_unary(LOGS)
        bodies = [f"{n:03} {'x' * 20_000}" for n in range(200)]  # more calls than streams
        calls = [call.future(export(body.encode()), compression=list(grpc.Compression)[n % 3])
                 for n, body in enumerate(bodies)]
        self.assertEqual({one.result() for one in calls}, {b""})
        self.assertEqual(self.stored(len(bodies)), bodies)
        browser = ssl.create_default_context(cafile=certificate)
        browser.set_alpn_protocols(["h2", "http/1.1"])
        host, port = running.http.split(":")
        with browser.wrap_socket(socket.create_connection((host, port)),
                                 server_hostname=host) as connection:
            self.assertIsNone(connection.selected_alpn_protocol())

    def test_refusals_say_whether_to_repeat_the_call(self):
        key, lines = self.make_key()
        config = os.path.join(self.root, "collector.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write("max_body_kib = 6000\nmax_unpacked_mib = 6\n")
        running = self.start_collector(
            "--config", config, open_=None,
            tenants="[tenants.acme]\nquota = { events_per_day = 1 }\n" + lines)
        channel = self.connect(running)
        call = channel.unary_unary(LOGS)
        login = {"metadata": [("authorization", f"Bearer {key}")]}
        codes = grpc.StatusCode
        self.assertEqual(self.refusal(call, export(b"a")).code(), codes.UNAUTHENTICATED)
        self.assertEqual(self.refusal(call, b"\x0a\xff", **login).code(), codes.INVALID_ARGUMENT)
        for compression in (grpc.Compression.NoCompression, grpc.Compression.Gzip):
            large = self.refusal(call, export(b"x" * 12_000_000), compression=compression, **login)
            self.assertEqual(large.code(), codes.RESOURCE_EXHAUSTED)
            self.assertNotIn("grpc-status-details-bin", dict(large.trailing_metadata()))
        partial = call(export(b"kept", b"x" * 5_000_000), **login)
        self.assertRegex(partial, rb"(?s)^\x0a.\x08\x01\x12.*the limit is")
        over = self.refusal(call, export(b"a"), **login)
        self.assertEqual((over.code(), over.details()),
                         (codes.UNAVAILABLE, "tenant 'acme' is over its quota"))
        self.assertIn(b"RetryInfo", dict(over.trailing_metadata())["grpc-status-details-bin"])
        metrics = self.refusal(channel.unary_unary(METRICS), b"", **login)
        self.assertEqual(metrics.code(), codes.UNIMPLEMENTED)
        self.assertIn("logs and spans, but no metrics", metrics.details())
        for kind in ("application/json", "application/x-protobuf"):
            answer = running.post("{}", "/v1/metrics", Content_Type=kind)
            self.assertEqual(answer.status, 404)
            self.assertIn(b"logs and spans, but no metrics", answer.body)
        self.assertEqual(self.stored(1), ["kept"])


class FramesTest(WithCollector):
    def setUp(self):
        super().setUp()
        self.running = self.start_collector()
        self.socket = socket.create_connection(self.running.http.split(":"))
        self.addCleanup(self.socket.close)
        self.input = self.socket.makefile("rb")
        self.addCleanup(self.input.close)
        self.decoder = hpack.Decoder()
        self.socket.sendall(http2.PREFACE + http2.frame(http2.SETTINGS, 0, 0))

    def begin(self, stream, path=LOGS, **more):
        headers = {":method": "POST", ":scheme": "http", ":authority": "a", ":path": path,
                   "content-type": "application/grpc", **more}
        return http2.frame(http2.HEADERS, http2.END_HEADERS, stream, b"".join(
            http2.literal(name.encode(), value.encode()) for name, value in headers.items()))

    def call(self, stream, body, **more):
        return self.begin(stream, **more) + http2.frame(http2.DATA, http2.END_STREAM, stream, body)

    def frames(self):
        """Yields the type, the stream, and the payload or the headers."""
        while head := self.input.read(9):
            kind, _, stream = struct.unpack(">BBI", head[3:])
            payload = self.input.read(int.from_bytes(head[:3], "big"))
            yield kind, stream, (dict(self.decoder.decode(payload)) if kind == http2.HEADERS
                                 else payload)

    def await_frame(self, wanted):
        return next(payload for kind, _, payload in self.frames() if kind == wanted)

    def await_status(self, wanted):
        return next(headers["grpc-status"] for kind, stream, headers in self.frames()
                    if (kind, stream) == (http2.HEADERS, wanted) and "grpc-status" in headers)

    def test_a_stop_finishes_the_open_call_and_takes_no_other(self):
        self.socket.sendall(self.begin(1) + http2.frame(http2.PING, 0, 0, bytes(8)))
        self.await_frame(http2.PING)
        self.running.process.send_signal(signal.SIGTERM)
        self.assertEqual(self.await_frame(GOAWAY), struct.pack(">II", 1, 0))
        self.socket.sendall(self.call(3, framed(export(b"late"))) +
                            http2.frame(http2.DATA, http2.END_STREAM, 1, framed(export(b"open"))))
        self.assertEqual(self.await_status(1), "0")
        self.assertEqual(list(self.frames()), [])
        self.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(self.running.process.wait(), 0)
        self.assertEqual([one["body"] for one in collector.read_events(self.node)], ["open"])

    def test_bad_and_cancelled_calls_leave_the_connection_usable(self):
        good = framed(export(b"good"))
        packed = framed(gzip.compress(export(b"good")), True)
        bad = [(b"", {}, "3"), (good[:-1], {}, "3"), (good + good, {}, "3"), (packed, {}, "3"),
               (packed, {"grpc-encoding": "lz4"}, "12"), (good, {"path": "/other.Thing/Get"}, "12")]
        streams = iter(range(1, 1000, 2))
        for (body, headers, status), stream in zip(bad, streams):
            self.socket.sendall(self.call(stream, body, **headers))
            self.assertEqual(self.await_status(stream), status, (body, headers))
        self.socket.sendall(self.call(next(streams), good, **{f"x-{n}": "1" for n in range(100)}))
        self.assertEqual(self.await_frame(http2.HEADERS)[":status"], "431")
        self.socket.sendall(b"".join(
            self.call(stream, framed(export(b"cancelled"))) +
            http2.frame(http2.RESET, 0, stream, struct.pack(">I", 8))
            for _, stream in zip(range(50), streams)))
        stream = next(streams)
        self.socket.sendall(self.call(stream, packed, **{"grpc-encoding": "gzip"}))
        self.assertEqual(self.await_status(stream), "0")
        self.assertEqual(self.running.stop(), 0)
        bodies = collections.Counter(one["body"] for one in collector.read_events(self.node))
        self.assertEqual(bodies, {"cancelled": 50, "good": 1})

    def test_streams_are_limited_and_an_unfinished_head_ends_the_connection(self):
        self.socket.sendall(b"".join(self.begin(stream) for stream in range(1, 131, 2)))
        refused = next(one for one in self.frames() if one[0] == http2.RESET)
        self.assertEqual(refused, (http2.RESET, 129, struct.pack(">I", 7)))
        self.socket.sendall(http2.frame(http2.RESET, 0, 1, struct.pack(">I", 8)) +
                            http2.frame(http2.HEADERS, 0, 131, http2.literal(b":method", b"POST")))
        self.assertEqual(list(self.frames()), [])

    def test_a_span_that_is_sent_again_is_stored_once(self):
        def span(span_id, kind):
            return {"traceId": "ab" * 16, "spanId": span_id, "kind": kind, "name": "GET",
                    "startTimeUnixNano": str(time.time_ns())}

        spans = [span("01" * 8, 2), span("01" * 8, 3), span("02" * 8, 2)]
        body = {"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}
        for _ in range(2):
            answer = self.running.post(body, "/v1/traces", Content_Type="application/json")
            self.assertEqual((answer.status, answer.json()), (200, {}))
        self.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(self.running.stop(), 0)
        self.assertEqual(len(collector.read_events(self.node)), len(spans))


if __name__ == "__main__":
    support.main()
