"""gRPC's health check, as a client with a default compressor sends it."""

import gzip
import struct
import subprocess

from harness import support

SERVING = b"\0\0\0\0\2\x08\1"


class GrpcHealthTest(support.NodeTest):
    def test_a_compressed_check_is_answered(self):
        url = f"http://{self.start().grpc}/grpc.health.v1.Health/Check"
        for is_compressed, message in enumerate((b"", gzip.compress(b""))):
            done = subprocess.run(
                ["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", url, "--data-binary",
                 "@-", "-H", "content-type: application/grpc", "-H", "te: trailers",
                 "-H", "grpc-encoding: gzip"], capture_output=True, check=False,
                input=struct.pack(">BI", is_compressed, len(message)) + message)
            self.assertEqual(done.stdout, SERVING)


if __name__ == "__main__":
    support.main()
