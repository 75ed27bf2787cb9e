"""Which events a bucket must hold, and which it may hold, by the manual alone.

Nobody outside the nodes knows when exactly a request took effect, so the model keeps a lower and an
upper bound of each event's expiry. Times are epoch seconds of the programs' clock.
"""

import collections
import dataclasses
import json
import math

HOUR = 3600
DAY = 24 * HOUR
FOREVER = math.inf
SLACK = 2  # within so many seconds of an expiry, either result is right
REFUSED_MARGIN = 35  # a write may refuse events that expire this soon
USERS = [f"u{number:02}x" for number in range(10)]
WORDS = ["timeout", "refused", "served", "cached", "moved", "denied", "queued"]


@dataclasses.dataclass(eq=False)
class Deletion:
    first: int
    limit: int
    filters: dict  # `where` and `type`, as the API takes them
    fits: object  # whether an event meets the filters
    warnings: str = ""
    bucket: object = None  # in which it has run
    ended: float = 0

    def matches(self, event):
        return self.first <= event.second < self.limit and self.fits(event)


@dataclasses.dataclass(eq=False)
class Event:
    """Its number `k` is unique in a run, and decides most of its fields."""

    k: int
    second: int
    type: str
    user: str
    written_at: float
    stored_until: float = 0  # it does not expire before
    gone_by: float = 0  # it has expired by then
    deletions: list = dataclasses.field(default_factory=list)  # that matched since its last write
    is_unsure: bool = False  # a write may or may not have stored it
    is_spooled: bool = False  # it may still be in a collector
    is_rewritten: bool = False  # it was written again after it was deleted or may have expired
    is_lost: bool = False  # a fault has taken it, and no refill has returned it
    is_given_up: bool = False  # it was lost when an admin closed the loss
    is_out_of_reach: bool = False  # its deletion may miss the copies, but never the bucket
    is_far: bool = False  # the second data centre has written it

    @property
    def word(self):
        return WORDS[self.k % len(WORDS)]

    @property
    def hour(self):
        return self.second // HOUR * HOUR

    def line(self, **more):
        return json.dumps({
            "timestamp": self.second, "type": self.type, "k": self.k, "u": self.user,
            "n": {"m": self.k % 5}, f"f{self.k % 3}": self.k % 11,
            "msg": f"zq{self.k}qz was {self.word}", **more}, separators=(",", ":")) + "\n"


class Bucket:
    def __init__(self, name, ttl, origin):
        self.name = name
        self.ttl = ttl
        self.origin = origin  # no event is older
        self.earlier_ttls = []  # pairs of a ttl and the time when it was replaced
        self.events = {}  # by k
        self.blobs = {}  # the events of each, by the first of them
        self.copies = {}  # and followers, by kind
        self.has_damage = False  # column files and caches may still have the damaged events
        self.has_view = False
        self.has_loss = False  # the cluster has recorded one, or may have, and it is not closed
        self.has_closed_loss = False

    def name_of(self, kind):
        """Of its follower or copy of that kind."""
        return kind if self.name == "events" else f"{self.name}_{kind}"

    def lost_events(self):
        return [event for event in self.events.values() if event.is_lost]

    def write(self, event):
        """Records the write of an event that the bucket does not hold."""
        self.events[event.k] = event
        event.stored_until = event.second + self.ttl
        self._allow_longest_ttl(event)

    def _allow_longest_ttl(self, event):
        """A late event may get any ttl that its second has had."""
        ttls = [ttl for ttl, ended in self.earlier_ttls if event.second <= ended + SLACK]
        event.gone_by = max(event.gone_by, event.second + max([self.ttl, *ttls]))

    def write_again(self, event, began, ended, undeletes):
        """Records a repeated load or request, or a restore.

        `undeletes`: the writer stores a deleted event anew, as a load does."""
        if event.second + self.ttl < began - 60:
            return
        is_stored = event.stored_until > ended + REFUSED_MARGIN
        if is_stored and not event.is_unsure and not (event.deletions and undeletes):
            self._allow_longest_ttl(event)
            return
        if event.second + self.ttl < ended + REFUSED_MARGIN or (event.deletions and not undeletes):
            event.is_unsure = True
        elif event.deletions or event.gone_by < began - 60:
            event.deletions, event.is_unsure = [], False
            self.write(event)
        # Otherwise the write may have found the old record, which keeps its expiry.
        self._allow_longest_ttl(event)
        event.is_rewritten, event.written_at = True, ended

    def set_ttl(self, ttl, began, ended):
        """An expiry only rises, and an expired event stays expired."""
        self.earlier_ttls.append((self.ttl, ended))
        self.ttl = ttl
        for event in self.events.values():
            if event.stored_until > ended + SLACK:
                event.stored_until = max(event.stored_until, event.second + ttl)
            if event.gone_by > began - SLACK:
                event.gone_by = max(event.gone_by, event.second + ttl)

    def delete(self, deletion, began):
        """Also marks the expired events, because copies still have them. A deletion passes lost
        events, so copies may keep them. No refill may return them."""
        deletion.bucket = self
        matches = [event for event in self.events.values() if deletion.matches(event)]
        for event in matches:
            event.deletions.append(deletion)
            if event.is_lost:
                event.is_unsure = event.is_out_of_reach = True
            elif event.is_unsure and not event.is_out_of_reach:
                event.is_unsure, event.stored_until = False, 0
        # The rest of a chunk may last as long as any chunk of its second.
        latest = {event.second: 0 for event in matches}
        neighbours = [event for event in self.events.values()
                      if event.second in latest and event.gone_by >= began - SLACK]
        for event in neighbours:
            latest[event.second] = max(latest[event.second], event.gone_by)
        for event in neighbours:
            event.gone_by = latest[event.second]

    def view_may_refuse(self, deletion, time):
        """Whether the deletion meets an hour that the view cannot compute again, and is more than
        the removal of whole groups there. The view groups by the user."""
        shortest_ttl = min([self.ttl, *(ttl for ttl, _ in self.earlier_ttls)])
        filters = deletion.filters
        selects_groups = list(filters) == ["where"] and filters["where"].startswith("u = ")
        return self.has_view and any(
            (hour + shortest_ttl < time + REFUSED_MARGIN or self.has_loss or self.has_closed_loss)
            and deletion.first < hour + HOUR and hour < deletion.limit
            and not (selects_groups and deletion.first <= hour and hour + HOUR <= deletion.limit)
            for hour in {event.hour for event in self.events.values()})

    def shows(self, event, time):
        """Whether the event, or its deletion, is certainly neither expired nor hidden."""
        return min(event.stored_until, event.second + self.ttl) > time + SLACK

    def must_have(self, event, time):
        is_certain = not (event.deletions or event.is_unsure or event.is_spooled or event.is_lost)
        return is_certain and self.shows(event, time)

    def may_have(self, event, time):
        is_gone = event.deletions or (event.is_lost and not self.has_damage)
        return ((event.is_unsure or not is_gone)
                and min(event.gone_by, event.second + self.ttl + 1) >= time - SLACK)

    def errors_of_events(self, ks, is_wanted, began, ended):
        """Compares the events that a read has returned. Returns lists of k by kind of error."""
        counts, errors = collections.Counter(ks), collections.defaultdict(list)
        for event in self.events.values():
            if event.k not in counts and self.must_have(event, ended) and is_wanted(event):
                errors["missing"].append(event.k)
        for k, count in counts.items():
            event = self.events.get(k)
            if event is None or not is_wanted(event):
                errors["not asked for"].append(k)
            elif count > 1:
                errors["duplicated"].append(k)
            elif event.is_out_of_reach or not self.may_have(event, began):
                gone = "lost" if event.is_lost else "expired or hidden"
                errors["deleted" if event.deletions else gone].append(k)
        return errors

    def errors_of_groups(self, rows, key_of, is_wanted, began, ended):
        """The same for rows of a key, a count, and optionally the sum of k."""
        least, most = collections.defaultdict(list), collections.defaultdict(list)
        for event in filter(is_wanted, self.events.values()):
            if self.must_have(event, ended):
                least[key_of(event)].append(event.k)
            if self.may_have(event, began):
                most[key_of(event)].append(event.k)
        found, errors = {row[0]: row[1:] for row in rows}, {}
        for key in found.keys() | least.keys():
            for value, measure in zip(found.get(key, [0]), (len, sum)):
                low, high = measure(least[key]), measure(most[key])
                if not low <= value <= high:
                    errors[f"group {key} has {value}, not {low} to {high}"] = most[key]
        return errors

    def describe(self, errors, now):
        def describe_event(k):
            if k not in self.events:
                return f"k={k}"
            event = self.events[k]
            marks = [name for name in ("deletions", "is_unsure", "is_rewritten", "is_lost")
                     if getattr(event, name)]
            return (f"k={k} of second {event.second}, age {now - event.second:.0f}, expiring in "
                    f"{event.stored_until - now:.0f} to {event.gone_by - now:.0f} {marks or ''}")

        return f"bucket {self.name} with ttl {self.ttl}: " + "; ".join(
            f"{kind}: {len(ks)} events, such as " + ", ".join(map(describe_event, ks[:2]))
            for kind, ks in list(errors.items())[:3])
