"""Clients of a node's own port that mean harm: others go on, and its memory stays as it is."""

import itertools
import os
import socket
import ssl
import threading
import time

from harness import support
from harness.http2 import (
    CONTINUATION, DATA, END_HEADERS, HEADERS, PING, PREFACE, RESET, SETTINGS, call_headers, frame,
    literal,
)

MEMORY = 128 << 20  # that one of them may cost
FLOOD_MEMORY = 512 << 20  # until it is cut off
SECONDS = 3
CALL = call_headers("ClusterService/ListBuckets")


class Stranger:
    """A connection that sends what it likes, for as long as it is let."""

    def __init__(self, address):
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host, int(port)), timeout=SECONDS)
        self.socket.sendall(PREFACE + frame(SETTINGS, 0, 0))
        self.listener = threading.Thread(target=self._listen)
        self.listener.start()

    def _listen(self):
        try:
            while self.socket.recv(1 << 16):
                pass
        except OSError:
            pass

    def send_for(self, seconds, blocks):
        """It may be cut off before."""
        deadline = time.monotonic() + seconds
        try:
            for block in blocks:
                if time.monotonic() > deadline:
                    break
                self.socket.sendall(block)
        except OSError:
            pass

    def close(self):
        try:
            self.socket.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        self.listener.join()
        self.socket.close()


def streams():
    return range(1, 1 << 30, 2)


class HostileTest(support.NodeTest):
    def memory(self, node):
        with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
            (line,) = [line for line in file if line.startswith("VmRSS")]
        return int(line.split()[1]) * 1024

    def assert_harmless(self, name, blocks, memory=MEMORY):
        node = self.node
        before = self.memory(node)
        stranger = Stranger(node.grpc)
        attack = threading.Thread(target=stranger.send_for, args=(SECONDS, blocks))
        attack.start()
        self.assert_done(node.cli("bucket", "list"))
        while attack.is_alive():
            self.assert_done(node.cli("bucket", "list"))
        attack.join()
        grown = self.memory(node) - before
        stranger.close()
        self.assertLess(grown, memory, name)

    def test_others_go_on(self):
        self.node = self.start()
        self.assert_done(self.node.cli("bucket", "list"))
        many = 100
        self.assert_harmless("pings", (frame(PING, 0, 0, b"12345678") * many for _ in streams()))
        self.assert_harmless("settings", (frame(SETTINGS, 0, 0) * many for _ in streams()))
        # One large header in the table, and thousands of references to it.
        large = b"\x40" + literal(b"x", b"v" * 4000)[1:]
        self.assert_harmless("headers that unpack", (
            frame(HEADERS, END_HEADERS, stream, CALL + large + b"\xbe" * 16_000)
            for stream in streams()))
        self.assert_harmless("a message of 4 GB", (
            [frame(HEADERS, END_HEADERS, 1, CALL),
             frame(DATA, 0, 1, b"\0\xff\xff\xff\xff" + b"x" * 10_000)]
            + [frame(DATA, 0, 1, b"x" * 16_000) for _ in range(20_000)]))

    def test_a_flood_is_cut_off(self):
        self.node = self.start()
        self.assert_done(self.node.cli("bucket", "list"))
        many = 100

        def calls(end=b""):
            for first in range(1, 1 << 30, 2 * many):
                yield b"".join(frame(HEADERS, END_HEADERS, stream, CALL)
                               + (end and frame(RESET, 0, stream, end))
                               for stream in range(first, first + 2 * many, 2))

        self.assert_harmless("calls without an end", calls(), FLOOD_MEMORY)
        self.assert_harmless("calls that are taken back", calls(b"\0\0\0\x08"), FLOOD_MEMORY)
        self.assert_harmless("headers without an end", itertools.chain(
            [frame(HEADERS, 0, 1, CALL)],
            itertools.repeat(frame(CONTINUATION, 0, 1, literal(b"x", b"v" * 16_000)))),
            FLOOD_MEMORY)
        # Calls that are taken back are let pass while a busy client could do the same.
        for harm in ("open calls", "without completing a message"):
            self.assertIn(harm, self.node.log())

    def test_old_tls_is_refused(self):
        certs = os.path.join(self.root, "certs")
        for words in (("init",), ("node", "node1", "--host", "127.0.0.1")):
            self.assert_done(support.run_cli("certs", *words, "--dir", certs))
        node = self.start(config=f'{support.SMALL_SEGMENTS}certs = "{certs}/node1"\n')

        def greet(address, newest):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(os.path.join(certs, "ca.crt"))
            context.set_ciphers("ALL:@SECLEVEL=0")  # it would take anything
            context.minimum_version = ssl.TLSVersion.TLSv1
            context.maximum_version = newest
            host, _, port = address.rpartition(":")
            with socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS) as plain:
                with context.wrap_socket(plain, server_hostname=host) as encrypted:
                    return encrypted.version()

        for address in (node.grpc, node.http):
            self.assertEqual(greet(address, ssl.TLSVersion.TLSv1_2), "TLSv1.2")
            with self.assertRaises(ssl.SSLError):
                greet(address, ssl.TLSVersion.TLSv1_1)


if __name__ == "__main__":
    support.main()
