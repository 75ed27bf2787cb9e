#!/usr/bin/env python3
"""Stores each JSON line of its standard input once, under the second in which it was read:

  app | WRITER=web7 python3 logger.py 127.0.0.1:7481 127.0.0.1:7483"""

import http.client
import itertools
import json
import os
import queue
import re
import select
import signal
import sys
import threading
import time
import urllib.parse

# Each logger needs its own name, and the same one after a restart.
NAME = os.environ.get("WRITER") or re.sub(r"[^\w.-]", "_", os.uname().nodename + os.getcwd(),
                                          flags=re.ASCII)[-64:]
PART_BYTES, BACKLOG_BYTES = 4 << 20, 64 << 20
backlog: queue.Queue[tuple[str, str, bytes]] = queue.Queue()


def fail(why: object) -> None:
    print(f"logger: lines are lost: {why}", file=sys.stderr)
    os._exit(1)


def send(nodes: list[str]) -> None:
    """Repeats each request on one node after the other, until its outcome is known."""
    method, path, body = backlog.get()
    for node in itertools.cycle(nodes):
        link = http.client.HTTPConnection(node, timeout=10)
        try:
            while True:
                link.request(method, f"/v1/writers/{urllib.parse.quote(NAME)}{path}", body)
                status, text = (response := link.getresponse()).status, response.read().decode()
                if status in (408, 429) or status >= 500:
                    raise OSError(text)
                if status not in (200, 413):
                    fail(text.strip())
                if method == "DELETE":
                    return
                if "warnings" in (answer := json.loads(text)) or status == 413:
                    print(f"logger: {text.strip()}", file=sys.stderr)
                for bad in answer.get("errors", []):
                    line = body.split(b"\n")[bad["line"] - 1]
                    print(f"logger: skipped {line[:200]!r}: {bad['error']}", file=sys.stderr)
                method, path, body = backlog.get()
        except (OSError, http.client.HTTPException) as error:
            print(f"logger: {node}: {error!r}", file=sys.stderr)
            time.sleep(1)


def put(path: str, lines: bytearray, size: int) -> None:
    backlog.put(("PUT", path, b"\n" + lines[:size]))  # so that no line passes for a gzip header
    del lines[:size]
    while sum(len(body) for _, _, body in list(backlog.queue)) > BACKLOG_BYTES:
        time.sleep(0.1)  # the application has to wait


def stop(*_: object) -> None:
    """Reads the application's last lines for 2 s, and gives the cluster 20 s more."""
    threading.Timer(2, os.dup2, (os.open(os.devnull, os.O_RDONLY), 0)).start()
    signal.alarm(signal.alarm(0) or 22)


signal.signal(signal.SIGTERM, stop)
signal.signal(signal.SIGINT, stop)
signal.signal(signal.SIGALRM, lambda *_: fail("no node has answered"))
threading.excepthook = lambda thread: fail(thread.exc_value)
sender = threading.Thread(target=send, args=[sys.argv[1:] or ["127.0.0.1:7481"]])
sender.start()
second, part, held, is_open = int(time.time()), 0, bytearray(), True
put(f"/{second - 1}", held, 0)  # from now on, readers wait for this logger
while is_open or held or part:
    if select.select([0] * is_open, [], [], 1 - time.time() % 1)[0]:
        is_open = bool(data := os.read(0, 1 << 16))
        held += data or b"\n"
    while len(held) > PART_BYTES and b"\n" in held:
        size = held.rfind(b"\n", 0, PART_BYTES) + 1 or held.find(b"\n") + 1
        put(f"/{second}?part={part}&more=1", held, size)
        part += 1
    if int(time.time()) != second:
        put(f"/{second}?part={part}", held, held.rfind(b"\n") + 1)
        second, part = int(time.time()), 0
backlog.put(("DELETE", "", b""))
sender.join()
