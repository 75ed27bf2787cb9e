#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/report/cluster_view.h"

// What an admin orders, in words and as a change of the cluster state. gRPC, HTTP, and the command
// line share it. Pure.
namespace carillon {

// "join n4", "weight n2 150": what is staged, as one would type it.
std::string Describe(const ClusterState& state, const StagedChange& change);
// "leave". INVALID_ARGUMENT: no change is called so.
StatusOr<StagedChange::Kind> ParseChangeKind(std::string_view word);
// What Describe writes: the word of the change, and those behind it. NOT_FOUND names a member that
// is not there. INVALID_ARGUMENT: no such change, other words than it takes, or no weight.
StatusOr<StagedChange> ParseChange(const ClusterState& state, std::string_view verb,
                                   const std::vector<std::string>& words);

// Who does not run, as `view` shows it.
std::set<NodeId> DeadMembersOf(const ClusterView& view);

// The version after `state` with `change` staged. One of `dead` is given up when it is replaced,
// and a member that owns nothing goes at once when it is removed. Errors: as of staging.h.
StatusOr<ClusterState> WithOrder(const ClusterState& state, const StagedChange& change,
                                 const std::set<NodeId>& dead);

// Commits the plan of this id, or the saved one if `plan_id` is empty. ABORTED: it is not saved.
StatusOr<ClusterState> WithPlanNamed(const ClusterState& state, const std::string& plan_id);

}  // namespace carillon
