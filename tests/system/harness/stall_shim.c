// Loaded before libc (LD_PRELOAD): the threads of Carillon's programs stall as on a crowded machine.
// This shows races between an answer and what a program does after it. Other programs are left alone.
//
// A thread stalls now and then after it has written or was woken, for at most a tenth of its time.
// The thread of the log is late with every line.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { kLongestStallMs = 60, kMsForEachStalledMs = 10, kSavedUpMs = 1200, kLogMs = 250 };

#define REAL(name) static __typeof__(&name) real; if (!real) real = dlsym(RTLD_NEXT, #name)

static long NowMs(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int IsCarillon(void) { return strstr(program_invocation_short_name, "carillon") != NULL; }

static int IsLogThread(void) {
  char name[16];
  return prctl(PR_GET_NAME, name) == 0 && strcmp(name, "log") == 0;
}

// How long this thread stalls now. Mostly 0.
static long DrawStallMs(void) {
  static __thread long allowed_at;
  static __thread unsigned seed;
  const long now = NowMs();
  if (!IsCarillon() || now < allowed_at) return 0;
  if (seed == 0) seed = (unsigned)(now * gettid());
  if (rand_r(&seed) % 3 != 0 || IsLogThread()) return 0;
  const long ms = 1 + rand_r(&seed) % kLongestStallMs;
  if (allowed_at < now - kSavedUpMs) allowed_at = now - kSavedUpMs;
  allowed_at += ms * kMsForEachStalledMs;
  return ms;
}

static ssize_t StallAfter(ssize_t result) {
  const int error = errno;
  const long ms = DrawStallMs();
  if (ms > 0) usleep(ms * 1000);
  errno = error;
  return result;
}

ssize_t write(int fd, const void* data, size_t size) {
  REAL(write);
  if (fd == STDERR_FILENO && IsLogThread()) {
    // It stays runnable, like a thread that waits for a core: see has_unwritten_log in process.py.
    for (const long end = NowMs() + kLogMs; NowMs() < end;) sched_yield();
  }
  return StallAfter(real(fd, data, size));
}

ssize_t writev(int fd, const struct iovec* parts, int count) {
  REAL(writev);
  return StallAfter(real(fd, parts, count));
}

ssize_t send(int fd, const void* data, size_t size, int flags) {
  REAL(send);
  return StallAfter(real(fd, data, size, flags));
}

ssize_t sendmsg(int fd, const struct msghdr* message, int flags) {
  REAL(sendmsg);
  return StallAfter(real(fd, message, flags));
}

static int WakeLate(int result, pthread_mutex_t* mutex) {
  const long ms = result == 0 ? DrawStallMs() : 0;
  if (ms > 0) {
    pthread_mutex_unlock(mutex);
    usleep(ms * 1000);
    pthread_mutex_lock(mutex);
  }
  return result;
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  REAL(pthread_cond_wait);
  return WakeLate(real(condition, mutex), mutex);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* end) {
  REAL(pthread_cond_clockwait);
  return WakeLate(real(condition, mutex, clock, end), mutex);
}
