#!/usr/bin/env python3
"""Feeds a dashboard with complete seconds, from a minute ago on.

  python3 feeder.py 127.0.0.1:7481 127.0.0.1:7483

The feeder prints each second as one line when all writers have finished it, and late events in
lines of their own. It gets each event once, also when it has to change to another node. Copy this
file, and change `deliver`. If the module zstandard is installed, the events travel compressed."""

from __future__ import annotations

import collections
import http.client
import itertools
import json
import signal
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterable, Iterator
from typing import Any

try:
    import zstandard
    HEADERS = {"Accept-Encoding": "zstd"}
except ImportError:
    HEADERS = {}

BUCKET = "events"
HISTORY_S = 60
TIMEOUT_S = 30
RETRY_PAUSE_S = 1
REMEMBERED_S = 900  # a resumed stream may repeat the chunks of ten minutes
MIN_REMEMBERED_CHUNKS = 200_000
MAX_DIGITS = 4300  # of Python's int
REPEAT_STATUSES = (408, 429, *range(500, 600))


def deliver(second: int, events: list[Any], **flags: bool) -> None:
    """`late`: these events came after their second. `unsealed`: no writer vouches for it."""
    line = {"second": second, **flags, "events": events}
    print(json.dumps(line, separators=(",", ":")), flush=True)


def decompressed(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """The stream has many zstd frames, and each frame needs its own decompressobj."""
    decompressor = zstandard.ZstdDecompressor()
    frame = decompressor.decompressobj()
    for piece in pieces:
        while piece:
            yield frame.decompress(piece)
            piece = frame.unused_data
            if frame.eof:
                frame = decompressor.decompressobj()


def lines_of(response: http.client.HTTPResponse) -> Iterator[bytes]:
    """Yields each complete line as soon as it has arrived."""
    pieces: Iterable[bytes] = iter(lambda: response.read1(1 << 16), b"")
    if response.getheader("Content-Encoding") == "zstd":
        pieces = decompressed(pieces)
    rest = b""
    for piece in pieces:
        *lines, rest = (rest + piece).split(b"\n")
        yield from lines


def parsed(line: bytes) -> Any:
    """An integer that is too long for Python becomes a string."""
    try:
        return json.loads(line)
    except ValueError:
        return json.loads(line, parse_int=lambda text: text if text[MAX_DIGITS:] else int(text))


class Feeder:
    def __init__(self, first: int) -> None:
        self.first = first
        self.cursor = ""
        self.mark = first - 1
        self.held: dict[int, dict[str, list[Any]]] = {}  # events by second and chunk
        # The key of each delivered chunk, with the mark at that time.
        self.delivered: collections.OrderedDict[str, int] = collections.OrderedDict()

    def follow(self, node: str) -> None:
        """Reads one stream until it breaks."""
        self.held.clear()  # the new stream repeats these events
        query = f"bucket={BUCKET}&follow=1&with=key&marks=1&from={self.first}&cursor={self.cursor}"
        request = urllib.request.Request(f"http://{node}/v1/events?{query}&compress=1",
                                         headers=HEADERS)
        with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
            for line in lines_of(response):
                self.handle(parsed(line))

    def handle(self, line: dict[str, Any]) -> None:
        if "event" in line:
            if line["key"] not in self.delivered:
                chunks = self.held.setdefault(line["epoch"], {})
                chunks.setdefault(line["key"], []).append(line["event"])
        elif "mark" in line:
            self.deliver_held(late=True)
            if line["mark"] > self.mark:
                self.mark = line.pop("mark")
                self.held.setdefault(self.mark, {})  # so that time passes without events
                self.deliver_held(**line)
        elif "cursor" in line:
            self.deliver_held(late=True)
            self.cursor = line["cursor"]
        elif "remainder" in line:  # a deletion has given a chunk a new key
            if any(key in self.delivered for key in line["of"]):
                self.remember(line["remainder"])
        elif "notice" in line:
            warn(line["notice"])

    def deliver_held(self, **flags: bool) -> None:
        """Delivers the seconds up to the mark. No mark and no cursor comes within a chunk."""
        for second in sorted(second for second in self.held if second <= self.mark):
            chunks = self.held.pop(second)
            deliver(second, [event for events in chunks.values() for event in events], **flags)
            for key in chunks:
                self.remember(key)

    def remember(self, key: str) -> None:
        self.delivered[key] = self.mark
        while (len(self.delivered) > MIN_REMEMBERED_CHUNKS
               and next(iter(self.delivered.values())) < self.mark - REMEMBERED_S):
            self.delivered.popitem(last=False)


def warn(text: str) -> None:
    print(f"feeder: {text}", file=sys.stderr, flush=True)


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit("usage: python3 feeder.py HOST:PORT...")
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    sys.setrecursionlimit(2000)  # an event can have 1,000 levels
    feeder = Feeder(int(time.time()) - HISTORY_S)
    for node in itertools.cycle(sys.argv[1:]):
        try:
            feeder.follow(node)
        except BrokenPipeError:  # nobody reads the output
            return
        except urllib.error.HTTPError as error:
            warn(f"{node}: {error.read().decode(errors='replace').strip()}")
            if error.code not in REPEAT_STATUSES:
                sys.exit(1)
        except (OSError, ValueError, http.client.HTTPException) as error:
            warn(f"{node}: {error}")
        time.sleep(RETRY_PAUSE_S)


if __name__ == "__main__":
    main()
