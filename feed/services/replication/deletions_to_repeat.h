#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "carillon/v1/catalog.pb.h"

// A replication learns of a deletion by listing the source's seconds, which works only within the
// source's ttl. If the target keeps events longer, its admin must repeat there the deletions of
// older seconds. These functions find such deletions. Pure.
namespace carillon {

using Deletions = google::protobuf::RepeatedPtrField<v1::Deletion>;

struct DeletionsOfClusters {
  Deletions source;
  Deletions target;
  // The replication has applied the source's changes from before this time. 0: not known.
  std::uint64_t applied_until = 0;
  // Set if the source itself gets the dc's events from a third cluster: the status of that
  // replication.
  std::optional<v1::Replication> upstream;
  // The seconds that the target keeps, and that the source does not keep or does not replicate.
  EpochRange only_in_target;
  // Returns the limit of the seconds that a finished deletion of the source has missed beyond
  // `only_in_target`, because a raise of the source's ttl shows seconds whose events have expired.
  // 0: there are none.
  std::function<StatusOr<Epoch>(const v1::Deletion&)> find_missed = [](const v1::Deletion&) {
    return Epoch();
  };
  // Whether the target has events of the replicated dc in a range.
  std::function<StatusOr<bool>(const EpochRange&)> has_events;
};

// Finds the source's deletions that the target's admin must repeat, because they cover seconds that
// the replication does not reach (`only_in_target`). Updates `deletions_to_repeat`,
// `upstream_deletions`, and `deletions_examined_to` of a replication's status.
// A deletion leaves `deletions_to_repeat` when later deletions in the target, with the same filters
// or with some of them, have succeeded for all its seconds.
// A status without `max_lag_seconds` is that of a one-time copy, which cannot tell what earlier
// copies have deleted. So it lists every deletion of seconds that have since expired in the source,
// until a deletion in the target covers the first of those seconds.
// Requires: `clusters` was read after its `applied_until`. Errors: those of its functions.
Status UpdateDeletionsToRepeat(const DeletionsOfClusters& clusters, v1::Copy* status);

// Returns one line that tells the admin of a replication's target cluster how to repeat there the
// source's `deletion`.
std::string DescribeDeletionToRepeat(const v1::Copy& status, const v1::Deletion& deletion);

}  // namespace carillon
