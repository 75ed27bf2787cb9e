#include "base/process/thread_priority.h"

#include <sys/resource.h>

namespace carillon {
namespace {

thread_local bool has_low_thread_priority = false;

}  // namespace

void LowerThreadPriority(int nice) {
  // Linux applies it to one thread. It fails only if the priority is lower already.
  (void)::setpriority(PRIO_PROCESS, 0, nice);
  has_low_thread_priority = true;
}

bool HasLowThreadPriority() {
  return has_low_thread_priority;
}

}  // namespace carillon
