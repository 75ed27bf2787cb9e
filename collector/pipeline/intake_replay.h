#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/status.h"
#include "collector/pipeline/kept_request.h"
#include "collector/pipeline/spool_log.h"

namespace carillon {

// The requests that an earlier process left in the intake, the spool's log of accepted requests.
struct IntakeRecovery {
  std::function<Status(const SpoolLog::Visit&)> reader;
  std::vector<CoveredEvent> covered;  // ascending: in the outbox already
  std::vector<CoveredEvent> dropped;  // the covered events that are in no chunk; ascending
};

// A request that was accepted before the restart, as read back from the spool.
struct ReplayedRequest {
  KeptRequest kept;                       // with whether each event is stored or dropped
  std::size_t left = 0;                   // the number of its events that the outbox lacks
  std::vector<ClaimId> stored_ids;        // of events that are in a chunk of the outbox
  std::optional<ClaimOwner> ended_group;  // the previous claim owner, if this request has another
};

// After a restart, reads the requests that the earlier process left in the intake (the spool's log
// of accepted requests), and finds out which of their events are already in the outbox (its log of
// chunks to send).
//
// Pure. One caller at a time.
class IntakeReplay {
 public:
  // `covered`: the events that the outbox, the spool's log of chunks to send, already accounts for.
  // `dropped`: those of them that were dropped and are in no chunk. Both are in ascending order.
  IntakeReplay(std::vector<CoveredEvent> covered, std::vector<CoveredEvent> dropped)
      : covered_(std::move(covered)), dropped_(std::move(dropped)) {}

  // Decodes the next spooled request. Requires: items come in the order of their record numbers.
  // After an error this request is lost, but the next one can be read.
  StatusOr<ReplayedRequest> Read(SpoolItem item);
  // The request that Read decoded last. Its string views point into the bytes that Read returned
  // (ReplayedRequest::kept), and are valid only as long as those.
  const IntakeRequest& request() const { return request_; }
  // Consecutive requests claim their event ids as one group, under one ClaimOwner. Call this after
  // the last request to get the owner of the final group; nullopt: no request claimed ids.
  std::optional<ClaimOwner> EndGroup() { return std::exchange(group_, std::nullopt); }

 private:
  std::vector<EventFate> FindFates(std::uint64_t number, std::size_t events);
  std::vector<ClaimId> FindStoredIds(const KeptRequest& kept) const;

  const std::vector<CoveredEvent> covered_;
  const std::vector<CoveredEvent> dropped_;
  std::size_t next_covered_ = 0;
  std::optional<ClaimOwner> group_;
  IntakeRequest request_;
};

}  // namespace carillon
