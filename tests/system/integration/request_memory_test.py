"""The peak memory of a collector or a node that refuses the worst requests of each binary format.

Each request gets a new process, and the test prints that process's peak.
"""

import contextlib
import gzip
import pathlib
import socket
import struct
import time

from harness import collector, debian_python, http2, process, support  # noqa: F401

import grpc
import zstandard

from budgets_test import frame_call
from collector_test import WithCollector
from grpc_test import REFLECTION

MIB = 1 << 20
MAX_PEAK = 256 * MIB
BODY = 31 * MIB  # a collector decompresses up to 32 MiB
MESSAGE = 9 * MIB - 100  # of a node
TRACES, LOGS, LOKI = "/v1/traces", "/v1/logs", "/loki/api/v1/push"
PROTOBUF = {"Content_Type": "application/x-protobuf"}


def field(number, value=b""):
    return http2.varint(number << 3 | 2) + http2.varint(len(value)) + value


def filled(piece, size=BODY):
    return piece * (size // len(piece))


def attribute(value):
    return field(1, b"k") + field(2, field(1, value))


def export(records, resource=b""):
    return field(1, field(1, resource) + field(2, records))


def snappy_run(head, piece, size):
    """Compresses `head` and `size` bytes of `piece`. Requires: len(piece) divides 64."""
    literal = head + piece
    return (http2.varint(len(literal) + size) + bytes([len(literal) - 1 << 2]) + literal
            + struct.pack("<BH", 63 << 2 | 2, len(piece)) * (size // 64))


def forward_message(entries):
    return (b"\x93\xa1t\xc6" + struct.pack(">I", len(entries)) + entries
            + b"\x81\xa5chunk\xb8" + b"c" * 24)


def connect(address):
    host, _, port = address.rpartition(":")
    return socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS)


def resident_bytes(server):
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text("ascii")
    return int(status.split("RssAnon:")[1].split()[0]) * 1024


class RequestMemoryTest(WithCollector):
    @contextlib.contextmanager
    def measured(self, name, server):
        with self.subTest(name):
            yield server
            peak = process.peak_bytes(server.process.pid)
            print(f"{name}: {peak // MIB} MiB", flush=True)
            self.assertLess(peak, MAX_PEAK)
        server.kill()

    def post(self, edge, path, body):
        return edge.post(gzip.compress(body, 1), path, Content_Encoding="gzip", **PROTOBUF)

    def refuse(self, name, path, body, status):
        with self.measured(name, self.start_collector()) as edge:
            self.assertEqual(self.post(edge, path, body).status, status)

    def call(self, node, method, message, compression=None):
        with grpc.insecure_channel(node.grpc, [("grpc.enable_http_proxy", 0)]) as channel:
            call = channel.stream_stream(method if method[0] == "/" else "/carillon.v1." + method)(
                iter([message]), compression=compression, timeout=support.HTTP_SECONDS)
            with contextlib.suppress(grpc.RpcError):
                list(call)
            return call.code().name

    def test_opentelemetry(self):
        self.refuse("OTLP, empty spans", TRACES, export(filled(field(2))), 413)
        self.refuse("OTLP, events of a span", TRACES,
                    export(field(2, filled(field(11), 2 * MIB)) * 3), 400)
        self.refuse("OTLP, attributes of a resource", LOGS,
                    export(field(2), filled(field(1), 3 * MIB)), 413)
        self.refuse("OTLP, control characters", LOGS,
                    export(field(2, field(5, field(1, bytes(BODY))))), 400)
        nearly_full = export(field(2) * 62, field(1, attribute(b"x" * MIB)))
        large = field(2, field(9, attribute(bytes(5 * MIB // 2))) + field(11) * 100_000)
        self.refuse("OTLP, all limits at once", TRACES,
                    nearly_full + export(large * 10, field(1, attribute(bytes(MIB)))), 413)

    def test_loki(self):
        labels = field(1, b'{job="j"}')
        self.refuse("Loki, metadata", LOKI,
                    field(1, labels + field(2, filled(field(3), 2 * MIB))), 400)
        size = 63 * MIB
        head = b"\x0a" + http2.varint(len(labels) + 2 + size) + labels
        with self.measured("Loki, empty entries", self.start_collector()) as edge:
            answer = edge.post(snappy_run(head, field(2), size), LOKI, **PROTOBUF)
            self.assertEqual(answer.status, 413)

    def test_fluent(self):
        text = b"\x92\x00\x81\xa1m\xdb" + struct.pack(">I", BODY) + bytes(BODY)
        for name, entries, said in (("empty records", filled(b"\x92\x00\x80"), "smaller chunks"),
                                    ("no records", filled(b"\x92\x00\x00"), "smaller chunks"),
                                    ("control characters", text, "rejected 1 of 1")):
            edge = self.start_collector("--forward", "127.0.0.1:0")
            with self.measured("Fluent, " + name, edge), connect(edge.addresses["forward"]) as peer:
                peer.sendall(forward_message(entries))
                self.wait_until(lambda: said in edge.log(), edge.log)

    def test_chunks_of_agents(self):
        key, lines = self.make_key()
        compressor = zstandard.ZstdCompressor(1, write_content_size=False)
        for count, mib in ((8, 8), (16, 8), (32, 4), (33, 4)):
            name = f"{count} arrays of {mib} MiB"
            events = (b"[" + filled(b"0,", mib * MIB - 9) + b"0]\n") * count
            edge = self.start_collector(tenants="[tenants.acme]\npacked_chunks = true\n" + lines,
                                        open_=None)
            with self.measured("chunk, " + name, edge), edge.client() as client:
                answer = client.request("PUT", f"/v1/chunks/{int(time.time())}:1:c:web::chunk0",
                                        compressor.compress(events), {"X-Write-Key": key})
                self.assertEqual(answer.status, 400)

    def test_calls_of_a_node(self):
        self.node.kill()
        for method, message in (("EventsService/PutChunks", filled(field(5), MESSAGE)),
                                ("EventsService/PutChunks", field(5) * 599_999 + b"\0"),
                                ("EventsService/CommitSecond", filled(field(4), MESSAGE)),
                                (REFLECTION, filled(field(14), MESSAGE)),
                                ("QueryService/Query", filled(field(2), MESSAGE)),
                                ("ClusterService/ListBuckets", filled(field(14), MESSAGE))):
            with self.measured("gRPC, " + method, self.start()) as node:
                self.assertEqual(self.call(node, method, message), "INVALID_ARGUMENT")
        with self.measured("gRPC, gzip", self.start()) as node:
            code = self.call(node, "EventsService/PutChunk", bytes(MAX_PEAK), grpc.Compression.Gzip)
            self.assertEqual(code, "RESOURCE_EXHAUSTED")
        with self.measured("frames", self.start()) as node, connect(node.grpc) as peer:
            peer.sendall(b"CARILLON\1\0\0\0\0\0\0\0" + frame_call(4, filled(field(5), MESSAGE)))
            received = b""
            while b"600000 values" not in received:
                received += peer.recv(4096) or self.fail(received)

    def test_a_node_accepts_compressed_calls(self):
        for number, compression in enumerate((grpc.Compression.Gzip, grpc.Compression.Deflate)):
            query = http2.protobuf((1, "SELECT 1" + " " * 1000))
            self.assertEqual(self.call(self.node, "QueryService/Query", query, compression), "OK")
            key = f"{self.now}:1:c:web::chunk{number}"
            put = http2.protobuf((1, "events"), (2, key), (15, "x" * 100_000))
            put += struct.pack("<BI", 3 << 3 | 5, int(support.crc32c(b"x" * 100_000), 16))
            self.assertEqual(self.call(self.node, "EventsService/PutChunk", put, compression), "OK")

    def test_the_largest_records_of_real_clients_are_stored(self):
        edge = self.start_collector()
        pair = attribute(b"value")  # 128 is the SDKs' default limit for each list
        span = (field(9, pair) + field(11, field(3, pair) * 128) + field(13, field(4, pair) * 128))
        self.assertEqual(self.post(edge, TRACES, export(field(2, span * 128))).body, b"")
        line = field(2, field(5, field(1, filled("\u65e5".encode(), 4_000_000))))
        self.assertEqual(self.post(edge, LOGS, export(line)).body, b"")
        self.assertEqual(len(collector.await_events(self.node, 2)), 2)

    def test_the_memory_returns_while_the_connection_stays_open(self):
        edge = self.start_collector()
        before = resident_bytes(edge)
        body = export(field(2) * 100, field(1, attribute(b"x" * MIB)))
        with edge.client() as client:
            answer = client.request("POST", LOGS, body, {"Content-Type": "application/x-protobuf"})
            self.assertEqual(answer.status, 413)
            self.wait_until(lambda: resident_bytes(edge) < before + 48 * MIB, "the memory returns")


if __name__ == "__main__":
    support.main()
