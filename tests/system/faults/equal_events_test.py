"""Both halves of a split cluster acknowledge the same events under one key, in different bytes."""

import concurrent.futures
import contextlib
import gzip
import http.client
import json
import time

from harness import debian_python, support  # noqa: F401
from harness import node, relay

import zstandard

CONFIG = support.SMALL_SEGMENTS + "partitions = 8\nanti_entropy_seconds = 3600\n"
BUCKETS = {"one": 1, "two": 2, "three": 3}
BLOB = "/v1/chunks/{}:1:cell0:A::chunk4294967296"  # a small number would need the primaries
SECONDS = 12
CODINGS = (bytes, gzip.compress, zstandard.ZstdCompressor(level=19).compress)
support.TEST_SECONDS = 400


def lines(second, way, first=0):
    events = ({"type": "A", "second": second, "way": way, "n": n} for n in range(first, first + 20))
    return "".join(json.dumps(one, separators=(",", ":")) + "\n" for one in events).encode()


def quick_frame(body):
    return zstandard.ZstdCompressor(level=1, write_checksum=True).compress(body)


class EqualEventsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.relays = self.enterContext(relay.Relays())
        self.ports, self.ring = [], []
        for _ in range(4):
            node.start_member(self.root, self.ring, CONFIG, self.start_behind_relay)
        node.commit_ring(self.ring)
        for bucket, n_val in BUCKETS.items():
            self.ring[0].output("bucket", "create", bucket, "--n-val", n_val)
        for one in self.ring:
            self.wait_until(lambda one=one: b"three" in one.output("names", "buckets"), "it knows")
        self.seconds = range(int(time.time()) - 600, int(time.time()))[:SECONDS]

    def start_behind_relay(self, directory, config, arguments):
        port, target = support.free_port(), support.free_port()
        self.relays.add(port, target)
        self.ports.append(port)
        return self.start(directory, config, listen=f"127.0.0.1:{target}",
                          arguments=[*arguments, "--advertise", f"127.0.0.1:{port}"])

    def reach_only(self, *places):
        for port in self.ports:
            self.relays.cut(port, True)
        for place in places:
            self.relays.cut(self.ports[place], False)

    def send_to_half(self, half, bodies):
        """Until each of `bodies`, by bucket and path, is acknowledged."""
        def is_refused(place):
            with self.ring[half[0]].client() as client:
                query = {"commit": 1} if "chunks" in place[1] else {}
                return client.request("PUT", place[1], bodies[place], bucket=place[0],
                                      **query).status != 200

        def has_sent_all():
            with concurrent.futures.ThreadPoolExecutor(32) as pool:
                left[:] = [place for place, again in zip(left, pool.map(is_refused, left)) if again]
            return not left

        left = list(bodies)
        self.reach_only(*half)
        self.wait_until(has_sent_all, lambda: f"refused: {left}", seconds=120)

    def heal(self):
        self.reach_only(0, 1, 2, 3)
        self.wait_until(lambda: self.ring[0].cli("ring", "repair").returncode == 0, "a repair")

    def read(self, through, bucket):
        """The lines, or None if the read fails."""
        with contextlib.suppress(http.client.IncompleteRead), through.client() as client:
            answer = client.get("/v1/events", bucket=bucket, from_=self.seconds[0])
            return sorted(answer.body.splitlines()) if answer.status == 200 else None

    def has_loss(self, bucket):
        return b"may be missing" in self.ring[0].output("bucket", "show", bucket)

    def test_a_repeat_in_another_compression_is_one_chunk(self):
        paths = {"writer": "/v1/writers/web7/{}", "blob": BLOB}
        sent = {(bucket, path.format(second)): lines(second, way) for bucket in BUCKETS
                for way, path in paths.items() for second in self.seconds}
        self.send_to_half((0, 1), {place: quick_frame(body) for place, body in sent.items()})
        self.send_to_half((2, 3), {place: CODINGS[n // 2 % 3](body)
                                   for n, (place, body) in enumerate(sent.items())})
        self.heal()
        wanted = sorted(line for (bucket, _), body in sent.items() if bucket == "one"
                        for line in body.splitlines())

        def reads_all():
            results = [self.read(one, bucket) for one in self.ring for bucket in BUCKETS]
            self.assertFalse(any(map(self.has_loss, BUCKETS)))
            for found in filter(None, results):
                self.assertEqual(len(found), len(set(found)))
            return all(found == wanted for found in results)

        def is_well():
            return reads_all() and b"all is well" in self.ring[0].cli("ring", "status").stdout

        self.wait_until(is_well, lambda: self.ring[0].cli("ring", "status"), seconds=120)
        self.heal()
        self.wait_until(is_well, "it stays so")

    def test_other_events_under_one_key_are_a_recorded_loss(self):
        for half, first in (((0, 1), 0), ((2, 3), 20)):
            self.send_to_half(half, {("three", BLOB.format(second)):
                                     lines(second, "blob", first) for second in self.seconds})
        self.heal()
        self.wait_until(lambda: self.read(self.ring[0], "three") is None and self.has_loss("three"),
                        "reads fail", 120)


if __name__ == "__main__":
    support.main()
