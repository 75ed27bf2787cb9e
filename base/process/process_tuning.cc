#include "base/process/process_tuning.h"

#include <malloc.h>
#include <sys/resource.h>

#include <absl/synchronization/mutex.h>

#include "base/process/resource_limits.h"

namespace carillon {

void TuneProcess() {
  constexpr int kMiB = 1 << 20;
  const int cores = static_cast<int>(UsableCores());
  (void)::mallopt(M_MMAP_THRESHOLD, 32 * kMiB);
  (void)::mallopt(M_TRIM_THRESHOLD, 128 * kMiB);
  (void)::mallopt(M_TOP_PAD, kMiB);
  (void)::mallopt(M_ARENA_MAX, cores);
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

void ReleaseFreeMemory() {
  (void)::malloc_trim(0);
}

std::uint64_t RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = limit.rlim_max;
  return ::setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

}  // namespace carillon
