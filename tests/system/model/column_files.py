"""Column files hold the values of events, so deleted and expired events must leave them."""

import collections
import os

from model import files


def ks_of_node(node):
    return {k for disk in node.disks()
            for data in files.contents(os.path.join(disk, "columns"), "*.columns")
            for k in files.ks_in(data + files.zstd_frames(data))}


def errors_of(world):
    errors, now = collections.defaultdict(list), world.now()
    events = {k: event for bucket in world.buckets.values() for k, event in bucket.events.items()}
    for node in world.cluster.members:
        ks = ks_of_node(node)
        world.counts["events seen in column files"] += len(ks)
        for k in ks:
            if k not in events:
                errors[f"of a removed bucket, on {node.name}"].append(k)
            elif events[k].deletions and not events[k].is_unsure:
                errors[f"deleted, on {node.name}"].append(k)
            elif events[k].gone_by + 60 < now:
                errors[f"expired, on {node.name}"].append(k)
    return errors and "column files: " + world.events.describe(errors, now)


def check(world):
    world.await_none(lambda: errors_of(world))
