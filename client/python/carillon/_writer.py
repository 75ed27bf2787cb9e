"""A writer that batches events by the second, commits them, and seals."""

import atexit
import json
import threading
import time
from collections.abc import Mapping
from datetime import datetime

from ._cluster import Cluster
from ._errors import Error
from ._keys import name_of
from ._outbox import Outbox, compress
from ._times import seconds_of_field

_SEAL_DELAY_SECONDS = 2  # an event may reach `write` a moment after the end of its second
_RETRY_SECONDS = 0.5
_MAX_FUTURE_SECONDS = 300  # the nodes' default
_MAX_EVENT_BYTES = 8 << 20
_MAX_LINES_BYTES = 2 << 20  # that are compressed in one piece

_Group = tuple[int, str, str]  # epoch, type, subtype


def _json_of(value: object) -> str:
    if isinstance(value, datetime):
        return value.isoformat()
    raise TypeError(f"{type(value).__name__} is not JSON serializable")


_encode = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False,
                           default=_json_of).encode


def _utf8(text: str) -> bytes:
    """A lone surrogate becomes U+FFFD, as it does in a node."""
    try:
        return text.encode()
    except UnicodeEncodeError:
        return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace").encode()


def _name_in(event: Mapping[str, object], field: str) -> str:
    value = event.get(field)
    if not isinstance(value, str | int | float | None):
        raise ValueError(f"{field} is no string: {value!r}")
    if value is None:
        return ""
    text = value if isinstance(value, str) else _encode(value)
    return name_of(text if text.isascii() else _utf8(text).decode())


def _time_in(event: Mapping[str, object]) -> float | None:
    for field in ("timestamp", "@timestamp", "time"):
        if field in event and (seconds := seconds_of_field(event[field])) is not None:
            return seconds
        if field == "timestamp" and field in event:
            raise ValueError(f"timestamp is no time: {event[field]!r}")
    return None


class Writer:
    """Buffers events, which a thread of its own commits after the end of their second.

    That thread repeats failed calls for as long as the writer is open, and stores no event twice.
    Any thread may use a writer. The end of the program closes it."""

    def __init__(self, cluster: Cluster, bucket: str, *, dc: str, cell: str, seals: bool,
                 max_buffered_bytes: int) -> None:
        for name in (dc, cell):
            if not name or name_of(name) != name:
                raise ValueError(f"{name!r} is not 1 to 64 characters of [A-Za-z0-9_.-]")
        self._cluster = cluster
        self._bucket = bucket
        self._properties = cluster.bucket(bucket)
        self._seals = seals
        self._max_buffered_bytes = max_buffered_bytes
        self._outbox = Outbox(cluster, bucket, dc, cell)
        self._sealed = int(time.time()) - _SEAL_DELAY_SECONDS
        if seals:  # from now on, seconds wait for this writer
            self._outbox.seal(self._sealed)
        self._changed = threading.Condition()  # guards what follows
        self._groups: dict[_Group, list[list[bytes]]] = {}  # pieces of lines
        self._piece_bytes: dict[_Group, int] = {}  # of the last piece
        self._written = 0  # bytes of all events so far
        self._wanted = 0  # somebody waits for the events up to here
        self._sent = 0  # the events up to here are committed or lost
        self._failure: Error | None = None  # of the last attempt
        self._failures = 0
        self._reported_lost = 0
        self._is_closed = False
        self._is_stopping = False
        self._thread = threading.Thread(target=self._run, name="carillon", daemon=True)
        self._thread.start()
        atexit.register(self.close)

    def __enter__(self) -> "Writer":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def write(self, event: Mapping[str, object], *, block: bool = True) -> None:
        """Adds an event. Its fields `timestamp`, `type`, and `subtype` say where it is filed.

        Raises ValueError or TypeError for an event that cannot be stored. If the buffer is full, it
        waits as `flush` does, or without `block` raises an Error at once."""
        now = time.time()
        seconds = _time_in(event)
        seconds = round(now, 6) if seconds is None else seconds
        ttl = self._properties.ttl_seconds
        if not (int(now) - ttl if ttl else 0) <= seconds <= now + _MAX_FUTURE_SECONDS:
            raise ValueError(f"the time {seconds} is older than the bucket's ttl, or in the future")
        group = (int(seconds), _name_in(event, "type") or "event", _name_in(event, "subtype"))
        stored = dict(event)
        stored.setdefault("timestamp", seconds)
        stored.setdefault("type", "event")
        line = _utf8(_encode(stored)) + b"\n"
        limit = self._properties.max_chunk_bytes
        if len(line) > _MAX_EVENT_BYTES or (len(line) > limit // 2 and len(compress(line)) > limit):
            raise ValueError(f"an event of {len(line)} bytes does not fit into a chunk")
        with self._changed:
            if self._written - self._sent >= self._max_buffered_bytes:
                if not block:
                    raise Error("RESOURCE_EXHAUSTED", f"the buffer is full: {self._failure}")
                self._wait_until_sent(self._written - self._max_buffered_bytes + 1)
            if self._is_closed:
                raise Error("FAILED_PRECONDITION", "the writer is closed")
            if self._piece_bytes.get(group, _MAX_LINES_BYTES) >= _MAX_LINES_BYTES:
                self._groups.setdefault(group, []).append([])
                self._piece_bytes[group] = 0
            self._groups[group][-1].append(line)
            self._piece_bytes[group] += len(line)
            self._written += len(line)

    def flush(self) -> None:
        """Returns when all events so far are durable and visible.

        Raises an Error if they are not within the client's timeout; the writer keeps trying. Also
        raises one, once, for events that the cluster has refused permanently."""
        with self._changed:
            self._wait_until_sent(self._written)
            lost = self._outbox.lost_events - self._reported_lost
            refusal = self._outbox.last_refusal
            self._reported_lost += lost
            if lost and refusal:
                raise Error(refusal.code, f"{lost} events are lost: {refusal.message}")

    def close(self) -> None:
        """Flushes, and sends the last seal. After an Error, the buffered events are given up."""
        with self._changed:
            if self._is_closed:
                return
            self._is_closed = True
        atexit.unregister(self.close)
        try:
            self.flush()
        finally:
            with self._changed:
                self._is_stopping = True
                self._changed.notify_all()
                is_idle = self._sent == self._written
            if is_idle:
                self._thread.join()

    def _wait_until_sent(self, count: int) -> None:
        failures = self._failures

        def is_refused() -> bool:
            return self._failures > failures and not (self._failure is None
                                                      or self._failure.is_transient)

        self._wanted = max(self._wanted, count)
        self._changed.notify_all()
        self._changed.wait_for(lambda: self._sent >= count or is_refused() or self._is_stopping,
                               self._cluster.timeout)
        if self._sent < count:
            raise self._failure or Error("DEADLINE_EXCEEDED", "the events are not committed yet")

    def _run(self) -> None:
        while True:
            with self._changed:
                pause = 1 - time.time() % 1
                self._changed.wait_for(
                    lambda: self._is_stopping or (self._wanted > self._sent and not self._failure),
                    _RETRY_SECONDS if self._failure else pause)
                if self._is_stopping:
                    break
                finished = int(time.time()) - _SEAL_DELAY_SECONDS
                taken, count = self._groups, self._written
                self._groups, self._piece_bytes = {}, {}
            self._send(taken, count, finished)
        if self._seals and self._sent == self._written:
            try:
                self._outbox.seal(int(time.time()), leaves=True)
            except Error:
                pass  # the nodes forget a silent writer after two minutes

    def _send(self, groups: dict[_Group, list[list[bytes]]], count: int, finished: int) -> None:
        for group, pieces in groups.items():
            for lines in pieces:
                self._outbox.add(*group, lines, self._properties.max_chunk_bytes)
        failure = None
        try:
            self._outbox.send()
            with self._changed:
                self._sent = count
                self._changed.notify_all()
            if self._seals and finished > self._sealed:
                self._outbox.seal(finished)
                self._sealed = finished
            self._properties = self._cluster.bucket(self._bucket)
        except Error as error:
            failure = error
        except OSError as error:  # of a token file or a certificate that is being replaced
            failure = Error("UNAUTHENTICATED", str(error))
        with self._changed:
            self._failure = failure
            self._failures += failure is not None
            self._changed.notify_all()
