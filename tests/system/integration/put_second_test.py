"""PUT and DELETE /v1/writers, and the same in gRPC."""

import concurrent.futures
import gzip
import json
import subprocess
import time

from harness import debian_python, support  # noqa: F401
from integration.python_parts_test import whole_protos

import grpc
from google.protobuf import message_factory

LINES = b'{"type":"WEB","user":1}\n{"type":"WEB","user":2}\n'


class PutSecondTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.epoch = int(time.time()) - 100

    def ask(self, node, method, path, body=None, status=200, **query):
        with node.client() as client:
            answer = client.request(method, path, body, **query)
        self.assertEqual(answer.status, status, answer)
        return answer.json()

    def put(self, node, name, second, body=b"", **query):
        return self.ask(node, "PUT", f"/v1/writers/{name}/{self.epoch + second}", body, **query)

    def complete_to(self, node, **query):
        marks = self.ask(node, "GET", "/v1/seconds", **query)["watermarks"]
        return marks["1"] - self.epoch if marks else None

    def writers(self, node):
        return {one["writer"]: one for one in self.ask(node, "GET", "/v1/writers")["writers"]}

    def zstd(self, lines):
        path = f"{self.root}/lines"
        with open(path, "wb") as file:
            file.write(lines)
        return subprocess.run(["zstd", "-9c", path], capture_output=True, check=True).stdout

    def keys(self, node, second):
        manifest = self.ask(node, "GET", f"/v1/seconds/{self.epoch + second}-1")
        return [chunk["key"] for chunk in manifest["chunks"]]

    def test_a_second_with_several_types_and_bad_lines_is_stored_and_sealed(self):
        node = self.start()
        answer = self.put(node, "web7", 0, b'[INFO] starting\n{"type":"page view","timestamp":1}\n'
                          + LINES + b'  at Main.java:7\n{"a":1}')
        self.assertEqual(answer["accepted"], 4)
        self.assertEqual([bad["line"] for bad in answer["errors"]], [1, 5])
        self.assertEqual([key.split(":")[2:4] for key in self.keys(node, 0)],
                         [["web7", "WEB"], ["web7", "event"], ["web7", "page_view"]])
        self.assertEqual(self.complete_to(node), 0)
        for second, line in enumerate([b"oops\n", b"[INFO] up\n", b"[ 0.5] up\n", b"{\n"], 1):
            self.assertEqual(self.put(node, "web7", second, line)["rejected"], 1)
            self.assertEqual(self.complete_to(node), second)
        for path, cause in (("web%207/1", "writer"), ("web7", "lacks the second"),
                            (f"web7/{self.epoch}000", "milliseconds"), ("web7/1", "ttl"),
                            (f"web7/{self.epoch + 1000}", "future"), ("web7/now", "epoch")):
            self.assertIn(cause, self.ask(node, "PUT", f"/v1/writers/{path}", LINES, 400)["detail"])

    def test_a_repeat_in_any_form_through_any_node_stores_nothing_twice(self):
        ring = self.start_ring(2)
        frame = self.zstd(LINES)
        bodies = frame, LINES, gzip.compress(LINES), LINES.replace(b"\n", b"\r\n")
        for n, body in enumerate(bodies):
            answer = self.put(ring[n % 2], "web7", 0, body)
            self.assertEqual(answer, {"accepted": 2, "rejected": 0, "errors": [],
                                      **({"already_stored": True} if n else {})})
        [key] = self.keys(ring[0], 0)
        self.assertEqual(ring[1].output("get", key), frame)
        ring[0].output("delete", "--from", "-1h", "--to", "now", "--where", '"user" = 1', "--yes")
        self.assertEqual(self.put(ring[1], "web7", 0, LINES)["deleted"], 2)
        self.assertEqual(ring[0].output("read", "--from", "-1h"), LINES.splitlines(True)[1])

    def test_a_large_second_keeps_its_order_in_parts_and_under_another_chunk_limit(self):
        node = self.start()
        parts = [b"".join(b'{"n":"%s"}\n' % self.random.randbytes(500).hex().encode()
                          for _ in range(1400)) for _ in range(2)]
        for limit in (512_000, 100_000):
            self.ask(node, "PUT", "/v1/buckets/events", json.dumps({"max_chunk_bytes": limit}))
            self.put(node, "web7", 1, parts[0], more=1)
            self.assertEqual(self.complete_to(node), int(limit == 100_000))
            self.assertNotIn("late", self.put(node, "web7", 1, parts[1], part=1))
            self.assertEqual(node.output("read", "--from", "-1h"), b"".join(parts))

    def test_events_after_a_seal_are_late_through_any_node_and_in_any_request(self):
        ring = self.start_ring(3)
        ring[0].output("bucket", "create", "one", "--n-val", 1)
        for node in ring:
            self.wait_until(lambda node=node: node.cli("bucket", "show", "one").returncode == 0,
                            "the bucket is known")
        self.put(ring[0], "web7", 10, bucket="one")
        for n, node in enumerate(ring):
            self.assertTrue(self.put(node, "web7", n, LINES, bucket="one")["late"])
            key = f"{self.epoch + n}:1:c:A::chunk{2**40}"
            self.assertTrue(self.ask(node, "PUT", f"/v1/chunks/{key}", LINES, bucket="one",
                                     commit=1, seal="web7")["late"])
            self.assertNotIn("late", self.put(node, "web7", 11 + n, LINES, bucket="one"))
        chunk = self.ask(ring[0], "PUT", f"/v1/chunks/{self.epoch}:1:c:B::chunk{2**40}",
                         self.zstd(LINES), 201, bucket="one")
        commit = {"chunks": [{"events": 2, **{name: chunk[name] for name in (
            "key", "raw_bytes", "value_bytes", "value_crc32c")}}],
            "seal": {"writer": "web7", "epoch": self.epoch}}
        self.assertTrue(self.ask(ring[1], "POST", f"/v1/seconds/{self.epoch}-1", json.dumps(commit),
                                 201, bucket="one")["late"])

    def test_readers_wait_for_a_writer_that_returns_also_after_a_restart_of_the_node(self):
        node = self.start()
        for second, name in ((0, "web7"), (10, "7")):
            self.put(node, name, second)
            self.put(node, "fast", second + 1)
            self.assertEqual(self.complete_to(node), second)
            self.ask(node, "DELETE", f"/v1/writers/{name}")
            self.assertEqual(self.complete_to(node), second + 1)
            self.put(node, name, second)  # it seals nothing new
            self.put(node, "fast", second + 5)
            node.kill()
            node = self.start()
            self.assertLessEqual(self.complete_to(node), second + 1)
            self.assertCountEqual(self.writers(node), [name, "fast"])
            self.assertIn(name.encode(), node.output("seconds", "--dismiss", name))
            self.assertEqual(self.complete_to(node), second + 5)
        self.assertIn(b"no writer 'web8'", node.cli("seconds", "--dismiss", "web8").stderr)

    def test_a_bucket_that_is_created_again_has_no_writer_and_takes_the_same_events(self):
        node = self.start()
        node.output("bucket", "create", "logs")
        self.put(node, "web7", 0, LINES, bucket="logs")
        self.put(node, "web7", 50, bucket="logs")
        self.assertEqual(self.complete_to(node, bucket="logs"), 50)
        node.output("bucket", "remove", "logs", "--yes")
        node.output("bucket", "create", "logs")
        for sealed in (None, 0):
            self.assertEqual(self.complete_to(node, bucket="logs"), sealed)
            node.kill()
            node = self.start()
            self.assertEqual(self.complete_to(node, bucket="logs"), sealed)
            self.assertNotIn("late", self.put(node, "web7", 0, LINES, bucket="logs"))
        self.assertEqual(node.output("read", "--bucket", "logs", "--from", "-1h"), LINES)

    def test_late_is_true_of_a_request_whichever_attempt_answers(self):
        ring = self.start_ring(3)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for second in range(40):
                attempts = [pool.submit(self.put, node, "web7", second, LINES) for node in ring]
                for attempt in attempts:
                    self.assertNotIn("late", attempt.result())
        self.assertFalse(any(self.writers(node)["web7"].get("shared") for node in ring))
        self.put(ring[0], "web7", 40)
        for node in ring:
            self.assertTrue(self.put(node, "web7", 40, LINES).get("late"))

    def test_two_processes_under_one_name_are_reported_and_both_are_stored(self):
        node = self.start()
        sent = []

        def status():
            for process in (1, 2):
                sent.append(b'{"process":%d}\n' % process)
                self.put(node, "web7", (len(sent) - 1) // 2, sent[-1])
            time.sleep(0.5)
            return node.cli("ring", "status").stdout

        said = support.poll(status, lambda text: b"web7" in text)
        self.assertIn(b"give each process its own name", said)
        self.assertTrue(self.writers(node)["web7"]["shared"])
        self.assertCountEqual(node.output("read", "--from", "-1h").splitlines(True), sent)
        for name in ("web7", "web8"):  # the remedy
            self.assertNotIn("late", self.put(node, name, len(sent), LINES))

    def test_grpc_has_the_same_two_calls(self):
        node = self.start()
        pool = whole_protos()

        def call(name, **fields):
            request, response = (message_factory.MessageFactory(pool).GetPrototype(
                pool.FindMessageTypeByName(f"carillon.v1.{name}{side}"))
                for side in ("Request", "Response"))
            return response.FromString(channel.unary_unary(f"/carillon.v1.EventsService/{name}")(
                request(**fields).SerializeToString()))

        with grpc.insecure_channel(node.grpc, [("grpc.enable_http_proxy", 0)]) as channel:
            answer = call("PutSecond", writer="web7", epoch=self.epoch, events=LINES + b"oops")
            self.assertEqual((answer.accepted, answer.errors[0].line), (2, 3))
            self.assertTrue(self.put(node, "web7", 0, LINES)["already_stored"])
            self.assertTrue(call("PutSecond", writer="web7", epoch=self.epoch,
                                 events=gzip.compress(b"{}")).late)
            self.assertEqual(list(self.writers(node)), ["web7"])
            call("DeleteWriter", writer="web7")
            self.assertEqual(self.writers(node), {})
            with self.assertRaises(grpc.RpcError) as caught:
                call("PutSecond", epoch=self.epoch)
            self.assertEqual(caught.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)


if __name__ == "__main__":
    support.main()
