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

// The ids of events that this collector has put into chunks: an event that comes again is known for
// one without the ring, which may be what did not answer.
//
//   Add --> in a batch --HandleWritten--> stored --max_stored newer ones--> forgotten
//
// An event is dropped for another one only when that one is in a chunk on the disk. Before that a
// crash could have the other one looked at again, and dropped for this one, which may have claimed
// the id in the ring: then neither would be stored.
//
// Pure. One caller at a time. Memory: about 100 bytes an id.
class StoredIds {
 public:
  explicit StoredIds(std::size_t max_stored = 500'000) : max_stored_(max_stored) {}

  enum class Fate : std::uint8_t {
    kNew,      // the first of its id: it goes into a batch
    kRepeat,   // the first one is stored: it is to be dropped
    kFollows,  // the first one is in a batch: HandleWritten says when this one is to be dropped
  };
  // `seconds`: how long an id is remembered. Requires: a place that was not added before.
  Fate Add(ClaimId id, std::uint64_t seconds, const CoveredEvent& place, Instant now);
  // An event that an earlier process has put into a chunk, so long ago.
  void AddStored(ClaimId id, Instant at);

  // The events of a chunk that is on the disk; those without an id change nothing. Appends to
  // `dropped` those that follow them.
  void HandleWritten(const std::vector<CoveredEvent>& chunk, Instant now,
                     std::vector<CoveredEvent>* dropped);

  std::size_t size() const { return stored_.size() + batched_.size(); }

 private:
  // Ids are hashes.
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
  std::unordered_map<ClaimId, CoveredEvent, HashOfId> batched_;  // by whom an id is held
  std::map<CoveredEvent, ClaimId> places_;                       // the same, the other way
  std::map<CoveredEvent, std::vector<CoveredEvent>> followers_;  // by the event that they repeat
  std::unordered_map<ClaimId, Instant, HashOfId> stored_;
  std::deque<Stored> order_;  // of stored_, oldest first; may name what was stored again since
};

}  // namespace carillon
