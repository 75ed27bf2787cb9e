"""What surrounds gRPC clients of a node: proxies for the web, and pings while nothing is asked."""

import contextlib
import os
import pathlib
import re
import socket
import subprocess
import time

from harness import debian_python, http2, support  # noqa: F401

import grpc
from google.protobuf import descriptor_pb2, empty_pb2, unknown_fields

REFLECTION = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"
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


def values_at(message, number, *deeper):
    """The values at a path of field numbers."""
    fields = unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(message))
    values = [field.data for field in fields if field.field_number == number]
    return [one for value in values for one in values_at(value, *deeper)] if deeper else values


class GrpcTest(support.NodeTest):
    def test_reflection_describes_every_service(self):
        channel = self.enterContext(
            grpc.insecure_channel(self.start().grpc, [("grpc.enable_http_proxy", 0)]))

        def reflect(*requests):
            return list(channel.stream_stream(REFLECTION)(map(http2.protobuf, requests)))

        protos = pathlib.Path(support.REPOSITORY, "proto/carillon/v1").glob("*.proto")
        names = ["carillon.v1." + name for path in protos
                 for name in re.findall(r"^service (\w+)", path.read_text("utf-8"), re.MULTILINE)]
        listed, unknown, file = reflect((7, ""), (4, "nothing"), (3, "carillon/v1/feed.proto"))
        self.assertCountEqual(map(bytes.decode, values_at(listed, 6, 1, 1)), names)
        self.assertEqual(values_at(unknown, 7, 1), [5])  # NOT_FOUND
        self.assertIn(b"FeedService", values_at(file, 4, 1)[0])
        for name, response in zip(names, reflect(*((4, name) for name in names)), strict=True):
            files = list(map(descriptor_pb2.FileDescriptorProto.FromString,
                             values_at(response, 4, 1)))
            self.assertIn(name, [f"{files[0].package}.{one.name}" for one in files[0].service])
            self.assertLessEqual({path for one in files for path in one.dependency},
                                 {one.name for one in files})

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
