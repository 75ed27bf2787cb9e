// Loaded before libc into a node (LD_PRELOAD): its disk fails and its clock jumps as a shared page
// says. CARILLON_SHIM_PAGE names the file of the page, CARILLON_SHIM_PATH what a path must contain
// for its calls to fail. It also counts the calls that change files of such paths or talk to others
// over TCP, and kills the process before the one that the page says.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct Page {
  volatile uint8_t fail_reads, fail_writes, fail_syncs;
  volatile uint8_t write_mb_per_second;  // 0: as fast as the disk is
  volatile uint32_t failed;         // calls that did
  volatile int64_t ahead_seconds;   // of the wall clock
  volatile uint32_t changes;        // calls that change a file or talk to another process
  volatile uint32_t kill_at;        // the process dies before this one; 0: it does not
};

static struct Page quiet;
static struct Page* page = &quiet;
static const char* wanted = "";

__attribute__((constructor)) static void Open(void) {
  const char* path = getenv("CARILLON_SHIM_PAGE");
  if (getenv("CARILLON_SHIM_PATH") != NULL) wanted = getenv("CARILLON_SHIM_PATH");
  if (path == NULL) return;
  const int fd = open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) abort();
  void* mapped = mmap(NULL, sizeof(struct Page), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) abort();
  page = mapped;
  close(fd);
}

static int IsWanted(int fd) {
  char link[32], path[4096];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t size = readlink(link, path, sizeof path - 1);
  if (size <= 0) return 0;
  path[size] = 0;
  return strstr(path, wanted) != NULL;
}

static void Count(void) {
  if (__sync_add_and_fetch(&page->changes, 1) == page->kill_at) kill(getpid(), SIGKILL);
}
static void CountFd(int fd) {
  if (page != &quiet && IsWanted(fd)) Count();
}
static void CountPath(const char* path) {
  if (page != &quiet && strstr(path, wanted) != NULL) Count();
}

static int Fails(uint8_t on, int fd) {
  if (!on || !IsWanted(fd)) return 0;
  __sync_fetch_and_add(&page->failed, 1);
  errno = EIO;
  return 1;
}

#define REAL(name) static __typeof__(&name) real; if (!real) real = dlsym(RTLD_NEXT, #name)

ssize_t pread(int fd, void* into, size_t size, off_t at) {
  REAL(pread);
  return Fails(page->fail_reads, fd) ? -1 : real(fd, into, size, at);
}
ssize_t pread64(int fd, void* into, size_t size, off64_t at) { return pread(fd, into, size, at); }

ssize_t preadv2(int fd, const struct iovec* into, int count, off_t at, int flags) {
  REAL(preadv2);
  return Fails(page->fail_reads, fd) ? -1 : real(fd, into, count, at, flags);
}

ssize_t pwritev(int fd, const struct iovec* from, int count, off_t at) {
  REAL(pwritev);
  CountFd(fd);
  const uint8_t rate = page->write_mb_per_second;
  if (rate != 0 && IsWanted(fd)) {
    for (int i = 0; i < count; ++i) usleep(from[i].iov_len / rate);
  }
  return Fails(page->fail_writes, fd) ? -1 : real(fd, from, count, at);
}

ssize_t pwrite(int fd, const void* from, size_t size, off_t at) {
  REAL(pwrite);
  CountFd(fd);
  return Fails(page->fail_writes, fd) ? -1 : real(fd, from, size, at);
}
ssize_t pwrite64(int fd, const void* from, size_t size, off64_t at) {
  return pwrite(fd, from, size, at);
}

ssize_t write(int fd, const void* from, size_t size) {
  REAL(write);
  CountFd(fd);
  return Fails(page->fail_writes, fd) ? -1 : real(fd, from, size);
}

int fdatasync(int fd) {
  REAL(fdatasync);
  CountFd(fd);
  return Fails(page->fail_syncs, fd) ? -1 : real(fd);
}

int fsync(int fd) {
  REAL(fsync);
  CountFd(fd);
  return Fails(page->fail_syncs, fd) ? -1 : real(fd);
}

int rename(const char* from, const char* to) {
  REAL(rename);
  CountPath(to);
  return real(from, to);
}

int unlink(const char* path) {
  REAL(unlink);
  CountPath(path);
  return real(path);
}

int mkdir(const char* path, mode_t mode) {
  REAL(mkdir);
  CountPath(path);
  return real(path, mode);
}

int ftruncate(int fd, off_t size) {
  REAL(ftruncate);
  CountFd(fd);
  return real(fd, size);
}
int ftruncate64(int fd, off64_t size) { return ftruncate(fd, size); }

int open(const char* path, int flags, ...) {
  va_list list;
  va_start(list, flags);
  const mode_t mode = flags & O_CREAT ? va_arg(list, mode_t) : 0;
  va_end(list);
  REAL(open);
  if (flags & (O_CREAT | O_TRUNC)) CountPath(path);
  return real(path, flags, mode);
}
int open64(const char* path, int flags, ...) {
  va_list list;
  va_start(list, flags);
  const mode_t mode = flags & O_CREAT ? va_arg(list, mode_t) : 0;
  va_end(list);
  return open(path, flags, mode);
}

int connect(int fd, const struct sockaddr* to, socklen_t size) {
  REAL(connect);
  if (page != &quiet) Count();
  return real(fd, to, size);
}

ssize_t sendmsg(int fd, const struct msghdr* message, int flags) {
  REAL(sendmsg);
  if (page != &quiet) Count();
  return real(fd, message, flags);
}

ssize_t recv(int fd, void* into, size_t size, int flags) {
  REAL(recv);
  const ssize_t got = real(fd, into, size, flags);
  if (got > 0 && page != &quiet) Count();  // heard, and not acted on
  return got;
}

ssize_t recvmsg(int fd, struct msghdr* message, int flags) {
  REAL(recvmsg);
  const ssize_t got = real(fd, message, flags);
  if (got > 0 && page != &quiet) Count();
  return got;
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  REAL(clock_gettime);
  const int result = real(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += page->ahead_seconds;
  return result;
}

// A name that ends in ".test" stands for the address in the file of that name in the directory
// CARILLON_SHIM_NAMES. No resolver is asked for it.
int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints,
                struct addrinfo** found) {
  int (*next)(const char*, const char*, const struct addrinfo*, struct addrinfo**) =
      dlsym(RTLD_NEXT, "getaddrinfo");
  const char* directory = getenv("CARILLON_SHIM_NAMES");
  const char* suffix = name == NULL ? NULL : strrchr(name, '.');
  const int is_numeric = hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0;
  if (directory == NULL || suffix == NULL || strcmp(suffix, ".test") != 0 || is_numeric) {
    return next(name, service, hints, found);
  }
  char path[4096], address[64];
  snprintf(path, sizeof path, "%s/%s", directory, name);
  FILE* file = fopen(path, "re");
  if (file == NULL) return EAI_NONAME;
  const int is_read = fgets(address, sizeof address, file) != NULL;
  fclose(file);
  return is_read ? next(address, service, hints, found) : EAI_NONAME;
}
