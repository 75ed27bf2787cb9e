#include "feed/groups/retries.h"

#include <algorithm>
#include <set>

#include "base/time/backoff.h"

namespace carillon {

std::vector<BatchId> BatchRetries::Deliver(const std::vector<BatchId>& available, std::size_t most,
                                           Instant now) {
  std::vector<BatchId> chosen;
  std::set<std::pair<std::uint64_t, BatchId>> yielding;
  for (const BatchId& id : available) {
    if (const auto turn = TurnIfYielding(id, now)) {
      yielding.emplace(*turn, id);
    } else {
      chosen.push_back(id);
    }
  }
  // A consumer may hold a failed batch through a long pause, in which the outage ends. So a failure
  // counts only for batches that were there at the delivery.
  const bool is_probe = !chosen.empty() && !may_pass_ && available.size() > 1 &&
                        failures_in_a_row_ + 1 >= kMaxFailures;
  if (chosen.empty()) {
    for (const auto& [turn, id] : yielding) chosen.push_back(id);
  }
  chosen.resize(std::min(chosen.size(), most));
  if (chosen.empty()) return chosen;
  Entry& first = batches_[KeyOf(chosen.front())];
  if (is_probe && first.is_postponed) chosen.resize(1);
  for (const BatchId& id : chosen) HandleDelivery(id);
  first.is_probe = is_probe;
  may_pass_ = false;
  return chosen;
}

void BatchRetries::HandleDelivery(const BatchId& id) {
  Entry& entry = batches_[KeyOf(id)];
  entry.id = id;
  entry.is_delivered = true;
}

bool BatchRetries::HandleFailure(const BatchId& id, Instant now) {
  Entry& entry = batches_.at(KeyOf(id));
  entry.is_delivered = false;
  entry.turn = ++turns_;
  const bool was_probe = std::exchange(entry.is_probe, false);
  const bool follows_success = failures_in_a_row_++ == 0;
  if (entry.is_postponed) {
    may_pass_ = may_pass_ || was_probe;
    if (entry.is_overtaken && follows_success) {
      entry.yields_until = now + BackoffAfter(++entry.failures, kFirstPause, kLongestPause);
    }
    return false;
  }
  if (++entry.failures < kMaxFailures && !has_postponed_) return false;
  entry.failures = 0;
  entry.is_postponed = has_postponed_ = true;
  may_pass_ = may_pass_ || was_probe;
  return true;
}

void BatchRetries::HandleDone(const BatchId& id) {
  Forget(id);
  for (auto& [key, entry] : batches_) {
    if (key > KeyOf(id)) break;
    entry.is_overtaken = entry.is_postponed;
  }
  failures_in_a_row_ = 0;
  has_postponed_ = may_pass_ = false;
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

bool BatchRetries::IsProbing() const {
  const std::vector<BatchId> delivered = Delivered();
  return delivered.size() == 1 && batches_.at(KeyOf(delivered.front())).is_probe;
}

std::optional<std::uint64_t> BatchRetries::TurnIfYielding(const BatchId& id, Instant now) const {
  const auto found = batches_.find(KeyOf(id));
  if (found == batches_.end() || !found->second.is_postponed) return std::nullopt;
  const Entry& entry = found->second;
  const bool yields =
      entry.is_overtaken ? failures_in_a_row_ > 0 || now < entry.yields_until : may_pass_;
  if (!yields) return std::nullopt;
  return entry.turn;
}

}  // namespace carillon
