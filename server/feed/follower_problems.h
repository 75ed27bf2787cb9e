#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "feed/follower_set.h"
#include "ring/report/problem.h"

namespace carillon {

// A follower is reported as a problem when it has failed for this long without a success.
inline constexpr Duration kFollowerFailsFor = std::chrono::seconds(10);
// A follower is reported as a problem when its lag has stayed above kFollowerLagSeconds for this
// long. A shorter time does not count, because late events make the lag jump briefly.
inline constexpr Duration kFollowerLagsFor = std::chrono::minutes(5);

// The views, hooks, consumer groups, and alerts that fail, lag, or have missed events, of those
// that `node` runs. Pure.
ClusterProblems ProblemsOfFollowers(const std::string& node,
                                    const std::vector<FollowerStatus>& followers);

// Returns a critical problem for each export that is at risk of missing events, because events
// expire whether or not they were exported. Such an export has lagged for kFollowerLagsFor, and is
// behind by at least half the ttl of the events that it has yet to export. `ttl_of` returns that
// ttl in seconds, 0 for forever, and is called only for exports that lag. Pure.
ClusterProblems ProblemsOfExports(
    const std::string& node, const std::vector<FollowerStatus>& followers,
    const std::function<std::uint64_t(const FollowerStatus&)>& ttl_of);

// The parts of a name such as "hook alarms": "hook" and "alarms".
struct FollowerName {
  std::string kind;
  std::string name;
};
FollowerName SplitFollowerName(const std::string& name);

// Advice about the hooks and groups that have waited for one delivery for kFollowerWaitsFor, and do
// not fail yet. The node cannot know whether the receiver hangs or is busy.
inline constexpr Duration kFollowerWaitsFor = std::chrono::seconds(20);
ClusterProblems AdviceOnReceivers(const std::string& node,
                                  const std::vector<FollowerStatus>& followers);

}  // namespace carillon
