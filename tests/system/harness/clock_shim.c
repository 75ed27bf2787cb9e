// Loaded before libc (LD_PRELOAD): adds the seconds in the file CARILLON_CLOCK_FILE to the clocks
// of a process, and converts absolute deadlines back to the kernel's clocks. deadline_shim.c
// converts those of bare system calls.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

// The process has the shifts 0 and CARILLON_CLOCK_BRANCH.
struct Ahead {
  volatile int64_t passed_seconds, wall_shifts[256];
};

static const struct Ahead kUnmoved;
static const struct Ahead* ahead = &kUnmoved;
static long branch;

__attribute__((constructor)) static void MapFile(void) {
  const char* path = getenv("CARILLON_CLOCK_FILE");
  if (path == NULL) return;
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  const void* mapped = mmap(NULL, sizeof(struct Ahead), PROT_READ, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) abort();
  ahead = mapped;
  const char* number = getenv("CARILLON_CLOCK_BRANCH");
  if (number != NULL) branch = strtol(number, NULL, 10);
  close(fd);
}

#define REAL(name) static __typeof__(&name) real; if (!real) real = dlsym(RTLD_NEXT, #name)

static int64_t SecondsAhead(clockid_t clock) {
  switch (clock) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
      return ahead->passed_seconds + ahead->wall_shifts[0] +
             (branch == 0 ? 0 : ahead->wall_shifts[branch]);
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_BOOTTIME:
      return ahead->passed_seconds;
    default:
      return 0;
  }
}

static int KernelTime(clockid_t clock, struct timespec* now) {
  REAL(clock_gettime);
  return real(clock, now);
}

// A deadline that a jump has passed becomes second 1: the kernel refuses a negative time, and zero
// disarms a timer.
static struct timespec KernelDeadline(clockid_t clock, const struct timespec* until) {
  const int64_t seconds = until->tv_sec - SecondsAhead(clock);
  return (struct timespec){seconds < 1 ? 1 : seconds, until->tv_nsec};
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = KernelTime(clock, now);
  if (result == 0) now->tv_sec += SecondsAhead(clock);
  return result;
}

int gettimeofday(struct timeval* now, void* zone) {
  REAL(gettimeofday);
  const int result = real(now, zone);
  if (result == 0) now->tv_sec += SecondsAhead(CLOCK_REALTIME);
  return result;
}

time_t time(time_t* result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result != NULL) *result = now.tv_sec;
  return now.tv_sec;
}

// A long wait ends after a second as a spurious wakeup, so that its caller notices a jump.
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* until) {
  REAL(pthread_cond_clockwait);
  const struct timespec deadline = KernelDeadline(clock, until);
  struct timespec soon;
  KernelTime(clock, &soon);
  if (deadline.tv_sec <= ++soon.tv_sec) return real(condition, mutex, clock, &deadline);
  const int error = real(condition, mutex, clock, &soon);
  return error == ETIMEDOUT ? 0 : error;
}

// glibc has no call that returns the clock of a condition; the deadline's size identifies it.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const struct timespec* until) {
  const clockid_t clock = until->tv_sec > 1000000000 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  return pthread_cond_clockwait(condition, mutex, clock, until);
}

int sem_clockwait(sem_t* semaphore, clockid_t clock, const struct timespec* until) {
  REAL(sem_clockwait);
  const struct timespec deadline = KernelDeadline(clock, until);
  return real(semaphore, clock, &deadline);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec* until,
                    struct timespec* left) {
  REAL(clock_nanosleep);
  const struct timespec deadline = flags & TIMER_ABSTIME ? KernelDeadline(clock, until) : *until;
  return real(clock, flags, &deadline, left);
}

// The programs create their timers on the steady clock.
int timerfd_settime(int fd, int flags, const struct itimerspec* when, struct itimerspec* before) {
  REAL(timerfd_settime);
  struct itimerspec converted = *when;
  const int is_armed = when->it_value.tv_sec != 0 || when->it_value.tv_nsec != 0;
  if (is_armed && (flags & TFD_TIMER_ABSTIME)) {
    converted.it_value = KernelDeadline(CLOCK_MONOTONIC, &when->it_value);
  }
  return real(fd, flags, &converted, before);
}
