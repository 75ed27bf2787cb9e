"""Follows a bucket: a node names the new chunks and the complete seconds, and this gets them."""

import itertools
import time
import warnings
from collections.abc import Iterator
from typing import Any, NamedTuple

import xxhash

from ._errors import Error, ResultWarning
from ._keys import Key
from ._messages import Message
from ._prefetch import wanted_of
from ._reader import Event, Reader

_RETRY_SECONDS = 0.25
_KEYS_IN_ONE_SET = 250_000  # more than a node remembers, and so can repeat
_MAX_UNREADABLE = 10_000


class Second(NamedTuple):
    """The events of one second."""

    epoch: int
    events: list[Event]
    late: bool = False  # these events came after their second was delivered
    unsealed: bool = False  # no writer was live, so the clock has ended this second
    partial: bool = False  # it, or an empty second just before it, may lack events
    without: tuple[str, ...] = ()  # the writers that it lacks


class _Seen:
    """The keys of the latest chunks. A call that continues another may repeat them."""

    def __init__(self) -> None:
        self._newer: set[int] = set()
        self._older: set[int] = set()

    def __contains__(self, key: str) -> bool:
        digest = xxhash.xxh3_64_intdigest(key.encode())
        return digest in self._newer or digest in self._older

    def add(self, key: str) -> None:
        if len(self._newer) >= _KEYS_IN_ONE_SET:
            self._older, self._newer = self._newer, set()
        self._newer.add(xxhash.xxh3_64_intdigest(key.encode()))


class Follower:
    """A stream of FeedService.Follow, which continues on any node. It waits while none answers."""

    def __init__(self, reader: Reader, request: dict[str, Any]) -> None:
        self._reader = reader
        self._request = {"bucket": reader.bucket, **request}
        self._seen = _Seen()
        self._unreadable: set[str] = set()

    def events(self) -> Iterator[Event]:
        for items in self._messages():
            for _, events in self._read(items, skips_lines=True):
                yield from events

    def seconds(self) -> Iterator[Second]:
        unmarked = self._request["from"]
        held: dict[int, list[Event]] = {}
        for items in self._messages():
            for is_mark, group in itertools.groupby(items, lambda item: item.HasField("mark")):
                if not is_mark:
                    for epoch, events in self._read(list(group), skips_lines=False):
                        held.setdefault(epoch, []).extend(events)
                    for epoch in sorted(one for one in held if one < unmarked):
                        yield Second(epoch, held.pop(epoch), late=True)
                    continue
                for mark in (item.mark for item in group if item.mark.epoch >= unmarked):
                    skipped = any(one >= unmarked for one in self._reader.skipped)
                    self._reader.skipped.clear()
                    unmarked = mark.epoch + 1
                    yield Second(mark.epoch, held.pop(mark.epoch, []), False, mark.unsealed,
                                 mark.partial or skipped, tuple(mark.without))

    def _messages(self) -> Iterator[list[Message]]:
        """The items of each message."""
        while True:
            asked = self._request["unreadable"] = set(self._unreadable)
            try:
                for response in self._reader.cluster.follow(self._request):
                    self._reader.begin()
                    for notice in response.notices:
                        warnings.warn(notice, ResultWarning)
                    yield response.items
                    self._request["cursor"] = response.cursor or self._request.get("cursor")
                    # Only a new call can tell the node which chunks to offer again.
                    if (response.caught_up and not self._unreadable <= asked
                            and not self._request.get("to")):
                        break
                else:
                    return
            except Error as error:
                if not error.is_transient:
                    raise
                time.sleep(_RETRY_SECONDS)

    def _read(self, items: list[Message], skips_lines: bool) -> Iterator[tuple[int, list[Event]]]:
        """The second and the events of each chunk that is no repeat."""
        new = [item.chunk for item in items
               if not any(key in self._seen for key in (item.chunk.key, *item.remainder_of))]
        lost: set[str] = set()
        while new:
            try:
                for chunk in self._reader.chunks(wanted_of(new), lost):
                    if chunk.key not in self._seen:
                        events = list(self._reader.events([chunk], skips_lines=skips_lines))
                        self._seen.add(chunk.key)
                        yield Key.parse(chunk.key).epoch, events
                break
            except Error as error:
                if not error.is_transient:
                    raise
                new = [one for one in new if one.key not in self._seen]
                time.sleep(_RETRY_SECONDS)
        for key in (item.chunk.key for item in items if item.chunk.key not in lost):
            self._seen.add(key)
            self._unreadable.discard(key)
        self._unreadable.update(itertools.islice(lost, _MAX_UNREADABLE - len(self._unreadable)))
