"""Checks what the disks of a cluster hold at rest: each bucket on exactly its replicas, and little
besides live records."""

import json
import pathlib

from harness import programs, waiting

HANDOFF_SECONDS = 10  # an idle node looks for surplus copies so often
SPARE_BYTES = 256 << 10  # too few dead bytes for a merge
HEADER_BYTES = 8 << 10  # of a segment, with the rest of its last block


def segment_files(member):
    return [path for disk in member.disks() for path in pathlib.Path(disk).glob("segments/*.seg")]


def segment_bytes(member):
    """What `du` gives for the member's segments, without the space reserved for writes."""
    with member.client() as client:
        (report,) = (one for one in client.get("/v1/nodes").json() if one["name"] == member.name)
    total = 0
    for path in segment_files(member):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:  # it was merged
            pass
    return total - report["reserved_bytes"]


def await_merges(members):
    waiting.wait_until(lambda: not any(one.metric("carillon_merge_pending") for one in members),
                       "the merges end", 180)


def progress_bytes(member):
    """Of the records in the segments of followers' progress."""
    return sum(len(path.read_bytes().rstrip(b"\0"))
               for path in segment_files(member)
               if b", ttl class 32," in programs.run_cli("segment", "dump", path).stdout)


def check_space(members):
    """The bound does not hold for segments that expire within a day. Replaced progress is beside
    it too: it stays for two days, so that all replicas learn of its removal."""
    def excesses():
        for member in members:
            held, live = segment_bytes(member), member.metric("carillon_segment_live_bytes")
            bound = 1.5 * live + SPARE_BYTES + HEADER_BYTES * member.metric("carillon_segments")
            if held > bound and held > bound + progress_bytes(member):
                yield f"{member.name} holds {held} bytes for {live} live bytes"

    await_merges(members)
    if found := waiting.poll(lambda: list(excesses()), lambda found: not found):
        raise AssertionError(found)


def buckets_of(member, *flags):
    listed = json.loads(member.cli("--format", "json", "bucket", "list", *flags).stdout)
    return {bucket["name"]: bucket for bucket in listed}


def await_copies(member, copies, seconds=120):
    """Waits until all nodes together hold so many copies of each bucket's committed chunks."""
    def count():
        sizes = buckets_of(member, "--sizes")
        return {name: sizes[name].get("cluster_bytes", 0) / max(sizes[name]["value_bytes"], 1)
                for name in copies}

    found = waiting.poll(count, lambda found: found == copies, seconds)
    if found != copies:
        raise AssertionError(f"the nodes hold {found} copies, and not {copies}")


def digests_of(member, disk=None):
    """Of a stopped member, by partition and bucket. `disk` is by default its first one."""
    disk = disk or member.directory
    report = json.loads(programs.run_cli("check", "--format", "json", disk).stdout)
    return {(one["partition"], bucket["name"]): (bucket["entries"], bucket["sum"])
            for one in report["digests"] for bucket in one["buckets"]}


class Layout:
    """Where the running `member` says that each bucket belongs."""

    def __init__(self, member):
        self.lists = [partition["homes"] for partition in member.view()["partitions"]]
        self.n_vals = {name: bucket["n_val"] for name, bucket in buckets_of(member).items()}

    def replicas(self, partition, bucket):
        """The whole list keeps the removals of a removed bucket."""
        return self.lists[partition][:self.n_vals.get(bucket)]

    def surplus(self, held):
        """`held`: the digests_of each member, by name."""
        return [f"{name} is no replica of {place}" for name, digests in held.items()
                for place in digests if name not in self.replicas(*place)]

    def differences(self, held):
        """Replicas compare claims only when their slot is over, and may have voted differently."""
        places = {place for digests in held.values() for place in digests
                  if not place[1].startswith("claims-")}
        found = {place: {name: held[name].get(place) for name in self.replicas(*place)}
                 for place in places}
        return [f"the replicas of {place} differ: {digests}" for place, digests in found.items()
                if len(set(digests.values())) > 1]
