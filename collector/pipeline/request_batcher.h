#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "collector/pipeline/chunk_batcher.h"
#include "collector/pipeline/kept_request.h"
#include "collector/pipeline/stored_ids.h"

namespace carillon {

// Puts the events of requests into batches, and leaves out duplicates of stored events.
//
// A request comes with the cluster's verdict on whether each event id is a duplicate. The cluster
// may have given no verdict, or may have missed the first event with an id. So each event that it
// has not rejected is also looked up in StoredIds, this collector's own memory of ids.
//
// Pure. One caller at a time; any thread may call repeats().
class RequestBatcher {
 public:
  // `batches` outlives this.
  explicit RequestBatcher(ChunkBatcher* batches) : batches_(batches) {}

  // Adds the events of a spooled request to batches. `request` is the decoded form of `kept`.
  // Appends full batches to `closed`, and events that will not be stored to `dropped`.
  void Add(const KeptRequest& kept, const IntakeRequest& request, const BatchTime& time,
           std::vector<EventsOfChunk>* closed, std::vector<CoveredEvent>* dropped);

  // Records the ids of events that the collector put into chunks before its restart, so that
  // duplicates of them are recognized. `at`: when the events arrived.
  void AddStored(const std::vector<ClaimId>& ids, Instant at);
  // Call it when a chunk with the events `chunk` has reached the disk. Duplicates of those events
  // were held back until then, and are now appended to `dropped`.
  void HandleWritten(const std::vector<CoveredEvent>& chunk, Instant now,
                     std::vector<CoveredEvent>* dropped);

  // The number of duplicate events that the cluster's check of event ids missed, and this
  // collector's own memory of ids caught. Any thread may call it.
  std::uint64_t repeats() const { return repeats_; }

 private:
  EventFate FateOf(const KeptRequest& kept, const CoveredEvent& place, Instant now);

  ChunkBatcher* const batches_;
  StoredIds stored_ids_;
  std::atomic<std::uint64_t> repeats_{0};
};

}  // namespace carillon
