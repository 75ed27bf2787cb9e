#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/report/cluster_view.h"

// Parses, prints, and applies the ring changes that an admin requests. gRPC, HTTP, and the command
// line share this code. Pure.
namespace carillon {

// A staged change as a user would type it: "join n4", "weight n2 150".
std::string Describe(const ClusterState& state, const StagedChange& change);
// Parses a word such as "leave". INVALID_ARGUMENT: no change has that name.
StatusOr<StagedChange::Kind> ParseChangeKind(std::string_view word);
// Parses the output of Describe: the command, and its arguments in `words`. NOT_FOUND names an
// unknown node. INVALID_ARGUMENT: an unknown command, wrong arguments, or an invalid weight.
StatusOr<StagedChange> ParseChange(const ClusterState& state, std::string_view verb,
                                   const std::vector<std::string>& words);

// The nodes that are down according to `view`.
std::set<NodeId> DeadMembersOf(const ClusterView& view);

// The next cluster state, with `change` staged. A node in `dead` is replaced without copying its
// data from it, and a node that owns no partition leaves at once when it is removed. Errors: those
// of WithStaged, WithDeadReplaced, or WithRemoved, depending on the change.
StatusOr<ClusterState> WithOrder(const ClusterState& state, const StagedChange& change,
                                 const std::set<NodeId>& dead);

// Commits the saved plan of ring changes. A `plan_id` that is not empty must be that plan's id.
// ABORTED: no plan is saved, or the saved plan has another id.
StatusOr<ClusterState> WithPlanNamed(const ClusterState& state, const std::string& plan_id);

}  // namespace carillon
