"""One clock for all processes of a test, which the test moves while they run."""

import ctypes
import mmap
import os
import time
import unittest.mock

from harness import preload


class Ahead(ctypes.Structure):
    """As in clock_shim.c."""

    _fields_ = [("wall_seconds", ctypes.c_int64), ("steady_seconds", ctypes.c_int64)]


class MovedClock:
    """Moves the clocks of the programs that start with `environment`.

    The test's own process keeps the real time, and so do the modification times of files."""

    def __init__(self, folder, name="clock"):
        """`folder` gets a library and the file that the processes share."""
        self._folder, self._branches = folder, []
        path = os.path.join(folder, name)
        with open(path, "w+b") as file:
            file.truncate(ctypes.sizeof(Ahead))
            self._ahead = Ahead.from_buffer(mmap.mmap(file.fileno(), 0))
        self.environment = {
            "LD_PRELOAD": preload.build(folder, "clock_shim.c", preload.DEADLINE_SOURCE),
            "CARILLON_CLOCK_FILE": path}

    @classmethod
    def for_test(cls, test):
        """Returns a clock for every program that a NodeTest starts from now on."""
        clock = cls(test.root)
        test.enterContext(clock.in_use())
        return clock

    def branch(self, name):
        """Returns the clock of another machine. It moves with this one, and also alone."""
        other = MovedClock(self._folder, name)
        other.advance(self._ahead.steady_seconds)
        other.shift_wall_clock(self._ahead.wall_seconds - self._ahead.steady_seconds)
        self._branches.append(other)
        return other

    def in_use(self):
        """A context in which new programs get this clock."""
        return unittest.mock.patch.dict(os.environ, self.environment)

    def now(self):
        """The programs' time, in epoch seconds."""
        return time.time() + self._ahead.wall_seconds

    def advance(self, seconds):
        """Lets whole seconds pass, as if all machines had been suspended.

        The steady clock moves too, so periodic work becomes due and running calls time out."""
        self._ahead.steady_seconds += seconds
        self._ahead.wall_seconds += seconds
        for other in self._branches:
            other.advance(seconds)

    def shift_wall_clock(self, seconds):
        """Moves only the wall clock by whole seconds, as an admin does. No call times out.

        A node then keeps expired data for `clock_settle_seconds` of real time."""
        self._ahead.wall_seconds += seconds
        for other in self._branches:
            other.shift_wall_clock(seconds)
