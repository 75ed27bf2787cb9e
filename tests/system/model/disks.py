"""What the drill does to disks and nodes, and the admin's steps in the manual."""

import contextlib
import json
import os
import pathlib

from harness import programs, replicas
from model.world import Refusal


def stop(node):
    """A crash would turn damage at the end of the log into a write that was cut short."""
    node.stop()
    node.node = None


def chunks_in(segments, bucket):
    """Pairs of a file and a line of `carillon segment dump`."""
    def has_name(path):
        with contextlib.suppress(FileNotFoundError):  # it was merged
            return bucket.name.encode() in path.read_bytes()

    return [(path, record) for path in sorted(segments) if has_name(path)
            for record in map(json.loads, programs.run_cli("--format", "json", "segment", "dump",
                                                           path).stdout.splitlines())
            if record.get("type") == "chunk" and record["key"].startswith(f"{bucket.name} ")]


def chunks_on_second_disk(node, bucket):
    return len(chunks_in(pathlib.Path(node.further_disks[0]).glob("segments/*.seg"), bucket))


def unmount_second_disk(world, node):
    """The node starts with the empty mount point."""
    stop(node)
    os.rename(node.further_disks[0], node.directory + "-away")
    os.mkdir(node.further_disks[0])
    world.heal()


def mount_second_disk(world, node):
    """The node keeps the directory that it has created at the mount point, as a further disk."""
    stop(node)
    second, further = node.further_disks[0], f"{node.directory}-{len(node.disks())}"
    os.rename(second, further)
    os.rename(node.directory + "-away", second)
    node.further_disks.append(further)
    world.heal()


def accept_loss(world, node):
    stop(node)
    world.command("segment", "accept-loss", *node.disks(), "--yes")
    world.heal()


def damage(world, node, buckets):
    """Inverts a byte in some chunks of each bucket."""
    stop(node)
    for bucket in buckets:
        found = chunks_in(replicas.segment_files(node), bucket)
        for path, record in world.chance.sample(found, min(len(found), 6)):
            with open(path, "r+b") as file:
                file.seek(record["offset"] + record["bytes"] - 16)  # before the padding
                byte = file.read(1)[0]
                file.seek(-1, os.SEEK_CUR)
                file.write(bytes([byte ^ 0xff]))
    world.heal()


def needs_consent(world, *words):
    """Runs a command that gives data up. It must be refused without --accept-loss."""
    def attempt():
        try:
            output = world.try_command(*words)
        except Refusal as refusal:
            if "--accept-loss" not in str(refusal):
                raise
            return world.try_command(*words, "--accept-loss")
        raise AssertionError(f"{words} gives data up without --accept-loss: {output}")

    world.insist(attempt, heals=False)


def begin_replacement(world, node):
    """Returns the new node."""
    successor = world.cluster.start_joining()
    world.insist(lambda: world.try_command("ring", "replace", node.name, successor.name),
                 heals=False)
    if node.running():
        world.command("ring", "plan")
    else:
        needs_consent(world, "ring", "plan")
    world.insist(lambda: world.try_command("ring", "commit", "--yes"), heals=False)
    node.is_leaving = True
    return successor


def end_replacement(world, node, successor):
    members = world.cluster.members
    members[members.index(node)] = successor
    world.command("ring", "wait")
    successor.await_path("/readyz")
    node.kill()
