#include "base/process/compute_turns.h"

#include <utility>

#include "base/process/resource_limits.h"

namespace carillon {
namespace {

thread_local ComputeTurns::Turn* own_turn = nullptr;

}  // namespace

ComputeTurns* ComputeTurns::OfProcess() {
  static auto* const turns = new ComputeTurns(UsableCores(), &SystemClock());  // outlives main
  return turns;
}

ComputeTurns::Turn::Turn(ComputeTurns* turns) : turns_(own_turn == nullptr ? turns : nullptr) {
  if (turns_ == nullptr) return;
  own_turn = this;
  turns_->Acquire(this);
}

ComputeTurns::Turn::~Turn() {
  if (turns_ == nullptr) return;
  own_turn = nullptr;
  turns_->Release(this);
}

ComputeTurns::Pause::Pause() : turn_(std::exchange(own_turn, nullptr)) {
  if (turn_ != nullptr) turn_->turns_->Release(turn_);
}

ComputeTurns::Pause::~Pause() {
  own_turn = turn_;
  if (turn_ != nullptr) turn_->turns_->Acquire(turn_);
}

void ComputeTurns::Yield() {
  if (own_turn == nullptr) return;
  ComputeTurns* const turns = own_turn->turns_;
  if (turns->clock_->Now() - own_turn->began_ >= kSlice) turns->Acquire(own_turn);
}

std::size_t ComputeTurns::waiting() const {
  const std::lock_guard lock(mutex_);
  return waiters_.size();
}

// A holder queues before its turn is handed out, because its kind may be the next again.
void ComputeTurns::Acquire(Turn* turn) {
  std::unique_lock lock(mutex_);
  TakeBack(turn, clock_->Now());
  turn->is_queued_ = true;
  waiters_.Push(turn->kind_, turn);
  do {
    HandOut(clock_->Now());
  } while (!turn->wake_.wait_for(lock, kLongestTurn, [turn] { return !turn->is_queued_; }));
  turn->began_ = clock_->Now();  // the wait for a core does not shorten the slice
}

void ComputeTurns::Release(Turn* turn) {
  const std::lock_guard lock(mutex_);
  const Instant now = clock_->Now();
  TakeBack(turn, now);
  HandOut(now);
}

void ComputeTurns::TakeBack(Turn* turn, Instant now) {
  if (std::erase(holders_, turn) > 0) waiters_.Charge(turn->kind_, now - turn->began_);
}

void ComputeTurns::HandOut(Instant now) {
  while (!holders_.empty() && now - holders_.front()->began_ >= kLongestTurn) {
    TakeBack(holders_.front(), now);
  }
  while (holders_.size() < width_ && !waiters_.empty()) {
    Turn* const next = waiters_.Pop().second;
    holders_.push_back(next);
    next->is_queued_ = false;
    next->began_ = now;
    next->wake_.notify_one();
  }
}

}  // namespace carillon
