"""A running `carillon riak`, and a small client of Riak's Protocol Buffers API."""

import socket
import struct

from harness import http_client, process
from harness.programs import CLI

# The codes of requests. That of a response is one more.
PING, SET_CLIENT_ID, SERVER_INFO, GET, PUT, DELETE, LIST_KEYS, PROPERTIES = (
    1, 5, 7, 9, 11, 13, 17, 19)


class Gateway(process.Server):
    def __init__(self, log_path, endpoint, *arguments, **options):
        super().__init__([CLI, "--endpoint", endpoint, "riak", "--listen", "127.0.0.1:0",
                          "--http", "127.0.0.1:0", *arguments], log_path, **options)

    @property
    def protobuf(self):
        return self.addresses["protobuf"]

    def http_client(self):
        return http_client.HttpClient(http_client.connect(self.http))


class Refused(Exception):
    """An error response."""


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(fields):
    """`fields` maps numbers to integers, strings, bytes, or such dicts."""
    parts = []
    for number, value in fields.items():
        if isinstance(value, int):
            parts += [varint(number << 3), varint(value)]
            continue
        if not isinstance(value, bytes):
            value = encode(value) if isinstance(value, dict) else value.encode()
        parts += [varint(number << 3 | 2), varint(len(value)), value]
    return b"".join(parts)


def decode(message):
    """A dict of field numbers to lists of integers or bytes."""
    at = 0

    def take_varint():
        nonlocal at
        at += 1
        byte = message[at - 1]
        return byte if byte < 128 else byte & 127 | take_varint() << 7

    fields = {}
    while at < len(message):
        tag, value = take_varint(), take_varint()
        if tag & 7 == 2:
            value, at = message[at:at + value], at + value
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def frame(code, fields=None):
    message = bytes([code]) + encode(fields or {})
    return struct.pack(">I", len(message)) + message


class Client:
    """One connection, for one thread."""

    def __init__(self, address):
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host, int(port)), http_client.HTTP_SECONDS)
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.input.close()
        self.socket.close()

    def receive(self, code):
        """The fields of the response to a request with `code`."""
        message = self.input.read(struct.unpack(">I", self.input.read(4))[0])
        if message[0] == 0:
            raise Refused(decode(message[1:])[1][0].decode())
        assert message[0] == code + 1, message[:100]
        return decode(message[1:])

    def call(self, code, fields=None):
        self.socket.sendall(frame(code, fields))
        return self.receive(code)

    def put(self, bucket, key, value, content_type="application/json", more=None):
        return self.call(PUT, {1: bucket, 2: key, 4: {1: value, 2: content_type}, **(more or {})})

    def get_content(self, bucket, key):
        """The fields of the content, or None."""
        found = self.call(GET, {1: bucket, 2: key})
        return decode(found[1][0]) if found else None

    def get(self, bucket, key):
        content = self.get_content(bucket, key)
        return content and content[1][0]

    def delete(self, bucket, key):
        self.call(DELETE, {1: bucket, 2: key})

    def keys(self, bucket):
        pages = [self.call(LIST_KEYS, {1: bucket})]
        while 2 not in pages[-1]:
            pages.append(self.receive(LIST_KEYS))
        return [key.decode() for page in pages for key in page.get(1, [])]
