"""Writers of large chunks wait for a disk that takes less than they send."""

import base64
import os
import subprocess

from harness import cluster, shim, support


class SlowDiskTest(shim.ShimTest):
    def setUp(self):
        super().setUp()
        self.member = self.make_member("node1").start()
        self.member.node.output("bucket", "create", "large", "--max-chunk-bytes", "8MiB", "--ttl",
                                "forever")

    def start_writer(self, name, chunks):
        """It loads so many events, each of which is a chunk of 6 MB."""
        path = os.path.join(self.root, f"{name}.ndjson")
        text = base64.b64encode(self.random.randbytes(6_000_000))
        with open(path, "wb") as file:
            for second in range(chunks):
                file.write(b'{"timestamp":%d,"text":"%s"}\n' % (1_700_000_000 + second, text))
        return self.spawn(support.CLI, "--endpoint", self.member.grpc, "--bucket", "large", "load",
                          "--type", name, path, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def assert_stored(self, writers, events):
        for writer in writers:
            errors = writer.communicate()[1]
            self.assertEqual(writer.returncode, 0, errors)
        with self.member.client() as client:
            counted = client.request("POST", "/v1/query",
                                     '{"sql": "SELECT count(*) FROM large", "all": true}')
        self.assertEqual(counted.json()["rows"], [[events]])

    def test_a_writer_sends_no_more_than_the_disk_writes_in_time(self):
        self.member.slow_writes(5)
        self.assert_stored([self.start_writer("WEB", 36)], 36)

    def test_writers_that_are_refused_come_back(self):
        self.member.slow_writes(2)
        writers = [self.start_writer(f"T{number}", 4) for number in range(6)]
        with self.member.client() as client:
            self.wait_until(lambda: b"RESOURCE_EXHAUSTED" in client.get("/metrics").body,
                            "the node refuses puts")
        self.member.slow_writes(30)
        self.assert_stored(writers, 24)


if __name__ == "__main__":
    cluster.main()
