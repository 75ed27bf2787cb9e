"""The followers and copies of a bucket, and the rules that all of them obey.

* A copy gets each event that the bucket shows, once.
* A copy that keeps expired events never loses an event that nobody has deleted.
* A deletion reaches a copy, or it names the copy. If the events are still shown, it must reach it.
* A deleted event never returns.
* A loss is no deletion. A copy passes a lost event, and gets it if it returns.
"""

import collections
import gzip
import pathlib
import re

from model import files, reads
from model.bucket import HOUR, SLACK
from model.deletions import flags_of
from model.world import Refusal

NOT_REACHED = "does not get the deletion of"  # in a warning of `carillon delete`
LEFT_OUT = (r"exits with 3: .*left out (\d+) chunks?; the last error: chunk (\d+):\S+ was not "
            r"copied: \S+ (?:was removed|holds other bytes)")
WINDOW_DELAY = 700  # an export waits up to ten minutes for the writers of a window


def codes_beside_losses(buckets):
    """The exit codes of a command that copies the buckets. It may report an open loss."""
    return (0, 3) if any(bucket.has_loss or bucket.lost_events() for bucket in buckets) else (0,)


class Copy:
    keeps_expired = True
    is_service = True  # False: `read` runs a command, after which the copy must be complete

    def __init__(self, world, bucket, kind):
        self.world, self.bucket, self.name = world, bucket, bucket.name_of(kind)
        self.had = set()  # the k of its events at the last check
        self.dropped = {}  # by k: the deletion of an event that it lacked at the last check
        self.erased = set()  # the k that `carillon erase` has removed from it
        self.ever_erased = set()  # the same, up to the last check
        self.exempt = set()  # the k that an admin has deleted in this copy alone
        bucket.copies[kind] = self

    def read(self):
        """The k of its events, as often as it has them."""
        raise NotImplementedError

    def is_due(self, event):
        return True

    def label(self):
        """What the cluster calls it in a warning."""
        return self.world.path(self.name)

    def is_named_by(self, deletion):
        return any(NOT_REACHED in line and self.label() in line
                   for line in deletion.warnings.splitlines())

    def may_keep(self, event):
        """Whether a deleted event may stay once the bucket does not show it."""
        return any(self.is_named_by(one) for one in event.deletions)

    def _error_of(self, event, count, now):
        bucket = self.bucket
        if event.is_unsure or event.is_spooled or event.k in self.exempt:
            return count > 1 and not event.is_rewritten and "duplicated"
        if count > 1 and not event.is_rewritten:
            return "duplicated"
        if not event.deletions:
            if count == 0 and bucket.must_have(event, now) and self.is_due(event):
                return "missing"
            is_lost = count == 0 and event.k in self.had and not event.is_rewritten
            return self.keeps_expired and is_lost and "lost what it had"
        if count == 0:
            return None
        if self.dropped.get(event.k) is event.deletions[0]:
            return "deleted, and returned"
        if event.k in self.erased:
            return "erased, and still there"
        if bucket.shows(event, now) and not event.is_rewritten:
            return "deleted, and still there"
        return not self.may_keep(event) and "deleted, still there, and the copy was not named"

    def check(self):
        world, events, counts = self.world, self.bucket.events, collections.Counter()

        def find_errors():
            counts.clear()
            counts.update(world.insist(self.read))
            errors, now = collections.defaultdict(list), world.now()
            for k in counts.keys() | events.keys():
                if kind := self._error_of(events[k], counts[k], now) if k in events else "foreign":
                    errors[kind].append(k)
            return errors and f"{self.name}: {self.bucket.describe(errors, now)}"

        find_errors.__qualname__ = f"the copy {self.name}"  # for the log
        if self.is_service:
            world.await_none(find_errors)
        elif errors := find_errors():
            raise AssertionError(errors)
        self.had = set(counts)
        self.ever_erased |= self.erased
        self.erased.clear()
        self.dropped = {k: event.deletions[0] for k, event in events.items()
                        if event.deletions and k not in counts}
        world.counts["copies compared"] += 1

    def run_before(self, leaves_sight):
        """The manual asks to let a copy apply a deletion while the bucket shows the events. So the
        copy runs before a step that hides them or lets them expire, unless it was named."""
        if any(event.deletions and leaves_sight(event) and not self.may_keep(event)
               and event.k not in self.dropped for event in self.bucket.events.values()):
            self.world.settle()
            self.check()


class Export(Copy):
    """The same command runs again and again."""

    is_service = False
    limit = 0

    def read(self):
        world = self.world
        self.limit = int(world.now() - WINDOW_DELAY) // HOUR * HOUR
        world.try_command("export", world.path(self.name), "--bucket", self.bucket.name, "--from",
                          self.bucket.origin, "--to", self.limit, "--every", "1h", "--with-key",
                          "--packing", "gzip", codes=codes_beside_losses([self.bucket]))
        return [k for data in files.contents(world.path(self.name), "*.gz")
                for k in files.ks_in(gzip.decompress(data))]

    def is_due(self, event):
        return event.second < self.limit


class Table(Copy):
    def read(self):
        return [k for data in files.contents(self.world.path(self.name), "*.parquet")
                for k in files.ks_in(files.zstd_frames(data))]

    def await_deletions(self):
        def find_errors():
            kept = [k for k in self.read() if self.bucket.events[k].deletions
                    and not self.bucket.events[k].is_unsure]
            return kept and f"{self.name} keeps the deleted events k={kept}"

        self.world.await_none(find_errors)

    def is_due(self, event):
        """It collects the late events of a window for up to the window's length."""
        return max(event.written_at, event.second + WINDOW_DELAY) + HOUR + 60 < self.world.now()


class BackupService(Copy):
    reported_name = None
    warnings = ""  # of the last query
    gap_notice = re.compile(r"may lack")

    def label(self):
        if self.reported_name is None:
            names = [one["name"] for one in self.world.call("GET", "/v1/copies")["copies"]
                     if one["peer"].rstrip("/").endswith(self.world.path(self.name))]
            self.reported_name = names[0] if names else None
        return self.reported_name or super().label()

    def read(self):
        try:
            output, self.warnings = self.world.try_command(
                "sql", "--backup", self.world.path(self.name), "--as", "csv", "--partial",
                f"SELECT k FROM {self.bucket.name}", tolerated_partial=self.gap_notice)
        except Refusal as refusal:
            if not self.had and re.search("no bucket|no backup", str(refusal)):
                return []
            raise
        return [int(k) for k in output.split()[1:]]

    def restore(self, events, *flags):
        """Restores its `events` into their bucket. Returns the seconds that may be left out.

        The bucket may refuse an expired chunk if only the bucket, or only the backup, has applied a
        deletion to it. The command then exits with 3 (docs/operating/BACKUP.md)."""
        world = self.world
        erased = [world.events.events[k] for k in self.ever_erased]

        def attempt():
            try:
                world.try_command("restore", world.path(self.name), "--bucket", "events", *flags,
                                  "--yes", tolerated_partial=self.gap_notice)
                return set()
            except Refusal as refusal:
                missed = [event.second for event in [*events, *erased]
                          if event.deletions and event.stored_until < world.now() + SLACK]
                left_out = re.search(LEFT_OUT, str(refusal), re.S)
                if left_out and int(left_out[1]) <= len(missed) and int(left_out[2]) in missed:
                    world.log(f"  left out, as documented: {refusal}")
                    return set(missed)
                raise

        return world.insist(attempt)


class Backup(BackupService):
    """That of `events` also saves all other buckets."""

    is_service = False
    ran_at = None

    def read(self):
        # Without --max-lag, the cluster does not know the backup, and no deletion can name it.
        world, is_alone = self.world, self.bucket is not self.world.events
        world.try_command("backup", world.path(self.name), "--once", "--max-lag", "1h",
                          *(["--bucket", self.bucket.name] if is_alone else []),
                          codes=codes_beside_losses(world.buckets.values()),
                          tolerated_partial=self.gap_notice)
        ks = super().read()
        self._check_gap(set(ks))
        self.ran_at = world.now()
        return ks

    def _check_gap(self, ks):
        """Events that came and expired between two runs leave a gap."""
        missed = [k for k, event in self.bucket.events.items()
                  if self.ran_at and self.ran_at + SLACK < event.second and k not in ks
                  and event.gone_by < self.world.now() - 60 and not event.deletions]
        if missed and not self.gap_notice.search(self.warnings):
            raise AssertionError(f"{self.name} lacks k={missed[:9]}, and its query names no gap")


class Replica(Copy):
    """Its status names a deletion, and its admin repeats that, so no deleted event may stay."""

    @property
    def node(self):
        return self.world.target.members[0]

    def is_named_by(self, deletion):
        return False

    def run_before(self, leaves_sight):
        """Its status must name the deletions that it has missed, whatever happens in between."""

    def _repeat_deletions(self):
        world = self.world
        status, _ = world.try_command("replicate", "status", codes=(0, 3), endpoint=self.node.grpc)
        for job, flags in re.findall(r"the deletion (\S+) covers .* with (--dc .* --yes)", status):
            deletion = world.deletions[job]
            if deletion.bucket is not self.bucket:
                continue
            filters = {name: value for name, value in deletion.filters.items() if name != "dc"}
            world.try_command("delete", "--bucket", self.bucket.name, *flags.split(),
                              *flags_of(filters), endpoint=self.node.grpc)
            world.counts["deletions repeated"] += 1
            # Those that were written after the deletion in the source.
            self.exempt.update(k for k, event in self.bucket.events.items()
                               if deletion.matches(event) and deletion not in event.deletions)

    def read(self):
        self._repeat_deletions()
        return reads.whole_or_rest(lambda partial: reads.get_events(
            self.node, bucket=self.bucket.name, to="now+1m", partial=int(partial),
            **{"from": 0}))[0]


class Receiver(Copy):
    """A program to which a hook or a consumer group delivers."""

    keeps_expired = False

    def label(self):
        return f" {self.name} "


class Hook(Receiver):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.seconds = {}
        self.is_down = False

    def receive(self, second, events):
        if self.is_down:
            return 503, b""
        self.seconds[second] = [event["k"] for event in events]
        return 200, b""

    def read(self):
        return [k for ks in list(self.seconds.values()) for k in ks]


class Group(Receiver):
    """A consumer that stores each batch as BATCH.PID.batch. It learns of no deletion."""

    def _batches(self):
        """The manual tells a consumer to skip a batch whose id it has stored."""
        paths, first = pathlib.Path(self.world.path(self.name)).glob("*.batch"), {}
        for path in sorted(paths, key=lambda one: one.stat().st_mtime_ns):
            first.setdefault(path.name.rsplit(".", 2)[0], path)
        return [path.read_bytes() for path in first.values()]

    def read(self):
        ks, events = files.ks_in(b"".join(self._batches())), self.bucket.events
        return [k for k in ks if k not in events or not events[k].deletions]


class KeyedGroup(Group):
    """The same with --with-key, which reports the chunks that were removed."""

    def read(self):
        chunks = collections.defaultdict(list)
        for line in b"".join(self._batches()).splitlines():
            if removal := re.match(rb'{"removed":"([^"]+)"', line):
                chunks.pop(removal[1], None)
            else:
                chunks[re.search(rb'"key":"([^"]+)"', line)[1]] += files.ks_in(line)
        return [k for ks in chunks.values() for k in ks]


class Printed(Receiver):
    """The output of `tail`, which delivers at most once, and takes nothing back."""

    def read(self):
        return files.ks_in(pathlib.Path(self.world.path(f"{self.name}.out")).read_bytes())

    def await_printed(self, ks):
        """For events that were written while it ran, and after the last fault."""
        self.world.await_none(lambda: ks - set(self.read()) and f"{self.name} does not advance")

    def _error_of(self, event, count, now):
        return count > 1 and not event.is_rewritten and "duplicated"

    def run_before(self, leaves_sight):
        pass


class PrintedGroup(Printed):
    """The output of `consume`, which delivers at least once. It learns of no deletion."""

    _error_of = Receiver._error_of
    run_before = Receiver.run_before

    def read(self):
        events = self.bucket.events
        return [k for k in set(super().read()) if k not in events or not events[k].deletions]
