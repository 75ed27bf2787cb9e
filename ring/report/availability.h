#pragma once

#include <string>

#include "ring/report/cluster_view.h"
#include "ring/report/problem.h"

namespace carillon {

// The effects on clients of nodes that are down, or have `reported` that they take no writes:
// buckets whose writes fail, buckets whose reads are partial, a lost majority, and partitions that
// lack replicas. It uses the same rules as requests do (preference_list.h, list_coverage.h). Pure.
ClusterProblems AvailabilityProblems(const ClusterView& view, const ClusterProblems& reported);

// A line for users that says whether buckets survive the loss of a rack, and names those that do
// not. Empty if replicas of a partition share a rack, each rack has one node, or nodes of several
// racks are down.
std::string RackText(const ClusterView& view);

}  // namespace carillon
