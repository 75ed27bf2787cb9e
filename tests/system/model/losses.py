"""Compares what a fault has taken from a bucket with the losses that the cluster has recorded."""

import json
import math
import pathlib
import re

from model import reads
from model.world import Refusal

REPORT = f"{reads.LOSS_WARNING.pattern}|DATA_LOSS|no node stores it|is damaged"


def recorded(world, bucket):
    """The first second and the limit of each open loss. An undated loss has no limit."""
    shown = json.loads(world.command("--format", "json", "bucket", "show", bucket.name)[0])
    return [(loss["from"], loss.get("to", math.inf)) for loss in shown.get("losses", [])]


def buckets_in_status(world):
    return {name for one in world.problems() if one["kind"] == "loss" for name in one["buckets"]}


def read_past_lost_chunks(world, bucket):
    """The k of the events that a complete list leads to."""
    def read(partial):
        return reads.read_by_command(world, "--bucket", bucket.name, "--from", 0, "--to", "now+1m",
                                     *["--partial"] * partial)

    return world.insist(lambda: reads.whole_or_rest(read)[0])


def mark_lost(world, bucket, may_lose):
    """Marks the events that the last fault has taken. `may_lose`: it has hit all replicas."""
    began, ks = world.now(), read_past_lost_chunks(world, bucket)
    errors = bucket.errors_of_events(ks, lambda event: True, began, world.now())
    if may_lose:
        bucket.has_loss = True
        world.counts["lost events"] += len(errors["missing"])
        for k in errors.pop("missing"):
            bucket.events[k].is_lost = True
            bucket.events[k].is_given_up = False
    if errors:
        raise AssertionError(f"after the fault: {bucket.describe(errors, world.now())}")


def check_whole_or_marked(world, bucket):
    """For a time in which a disk is absent: a read that lacks events must fail."""
    try:
        began, ks = world.now(), reads.get_events(
            world.any_node(), bucket=bucket.name, to="now+1m", **{"from": 0})
    except Refusal:
        return
    if errors := bucket.errors_of_events(ks, lambda event: True, began, world.now()):
        raise AssertionError(f"without a disk, and a success: {bucket.describe(errors, began)}")


def check_recorded(world, bucket):
    """Each lost event lies in a loss, which `ring status` names. Other buckets have none."""
    def find_errors():
        losses = recorded(world, bucket)
        if losses and not bucket.has_loss:
            return f"bucket {bucket.name} has lost nothing, but has the losses {losses}"
        if outside := [event.k for event in bucket.lost_events()
                       if not (event.deletions or event.is_given_up)
                       and bucket.shows(event, world.now())
                       and not any(first <= event.second < limit for first, limit in losses)]:
            return bucket.describe({f"lost outside the losses {losses}": outside}, world.now())
        if any(limit == math.inf for _, limit in losses):
            return f"a loss of bucket {bucket.name} gets no end"
        return (bucket.name in buckets_in_status(world)) != bool(losses) and (
            f"bucket {bucket.name} has the losses {losses}, but the problems {world.problems()}")

    world.await_none(find_errors)


def check_is_reported(world, copy):
    """A command that has passed lost events says so."""
    if copy.name in world.services and any(
            event.k not in copy.had and not (event.deletions or event.is_given_up)
            for event in copy.bucket.lost_events()):
        log = pathlib.Path(world.path(f"{copy.name}.log"))
        if not re.search(REPORT, log.read_text("utf-8")):
            raise AssertionError(f"{copy.name} has passed lost events in silence")


def close(world, kept=()):
    """Closes the losses of all buckets but the `kept` ones, also of system buckets and views."""
    def find_errors():
        if names := sorted(buckets_in_status(world) - set(kept)):
            world.command("bucket", "close-loss", *names, "--yes")
        return names and f"the buckets {names} keep their losses"

    # The status lacks a loss that a short ttl hides, and a longer ttl would show it again.
    if own := [name for name, one in world.buckets.items() if one.has_loss and name not in kept]:
        world.command("bucket", "close-loss", *own, "--yes")
    world.await_none(find_errors)
    world.await_same_state()
    for bucket in (one for name, one in world.buckets.items() if name not in kept):
        bucket.has_closed_loss |= bucket.has_loss
        bucket.has_loss = False
        for event in bucket.lost_events():
            event.is_given_up = True
