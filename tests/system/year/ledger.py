"""Every event that a test has sent. An event is identified by its field `n`."""

import collections
import dataclasses
import itertools

from deployment import TTL_SECONDS


@dataclasses.dataclass
class Entry:
    second: int
    way_in: str
    round: str
    is_deleted: bool = False


class Ledger:
    def __init__(self, now):
        """`now` returns the time of the deployment."""
        self.now = now
        self.entries = {}
        self._numbers = itertools.count(1)

    def add(self, way_in, round_, second):
        """Returns the new event."""
        number = next(self._numbers)
        self.entries[number] = Entry(second, way_in, round_)
        return {"timestamp": second, "type": "app", "round": round_, "n": number}

    def numbers(self, is_wanted):
        return collections.Counter(n for n, entry in self.entries.items() if is_wanted(entry))

    def sent(self):
        return self.numbers(lambda entry: True)

    def kept(self):
        """The events that were not deleted, of any age."""
        return self.numbers(lambda entry: not entry.is_deleted)

    def stored(self):
        """The events that were not deleted, and have not expired."""
        first = self.now() - TTL_SECONDS
        return self.numbers(lambda entry: not entry.is_deleted and entry.second > first)

    def difference(self, found, wanted):
        """Describes how two Counters of numbers differ; empty if they are equal."""
        def describe(numbers):
            return dict(collections.Counter(
                f"{self.entries[n].way_in} in {self.entries[n].round}" if n in self.entries else n
                for n in numbers.elements()).most_common(8))

        return "; ".join(f"{what} {describe(numbers)}" for what, numbers in (
            ("lacks", wanted - found), ("has too many of", found - wanted)) if numbers)
