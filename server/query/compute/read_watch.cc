#include "server/query/compute/read_watch.h"

#include <algorithm>

#include "base/process/thread_state.h"

namespace carillon {
namespace {

thread_local std::atomic<Instant>* own_read_since = nullptr;

}  // namespace

void ReadWatch::AddThisThread() {
  const std::lock_guard lock(mutex_);
  Reader& reader = readers_.emplace_back();
  reader.thread = OwnThreadId();
  own_read_since = &reader.since;
}

void ReadWatch::MarkRead(Instant since) {
  own_read_since->store(since, std::memory_order_relaxed);
}

bool ReadWatch::IsWaiting() const {
  const Instant began_by = SystemClock().Now() - kSlowRead;
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(readers_, [&](const Reader& reader) {
    return reader.since.load(std::memory_order_relaxed) <= began_by &&
           !IsThreadRunnable(reader.thread);
  });
}

}  // namespace carillon
