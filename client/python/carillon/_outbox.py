"""The chunks of a writer, from their compression to their commit."""

import itertools
import secrets
import time
from dataclasses import dataclass
from typing import Any

import zstandard

from ._checksum import crc_of_value
from ._cluster import Cluster
from ._errors import Error
from ._keys import Key

_MAX_COMMIT_CHUNKS = 4096
_HOPELESS = ("INVALID_ARGUMENT", "OUT_OF_RANGE")  # no repeat can succeed


def compress(lines: bytes) -> bytes:
    return zstandard.ZstdCompressor(level=1).compress(lines)


def _first_chunk_number() -> int:
    """A random writer in the upper half, which must not be 0; the lower half counts."""
    return (1 + secrets.randbelow((1 << 31) - 1)) << 32


@dataclass
class _Pending:
    key: Key
    value: bytes
    crc: int
    events: int
    raw_bytes: int
    is_stored: bool = False
    is_done: bool = False


class Outbox:
    """Keeps each chunk under one key until it is committed, so a repeat stores nothing twice.

    One thread uses it."""

    def __init__(self, cluster: Cluster, bucket: str, dc: str, cell: str) -> None:
        self.lost_events = 0  # in chunks that the cluster has refused permanently
        self.last_refusal: Error | None = None
        self._cluster = cluster
        self._bucket = bucket
        self._dc = dc
        self._cell = cell
        self._writer = secrets.randbits(62)
        self._numbers = itertools.count(_first_chunk_number())
        self._chunks: list[_Pending] = []

    def add(self, epoch: int, type_: str, subtype: str, lines: list[bytes], max_bytes: int) -> None:
        """Halves the lines until each part compresses to `max_bytes` or less."""
        text = b"".join(lines)
        value = compress(text)
        if len(value) > max_bytes and len(lines) > 1:
            for half in (lines[:len(lines) // 2], lines[len(lines) // 2:]):
                self.add(epoch, type_, subtype, half, max_bytes)
            return
        key = Key(epoch, self._dc, self._cell, type_, subtype, next(self._numbers))
        self._chunks.append(_Pending(key, value, crc_of_value(value), len(lines), len(text)))

    def send(self) -> None:
        """Puts and commits all chunks. After an Error, call it again."""
        while self._chunks:
            try:
                self._put_all()
                self._commit_all()
            finally:
                self._chunks = [chunk for chunk in self._chunks if not chunk.is_done]

    def seal(self, epoch: int, leaves: bool = False) -> None:
        preferred, fields = self._commit_call(max(epoch, int(time.time())), [])
        self._cluster.call("CommitSecond", preferred, **fields,
                           seal={"writer": self._writer, "epoch": epoch, "leaves": leaves})

    def _put_call(self, chunk: _Pending) -> tuple[list[str], dict[str, Any]]:
        key = str(chunk.key)
        return self._cluster.replicas(self._bucket, key), {
            "bucket": self._bucket, "key": key, "value_crc32c": chunk.crc, "value": chunk.value}

    def _commit_call(self, epoch: int, chunks: list[_Pending]) -> tuple[list[str], dict[str, Any]]:
        return self._cluster.replicas(self._bucket, f"{epoch}-{self._dc}"), {
            "bucket": self._bucket, "epoch": epoch, "dc": self._dc,
            "chunks": [{"key": str(one.key), "events": one.events, "raw_bytes": one.raw_bytes,
                        "value_bytes": len(one.value), "value_crc32c": one.crc} for one in chunks]}

    def _put_all(self) -> None:
        chunks = [chunk for chunk in self._chunks if not chunk.is_stored]
        calls = [self._put_call(chunk) for chunk in chunks]
        for chunk, succeeded in zip(chunks, self._cluster.try_all("PutChunk", calls)):
            chunk.is_stored = succeeded
        for chunk, (preferred, fields) in zip(chunks, calls):
            try:
                if not chunk.is_stored:
                    self._cluster.call("PutChunk", preferred, **fields)
                    chunk.is_stored = True
            except Error as error:
                if error.reason == "CHUNK_REMOVED":
                    chunk.is_done = True  # it was delivered, and then deleted
                elif error.code == "ALREADY_EXISTS":  # another writer has drawn the same number
                    self._numbers = itertools.count(_first_chunk_number())
                    chunk.key = chunk.key._replace(number=next(self._numbers))
                else:
                    self._drop([chunk], error)

    def _commit_all(self) -> None:
        by_epoch: dict[int, list[_Pending]] = {}
        for chunk in self._chunks:
            if chunk.is_stored:
                by_epoch.setdefault(chunk.key.epoch, []).append(chunk)
        commits = [chunks[:_MAX_COMMIT_CHUNKS] for _, chunks in sorted(by_epoch.items())]
        calls = [self._commit_call(chunks[0].key.epoch, chunks) for chunks in commits]
        succeeded = self._cluster.try_all("CommitSecond", calls)
        for chunks, (preferred, fields), is_committed in zip(commits, calls, succeeded):
            try:
                if not is_committed:
                    self._cluster.call("CommitSecond", preferred, **fields)
            except Error as error:
                if not error.reason:
                    self._drop(chunks, error)
                    continue
                for chunk in chunks:  # the puts show which chunk is lost, removed, or another's
                    chunk.is_stored = False
                raise Error("ABORTED", error.message, error.reason) from None
            for chunk in chunks:
                chunk.is_done = True

    def _drop(self, chunks: list[_Pending], error: Error) -> None:
        if error.code not in _HOPELESS:
            raise error
        self.last_refusal = error
        for chunk in chunks:
            self.lost_events += chunk.events
            chunk.is_done = True
