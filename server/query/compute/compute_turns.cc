#include "server/query/compute/compute_turns.h"

#include "base/check.h"

namespace carillon {
namespace {

thread_local ComputeTurns::Turn* own_turn = nullptr;

}  // namespace

ComputeTurns::Turn::Turn(ComputeTurns* turns) : turns_(turns) {
  CHECK(own_turn == nullptr);
  own_turn = this;
  std::unique_lock lock(turns_->mutex_);
  turns_->Acquire(&lock);
  began_ = turns_->clock_->Now();
}

ComputeTurns::Turn::~Turn() {
  own_turn = nullptr;
  const std::lock_guard lock(turns_->mutex_);
  turns_->Release();
}

void ComputeTurns::Yield() {
  if (own_turn == nullptr) return;
  ComputeTurns* const turns = own_turn->turns_;
  if (turns->clock_->Now() - own_turn->began_ < kSlice) return;
  std::unique_lock lock(turns->mutex_);
  turns->Release();
  turns->Acquire(&lock);
  own_turn->began_ = turns->clock_->Now();
}

std::size_t ComputeTurns::waiting() const {
  const std::lock_guard lock(mutex_);
  return waiters_.size();
}

void ComputeTurns::Acquire(std::unique_lock<std::mutex>* lock) {
  if (free_ > 0) {
    --free_;
    return;
  }
  Waiter waiter;
  waiters_.push_back(&waiter);
  waiter.wake.wait(*lock, [&] { return waiter.has_turn; });
}

// Requires: mutex_ is held.
void ComputeTurns::Release() {
  if (waiters_.empty()) {
    ++free_;
    return;
  }
  waiters_.front()->has_turn = true;
  waiters_.front()->wake.notify_one();
  waiters_.pop_front();
}

}  // namespace carillon
