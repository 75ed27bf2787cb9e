#include "feed/groups/retries.h"

#include "base/time/backoff.h"

namespace carillon {

void BatchRetries::HandleDelivery(const BatchId& id) {
  Entry& entry = batches_[KeyOf(id)];
  entry.id = id;
  entry.is_delivered = true;
}

bool BatchRetries::HandleFailure(const BatchId& id, Instant now) {
  Entry& entry = batches_.at(KeyOf(id));
  entry.is_delivered = false;
  entry.turn = ++turns_;
  const bool follows_success = std::exchange(has_succeeded_, false);
  if (entry.is_postponed) {
    if (follows_success) {
      entry.yields_until = now + BackoffAfter(++entry.failures, kFirstPause, kLongestPause);
    }
    return false;
  }
  if (++entry.failures < kMaxFailures && !has_postponed_) return false;
  entry.failures = 0;
  entry.is_postponed = has_postponed_ = true;
  return true;
}

void BatchRetries::HandleDone(const BatchId& id) {
  Forget(id);
  has_succeeded_ = true;
  has_postponed_ = false;
}

void BatchRetries::Restore(const BatchId& id) {
  Entry& entry = batches_[KeyOf(id)];
  entry.id = id;
  entry.is_postponed = true;
}

std::vector<BatchId> BatchRetries::Delivered() const {
  std::vector<BatchId> ids;
  for (const auto& [key, entry] : batches_) {
    if (entry.is_delivered) ids.push_back(entry.id);
  }
  return ids;
}

std::vector<BatchId> BatchRetries::Postponed() const {
  std::vector<BatchId> ids;
  for (const auto& [key, entry] : batches_) {
    if (entry.is_postponed) ids.push_back(entry.id);
  }
  return ids;
}

std::optional<std::uint64_t> BatchRetries::TurnIfYielding(const BatchId& id, Instant now) const {
  const auto found = batches_.find(KeyOf(id));
  if (found == batches_.end() || !found->second.is_postponed) return std::nullopt;
  if (has_succeeded_ && now >= found->second.yields_until) return std::nullopt;
  return found->second.turn;
}

}  // namespace carillon
