"""What surrounds gRPC clients of a node: proxies for the web, and pings while nothing is asked."""

import contextlib
import os
import socket
import subprocess
import time

from harness import support

SETTINGS, PING, GOAWAY = 4, 6, 7


def frame(kind, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, 0]) + bytes(4) + payload


def kinds(received):
    """Of the frames in these bytes."""
    found = []
    while len(received) >= 9:
        found.append(received[3])
        received = received[9 + int.from_bytes(received[:3], "big"):]
    return found


class GrpcTest(support.NodeTest):
    def test_a_proxy_for_the_web_is_not_asked_for_nodes(self):
        node = self.start()
        nobody = "http://127.0.0.1:1"
        done = subprocess.run(
            [os.path.join(support.BINARIES, "carillon"), "--endpoint", node.grpc, "seconds"],
            env=dict(os.environ, http_proxy=nobody, https_proxy=nobody, grpc_proxy=nobody),
            capture_output=True, check=False, timeout=60)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_localhost_is_an_address_that_every_machine_has(self):
        node = support.Node(self.directory, support.SMALL_SEGMENTS, listen="localhost:0")
        self.addCleanup(node.kill)
        host, _, port = node.grpc.rpartition(":")
        self.assertEqual(host, "localhost")
        socket.create_connection(("127.0.0.1", int(port)), timeout=support.HTTP_SECONDS).close()

    def test_a_client_may_ping_every_five_seconds_while_it_is_idle(self):
        """As of Go with PermitWithoutStream, of Java with keepAliveWithoutCalls."""
        host, _, port = self.start().grpc.rpartition(":")
        received = b""
        with socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS) as client:
            client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS))
            for count in range(4):  # a server that is annoyed ends it at the fourth
                time.sleep(5.1 if count > 0 else 0)
                client.sendall(frame(PING, bytes(8)))
                received += client.recv(65536)
            client.settimeout(1)
            with contextlib.suppress(TimeoutError):
                received += client.recv(65536)
        self.assertNotIn(GOAWAY, kinds(received))
        self.assertIn(PING, kinds(received))


if __name__ == "__main__":
    support.main()
