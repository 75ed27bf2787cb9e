"""Waits for a condition. A time limit here only stops a hang.

The ordinary run shares its cores with compilers, so it asserts no durations. The long run
(CARILLON_LONG=1) also checks the times that the product promises.
"""

import contextlib
import os
import time

LONG = os.environ.get("CARILLON_LONG") == "1"
WAIT_SECONDS = 60
POLL_SECONDS = 0.1


def poll(read, is_wanted=bool, seconds=WAIT_SECONDS, clock=time.monotonic):
    """Calls `read` until its result is wanted or the time is up, and returns the last result."""
    deadline = clock() + seconds
    while True:
        began = clock()
        result = read()
        if is_wanted(result) or began > deadline:
            return result
        time.sleep(POLL_SECONDS + min(max(clock() - began, 0), 0.4))  # costly reads run less often


def wait_until(is_true, what, seconds=WAIT_SECONDS, clock=time.monotonic):
    """Returns the first true result of `is_true`, or raises AssertionError when the time is up.

    `what` is a string for the error, or a function that returns one, such as a server's `log`."""
    result = poll(is_true, seconds=seconds, clock=clock)
    if not result:
        raise AssertionError(f"not within {seconds} s: {what() if callable(what) else what}")
    return result


def promised(seconds):
    """A time limit: `seconds` in the long run, and a generous one in the ordinary run."""
    return seconds if LONG else max(seconds, WAIT_SECONDS)


@contextlib.contextmanager
def within(seconds):
    """In the long run, fails if the block takes more than `seconds`."""
    began = time.monotonic()
    yield
    took = time.monotonic() - began
    if LONG and took > seconds:
        raise AssertionError(f"took {took:.2f} s, more than the promised {seconds} s")
