#!/usr/bin/env python3
"""Prints each complete second as one line: python3 feeder.py 127.0.0.1:7481 127.0.0.1:7483"""

import http.client
import itertools
import json
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator

import zstandard


def lines_of(response: http.client.HTTPResponse) -> Iterator[bytes]:
    decompressor, rest = zstandard.ZstdDecompressor(), b""
    frame = decompressor.decompressobj()
    while piece := frame.unused_data or response.read1():
        if frame.eof:  # each chunk is a frame
            frame = decompressor.decompressobj()
        *lines, rest = (rest + frame.decompress(piece)).split(b"\n")
        yield from lines


sys.setrecursionlimit(2000)  # an event can have 1,000 levels,
sys.set_int_max_str_digits(0)  # and integers of any length
first, cursor = int(time.time()) - 60, ""
for node in itertools.cycle(sys.argv[1:]):
    url = f"http://{node}/v1/events?complete=1&compress=1&from={first}&cursor={cursor}"
    request = urllib.request.Request(url, headers={"Accept-Encoding": "zstd"})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            lines = lines_of(response)
            for head in map(json.loads, lines):
                events = [json.loads(next(lines, b"")) for _ in range(head.pop("count"))]
                cursor = head.pop("cursor")  # only now, when all its events are here
                # With "late", add the events to their second. Otherwise they are all that it has.
                print(json.dumps({**head, "events": events}), flush=True)
    except (OSError, ValueError, http.client.HTTPException) as error:
        if isinstance(error, urllib.error.HTTPError) and error.code in (400, 401, 403, 404):
            sys.exit(error.read().decode())
        if isinstance(error, BrokenPipeError):  # nobody reads the output
            break
        print(f"{node}: {error}", file=sys.stderr)
    time.sleep(1)
