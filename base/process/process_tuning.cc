#include "base/process/process_tuning.h"

#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>

#include <new>

#include <absl/synchronization/mutex.h>

#include "base/process/resource_limits.h"

namespace carillon {
namespace {

constexpr int kMiB = 1 << 20;
constexpr int kKeptBytes = 128 * kMiB;

// glibc trims the top of a thread's heap only when a large block of that heap is freed. It assigns
// the heaps to new threads in turn, so a chain of `*left` threads visits as many heaps.
void* FreeInNextHeaps(void* left) {
  constexpr std::size_t kLargeBlock = 128 << 10;
  void* volatile block = ::operator new(kLargeBlock, std::nothrow);  // the compiler must keep it
  ::operator delete(block);
  pthread_t next{};
  if ((*static_cast<int*>(left))-- > 0 &&
      ::pthread_create(&next, nullptr, FreeInNextHeaps, left) == 0) {
    (void)::pthread_join(next, nullptr);
  }
  return nullptr;
}

}  // namespace

void TuneProcess() {
  const int cores = static_cast<int>(UsableCores());
  (void)::mallopt(M_MMAP_THRESHOLD, 32 * kMiB);
  (void)::mallopt(M_TRIM_THRESHOLD, kKeptBytes);
  (void)::mallopt(M_TOP_PAD, kMiB);
  (void)::mallopt(M_ARENA_MAX, cores);
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

void ReleaseHeapTops() {
  int heaps = static_cast<int>(UsableCores());
  (void)::mallopt(M_TRIM_THRESHOLD, 0);
  (void)::mallopt(M_TOP_PAD, 0);  // a trim leaves this much of each heap resident
  FreeInNextHeaps(&heaps);
  (void)::mallopt(M_TOP_PAD, kMiB);
  (void)::mallopt(M_TRIM_THRESHOLD, kKeptBytes);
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
