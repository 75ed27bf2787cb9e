// Loaded before libc (LD_PRELOAD), beside a library that moves a clock. Abseil, and so gRPC, waits
// until an absolute time by a bare system call, and the kernel knows nothing of the move: with a
// clock set back, such a wait ends at once and its thread spins; with a clock set ahead, it ends
// late. This converts the deadline to the kernel's clock.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { kNanosPerSecond = 1000000000 };

long syscall(long number, ...) {
  static long (*real)(long, ...);
  if (!real) real = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
  long a[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; ++i) a[i] = va_arg(list, long);
  va_end(list);
  struct timespec until;
  if (number == SYS_futex && ((int)a[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && a[3] != 0) {
    const clockid_t clock = a[1] & FUTEX_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    struct timespec moved, kernel;
    clock_gettime(clock, &moved);
    real(SYS_clock_gettime, clock, &kernel);
    until = *(const struct timespec*)a[3];
    // One second is borrowed, so that the nanoseconds are not negative.
    const int64_t nanos = kNanosPerSecond + until.tv_nsec + kernel.tv_nsec - moved.tv_nsec;
    until.tv_sec += kernel.tv_sec - moved.tv_sec + nanos / kNanosPerSecond - 1;
    until.tv_nsec = nanos % kNanosPerSecond;
    if (until.tv_sec < 0) until.tv_sec = 0;  // the kernel refuses a negative time
    a[3] = (long)&until;
  }
  return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
