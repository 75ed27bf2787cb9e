"""Ring-aware reads: list a range, get each chunk from one replica, verify it, and decode it."""

import functools
import json
import warnings
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import zstandard

from ._cluster import Cluster
from ._errors import Error, ResultWarning
from ._keys import Key, is_remainder_of
from ._messages import Message
from ._prefetch import Prefetch, Wanted, wanted_of

Event = dict[str, Any]

END_OF_TIME = (1 << 40) - 1
_PAGE_CHUNKS = 2000
_MAX_LINES_BYTES = 128 << 20  # of one chunk


class Chunk(NamedTuple):
    """A chunk as it is stored. Its checksum has been verified."""

    key: str
    value: bytes


class Decoder:
    """Decompresses values, and fetches the dictionaries that they need. Any thread may use it."""

    def __init__(self, cluster: Cluster) -> None:
        @functools.lru_cache(maxsize=256)
        def dictionary(key: str) -> zstandard.ZstdCompressionDict:
            response = cluster.call("GetChunk", cluster.replicas("dictionaries", key),
                                    bucket="dictionaries", key=key)
            return zstandard.ZstdCompressionDict(response.value)

        self._dictionary = dictionary

    def lines(self, bucket: str, chunk: Chunk) -> list[bytes]:
        try:
            frame = zstandard.get_frame_parameters(chunk.value)
            if _MAX_LINES_BYTES < frame.content_size < zstandard.CONTENTSIZE_ERROR:
                raise zstandard.ZstdError(f"it holds {frame.content_size} bytes")
            dictionary = None
            if frame.dict_id:
                key = Key.parse(chunk.key)._replace(epoch=0, subtype=bucket, number=frame.dict_id)
                dictionary = self._dictionary(str(key))
            text = zstandard.ZstdDecompressor(dictionary).decompress(
                chunk.value, _MAX_LINES_BYTES, allow_extra_data=False)
        except zstandard.ZstdError as error:
            raise Error("DATA_LOSS", f"chunk {chunk.key} cannot be decoded: {error}") from None
        return [line for line in text.split(b"\n") if line]


class Reader:
    """Reads one bucket.

    With `partial`, whatever cannot be read is a ResultWarning instead of an Error. With
    `skips_damage`, only a chunk that no later attempt could read is."""

    def __init__(self, cluster: Cluster, decoder: Decoder, bucket: str, *, partial: bool = False,
                 skips_damage: bool = False) -> None:
        self.cluster = cluster
        self.bucket = bucket
        self._decoder = decoder
        self._partial = partial
        self._skips_damage = skips_damage

    def pages(self, first: int, limit: int, key_filter: dict[str, Any]) -> Iterator[Message]:
        """The manifests of the seconds in [first, limit)."""
        while True:
            page = self.cluster.call(
                "ListSeconds", bucket=self.bucket, to=limit, filter=key_filter,
                max_chunks=_PAGE_CHUNKS, allow_partial=self._partial, **{"from": first})
            if page.partial:
                warnings.warn("nodes are down, so events may be missing", ResultWarning)
            yield page
            first = page.next_from
            if not first:
                return

    def chunks(self, wanted: Iterable[Wanted]) -> Iterator[Chunk]:
        """The chunks in order. One from which events were just deleted comes as its remainder."""
        for one, value in Prefetch(self.cluster, self.bucket).values(wanted):
            try:
                found = [Chunk(one.key, value)] if value else self._get_one(one)
            except Error as error:
                self._skip(error)
            else:
                yield from found

    def events(self, chunks: Iterable[Chunk]) -> Iterator[Event]:
        for chunk in chunks:
            try:
                lines = self._decoder.lines(self.bucket, chunk)
            except Error as error:
                self._skip(error)
                continue
            for line in lines:
                try:
                    event = json.loads(line.decode())
                except (ValueError, RecursionError):
                    event = None
                if isinstance(event, dict):
                    yield event
                else:
                    self._skip(Error("DATA_LOSS", f"a line of {chunk.key} is no JSON object"))

    def _skip(self, error: Error) -> None:
        is_damage = error.code in ("DATA_LOSS", "NOT_FOUND")  # the second, of a dictionary
        if not (self._partial and error.is_transient
                or is_damage and (self._partial or self._skips_damage)):
            raise error
        warnings.warn(f"events are missing: {error}", ResultWarning)

    def _get_one(self, one: Wanted) -> list[Chunk]:
        try:
            response = self.cluster.call("GetChunk", self.cluster.replicas(self.bucket, one.key),
                                         bucket=self.bucket, key=one.key, value_crc32c=one.crc)
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
            return self._get_remainders(Key.parse(one.key))
        value = one.value_in(response)
        if value is None:
            raise Error("DATA_LOSS", f"chunk {one.key} arrived with a wrong checksum")
        return [Chunk(one.key, value)]

    def _get_remainders(self, key: Key) -> list[Chunk]:
        """Of a chunk that is not found. There are none if it has expired or was deleted whole."""
        page = next(self.pages(key.epoch, key.epoch + 1, {"dc": key.dc}))
        listed = [one for second in page.seconds for one in wanted_of(second.chunks)]
        if any(one.key == str(key) for one in listed):
            raise Error("UNAVAILABLE", f"chunk {key} is listed, but was not found")
        return [chunk for one in listed if is_remainder_of(Key.parse(one.key), key)
                for chunk in self._get_one(one)]
