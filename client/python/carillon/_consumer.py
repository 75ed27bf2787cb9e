"""A member of a consumer group (docs/using/CONSUMERS.md)."""

import contextlib
import os
import secrets
import socket
import threading
import time
from collections.abc import Iterator

from ._cluster import Cluster
from ._errors import Error
from ._messages import READING_EVENTS, Message
from ._prefetch import Wanted
from ._reader import Event, Reader

_MAX_WAIT_SECONDS = 3.0  # of one call
_HEARTBEAT_SECONDS = 5.0  # a lease lasts 30 s
_UNKNOWN_GROUP_SECONDS = 5.0  # a group is not found for a moment after its creation or a failover


def open_group(cluster: Cluster, name: str, bucket: str | None, types: str,
               since: int | None) -> str:
    """Creates the group if it does not exist, and returns its bucket."""
    try:
        group = cluster.call("GetGroup", name=name).group
    except Error as error:
        if error.code != "NOT_FOUND":
            raise
        try:
            cluster.call("CreateGroup", name=name, bucket=bucket or "events", types=types,
                         since=since)
        except Error as refusal:
            if refusal.code != "ALREADY_EXISTS":
                raise
        group = cluster.call("GetGroup", name=name).group
    if group.files:
        raise Error("FAILED_PRECONDITION", f"the group {name} belongs to an export")
    if bucket not in (None, group.bucket) or (
            types and set(types.split(",")) != set(group.types.split(","))):
        raise Error("FAILED_PRECONDITION", f"the group {name} exists, and reads "
                    f"{group.types or 'all types'} of the bucket {group.bucket}")
    return str(group.bucket)


class Batch:
    """Events that one consumer has. Iterating over it reads them."""

    def __init__(self, reader: Reader, message: Message) -> None:
        self.id: str = message.id  # the same whenever these events are delivered again
        self.late: bool = message.late
        self._reader = reader
        self._chunks = [Wanted(key) for key in message.chunks]

    def __iter__(self) -> Iterator[Event]:
        return self._reader.events(self._reader.chunks(self._chunks))


class Consumer:
    """Takes batches, each of which is delivered until a consumer has finished it.

    Iterating over it gives batches without end, and finishes each when the loop asks for the next.
    One thread uses it; a thread of its own keeps the batches from going to other consumers."""

    def __init__(self, reader: Reader, group: str) -> None:
        self.name = f"{socket.gethostname()[:32]}-{os.getpid()}-{secrets.token_hex(4)}"
        self._reader = reader
        self._group = group
        self._held: frozenset[str] = frozenset()
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._keep_leases, name="carillon", daemon=True)
        self._thread.start()

    def __enter__(self) -> "Consumer":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __iter__(self) -> Iterator[Batch]:
        while not self._closed.is_set():
            if batch := self.take():
                yield batch
                if batch.id in self._held:
                    self.finish(batch)

    def take(self, timeout: float = _MAX_WAIT_SECONDS) -> Batch | None:
        """Waits for a batch, and returns None if none comes within `timeout` seconds."""
        deadline = time.monotonic() + timeout
        while True:
            wait = min(max(deadline - time.monotonic(), 0), _MAX_WAIT_SECONDS,
                       self._reader.cluster.timeout / 2)
            for message in self._call(max_batches=1, wait_ms=int(wait * 1000)).batches:
                if not message.removed:
                    self._held |= {message.id}
                    return Batch(self._reader, message)
                self._call(done=[{"id": message.id}])  # it repeats what a deletion has left
            if time.monotonic() >= deadline:
                return None

    def finish(self, batch: Batch) -> bool:
        """Records that a batch is done. False: it has changed hands, and may come again."""
        self._held -= {batch.id}
        return batch.id not in self._call(done=[{"id": batch.id}]).lost

    def give_back(self, batch: Batch) -> None:
        """Has a batch delivered again, to any consumer."""
        self._held -= {batch.id}
        self._call(returned=[batch.id])

    def close(self) -> None:
        """Leaves the group, and gives back the batches that are not finished."""
        if self._closed.is_set():
            return
        self._closed.set()
        self._thread.join()
        self._held = frozenset()
        with contextlib.suppress(Error):  # the leases end by themselves
            self._call(leaves=True)

    def _call(self, **fields: object) -> Message:
        deadline = time.monotonic() + _UNKNOWN_GROUP_SECONDS
        while True:
            try:
                return self._reader.cluster.call(
                    "TakeBatches", group=self._group, member=self.name, held=list(self._held),
                    reading=READING_EVENTS, **fields)
            except Error as error:
                if error.code != "NOT_FOUND" or time.monotonic() > deadline:
                    raise
            time.sleep(0.1)

    def _keep_leases(self) -> None:
        while not self._closed.wait(_HEARTBEAT_SECONDS):
            with contextlib.suppress(Error):  # `finish` reports a lease that was lost
                if self._held:
                    self._call()
