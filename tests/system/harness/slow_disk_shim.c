// Loaded before libc (LD_PRELOAD): reads and syncs wait as the file CARILLON_DISK_PAGE says.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

struct Page {
  char path[256];  // what the paths of the slow files contain
  volatile uint32_t read_ms, sync_ms;
};

static struct Page quiet;
static const struct Page* page = &quiet;

__attribute__((constructor)) static void Open(void) {
  const int fd = open(getenv("CARILLON_DISK_PAGE"), O_RDONLY | O_CLOEXEC);
  page = mmap(NULL, sizeof(struct Page), PROT_READ, MAP_SHARED, fd, 0);
  if (page == MAP_FAILED) abort();
  close(fd);
}

static int IsSlow(uint32_t ms, int fd) {
  if (ms == 0) return 0;
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, page->path) != NULL;
}

static void Wait(const volatile uint32_t* ms, int fd) {
  if (!IsSlow(*ms, fd)) return;
  for (uint32_t waited = 0; waited < *ms; waited += 300) usleep(300000);
}

#define REAL(name) static __typeof__(&name) real; if (!real) real = dlsym(RTLD_NEXT, #name)

ssize_t pread(int fd, void* into, size_t size, off_t at) {
  REAL(pread);
  Wait(&page->read_ms, fd);
  return real(fd, into, size, at);
}
ssize_t pread64(int fd, void* into, size_t size, off64_t at) { return pread(fd, into, size, at); }

// The programs call it only with RWF_NOWAIT. A slow file is never in the page cache.
ssize_t preadv2(int fd, const struct iovec* into, int count, off_t at, int flags) {
  REAL(preadv2);
  if (!IsSlow(page->read_ms, fd)) return real(fd, into, count, at, flags);
  errno = EAGAIN;
  return -1;
}

int fdatasync(int fd) {
  REAL(fdatasync);
  Wait(&page->sync_ms, fd);
  return real(fd);
}

int fsync(int fd) {
  REAL(fsync);
  Wait(&page->sync_ms, fd);
  return real(fd);
}
