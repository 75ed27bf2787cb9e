"""`live_at` and MovedClock move the timed waits of a program with its clock."""

import subprocess
import sys
import time

from harness import moved_clock, support

WAIT_SECONDS = 0.2
# As Abseil waits: by a bare system call, until a time of the wall clock.
WAITS = f"""
import ctypes, platform, time
futex = {{"x86_64": 202, "aarch64": 98}}[platform.machine()]
wait_bitset, clock_realtime, any_waker = 9, 256, -1
until = (ctypes.c_long * 2)(*divmod(time.time_ns() + {int(WAIT_SECONDS * 1e9)}, 10**9))
ctypes.CDLL(None).syscall(futex, ctypes.byref(ctypes.c_int()), wait_bitset | clock_realtime, 0,
                          until, None, any_waker)
print(time.time(), until[0] + until[1] / 1e9)
"""
# As std::condition_variable waits: for an hour of the steady clock, in a loop.
WAITS_AN_HOUR = """
import ctypes, time
condition, mutex, libc = ctypes.c_buffer(64), ctypes.c_buffer(64), ctypes.CDLL(None)
until = (ctypes.c_long * 2)(int(time.monotonic()) + 3600, 0)
libc.pthread_mutex_lock(mutex)
print("waits", flush=True)
while libc.pthread_cond_clockwait(condition, mutex, time.CLOCK_MONOTONIC, until) == 0:
    pass
time.sleep(0.01)
print(time.time())
"""


class MovedClockTest(support.NodeTest):
    def test_a_wait_ends_at_its_deadline(self):
        for moved in (-3600, 3600):
            with self.subTest(moved=moved):
                moment = int(time.time()) + moved
                self.live_at(moment)
                printed = subprocess.check_output([sys.executable, "-c", WAITS], timeout=60)
                ended, deadline = map(float, printed.split())
                self.assertAlmostEqual(deadline, moment, delta=120)
                self.assertGreaterEqual(ended, deadline)

    def test_a_running_program_sees_the_time_pass(self):
        clock = moved_clock.MovedClock(self.root)
        child = self.spawn(sys.executable, "-c", WAITS_AN_HOUR, stdout=subprocess.PIPE,
                           environment=clock.environment)
        child.stdout.readline()
        clock.advance(86400)
        self.assertAlmostEqual(float(child.stdout.readline()), clock.now(), delta=120)
        self.assertAlmostEqual(clock.now(), time.time() + 86400, delta=120)


if __name__ == "__main__":
    support.main()
