"""Calls to the nodes: which node to ask, and when to try again."""

import contextlib
import random
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

import grpc  # type: ignore[import]

from ._errors import Error
from ._frames import Links
from ._keys import partition_of
from ._login import Login
from ._messages import CLASSES, PHASE_READ_NEW, SERVICE_OF, Message

T = TypeVar("T")

_ATTEMPT_SECONDS = 8.0  # of one call to one node; then another node is asked
_AVOID_SECONDS = 5.0  # a node that has failed is asked last for so long
_AVOID_SILENT_SECONDS = 60.0  # one that has not answered, as each attempt at it costs so much
_MAX_PARALLEL_CALLS = 32


def _error_of(failure: grpc.RpcError) -> Error:
    trailers = dict(failure.trailing_metadata() or ())
    code = failure.code().name
    # A node that stops cancels its calls. The client itself waits for no call that it cancels.
    return Error("UNAVAILABLE" if code == "CANCELLED" else code, failure.details() or "",
                 trailers.get("carillon-reason", ""))


class Cluster:
    """Connects at the first call. Any thread may use it."""

    def __init__(self, endpoints: Sequence[str], login: Login, timeout: float,
                 ring_aware: bool) -> None:
        for endpoint in endpoints:
            if not endpoint.rpartition(":")[2].isdigit():
                raise ValueError(f"the endpoint {endpoint!r} is not HOST:PORT")
            if not login.may_call(endpoint):
                raise ValueError(f"a login at {endpoint} needs TLS: give `certs`")
        self.login = login
        self.timeout = timeout
        self.links = Links(login, min(_ATTEMPT_SECONDS, timeout))
        self._endpoints = list(endpoints)
        self._ring_aware = ring_aware
        self._lock = threading.Lock()  # of _channels and _is_closed
        self._channels: dict[str, grpc.Channel] = {}
        self._is_closed = False
        self._avoided_until: dict[str, float] = {}
        self._state: Message = None
        self._members: list[str] = []
        self._is_stale = True
        self._replicas: dict[str, list[list[str]]] = {}  # by bucket and partition

    def close(self) -> None:
        self.links.close()
        with self._lock:
            self._is_closed = True
            for channel in self._channels.values():
                channel.close()

    # The ring.

    def _refresh(self) -> None:
        self._is_stale = False  # other threads go on with the old ring meanwhile
        try:
            state = self._retry(self._attempt("GetClusterState", {}), ())
        except BaseException:
            self._is_stale = True
            raise
        if self._ring_aware:
            self._members = [member.address for member in state.members
                             if member.address and self.login.may_call(member.address)]
        self._state, self._replicas = state, {}

    def bucket(self, name: str) -> Message:
        """The properties of a bucket."""
        for must_fetch in (self._is_stale or self._state is None, True):
            if must_fetch:
                self._refresh()
            for bucket in self._state.buckets:
                if bucket.name == name:
                    return bucket.properties
        raise Error("NOT_FOUND", f"no bucket '{name}' that this user may see")

    def replicas(self, bucket: str, key: str) -> list[str]:
        """The addresses of the nodes that store a key, in the order in which to ask them."""
        table = None if self._is_stale else self._replicas.get(bucket)
        if table is None:
            count, state = self.bucket(bucket).n_val, self._state
            table = []
            for partition in state.placement:
                homes = partition.next if partition.phase == PHASE_READ_NEW else partition.homes
                addresses = [state.members[home].address for home in homes[:count]]
                table.append([address for address in addresses if address in self._members])
            self._replicas[bucket] = table
        return table[partition_of(bucket, key, len(table))]

    def choose(self, preferred: Sequence[str] = ()) -> str:
        """The first node that has not failed lately, or else the one that is due first."""
        now = time.monotonic()
        if preferred and self._avoided_until.get(preferred[0], 0) < now:
            return preferred[0]
        return min([*preferred, *self._endpoints, *self._members],
                   key=lambda address: max(now, self._avoided_until.get(address, 0)))

    def avoid(self, address: str, is_silent: bool) -> None:
        seconds = _AVOID_SILENT_SECONDS if is_silent else _AVOID_SECONDS
        self._avoided_until[address] = time.monotonic() + seconds

    def _note_failure(self, address: str, error: Error) -> None:
        if error.code in ("UNAVAILABLE", "DEADLINE_EXCEEDED"):
            self.avoid(address, is_silent=error.code == "DEADLINE_EXCEEDED")

    def _note_version(self, response: Message) -> None:
        if self._state is not None and getattr(response, "state_version", 0) > self._state.version:
            self._is_stale = True

    # Calls.

    def method(self, address: str, name: str) -> Any:
        """A callable of grpc that takes the request."""
        with self._lock:
            if self._is_closed:
                raise Error("FAILED_PRECONDITION", "the client is closed")
            if address not in self._channels:
                self._channels[address] = self.login.open_channel(address)
            channel = self._channels[address]
        make = channel.unary_stream if name == "Query" else channel.unary_unary
        return make(f"/carillon.v1.{SERVICE_OF[name]}/{name}",
                    CLASSES[name + "Request"].SerializeToString,
                    CLASSES[name + "Response"].FromString)

    def retry(self, attempt: Callable[[str], T], preferred: Sequence[str] = ()) -> T:
        """Calls `attempt` with a node's address until it succeeds or `timeout` has passed."""
        if self._is_stale:
            self._refresh()  # so that other nodes are known when this one fails
        return self._retry(attempt, preferred)

    def _retry(self, attempt: Callable[[str], T], preferred: Sequence[str]) -> T:
        deadline = time.monotonic() + self.timeout
        backoff = 0.01
        while True:
            address = self.choose(preferred)
            try:
                return attempt(address)
            except grpc.RpcError as failure:
                error = _error_of(failure)
            pause = error.retry_after or random.uniform(backoff / 2, backoff)
            self._note_failure(address, error)
            if not error.is_transient or time.monotonic() + pause > deadline:
                raise Error(error.code, f"{address}: {error.message}", error.reason)
            resume_at = time.monotonic() + pause
            if "failed to connect" in error.message:
                self._connect(address, pause)
            time.sleep(max(0.0, resume_at - time.monotonic()))
            backoff = min(2 * backoff, 1.0)

    def _connect(self, address: str, seconds: float) -> None:
        """grpc advances a new connection only while a call waits, or else every few seconds."""
        with contextlib.suppress(grpc.RpcError):
            self.method(address, "GetClusterState")(CLASSES["GetClusterStateRequest"](), seconds,
                                                    self.login.metadata(), wait_for_ready=True)

    def _attempt(self, name: str, fields: dict[str, object]) -> Callable[[str], Message]:
        request = CLASSES[name + "Request"](**fields)
        timeout = min(_ATTEMPT_SECONDS, self.timeout)
        return lambda address: self.method(address, name)(request, timeout, self.login.metadata())

    def call(self, name: str, preferred: Sequence[str] = (), /, **fields: object) -> Message:
        """A call with one response, which must be safe to repeat."""
        response = self.retry(self._attempt(name, fields), preferred)
        self._note_version(response)
        return response

    def try_all(self, name: str, calls: Sequence[tuple[list[str], dict[str, Any]]]) -> list[bool]:
        """Makes one attempt at each call, many at a time. Returns which have succeeded."""
        succeeded = [False] * len(calls)
        if not threading.main_thread().is_alive():
            return succeeded  # futures need a thread, and Python starts none while it exits
        for first in range(0, len(calls), _MAX_PARALLEL_CALLS):
            futures = []
            for preferred, fields in calls[first:first + _MAX_PARALLEL_CALLS]:
                address = self.choose(preferred)
                futures.append((address, self.method(address, name).future(
                    CLASSES[name + "Request"](**fields), _ATTEMPT_SECONDS, self.login.metadata())))
            for index, (address, future) in enumerate(futures, first):
                if future.code() == grpc.StatusCode.OK:
                    self._note_version(future.result())
                    succeeded[index] = True
                else:
                    self._note_failure(address, _error_of(future))
            if not all(succeeded[first:first + _MAX_PARALLEL_CALLS]):
                break
        return succeeded
