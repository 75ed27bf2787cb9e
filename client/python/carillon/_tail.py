"""Follows a bucket through the nodes' change log, by the rules of `carillon tail`."""

import itertools
import time
import warnings
from collections.abc import Iterable, Iterator
from typing import Any

import xxhash

from ._errors import Error, ResultWarning
from ._keys import Key, is_remainder_of
from ._messages import Message
from ._prefetch import Wanted, wanted_of
from ._reader import END_OF_TIME, Event, Reader

_POLL_SECONDS = 0.25
_WINDOW_SECONDS = 600
_LOOK_BACK_SECONDS = 10  # without a change log of the whole cluster
_JOIN_SECONDS = 10  # ranges that are this close are listed together
_MAX_HASHES = 500_000


def _hash_of(key: str) -> int:
    return xxhash.xxh3_64_intdigest(key.encode())


def _remember(hashes: dict[int, None], more: Iterable[int]) -> None:
    """Adds to a set, which forgets its older half when it is full."""
    hashes.update(dict.fromkeys(more))
    if len(hashes) > _MAX_HASHES:
        for oldest in list(itertools.islice(hashes, len(hashes) - _MAX_HASHES // 2)):
            del hashes[oldest]


class Tail:
    """Decides which listed chunks are new. Pure.

    It remembers all chunks of a window of recent seconds, so any other chunk there is new. In an
    older second, a chunk is new only if the change log names it."""

    def __init__(self, first: int, now: float) -> None:
        self.window_first = first
        self._floor = first if first > now else 0
        self._window: dict[int, set[int]] = {}  # hashes of keys, by second
        self._older: dict[int, None] = {}  # hashes of delivered chunks before the window
        self._named: dict[int, None] = {}

    def add_changes(self, changes: Message) -> list[tuple[int, int]]:
        """Returns the ranges of seconds to list."""
        _remember(self._named, (one for added in changes.added for one in added.key_hashes))
        ranges: list[tuple[int, int]] = []
        for changed in changes.changed:
            first = max(getattr(changed, "from"), self._floor)
            if ranges and first <= ranges[-1][1] + _JOIN_SECONDS:
                first = ranges.pop()[0]
            if first < changed.to:
                ranges.append((first, changed.to))
        return ranges

    def new_chunks(self, second: Message) -> list[Wanted]:
        """The remainder of a chunk is new only if the chunk itself would be."""
        in_window = second.epoch >= self.window_first
        seen = self._window.setdefault(second.epoch, set()) if in_window else self._older
        removed = [Key.parse(key) for key in second.removed]
        new = []
        for one in wanted_of(second.chunks):
            own = _hash_of(one.key)
            origins = [_hash_of(str(key)) for key in removed
                       if is_remainder_of(Key.parse(one.key), key)]
            if not any(each in seen for each in (own, *origins)) and (
                    in_window or any(each in self._named for each in origins or [own])):
                new.append(one)
        return new

    def mark_delivered(self, key: str) -> None:
        epoch = Key.parse(key).epoch
        if epoch >= self.window_first:
            self._window.setdefault(epoch, set()).add(_hash_of(key))
        else:
            _remember(self._older, [_hash_of(key)])

    def shrink_window(self, first: int) -> None:
        """Requires that the seconds before `first` have been listed and delivered."""
        self.window_first = max(self.window_first, first)
        for epoch in [epoch for epoch in self._window if epoch < self.window_first]:
            _remember(self._older, self._window.pop(epoch))


def follow(reader: Reader, first: int, key_filter: dict[str, Any]) -> Iterator[Event]:
    """Yields the events from the second `first` on, and then each event that a writer adds."""
    tail = Tail(first, time.time())
    cursor = ""
    polled_at = 0
    ranges = [(first, END_OF_TIME)]  # still to be listed
    while True:
        try:
            # The poll comes before the lists, so that no commit falls between them.
            began = int(time.time())
            changes = reader.cluster.call("ListChanges", bucket=reader.bucket, cursor=cursor)
            ranges += tail.add_changes(changes)
            if changes.is_local:
                warnings.warn("late events may be missing until the cluster's upgrade is finished",
                              ResultWarning)
                ranges.append((max(tail.window_first, polled_at - _LOOK_BACK_SECONDS), END_OF_TIME))
            elif changes.has_gap and cursor:
                warnings.warn("the change log has a gap: late events for the seconds before "
                              f"{tail.window_first} may be missing", ResultWarning)
                ranges.append((tail.window_first, END_OF_TIME))
            cursor, polled_at = changes.cursor, began
            while ranges:
                page = next(reader.pages(*ranges[0], key_filter))
                new = [one for second in page.seconds for one in tail.new_chunks(second)]
                for chunk in reader.chunks(new):
                    events = list(reader.events([chunk]))
                    tail.mark_delivered(chunk.key)
                    yield from events
                ranges[:1] = [(page.next_from, ranges[0][1])] if page.next_from else []
                tail.shrink_window(min([polled_at - _WINDOW_SECONDS, *(one[0] for one in ranges)]))
        except Error as error:
            if not error.is_transient:
                raise
        time.sleep(_POLL_SECONDS)
