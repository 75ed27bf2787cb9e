// Loaded before libc (LD_PRELOAD): the disk behaves like a network share. It has no hard links, and
// the sync of a directory fails with the error number in CARILLON_SHIM_ERRNO.
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd) {
  struct stat info;
  if (fstat(fd, &info) != 0 || !S_ISDIR(info.st_mode)) return (int)syscall(SYS_fsync, fd);
  errno = atoi(getenv("CARILLON_SHIM_ERRNO"));
  return -1;
}

int link(const char* from, const char* to) {
  errno = EPERM;
  return -1;
}
