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

// Counts the failed deliveries of a group's open batches, and decides which batches go next. A
// delivery fails if its lease ends and the batch is not done.
//
// A batch is postponed after kMaxFailures, or after one failure if no batch was done since another
// one was postponed. Failures mean either an outage of the consumer, after which the order matters,
// or bad events, which must not block the group. Only the success of a newer batch tells them
// apart:
//
// * Until then, a postponed batch keeps its place. The oldest one is delivered alone, as a *probe*,
//   and each failure of a probe lets one delivery pass the postponed batches.
// * From then on, the batch is *overtaken*, and yields to the others. It regains its place directly
//   after a success. If it fails even then, it yields for a growing pause.
//
// Pure. One caller at a time.
class BatchRetries {
 public:
  static constexpr std::uint64_t kMaxFailures = 3;
  static constexpr Duration kFirstPause = std::chrono::seconds(30);
  static constexpr Duration kLongestPause = std::chrono::minutes(10);

  // Chooses up to `most` of the `available` batches, which are the oldest first, and records their
  // delivery. Batches that yield go only to a consumer that would otherwise get nothing.
  std::vector<BatchId> Deliver(const std::vector<BatchId>& available, std::size_t most,
                               Instant now);
  // For a group that always delivers in order.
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
  // Whether a probe is the only delivery, and another batch waits for its outcome.
  bool IsProbing() const;

 private:
  struct Entry {
    BatchId id;
    bool is_delivered = false;
    bool is_postponed = false;
    bool is_overtaken = false;
    bool is_probe = false;       // in its last delivery
    std::uint64_t failures = 0;  // once it is postponed, only those directly after a success
    std::uint64_t turn = 0;
    Instant yields_until;
  };
  using Key = std::pair<std::uint64_t, std::uint32_t>;  // window, number
  static Key KeyOf(const BatchId& id) { return {id.window, id.number}; }
  // Of a batch that yields: its place among those, the lowest first. nullopt: it does not yield.
  std::optional<std::uint64_t> TurnIfYielding(const BatchId& id, Instant now) const;

  std::map<Key, Entry> batches_;
  std::uint64_t turns_ = 0;
  // Since the last success. A new leader trusts the failures that its predecessor has counted.
  std::uint64_t failures_in_a_row_ = kMaxFailures;
  bool may_pass_ = false;       // a probe has failed since the last delivery
  bool has_postponed_ = false;  // since the last success
};

}  // namespace carillon
