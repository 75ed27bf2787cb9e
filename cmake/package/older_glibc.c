// The functions that Debian 12's libraries call, and that glibc 2.34 lacks. The portable archive
// loads this library after glibc, so a newer glibc serves them itself.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

void arc4random_buf(void* buffer, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t count = getrandom((char*)buffer + done, size - done, 0);
    if (count > 0) {
      done += (size_t)count;
    } else if (errno != EINTR) {
      abort();  // the function cannot fail
    }
  }
}

uint32_t arc4random(void) {
  uint32_t number = 0;
  arc4random_buf(&number, sizeof number);
  return number;
}

struct search {
  uintptr_t address;
  struct dl_find_object* result;
};

static int examine(struct dl_phdr_info* object, size_t size, void* argument) {
  (void)size;
  const struct search* search = argument;
  struct dl_find_object found = {0};
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)* segment = &object->dlpi_phdr[i];
    const uintptr_t start = object->dlpi_addr + segment->p_vaddr;
    if (segment->p_type == PT_GNU_EH_FRAME) found.dlfo_eh_frame = (void*)start;
    if (segment->p_type == PT_LOAD && search->address - start < segment->p_memsz) {
      found.dlfo_map_start = (void*)start;
      found.dlfo_map_end = (void*)(start + segment->p_memsz);
    }
  }
  if (found.dlfo_map_end == NULL) return 0;
  *search->result = found;
  return 1;
}

// Only as much as libgcc needs to unwind the stack for an exception.
int _dl_find_object(void* address, struct dl_find_object* result) {
  struct search search = {(uintptr_t)address, result};
  return dl_iterate_phdr(examine, &search) != 0 ? 0 : -1;
}
