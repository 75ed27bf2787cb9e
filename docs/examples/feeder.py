#!/usr/bin/env python3
"""Prints each complete second as one line: python3 feeder.py 127.0.0.1:7481 127.0.0.1:7483"""

import http.client
import itertools
import json
import sys
import time
import urllib.error
import urllib.request

sys.setrecursionlimit(2000)  # an event can have 1,000 levels,
sys.set_int_max_str_digits(0)  # and integers of any length
first, cursor = int(time.time()) - 60, ""
for node in itertools.cycle(sys.argv[1:]):
    url = f"http://{node}/v1/events?complete=1&from={first}&cursor={cursor}"
    try:
        with urllib.request.urlopen(url, timeout=30) as lines:
            for head in map(json.loads, lines):
                events = [json.loads(lines.readline()) for _ in range(head.pop("count"))]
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
