#!/usr/bin/env python3
"""Stores each JSON line of its standard input once, under the second in which it was read.

  app | python3 logger.py 127.0.0.1:7481 127.0.0.1:7483

The logger sends each second as a blob with a seal, so readers know which seconds it has finished.
It prints a line that cannot be stored on standard error. At the end of its input, and after
SIGTERM, it sends the remaining lines and its last seal. Copy this file and change it."""

from __future__ import annotations

import collections
import dataclasses
import http.client
import itertools
import json
import os
import random
import re
import signal
import socket
import sys
import threading
import time
from typing import NoReturn

try:
    from zstandard import compress  # a node stores such a frame as it comes
except ImportError:
    from gzip import compress  # type: ignore[assignment]

HOST = socket.gethostname()
BUCKET = "events"
DC = "1"
CELL = HOST if re.fullmatch(r"[A-Za-z0-9_.-]{1,64}", HOST) else "cell0"  # names it among writers
TYPE = "app"

BLOB_BYTES = 400_000  # fits a chunk even if it does not compress
BACKLOG_BYTES = 64 << 20  # with more unsent lines than this, the application has to wait
TIMEOUT_S = 10
RETRY_PAUSE_S = 1
ANNOUNCE_WAIT_S = 2  # how long the first line waits for a cluster that does not answer
GRACE_S = 2  # how long the logger keeps reading after SIGTERM
STOP_WAIT_S = 20  # how long it then waits for a cluster that does not answer

REPEAT_STATUSES = (408, 429, *range(500, 600))
BAD_LINE_STATUSES = (400, 413)

WRITER = random.randrange(2**32, 2**53)
CHUNK_NUMBERS = itertools.count(WRITER)


@dataclasses.dataclass
class Blob:
    epoch: int
    lines: list[bytes]
    seal: int | None = None  # the newest second that is finished once this blob is committed
    is_last: bool = False


class Backlog:
    """The lines that are not sent yet. One lock covers the lines and the clock, so that no line
    gets a second that a seal has covered."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.lines: collections.deque[tuple[int, bytes]] = collections.deque()
        self.size = 0
        self.epoch = 0
        self.has_ended = False

    def now(self) -> int:
        """Returns the current second, which never goes back."""
        with self.changed:
            self.epoch = max(self.epoch, int(time.time()))
            return self.epoch

    def add(self, line: bytes) -> None:
        with self.changed:
            self.lines.append((self.now(), line))
            self.size += len(line)
            self.changed.wait_for(lambda: self.size < BACKLOG_BYTES)

    def end(self) -> None:
        with self.changed:
            self.has_ended = True

    def oldest(self) -> int:
        """Returns the oldest second that has unsent lines or can still get some."""
        with self.changed:
            return self.lines[0][0] if self.lines else self.now()

    def take(self) -> Blob:
        """Returns lines of the oldest second that has ended, or an empty blob that only seals."""
        with self.changed:
            blob = Blob(min(self.oldest(), self.now() - 1), [])
            size = 0
            while self.lines and self.oldest() == blob.epoch:
                if blob.lines and size + len(self.lines[0][1]) > BLOB_BYTES:
                    break
                _, line = self.lines.popleft()
                blob.lines.append(line)
                size += len(line)
            self.size -= size
            self.changed.notify()
            blob.seal = min(blob.epoch, self.oldest() - 1)
            blob.is_last = self.has_ended and not self.lines
            return blob


class Cluster:
    """One connection, which moves to the next node after a failure."""

    def __init__(self, nodes: list[str]) -> None:
        self.nodes = itertools.cycle(nodes)
        self.connect()

    def connect(self) -> None:
        self.node = next(self.nodes)
        self.connection = http.client.HTTPConnection(self.node, timeout=TIMEOUT_S)

    def put(self, blob: Blob) -> str | None:
        """Commits a blob. If the node refuses a line, and so the blob, returns the reason."""
        key = f"{blob.epoch}:{DC}:{CELL}:{TYPE}::chunk{next(CHUNK_NUMBERS)}"
        path = f"/v1/chunks/{key}?bucket={BUCKET}&commit=1"
        if blob.seal is not None:
            path += f"&seal={WRITER}&seal_epoch={blob.seal}&leaves={int(blob.is_last)}"
        status, answer = self.repeat(path, compress(b"".join(blob.lines)))
        if status == 200:
            return None
        if status in BAD_LINE_STATUSES and blob.lines:
            return answer
        fail(f"{self.node}: {answer}")

    def repeat(self, path: str, body: bytes) -> tuple[int, str]:
        """Sends the same key and bytes until the outcome is known."""
        while True:
            try:
                self.connection.request("PUT", path, body)
                response = self.connection.getresponse()
                answer = response.read().decode(errors="replace").strip()
                if response.status not in REPEAT_STATUSES:
                    return response.status, answer
                warn(f"{self.node}: {answer}")
            except (OSError, http.client.HTTPException) as error:
                warn(f"{self.node}: {error}")
            self.connection.close()
            self.connect()
            time.sleep(RETRY_PAUSE_S)


def warn(text: str) -> None:
    print(f"logger: {text}", file=sys.stderr, flush=True)


def fail(text: str) -> NoReturn:
    warn(text)
    os._exit(1)  # sys.exit would end only one thread


def store_good_lines(cluster: Cluster, refused: Blob, reason: str) -> None:
    """Halves a refused blob until each bad line is alone."""
    if len(refused.lines) == 1:
        warn(f"skipped {refused.lines[0][:200]!r}: {reason}")
        return
    middle = len(refused.lines) // 2
    for lines in (refused.lines[:middle], refused.lines[middle:]):
        half = Blob(refused.epoch, lines)
        if reason_of_half := cluster.put(half):
            store_good_lines(cluster, half, reason_of_half)


def send(cluster: Cluster, backlog: Backlog, announced: threading.Event) -> None:
    previous = backlog.oldest() - 1
    cluster.put(Blob(previous, [], seal=previous))  # from now on, readers wait for this logger
    announced.set()
    while True:
        blob = backlog.take()
        if reason := cluster.put(blob):
            store_good_lines(cluster, blob, reason)  # the next blob carries the seal
        elif blob.is_last:
            return
        elif blob.seal == backlog.now() - 1:
            time.sleep(1 - time.time() % 1)


def is_json_object(line: bytes) -> bool:
    try:
        return isinstance(json.loads(line), dict)
    except (ValueError, RecursionError):
        return False


def stop_soon(number: int, _frame: object) -> None:
    """Gives the application time for its last lines. A second signal ends the logger at once."""
    signal.signal(number, signal.SIG_DFL)
    signal.alarm(GRACE_S)


def end_input(_number: int, _frame: object) -> None:
    os.dup2(os.open(os.devnull, os.O_RDONLY), sys.stdin.fileno())
    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(STOP_WAIT_S)


def give_up(_number: int, _frame: object) -> None:
    fail("stopped before the cluster has confirmed all lines and the last seal")


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit("usage: app | python3 logger.py HOST:PORT...")
    signal.signal(signal.SIGTERM, stop_soon)
    signal.signal(signal.SIGINT, stop_soon)
    signal.signal(signal.SIGALRM, end_input)
    backlog = Backlog()
    announced = threading.Event()
    sender = threading.Thread(target=send, args=(Cluster(sys.argv[1:]), backlog, announced))
    sender.start()
    announced.wait(ANNOUNCE_WAIT_S)
    for line in sys.stdin.buffer:
        if is_json_object(line):
            backlog.add(line.strip() + b"\n")
        elif line.strip():
            warn(f"skipped {line[:200]!r}: not a JSON object")
    backlog.end()
    sender.join()


if __name__ == "__main__":
    main()
