"""Delivers each second when it is complete, by the rules of `carillon tail --complete`."""

import itertools
import time
import warnings
from collections.abc import Generator, Iterable, Iterator
from typing import Any, NamedTuple

from ._errors import Error, ResultWarning
from ._keys import Key
from ._messages import Message
from ._reader import Event, Reader
from ._tail import POLL_SECONDS, Changes, Tail

_LIST_SECONDS = 0.1  # between two lists while the watermark moves
_MOVING_SECONDS = 4  # since its last advance
_SETTLE_SECONDS = 8
_NO_WRITER_SECONDS = 1  # a node that has just started can lack the watermarks
_LAG_WARNING_SECONDS = 60


class Second(NamedTuple):
    """The events of one second."""

    epoch: int
    events: list[Event]
    late: bool = False  # these events came after their second was delivered
    unsealed: bool = False  # no writer was live, so the clock has ended this second


class Completeness:
    """Decides from the watermarks of lists which seconds are complete. Pure."""

    def __init__(self, dc: str | None, limit: int) -> None:
        self.sealed = 0  # the first second that the watermarks do not cover
        self.complete = 0  # the first second that is not complete
        self.advanced_at = 0.0
        self._dc = dc
        self._limit = limit
        self._idle: set[str] = set()
        self._idle_since: float | None = None
        self._told_of_no_writer = False
        self._told_of_lag = False

    def add(self, watermarks: Iterable[Message], now: float) -> str | None:
        """Takes a list that is not partial, and was asked for at `now`. Returns a warning, if any.

        A dc counts as idle only in the second list that says so: a writer may have committed its
        last chunk, and left, while the first one ran."""
        marks = [one for one in watermarks if not self._dc or one.dc == self._dc]
        live = [one for one in marks if not (one.idle and one.dc in self._idle)]
        self._idle = {one.dc for one in marks if one.idle}
        if not live:
            self._advance(max((one.epoch + 1 for one in marks), default=0), now)
            return self._follow_clock(now)
        slowest = min(live, key=lambda one: int(one.epoch))
        self._advance(slowest.epoch + 1, now)
        self._idle_since, self._told_of_no_writer = None, False
        lag = int(now) - slowest.epoch
        if lag < _LAG_WARNING_SECONDS // 2:
            self._told_of_lag = False
        if (lag < _LAG_WARNING_SECONDS or slowest.idle or self._told_of_lag
                or self.sealed >= self._limit):
            return None
        self._told_of_lag = True
        return (f"waiting for a writer of dc {slowest.dc}: the newest complete second is "
                f"{slowest.epoch}, {lag} s ago; carillon seconds --writers names it")

    def _advance(self, sealed: int, now: float) -> None:
        if sealed > self.sealed:
            self.sealed, self.advanced_at = sealed, now
            self.complete = max(self.complete, sealed)

    def _follow_clock(self, now: float) -> str | None:
        if self._idle_since is None:
            self._idle_since = now
        settled = int(now) - _SETTLE_SECONDS
        if now < self._idle_since + _NO_WRITER_SECONDS or min(settled, self._limit) <= self.sealed:
            return None
        self.complete = max(self.complete, settled)
        if self._told_of_no_writer:
            return None
        self._told_of_no_writer = True
        return ("no writer seals the seconds of this bucket: until one does, a second is delivered "
                f"as unsealed {_SETTLE_SECONDS} s after its end, and events that come after that "
                "are late")


class Seconds:
    """Reads the seconds from `first` up to `limit`, and late events from the second `floor` on."""

    def __init__(self, reader: Reader, key_filter: dict[str, Any], *, floor: int, first: int,
                 limit: int) -> None:
        self._reader = reader
        self._filter = key_filter
        self._floor = floor
        self._next = first  # the first second that is not delivered
        self._limit = limit
        self._tail = Tail(first, time.time())
        self._changes = Changes(reader, self._tail)
        self._completeness = Completeness(key_filter["dc"], limit)
        self._may_warn_at = 0.0

    def follow(self) -> Iterator[Second]:
        poll_at = 0.0
        while self._next < self._limit:
            pause = POLL_SECONDS
            try:
                if time.monotonic() >= poll_at:
                    self._changes.poll()
                    poll_at = time.monotonic() + POLL_SECONDS
                yield from self._late()
                is_whole = yield from self._complete()
                self._changes.check(self._filter, self._next)
                if is_whole and (self._next < self._completeness.complete
                                 or self._next >= self._limit):
                    continue
                if time.time() < self._completeness.advanced_at + _MOVING_SECONDS:
                    pause = _LIST_SECONDS
            except Error as error:
                if not error.is_transient:
                    raise
            time.sleep(pause)

    def _late(self) -> Iterator[Second]:
        """The changes of other seconds need no list now: each gets one when it is complete."""
        ranges = self._changes.ranges
        while ranges:
            first, limit = max(ranges[0][0], self._floor), min(ranges[0][1], self._next)
            for page in self._reader.pages(first, limit, self._filter) if first < limit else ():
                for epoch, events in self._read(page, limit):
                    yield Second(epoch, events, late=True)
            del ranges[0]
        self._changes.shrink_window(self._next)

    def _complete(self) -> Generator[Second, None, bool]:
        """Delivers the complete seconds of one page. Returns False if the page was partial."""
        known = self._completeness
        limit = min(max(known.complete, self._next + 1), self._limit)
        asked_at = time.time()
        page = next(self._reader.requested_pages(self._next, limit, self._filter))
        if page.partial:
            return False
        if warning := known.add(page.watermarks, asked_at):
            warnings.warn(warning, ResultWarning)
        self._warn_of_expiry()
        limit = min(page.next_from or limit, known.complete)
        for epoch, events in self._read(page, limit):
            self._next = epoch + 1
            yield Second(epoch, events, unsealed=epoch >= known.sealed)
        if self._next < limit:
            self._next = limit
            yield Second(limit - 1, [], unsealed=limit > known.sealed)
        return True

    def _warn_of_expiry(self) -> None:
        """An expired second would look complete and empty."""
        now = time.time()
        ttl = self._reader.cluster.bucket(self._reader.bucket).ttl_seconds
        if ttl and self._next <= now - ttl and now >= self._may_warn_at:
            self._may_warn_at = now + _LAG_WARNING_SECONDS
            warnings.warn(f"the seconds from {self._next} to {int(now) - ttl} have left the ttl of "
                          f"bucket {self._reader.bucket}: their events are missing", ResultWarning)

    def _read(self, page: Message, limit: int) -> Iterator[tuple[int, list[Event]]]:
        """The new events of each second before `limit`. An error loses none of them."""
        new = [one for second in page.seconds if second.epoch < limit
               for one in self._tail.new_chunks(second)]
        for epoch, group in itertools.groupby(self._reader.chunks(new),
                                              lambda chunk: Key.parse(chunk.key).epoch):
            chunks = list(group)
            events = list(self._reader.events(chunks))
            for chunk in chunks:
                self._tail.mark_delivered(chunk.key)
            yield epoch, events
        self._tail.mark_listed(second for second in page.seconds if second.epoch < limit)
