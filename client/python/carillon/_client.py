"""The entry to all that the package does."""

import math
import os
import time
import weakref
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from typing import Any

from . import _query, _tail
from ._cluster import Cluster
from ._consumer import Consumer, open_group
from ._keys import names_of
from ._login import Login
from ._prefetch import wanted_of
from ._reader import Chunk, Decoder, Event, Reader
from ._times import Time, seconds_of
from ._writer import Writer


def _filter_of(type_: str | None, subtype: str | None, dc: str | None,
               cell: str | None) -> dict[str, Any]:
    return {"dc": dc, "cell": cell, "type": names_of(type_),
            "subtype": None if subtype is None else names_of(subtype)}


class Client:
    """A connection to a cluster. Any thread may use it, but no process that is forked later.

    `endpoints` are the gRPC addresses of some nodes, as a list or separated by commas. The client
    learns of the others, unless `ring_aware` is false. It repeats a call that fails for a transient
    cause for `timeout` seconds, on other nodes too, and then raises an Error.

    `certs` is a directory with ca.crt, and perhaps user.crt and user.key. Arguments that are not
    given come from CARILLON_ENDPOINT, CARILLON_CERTS, CARILLON_TOKEN, and CARILLON_TOKEN_FILE."""

    def __init__(self, endpoints: str | Sequence[str] | None = None, *,
                 certs: str | os.PathLike[str] | None = None, token: str | None = None,
                 token_file: str | os.PathLike[str] | None = None, user: str | None = None,
                 password: str | None = None, timeout: float = 30, ring_aware: bool = True) -> None:
        endpoints = endpoints or os.environ.get("CARILLON_ENDPOINT") or "127.0.0.1:7480"
        if isinstance(endpoints, str):
            endpoints = [endpoint.strip() for endpoint in endpoints.split(",")]
        if not (token or token_file or user):
            token = os.environ.get("CARILLON_TOKEN")
            token_file = None if token else os.environ.get("CARILLON_TOKEN_FILE")
        login = Login(certs or os.environ.get("CARILLON_CERTS"), token, token_file, user, password)
        self._cluster = Cluster(endpoints, login, timeout, ring_aware)
        self._decoder = Decoder(self._cluster)
        self._parts: weakref.WeakSet[Writer | Consumer] = weakref.WeakSet()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the client's writers and consumers, and then its connections."""
        with ExitStack() as stack:
            stack.callback(self._cluster.close)
            for part in list(self._parts):
                stack.callback(part.close)

    def writer(self, bucket: str = "events", *, dc: str = "1", cell: str = "cell0",
               seals: bool = True, max_buffered_bytes: int = 64 << 20) -> Writer:
        """With `seals`, no second is complete until the writer has committed its events."""
        writer = Writer(self._cluster, bucket, dc=dc, cell=cell, seals=seals,
                        max_buffered_bytes=max_buffered_bytes)
        self._parts.add(writer)
        return writer

    def read(self, start: Time = "-5m", end: Time | None = None, *, bucket: str = "events",
             type: str | None = None, subtype: str | None = None, dc: str | None = None,
             cell: str | None = None, partial: bool = False) -> Iterator[Event]:
        """The events of the seconds from `start` to before `end`, by default up to this second.

        `type` and `subtype` may list several names, separated by commas. With `partial`, events
        that cannot be read cause a ResultWarning instead of an Error."""
        return Reader(self._cluster, self._decoder, bucket, partial=partial).events(self.chunks(
            start, end, bucket=bucket, type=type, subtype=subtype, dc=dc, cell=cell,
            partial=partial))

    def chunks(self, start: Time = "-5m", end: Time | None = None, *, bucket: str = "events",
               type: str | None = None, subtype: str | None = None, dc: str | None = None,
               cell: str | None = None, partial: bool = False) -> Iterator[Chunk]:
        """As `read`, but gives the compressed chunks, for `lines`."""
        now = time.time()
        limit = int(now) + 1 if end is None else math.ceil(seconds_of(end, now))
        reader = Reader(self._cluster, self._decoder, bucket, partial=partial)
        first = int(seconds_of(start, now))
        pages = reader.pages(first, limit, _filter_of(type, subtype, dc, cell))
        return reader.chunks(one for page in pages for second in page.seconds
                             for one in wanted_of(second.chunks))

    def lines(self, chunk: Chunk, bucket: str = "events") -> list[bytes]:
        """The events of a chunk, each as its JSON text."""
        return self._decoder.lines(bucket, chunk)

    def follow(self, start: Time = "now", *, bucket: str = "events", type: str | None = None,
               subtype: str | None = None, dc: str | None = None,
               cell: str | None = None) -> Iterator[Event]:
        """The events from `start` on, and then each new event of any age, once and without end.

        It waits while the cluster is down. A ResultWarning says that events may be missing."""
        reader = Reader(self._cluster, self._decoder, bucket, skips_damage=True)
        return _tail.follow(reader, int(seconds_of(start, time.time())),
                            _filter_of(type, subtype, dc, cell))

    def query(self, sql: str, *parameters: _query.Parameter, all_time: bool = False,
              partial: bool = False, timeout: float | None = None) -> _query.Result:
        """Runs a SELECT, in which $1, $2, and so on stand for `parameters`.

        `all_time` allows a query without a lower bound of time. `timeout` limits one attempt."""
        return _query.query(self._cluster, sql, parameters, all_time=all_time, partial=partial,
                            timeout=timeout)

    def consumer(self, group: str, *, bucket: str | None = None, type: str | None = None,
                 start: Time | None = None) -> Consumer:
        """Joins a consumer group. A new group reads `bucket` ("events") from `start` (now) on."""
        since = None if start is None else int(seconds_of(start, time.time()))
        bucket = open_group(self._cluster, group, bucket, names_of(type), since)
        consumer = Consumer(Reader(self._cluster, self._decoder, bucket, skips_damage=True), group)
        self._parts.add(consumer)
        return consumer
