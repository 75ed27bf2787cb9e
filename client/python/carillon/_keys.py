"""Chunk keys and the names in them (docs/FORMATS.md). Pure."""

import functools
import re
from typing import NamedTuple

import xxhash

_MAX_NAME = 64
_MAX_REMAINDERS = 100


class Key(NamedTuple):
    """What a chunk is filed under. `str` gives its text."""

    epoch: int
    dc: str
    cell: str
    type: str
    subtype: str
    number: int

    @classmethod
    def parse(cls, text: str) -> "Key":
        epoch, dc, cell, type_, subtype, number = text.split(":")
        return cls(int(epoch), dc, cell, type_, subtype, int(number.removeprefix("chunk")))

    def __str__(self) -> str:
        return f"{self.epoch}:{self.dc}:{self.cell}:{self.type}:{self.subtype}:chunk{self.number}"


@functools.lru_cache(maxsize=4096)
def name_of(text: str) -> str:
    """A type or subtype as a key has it."""
    text = text.strip(" \t\r\n")[:_MAX_NAME]
    text = re.sub(r"[^A-Za-z0-9_.\-\x80-\U0010ffff]", "_", text)
    while not text.isascii():
        name = "xn--" + text.encode("punycode").decode()
        if len(name) <= _MAX_NAME:
            return name
        text = text[:-1]
    return text


def names_of(types: str | None) -> str:
    """The same for a filter, in which commas separate the names."""
    return ",".join(map(name_of, (types or "").split(",")))


def partition_of(bucket: str, key: str, partitions: int) -> int:
    """`key` is a chunk key, or EPOCH-DC for a manifest. `partitions` is a power of two."""
    return xxhash.xxh3_64_intdigest(f"{bucket}\0{key}".encode()) * partitions >> 64


def is_remainder_of(chunk: Key, removed: Key) -> bool:
    """Whether `chunk` holds the events of `removed` that deletions have left."""
    number = removed.number
    if chunk[:-1] != removed[:-1] or chunk.number >> 31 != number >> 31:
        return False
    for _ in range(_MAX_REMAINDERS):
        number = number >> 31 << 31 | xxhash.xxh3_64_intdigest(number.to_bytes(8, "little")) >> 33
        if number == chunk.number:
            return True
    return False
