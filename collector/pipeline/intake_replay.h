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

// Reads the requests that an earlier process left in the intake, and finds out which of their
// events the outbox has.
//
// Pure. One caller at a time.
class IntakeReplay {
 public:
  // `covered` and `dropped` are the fields of IntakeRecovery with these names.
  IntakeReplay(std::vector<CoveredEvent> covered, std::vector<CoveredEvent> dropped)
      : covered_(std::move(covered)), dropped_(std::move(dropped)) {}

  // Requires: items in the order of their numbers. An error: the request is lost; the next one can
  // be read.
  StatusOr<ReplayedRequest> Read(SpoolItem item);
  // The request that was read last; its views point into the value.
  const IntakeRequest& request() const { return request_; }
  // Call it after the last request. Returns the claim owner of the last group of requests.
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
