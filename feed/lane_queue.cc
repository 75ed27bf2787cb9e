#include "feed/lane_queue.h"

#include <algorithm>

#include "base/time/backoff.h"

namespace carillon {

LaneQueue::Id LaneQueue::Add(Duration pause, Instant now) {
  tasks_[++last_id_] = {};
  RunWithin(last_id_, pause, now);
  return last_id_;
}

void LaneQueue::Wake(Id id, Instant now) {
  if (tasks_.contains(id)) RunWithin(id, Duration::zero(), now);
}

void LaneQueue::Remove(Id id, Instant now) {
  waiting_.erase({tasks_.at(id).due_at, id});
  tasks_.erase(id);
  EndStep(id, now);
}

void LaneQueue::RunWithin(Id id, Duration pause, Instant now) {
  Instant& due_at = tasks_.at(id).due_at;
  waiting_.erase({due_at, id});
  if (pause != kUntilWoken) due_at = std::min(due_at, now + std::max(pause, Duration::zero()));
  if (due_at != Instant::max() && !IsRunning(id)) waiting_.emplace(due_at, id);
}

Instant LaneQueue::NextBegin() const {
  if (waiting_.empty() || running_.size() == limits_.max) return Instant::max();
  const Instant due_at = waiting_.begin()->first;
  return running_.size() < width_ ? due_at : std::max(due_at, widened_at_) + kWidenAfter;
}

std::optional<LaneQueue::Id> LaneQueue::Begin(Instant now) {
  if (now < NextBegin()) return std::nullopt;
  if (running_.size() == width_) {
    width_ = std::min(2 * width_, limits_.max);
    widened_at_ = now;
  }
  const Id id = waiting_.begin()->second;
  waiting_.erase(waiting_.begin());
  tasks_.at(id).due_at = Instant::max();
  running_.insert(id);
  return id;
}

std::uint64_t LaneQueue::End(Id id, std::optional<Duration> pause, Instant now) {
  EndStep(id, now);
  std::uint64_t& failures = tasks_.at(id).failures;
  failures = pause ? 0 : failures + 1;
  RunWithin(id, pause.value_or(BackoffAfter(failures, kFirstBackoff, kMaxBackoff)), now);
  return failures;
}

// The steps that still run may hang, so the lane keeps its least width beside them.
void LaneQueue::EndStep(Id id, Instant now) {
  running_.erase(id);
  if (waiting_.empty() || now < waiting_.begin()->first) {
    width_ = std::min(width_, running_.size() + limits_.min);
  }
}

}  // namespace carillon
