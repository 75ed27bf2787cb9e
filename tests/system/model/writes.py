"""The steps that write events."""

import concurrent.futures
import gzip
import itertools
import os
import pathlib

from model import files, nodes, reads
from model.bucket import DAY, HOUR, REFUSED_MARGIN, SLACK, USERS, Event
from model.completeness import Completeness
from model.world import accepted

EXPORT_MEMORY = 9 * DAY  # an export remembers its files at least this long
KEY_MEMORY = 20 * HOUR  # a node remembers an idempotency key at least this long


def is_forgotten(world, bucket):
    """Returns a test for hours into which the manual forbids writing, because an export may have
    files of them that it has forgotten (docs/reference/FILES.md#updates)."""
    now = world.now()
    hours = {event.hour for event in bucket.events.values()
             if event.stored_until < now + SLACK and event.hour < now - EXPORT_MEMORY + HOUR}
    return lambda second: second // HOUR * HOUR in hours


def seconds_of_shape(world, bucket, shape, oldest):
    """The seconds of new events, from `oldest` on."""
    chance, now = world.chance, int(world.now())

    def in_hour(second, count=48):
        """Enough chunks for a column file, which needs 32 on one node, if `n_val` is 3."""
        hour = second // HOUR * HOUR
        return [chance.randint(max(oldest, hour), min(now, hour + HOUR - 1))
                for _ in range(count)] * 2

    known = [event.second for event in bucket.events.values() if event.second >= oldest]
    if shape == "now":
        return [max(oldest, now - chance.randrange(3)) for _ in range(chance.randint(1, 12))]
    if shape == "dense":
        return [chance.randint(oldest, now)] * chance.choice([100, 400])
    if shape == "edge":
        return [min(now, oldest + chance.randrange(15)) for _ in range(20)]
    if shape == "known" and known:  # of the last writes, and of any
        return (chance.choices(known[-100:], k=3) + chance.choices(known, k=2)) * 3
    if shape == "oldest hour":  # that stays complete for some minutes
        return in_hour(min(now, oldest + HOUR + 900))
    if shape == "yesterday":  # also enough if each of four nodes stores half of the chunks
        return in_hour(max(oldest, now - DAY), count=72)
    if shape == "weeks ago":
        return in_hour(max(oldest, now - chance.randint(11 * DAY, 25 * DAY)))
    if shape == "before whole":
        expired = [event.second for event in bucket.events.values()
                   if event.gone_by < now and event.second >= oldest]
        return [max(oldest, max(expired, default=now) - chance.randrange(2 * HOUR))
                for _ in range(5)] * 3
    if shape == "hour":
        return in_hour(chance.randint(oldest, now))
    return [chance.randint(oldest, now) for _ in range(8)] * 4


def new_events(world, bucket, shape, margin):
    """Events that do not expire within `margin` seconds."""
    now = int(world.now())
    oldest = min(now, max(bucket.origin, now - bucket.ttl + margin))
    types, is_forbidden = world.chance.choice(["A", "A", "AB", "ABC"]), is_forgotten(world, bucket)
    return [Event(next(world.numbers), second, world.chance.choice(types),
                  world.chance.choice(USERS), now)
            for second in sorted(seconds_of_shape(world, bucket, shape, oldest))
            if not is_forbidden(second)]


def record(world, bucket, events, is_complete):
    """An incomplete write may have refused only the events that were about to expire."""
    for event in events:
        bucket.write(event)
        event.is_unsure = not is_complete and event.stored_until < world.now() + REFUSED_MARGIN
    world.counts["events"] += len(events)


def record_again(world, bucket, events, began, undeleted=()):
    """A write that undoes a deletion stores the other events of the chunk anew, too."""
    seconds = {event.second for event in undeleted if event.deletions}
    for event in events:
        bucket.write_again(event, began, world.now(), undeletes=event in undeleted)
        event.is_rewritten |= event.second in seconds


def send(world, bucket, events):
    """Returns whether all events were accepted."""
    def attempt():
        return accepted(world.any_node().request(
            "POST", "/v1/events", "".join(event.line() for event in events),
            {"Idempotency-Key": f"k{events[0].k}"}, bucket=bucket.name), statuses=(200, 400))

    return world.insist(attempt).get("accepted") == len(events)


def post(world, shape, bucket="events"):
    bucket = world.buckets[bucket]
    if events := new_events(world, bucket, shape, margin=4):
        record(world, bucket, events, send(world, bucket, events))
        world.posts.append((bucket, events, world.now()))


def send_blob(node, bucket, blob, pack):
    key = f"{blob[0].second}:1:logger:{blob[0].type}::chunk{2**32 + blob[0].k}"
    body = pack("".join(one.line() for one in blob).encode())
    return node.request("PUT", f"/v1/chunks/{key}", body, bucket=bucket.name, commit=1)


def put_blob(world, bucket, event):
    world.insist(lambda: accepted(send_blob(world.any_node(), bucket, bucket.blobs[event], bytes)))


def blobs_of(events):
    """Each blob has the events of one second and type."""
    events = sorted(events, key=lambda one: (one.second, one.type))
    groups = itertools.groupby(events, lambda one: (one.second, one.type))
    return [list(group) for _, group in groups]


def put_blobs(world, bucket):
    events = new_events(world, bucket, "hour", margin=300)
    for blob in blobs_of(events):
        bucket.blobs[blob[0]] = blob
        put_blob(world, bucket, blob[0])
    record(world, bucket, events, is_complete=True)


def repeat_across_split(world, bucket="events"):
    """A logger sends its blobs to one half of the nodes, and repeats them to the other half in
    another compression. The halves are paused in turn, so neither hears of the other's bytes."""
    bucket = world.buckets[bucket]
    if bucket.ttl <= 600:
        return
    drain_collector(world)
    world.settle()
    world.completeness = None  # the nodes may give the collector up
    events = new_events(world, bucket, "spread", margin=300)
    members = world.chance.sample(world.cluster.members, len(world.cluster.members))
    first, second = members[:len(members) // 2], members[len(members) // 2:]
    for node in second:
        node.pause()
    with concurrent.futures.ThreadPoolExecutor(len(events) + 1) as pool:
        for blob in blobs_of(events):
            pool.submit(send_blob, first[0], bucket, blob, lambda body: files.zstd_frame(body, 1))
    for node in first:
        node.pause()
    for node in second:
        node.resume()
    for blob in blobs_of(events):
        pack = world.chance.choice([bytes, gzip.compress, lambda body: files.zstd_frame(body, 19)])
        world.insist(lambda blob=blob, pack=pack: accepted(
            send_blob(world.any_node(), bucket, blob, pack)))
    record(world, bucket, events, is_complete=True)
    world.settle()
    world.counts["repeats across a split"] += 1


def earlier_write(world, writes):
    """Chooses a write that may be repeated, or returns None."""
    def is_allowed(bucket, events, *_):
        is_forbidden = is_forgotten(world, bucket)
        return (bucket is world.buckets.get(bucket.name)
                and not any(is_forbidden(event.second) for event in events))

    return world.chance.choice([one for one in writes if is_allowed(*one)] or [None])


def post_again(world):
    began = world.now()
    if write := earlier_write(world, [one for one in world.posts if one[2] > began - KEY_MEMORY]):
        bucket, events, _ = write
        send(world, bucket, events)
        record_again(world, bucket, events, began)


def load_file(world, bucket, path):
    """Returns whether all events were accepted."""
    output = world.command("load", path, "--bucket", bucket.name, codes=(0, 3))
    return "expired" not in "".join(output)


def load(world, shape, bucket="events"):
    bucket = world.buckets[bucket]
    if bucket.ttl > 600 and (events := new_events(world, bucket, shape, margin=300)):
        path = pathlib.Path(world.path(f"{events[0].k}.ndjson"))
        path.write_text("".join(event.line() for event in events), encoding="ascii")
        os.utime(path, (world.now(), world.now()))  # by the programs' clock
        record(world, bucket, events, load_file(world, bucket, path))
        world.loads.append((bucket, events, path))


def load_again(world):
    began = world.now()
    if write := earlier_write(world, world.loads):
        bucket, events, path = write
        if events[-1].second + bucket.ttl > began + 300:  # a load of only expired events fails
            load_file(world, bucket, path)
            record_again(world, bucket, events, began, undeleted=set(events))


def collect(world):
    if world.collector_address is None:
        return post(world, "now")
    if not (world.completeness and world.completeness.is_current()):
        send_to_collector(world)  # a writer is live from its first seal
        drain_collector(world)
        world.completeness = Completeness(world)
    world.completeness.expect(send_to_collector(world))


def send_to_collector(world):
    events = new_events(world, world.events, "now", margin=0)
    body = "".join(event.line(id=f"e{event.k}") for event in events)
    world.insist(
        lambda: accepted(nodes.request(world.collector_address, "POST", "/v1/events", body)))
    record(world, world.events, events, is_complete=True)
    for event in events:
        event.is_spooled = True
    return events


def drain_collector(world):
    """The manual asks for this before a deletion, and the model needs it to know an expiry."""
    spooled = [event for event in world.events.events.values() if event.is_spooled]

    def find_errors():
        note_complete_seconds(world)
        stored = world.insist(lambda: reads.get_events(
            world.any_node(), to="now+1m", **{"from": min(event.second for event in spooled)}))
        for event in spooled:
            if event.is_spooled and (event.k in stored or event.stored_until < world.now()):
                event.is_spooled, event.is_unsure = False, event.k not in stored
        return [f"the collector keeps k={event.k}" for event in spooled if event.is_spooled]

    if spooled:
        world.await_none(find_errors)
        if world.completeness:
            world.completeness.check()


def note_complete_seconds(world):
    if world.completeness:
        world.completeness.note()


def restore_in_place(world, first, *flags, saved, undeleted=()):
    """Restores the backup from the second `first` on. This returns expired events after a raise.

    `saved`: the k of its events. `undeleted`: the events whose deletion the flags undo."""
    bucket, began = world.events, world.now()
    is_forbidden = is_forgotten(world, bucket)
    saved = [bucket.events[k] for k in saved]
    first = max([first, *(event.hour + HOUR for event in saved if is_forbidden(event.second))])
    first = int(max(first, began - bucket.ttl + 300))  # it refuses seconds beyond the ttl
    if first > began:
        return
    saved = [one for one in saved if one.second >= first]
    left_out = world.copies["backup"].restore(saved, "--from", first, *flags)
    unsure = [one for one in saved if one.second in left_out and one.stored_until < began + SLACK]
    record_again(world, bucket, saved, began, undeleted)
    for event in unsure:
        event.is_unsure = True


def restore(world):
    drain_collector(world)
    backup = world.copies["backup"]
    backup.check()
    if not backup.had:
        return
    if world.chance.random() < 0.5:
        return restore_in_place(world, world.origin, saved=backup.had)
    name = f"copy{next(world.numbers)}"
    world.command("restore", world.path("backup"), "--bucket", "events", "--into", name,
                  "--ttl", "forever", "--yes", tolerated_partial=backup.gap_notice)
    output, _ = world.command("read", "--bucket", name, "--from", 0, "--to", "now+1m")
    if difference := set(files.ks_in(output.encode())) ^ backup.had:
        raise AssertionError(f"a restore differs from sql --backup in k={sorted(difference)[:9]}")
    world.command("bucket", "remove", name, "--yes")


STEPS = [post, post_again, load, load_again, collect, restore, repeat_across_split]
