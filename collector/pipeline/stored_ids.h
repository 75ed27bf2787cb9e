#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <unordered_map>
#include <vector>

#include "base/model/claim.h"
#include "base/time/clock.h"
#include "collector/pipeline/spool_format.h"

namespace carillon {

// Remembers the ids of the events that this collector has put into chunks. It thus recognizes
// duplicates even while the cluster does not answer.
//
//   Add --> in a batch --HandleWritten--> stored --max_stored newer ones--> forgotten
//
// A duplicate is dropped only once the original is in a chunk on the disk. Otherwise a crash could
// lose both: the original would be checked again, and be dropped because the duplicate may have
// claimed the id in the cluster.
//
// Pure. One caller at a time. Memory: about 100 bytes an id.
class StoredIds {
 public:
  explicit StoredIds(std::size_t max_stored = 500'000) : max_stored_(max_stored) {}

  enum class Fate : std::uint8_t {
    kNew,      // the first event with this id: add it to a batch
    kRepeat,   // the original is stored: drop this event
    kFollows,  // the original is in a batch: HandleWritten reports when to drop this event
  };
  // Checks whether an event's id was seen before, and records it if not. `seconds`: how long an id
  // is remembered. `place` identifies the event in the spool. Requires: Add was not called with
  // this `place` before.
  Fate Add(ClaimId id, std::uint64_t seconds, const CoveredEvent& place, Instant now);
  // Records the id of an event that the collector put into a chunk before its restart. `at`: when
  // the event arrived.
  void AddStored(ClaimId id, Instant at);

  // Call it when a chunk with the events `chunk` has reached the disk. Marks their ids as stored,
  // and appends to `dropped` the duplicates that waited for this (Fate::kFollows). Events without
  // an id are ignored.
  void HandleWritten(const std::vector<CoveredEvent>& chunk, Instant now,
                     std::vector<CoveredEvent>* dropped);

  std::size_t size() const { return stored_.size() + batched_.size(); }

 private:
  // A ClaimId is already a hash, so its first bytes serve as the hash value.
  struct HashOfId {
    std::size_t operator()(ClaimId id) const {
      std::size_t hash = 0;
      const Uuid uuid = id.value();
      std::memcpy(&hash, uuid.bytes.data(), sizeof hash);
      return hash;
    }
  };
  struct Stored {
    ClaimId id;
    Instant at;
  };

  const std::size_t max_stored_;
  std::unordered_map<ClaimId, CoveredEvent, HashOfId> batched_;  // the original of each id
  std::map<CoveredEvent, ClaimId> places_;                       // the reverse of batched_
  std::map<CoveredEvent, std::vector<CoveredEvent>> followers_;  // by the event that they repeat
  std::unordered_map<ClaimId, Instant, HashOfId> stored_;
  std::deque<Stored> order_;  // of stored_, oldest first; may name what was stored again since
};

}  // namespace carillon
