"""Queries, slow readers, and idle clients cannot take a node's memory or lock others out."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import resource
import socket
import struct
import threading
import time
import urllib.parse

from harness import http2, moved_clock, process, support

MIB = 1 << 20
CONFIG = "ballast_mib = 0\nallocate_mib = 1\npartitions = 8\n"
PAD = "lpad('', 10000, 'x')"
# Each needs hundreds of megabytes for 50,000 events, in another part of the engine.
HUNGRY_QUERIES = (
    f"SELECT n || {PAD} FROM events",
    f"SELECT n || {PAD} FROM events GROUP BY n",
    f"SELECT count(*) FROM events GROUP BY n || {PAD}",
    f"SELECT max(n || {PAD}) FROM events GROUP BY n",
    f"SELECT n FROM events GROUP BY n ORDER BY n || {PAD}",
    f"SELECT max(s) FROM (SELECT n || {PAD} AS s FROM events GROUP BY n ORDER BY s) a",
    "SELECT " + ", ".join(f"median(n + {i})" for i in range(50)) + " FROM events GROUP BY n",
    "SELECT " + ", ".join(f"n + {i}" for i in range(300)) + " FROM events",
    f"SELECT array_agg(n || {PAD}) FROM events",
    f"SELECT max(s) OVER (ORDER BY n) FROM events, (VALUES ({PAD})) v(s)",
)
# Takes many minutes and little memory.
ENDLESS_QUERY = f"SELECT max(length(replace(n || {PAD}, 'x', lpad('', 1000, 'y')))) FROM events"


def peak_memory(node):
    return process.peak_bytes(node.process.pid)


def metric(node, name):
    with node.client() as client:
        return client.metric(f"carillon_{name}")


def used(node, budget):
    return metric(node, f'budget_used_bytes{{budget="{budget}"}}')


def query_body(sql):
    return json.dumps({"sql": sql, "all": True})


def query(node, sql):
    with node.client() as client:
        return client.request("POST", "/v1/query", query_body(sql))


def http_request(target, body=None):
    head = f"{'POST' if body else 'GET'} {target} HTTP/1.1\r\nHost: localhost\r\n"
    return f"{head}Content-Length: {len(body or '')}\r\n\r\n{body or ''}".encode()


def frame_call(method, message):
    head = struct.pack("<IIQ", 1 + len(message), 4, 1)
    return head + struct.pack("<I", int(support.crc32c(head), 16)) + bytes([method]) + message


def zstd_frame(data):
    """`data` in blocks that are not compressed."""
    size = 128 << 10
    blocks = [data[at:at + size] for at in range(0, len(data), size)]
    return b"\x28\xb5\x2f\xfd\xa0" + struct.pack("<I", len(data)) + b"".join(
        struct.pack("<I", len(block) << 3 | (number == len(blocks) - 1))[:3] + block
        for number, block in enumerate(blocks))


class BudgetTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.now = int(time.time())
        self.sockets = contextlib.ExitStack()
        self.addCleanup(self.sockets.close)

    def send(self, address, data):
        """Returns a connection that has sent `data`, and reads nothing."""
        host, _, port = address.rpartition(":")
        connection = self.sockets.enter_context(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.settimeout(support.HTTP_SECONDS)
        connection.connect((host, int(port)))
        with contextlib.suppress(ConnectionError):  # it is refused
            connection.sendall(data)
        return connection

    def load(self, node, count, bucket="events", seconds=100):
        lines = "".join(f'{{"timestamp":{self.now - 60 - n % seconds * 7},"type":"WEB","n":{n}}}\n'
                        for n in range(count))
        node.output("--bucket", bucket, "load", "-", stdin=lines.encode())

    def store_large_chunks(self, node):
        """Returns their keys. They are in the bucket `large`, and have 8 MB each."""
        value = zstd_frame((json.dumps({"text": "x" * 9987}) + "\n").encode() * 800)
        keys = [f"{self.now - 10 + i}:1:c:T::chunk1" for i in range(3)]
        with node.client() as client:
            made = client.request("PUT", "/v1/buckets/large", '{"max_chunk_bytes":8388608}')
            self.assertLess(made.status, 300, made)
            for key in keys:
                self.assertEqual(client.put_chunk(key, value, "large").status, 201)
                crc = client.get_chunk(key, "large").headers["X-Carillon-Crc32c"]
                chunk = {"key": key, "events": 800, "raw_bytes": len(value),
                         "value_bytes": len(value), "value_crc32c": crc}
                committed = client.request("POST", f"/v1/seconds/{key.split(':')[0]}-1",
                                           json.dumps({"chunks": [chunk]}), bucket="large")
                self.assertLess(committed.status, 300, committed)
        return keys

    def readers(self, node, keys):
        """For each way to read large chunks: the address, and the request."""
        def by_grpc(method, *fields):
            return node.grpc, http2.GREETING + http2.call(method, http2.protobuf(*fields))

        bucket = (1, "large")
        sql = "SELECT text FROM large LIMIT 800"
        return {
            "ReadRange": by_grpc("EventsService/ReadRange", bucket, (2, self.now - 60),
                                 (3, self.now)),
            "GetChunks": by_grpc("EventsService/GetChunks", bucket, *[(2, key) for key in keys]),
            "GetChunk": by_grpc("EventsService/GetChunk", bucket, (2, keys[0])),
            "Query": by_grpc("QueryService/Query", (1, sql), (3, 1)),
            "frames": (node.grpc, b"CARILLON\1\0\0\0\0\0\0\0"
                       + frame_call(3, http2.protobuf(bucket, (2, keys[0])))),
            "/v1/events": (node.http, http_request("/v1/events?bucket=large&from=-1h")),
            "/v1/chunks": (node.http, http_request(f"/v1/chunks/{keys[0]}?bucket=large")),
            "/v1/query": (node.http, http_request("/v1/query", query_body(sql))),
        }

    def assert_refused_for_memory(self, answer):
        self.assertIn(answer.status, (400, 429), answer.body[:200])
        self.assertIn("MiB", answer.json()["detail"])


class QueryTest(BudgetTest):
    def test_all_queries_share_one_budget(self):
        node = self.start(config=CONFIG + "memory_mib = 256\n")
        self.load(node, 50_000)
        self.assert_refused_for_memory(query(
            node, f"SELECT length(replace(replace({PAD}, 'x', lpad('', 100, 'x')), 'x', {PAD}))"))
        with concurrent.futures.ThreadPoolExecutor(len(HUNGRY_QUERIES)) as pool:
            for answer in pool.map(lambda sql: query(node, sql), HUNGRY_QUERIES):
                self.assert_refused_for_memory(answer)
        self.wait_until(lambda: used(node, "queries") == 0, "the memory is given back")
        # Alone, it is told that a retry will not help.
        self.assertEqual(query(node, HUNGRY_QUERIES[1]).status, 400)
        self.assertEqual(query(node, "SELECT max(n) FROM events").json()["rows"], [[49_999]])
        self.assertLess(peak_memory(node), 256 * MIB)

    def test_strings_that_name_no_time_zone_are_not_remembered(self):
        node = self.start(config=CONFIG)
        self.load(node, 4000)

        def peak_after(prefix):
            sql = f"SELECT count(time AT TIME ZONE ('{prefix}' || n || {PAD})) FROM events"
            self.assertEqual(query(node, sql).json()["rows"], [[0]])
            return peak_memory(node)

        first = peak_after("a")
        self.assertLess(max(map(peak_after, "bc")) - first, 30 * MIB)  # each has 40 MB of names

    def test_a_query_stops_within_one_expression(self):
        node = self.start(config=CONFIG + "columns_percent = 0\n")
        event = {"type": "WEB", "ids": list(range(20_000)), "letters": "a" * 400_000}
        node.output("load", "--time", "-1m", "-", stdin=(json.dumps(event) + "\n").encode() * 60)
        for condition in ("regexp_replace(letters, 'a*b|a', '', 'g') = 'x'",
                          "EXISTS (SELECT FROM jsonb_array_elements(ids) a WHERE EXISTS "
                          "(SELECT FROM jsonb_array_elements(ids) b WHERE a::int + b::int < 0))"):
            before = node.cpu_seconds()
            self.send(node.http, http_request(
                "/v1/query", query_body(f"SELECT count(*) FROM events WHERE {condition}")))
            self.wait_until(lambda: node.cpu_seconds() > before + 0.5, "the node computes")
            self.assertGreater(used(node, "queries"), 0)
            self.assertEqual(query(node, "SELECT max(ids[1]) FROM events").json()["rows"], [[1]])
            self.sockets.close()
            self.wait_until(lambda: used(node, "queries") == 0, "the query has stopped")

    def test_a_condition_of_a_read_does_not_keep_a_thread_that_serves(self):
        clock = moved_clock.MovedClock.for_test(self)
        node = self.start(config=CONFIG + "columns_percent = 0\n")
        event = json.dumps({"type": "WEB", "letters": "a" * 400_000})
        node.output("load", "--time", "-1m", "-", stdin=event.encode())
        where = urllib.parse.quote("regexp_replace(letters, 'a*b|a', '', 'g') = 'x'")
        before = node.cpu_seconds()
        reader = self.send(node.http, http_request(f"/v1/events?from=-1h&where={where}"))
        self.wait_until(lambda: node.cpu_seconds() > before + 0.5, "the node computes")
        clock.advance(5)
        answer = http.client.HTTPResponse(reader)
        answer.begin()
        self.assertEqual(answer.status, 400)
        self.assertIn(b"the condition takes more than 5 s", answer.read())

    def test_a_probe_finds_a_query_only_while_it_runs(self):
        node, header = self.start(), {"X-Carillon-Query-Id": "7"}
        self.load(node, 100_000)

        def probe():
            with node.client() as client:
                return client.request("GET", "/livez", headers=header).status

        self.assertEqual(probe(), 410)
        with contextlib.closing(node.connect()) as connection:
            connection.request("POST", "/v1/query", query_body(ENDLESS_QUERY), header)
            self.wait_until(lambda: probe() == 200, "the query runs")
        self.wait_until(lambda: probe() == 410, "the query has ended")

    def test_a_long_query_blocks_no_other_and_stops_on_all_members(self):
        # A member whose column files are ready would begin before the other, and never end.
        nodes = self.start_ring(2, CONFIG + "columns_percent = 0\n")
        self.load(nodes[0], 100_000)
        self.load(nodes[0], 10, "rollups")

        def begin(count):
            for _ in range(count):
                self.send(nodes[0].http, http_request("/v1/query", query_body(ENDLESS_QUERY)))
            for node in nodes:
                self.wait_until(lambda: used(node, "queries") > 0, "each member computes")

        begin(16)
        for node in nodes:
            self.assertEqual(query(node, "SELECT sum(n) FROM rollups").json()["rows"], [[45]])
        self.sockets.close()
        for node in nodes:
            self.wait_until(lambda: used(node, "queries") == 0, "the client has gone")
        with nodes[1].client() as client:
            self.wait_until(lambda: any(
                b"ComputeChunks" in line and b"CANCELLED" in line
                for line in client.get("/metrics").body.splitlines()), "the share was cancelled")

        begin(1)
        nodes[0].kill()
        self.wait_until(lambda: used(nodes[1], "queries") == 0, "the coordinator has gone")


class ReaderTest(BudgetTest):
    def test_stalled_readers_of_every_protocol_share_one_budget(self):
        node = self.start(config=CONFIG + "memory_mib = 512\n")
        keys = self.store_large_chunks(node)
        self.load(node, 10)
        for name, (address, request) in self.readers(node, keys).items():
            with self.subTest(name):
                refusals = metric(node, "budget_refusals_total")

                def is_refused():
                    for _ in range(12 if "uery" in name else 60):
                        self.send(address, request)
                    return support.poll(lambda: metric(node, "budget_refusals_total") > refusals,
                                        seconds=5)

                self.wait_until(is_refused, "readers are refused")
                self.assertEqual(len(node.output("read", "--from", "-1h").splitlines()), 10)
                self.sockets.close()
                self.wait_until(lambda: used(node, "responses") + used(node, "queries") == 0,
                                "the memory is given back")
        self.assertLess(peak_memory(node), 512 * MIB)

    def test_stalled_readers_make_room_for_one_that_reads(self):
        node = self.start(config=CONFIG + "memory_mib = 512\n")
        address, request = self.readers(node, self.store_large_chunks(node))["GetChunk"]
        for _ in range(10):
            self.send(address, request)
        self.wait_until(lambda: "whose clients do not read" in node.log(), "they are ended")
        events = node.output("--bucket", "large", "read", "--from", "-1h")
        self.assertEqual(events.count(b"\n"), 2400)


class ConnectionTest(BudgetTest):
    def test_clients_cannot_take_the_connections_of_members(self):
        config = CONFIG + "max_connections = 8\n"
        first, second = self.start_ring(2, config)
        self.stop(second)
        clients = [self.send(first.grpc, http2.GREETING) for _ in range(20)]
        for _ in range(200):  # these never say what they are
            self.send(first.grpc, b"")
        stopped = threading.Event()

        def keep_busy():
            while not stopped.wait(0.5):
                for client in clients:
                    with contextlib.suppress(OSError):
                        client.send(http2.frame(http2.SETTINGS, 0, 0))

        busy = threading.Thread(target=keep_busy)
        busy.start()
        try:
            second = self.start(second.directory, config, arguments=["--name", "node2"])
            numbers = itertools.count()
            with second.client() as client:
                self.wait_until(lambda: client.put_chunk(
                    f"{self.now}:1:c:T::chunk{next(numbers)}", b"x").status == 201, "a write works")
        finally:
            stopped.set()
            busy.join()
        self.assertIn("new clients are refused", first.log())
        self.wait_until(lambda: first.cli("bucket", "list").returncode == 0,
                        "idle clients make room")

    def test_a_client_that_is_refused_is_told_why(self):
        node = self.start(config=CONFIG + "max_connections = 1\n")

        def is_told():
            self.send(node.grpc, http2.GREETING)
            with contextlib.suppress(ConnectionError):
                return b"too many connections" in self.send(node.grpc, http2.GREETING).recv(4096)
            return False

        self.wait_until(is_told, "the refusal names the limit")


class EverythingAtOnceTest(BudgetTest):
    """The node has `memory_mib`, not a cgroup, which only root could create. Its peak of resident
    memory must stay below that size. The ordinary run has a quarter of the load."""

    def test_a_logger_is_served_within_one_gibibyte(self):
        part = 1 if support.LONG else 4
        node = self.start(config=CONFIG + "memory_mib = 1024\n")
        self.load(node, 200_000 // part)
        readers = itertools.cycle(self.readers(node, self.store_large_chunks(node)).values())
        stopped = threading.Event()
        stored = []

        def log_by_http():
            """Never repeats a request."""
            value = zstd_frame(b'{"text":"%s"}\n' % (b"x" * 20_000))
            with node.client() as client:
                while not stopped.wait(0.02):
                    key = f"{self.now}:1:c:LOG::chunk{len(stored)}"
                    self.assertEqual(client.put_chunk(key, value, "rollups").status, 201)
                    self.assertLess(client.commit(self.now, {key: value}, "rollups").status, 300)
                    stored.append(key)

        def run_queries(sql):
            with node.client() as client:
                for _ in range(3 if support.LONG else 1):
                    answer = client.request("POST", "/v1/query", query_body(sql))
                    if b"too many queries" not in answer.body[:200]:
                        self.assert_refused_for_memory(answer)

        with concurrent.futures.ThreadPoolExecutor(17) as pool:
            try:
                logger = pool.submit(log_by_http)
                self.wait_until(lambda: stored or logger.done(), "the logger has begun")
                queries = [pool.submit(run_queries, sql) for sql in (HUNGRY_QUERIES * 2)[::part]]
                for address, request in itertools.islice(readers, 500 // part):
                    self.send(address, request)
                for _ in range(2000 // part):
                    self.send(node.grpc, http2.GREETING)
                # A new client gets the connection of an idle one.
                self.load(node, 1000, "rollups", seconds=1)
                for one in queries:
                    one.result()
                before = len(stored)
                self.wait_until(lambda: len(stored) > before or logger.done(), "it still logs")
            finally:
                stopped.set()
            logger.result()
        peak = peak_memory(node)
        print(f"{len(stored)} writes, {metric(node, 'budget_refusals_total'):.0f} refusals, "
              f"a peak of {peak // MIB} MiB")
        self.assertLess(peak, 1024 * MIB)
        self.sockets.close()
        self.wait_until(lambda: used(node, "responses") == 0, "the memory is given back")
        counts = query(node, "SELECT type, count(*) FROM rollups GROUP BY 1 ORDER BY 1")
        self.assertEqual(counts.json()["rows"], [["LOG", len(stored)], ["WEB", 1000]])


if __name__ == "__main__":
    support.main()
