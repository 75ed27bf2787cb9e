"""Asks each chunk's replica for it over frames, ahead of the reader."""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from crc32c import crc32c  # type: ignore[import]
from google.protobuf.message import DecodeError  # type: ignore[import]

from ._cluster import Cluster
from ._frames import Link, NoFrames
from ._messages import CLASSES, Message

_BATCH_BYTES = 4 << 20  # of the values that are requested at once; two batches are under way
_BATCH_CHUNKS = 256


class Wanted(NamedTuple):
    """A chunk to get, with what its manifest says, if that is known."""

    key: str
    size: int = 128 << 10
    crc: int | None = None

    def value_in(self, response: Message) -> bytes | None:
        """None: the value is not intact."""
        value: bytes = response.value
        crc = response.value_crc32c if self.crc is None else self.crc
        return value if value and crc32c(value) == crc else None


def wanted_of(listed: Iterable[Message]) -> list[Wanted]:
    return [Wanted(chunk.key, chunk.value_bytes, chunk.value_crc32c) for chunk in listed]


def _batches(wanted: Iterable[Wanted]) -> Iterator[list[Wanted]]:
    batch: list[Wanted] = []
    size = 0
    for one in wanted:
        batch.append(one)
        size += one.size
        if size >= _BATCH_BYTES or len(batch) == _BATCH_CHUNKS:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


class Prefetch:
    """Makes one attempt at each chunk. One thread uses it."""

    def __init__(self, cluster: Cluster, bucket: str) -> None:
        self._cluster = cluster
        self._bucket = bucket
        self._links: dict[str, Link] = {}
        self._asked: deque[tuple[Wanted, str, Link | None, int]] = deque()

    def values(self, wanted: Iterable[Wanted]) -> Iterator[tuple[Wanted, bytes | None]]:
        """Each chunk in order, with its value if the attempt has succeeded."""
        try:
            for batch in _batches(wanted):
                self._ask(batch)
                while len(self._asked) > len(batch):
                    yield self._take()
            while self._asked:
                yield self._take()
        finally:
            for address, link in self._links.items():
                self._cluster.links.give_back(address, link)

    def _ask(self, batch: list[Wanted]) -> None:
        addresses = [self._cluster.choose(self._cluster.replicas(self._bucket, one.key))
                     for one in batch]
        request = CLASSES["GetChunkRequest"]
        numbers = {}
        for address in set(addresses):
            try:
                if address not in self._links:
                    self._links[address] = self._cluster.links.take(address)
                numbers[address] = iter(self._links[address].send_gets([
                    request(bucket=self._bucket, key=one.key,
                            value_crc32c=one.crc).SerializeToString()
                    for one, its_address in zip(batch, addresses) if its_address == address]))
            except NoFrames:
                pass
            except OSError as error:
                self._give_up(address, error)
        for one, address in zip(batch, addresses):
            link = self._links.get(address)
            self._asked.append((one, address, link, next(numbers[address]) if link else 0))

    def _take(self) -> tuple[Wanted, bytes | None]:
        one, address, link, number = self._asked.popleft()
        try:
            if link and link is self._links.get(address) and (body := link.reply(number)):
                return one, one.value_in(CLASSES["GetChunksResponse"].FromString(body))
        except (OSError, DecodeError) as error:
            self._give_up(address, error)
        return one, None

    def _give_up(self, address: str, error: Exception) -> None:
        if link := self._links.pop(address, None):
            link.close()
        self._cluster.links.close(address)
        self._cluster.avoid(address, is_silent=isinstance(error, TimeoutError))
