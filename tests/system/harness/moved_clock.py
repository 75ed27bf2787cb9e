"""One clock for all processes of a test, which the test moves while they run."""

import copy
import ctypes
import itertools
import mmap
import os
import time
import unittest.mock

from harness import preload


class Ahead(ctypes.Structure):
    """As in clock_shim.c."""

    _fields_ = [("passed_seconds", ctypes.c_int64), ("wall_shifts", ctypes.c_int64 * 256)]


class MovedClock:
    """Moves the clocks of the programs that start with `environment`.

    The test's own process keeps the real time, and so do the modification times of files."""

    def __init__(self, folder):
        """`folder` gets a library and the file that the processes share."""
        self._branch, self._new_branches = 0, itertools.count(1)
        path = os.path.join(folder, "clock")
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

    def branch(self):
        """Returns the clock of another machine, whose wall clock can also be shifted alone.

        All machines move in the same instant. Otherwise, the first node to move could find its
        clock wrong, and keep the others' old time for some seconds."""
        other = copy.copy(self)
        other._branch = next(self._new_branches)
        other.environment = {**self.environment, "CARILLON_CLOCK_BRANCH": str(other._branch)}
        return other

    def in_use(self):
        """A context in which new programs get this clock."""
        return unittest.mock.patch.dict(os.environ, self.environment)

    def now(self):
        """The programs' time, in epoch seconds."""
        shift = sum(self._ahead.wall_shifts[one] for one in {0, self._branch})
        return time.time() + self._ahead.passed_seconds + shift

    def advance(self, seconds):
        """Lets whole seconds pass, as if all machines had been suspended.

        The steady clock moves too, so periodic work becomes due and running calls time out."""
        self._ahead.passed_seconds += seconds

    def shift_wall_clock(self, seconds):
        """Moves only the wall clock by whole seconds, as an admin does. No call times out.

        A node then keeps expired data for `clock_settle_seconds` of real time."""
        self._ahead.wall_shifts[self._branch] += seconds
