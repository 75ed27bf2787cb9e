#include "net/http/loop_poster.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

#include "base/check.h"

namespace carillon {

LoopPoster::LoopPoster() : descriptor_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  CHECK(descriptor_ >= 0);
}

LoopPoster::~LoopPoster() {
  ::close(descriptor_);
}

void LoopPoster::Post(std::function<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return;
    posted_.push_back(std::move(work));
  }
  Wake();
}

void LoopPoster::PostAfter(Duration wait, std::function<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return;
    later_.emplace(SystemClock().Now() + wait, std::move(work));
  }
  Wake();
}

void LoopPoster::Wake() {
  if (woken_.exchange(true)) return;
  const std::uint64_t one = 1;
  (void)!::write(descriptor_, &one, sizeof(one));  // full is as good as woken
}

void LoopPoster::HandleWake() {
  std::uint64_t count = 0;
  (void)!::read(descriptor_, &count, sizeof(count));  // its value says nothing
  woken_ = false;
}

Instant LoopPoster::TakeDue(Instant now, Work* due) {
  const std::lock_guard lock(mutex_);
  due->swap(posted_);
  while (!later_.empty() && later_.begin()->first <= now) {
    due->push_back(std::move(later_.begin()->second));
    later_.erase(later_.begin());
  }
  return later_.empty() ? Instant::max() : later_.begin()->first;
}

void LoopPoster::Close() {
  Work dropped;
  std::multimap<Instant, std::function<void()>> dropped_later;
  const std::lock_guard lock(mutex_);  // let go before what is dropped is destroyed
  closed_ = true;
  dropped.swap(posted_);
  dropped_later.swap(later_);
}

}  // namespace carillon
