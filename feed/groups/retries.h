#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "feed/groups/window.h"

namespace carillon {

// Counts the failed deliveries of a group's open batches, and decides which batches yield to the
// others. A delivery fails if its lease ends and the batch is not done.
//
// A batch is postponed after kMaxFailures, or after one failure if no batch was done since another
// one was postponed. A postponed batch yields, but regains its place directly after a success, so
// a group resumes with the oldest batch after an outage. If the batch fails even then, it yields
// for a growing pause. Pure. One caller at a time.
class BatchRetries {
 public:
  static constexpr std::uint64_t kMaxFailures = 3;
  static constexpr Duration kFirstPause = std::chrono::seconds(30);
  static constexpr Duration kLongestPause = std::chrono::minutes(10);

  void HandleDelivery(const BatchId& id);
  // True: the batch is postponed from now on. Requires: `id` is in Delivered().
  bool HandleFailure(const BatchId& id, Instant now);
  void HandleDone(const BatchId& id);
  // For a batch that has changed since its delivery.
  void Forget(const BatchId& id) { batches_.erase(KeyOf(id)); }
  // For a batch that is stored as postponed.
  void Restore(const BatchId& id);

  // The batches whose last delivery has no outcome yet.
  std::vector<BatchId> Delivered() const;
  // The oldest first.
  std::vector<BatchId> Postponed() const;
  // Of a batch that yields: its place among those, the lowest first. nullopt: it does not yield.
  std::optional<std::uint64_t> TurnIfYielding(const BatchId& id, Instant now) const;

 private:
  struct Entry {
    BatchId id;
    bool is_delivered = false;
    bool is_postponed = false;
    std::uint64_t failures = 0;  // once it is postponed, only those directly after a success
    std::uint64_t turn = 0;
    Instant yields_until;
  };
  using Key = std::pair<std::uint64_t, std::uint32_t>;  // window, number
  static Key KeyOf(const BatchId& id) { return {id.window, id.number}; }

  std::map<Key, Entry> batches_;
  std::uint64_t turns_ = 0;
  bool has_succeeded_ = false;  // the last outcome
  bool has_postponed_ = false;  // since the last success
};

}  // namespace carillon
