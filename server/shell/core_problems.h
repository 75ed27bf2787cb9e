#pragma once

#include <string>
#include <vector>

#include "ring/report/member_problems.h"
#include "server/shell/node_loop.h"
#include "storage/store.h"

namespace carillon {

// The disk space of each directory that can be queried. Cost: a system call for each.
std::vector<DirectorySpace> SpaceOfDirectories(const std::vector<std::string>& directories);

// Collects the problems of the node called `name` and its store: the cluster rejects the node (as a
// duplicate, for example), a wrong clock, disk errors or low space, exceeded quotas, lost data, and
// partitions that are catching up. `options` are those that `store` was opened with. Threads: any.
// Cost: it does not grow with the store.
ClusterProblems ProblemsOfCore(const NodeLoop& loop, const Store& store,
                               const StoreOptions& options, const std::string& name);

// One problem for each open loss that the ttl has not passed. Every node knows these problems, so
// they are not in the nodes' reports.
ClusterProblems ProblemsOfBucketLosses(const ClusterState& state, std::uint64_t now_seconds);

}  // namespace carillon
