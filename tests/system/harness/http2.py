"""HTTP/2 by hand, for gRPC clients that behave as no library does."""

import struct

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, PING, CONTINUATION = 0, 1, 3, 4, 6, 9
END_STREAM = ACK = 1
END_HEADERS = 4


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def literal(name, value):
    """A header without a place in the table of HPACK."""
    def text(of):
        return (bytes([len(of)]) if len(of) < 127 else b"\x7f" + varint(len(of) - 127)) + of
    return b"\x00" + text(name) + text(value)


def varint(number):
    out = b""
    while number >= 128:
        out += bytes([number % 128 + 128])
        number //= 128
    return out + bytes([number])


def call_headers(method):
    """`method` is like "ClusterService/ListBuckets"."""
    return b"".join(literal(name, value) for name, value in (
        (b":method", b"POST"), (b":scheme", b"http"), (b":authority", b"localhost"),
        (b":path", f"/carillon.v1.{method}".encode()), (b"content-type", b"application/grpc"),
        (b"te", b"trailers")))


GREETING = PREFACE + frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0)


def call(method, message):
    """The first call of a connection, after GREETING."""
    return (frame(HEADERS, END_HEADERS, 1, call_headers(method))
            + frame(DATA, END_STREAM, 1, struct.pack(">BI", 0, len(message)) + message))


def protobuf(*fields):
    """A message of pairs: the number of a field, and an integer or a string."""
    def encode(number, value):
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        return varint(number << 3 | 2) + varint(len(value.encode())) + value.encode()
    return b"".join(encode(*field) for field in fields)
