#include "server/feed/follower_problems.h"

#include "base/model/bucket.h"
#include "base/model/problem_table.h"
#include "base/text/units.h"

namespace carillon {
namespace {

std::string StatusCommandOf(const FollowerStatus& follower) {
  const FollowerName named = SplitFollowerName(follower.name);
  if (named.kind == "hook") return "carillon hook status";
  return fmt::format("carillon {} show {}", named.kind, named.name);
}

bool KeepsFailing(const FollowerStatus& follower) {
  return !follower.trouble.empty() && follower.failing_for >= kFollowerFailsFor;
}

}  // namespace

FollowerName SplitFollowerName(const std::string& name) {
  const std::size_t space = name.find(' ');
  return {.kind = name.substr(0, space), .name = name.substr(space + 1)};
}

ClusterProblems ProblemsOfFollowers(const std::string& node,
                                    const std::vector<FollowerStatus>& followers) {
  ClusterProblems problems;
  for (const FollowerStatus& follower : followers) {
    const std::string next = StatusCommandOf(follower);
    if (follower.missed) {
      const std::string who = fmt::format("{}, which {} runs,", follower.name, node);
      problems.push_back({.kind = KnownKind("follower_missed"),
                          .node = node,
                          .buckets = {follower.bucket},
                          .text = DescribeMissed(who, follower.bucket, *follower.missed),
                          .next = next});
    }
    if (!follower.loss.empty()) {
      problems.push_back({.kind = KnownKind("follower_missed"),
                          .node = node,
                          .buckets = {follower.bucket},
                          .text = follower.loss,
                          .next = next});
    }
    const bool fails = KeepsFailing(follower);
    if (!fails && follower.lagging_for < kFollowerLagsFor) continue;
    const std::string what =
        fails
            ? "fails: " + follower.trouble
            : fmt::format("is {} behind", FormatSeconds(static_cast<double>(follower.lag_seconds)));
    problems.push_back({.kind = fails ? KnownKind("follower_fails") : KnownKind("follower_lags"),
                        .node = node,
                        .buckets = {follower.bucket},
                        .text = fmt::format("{}, which {} runs, {}", follower.name, node, what),
                        .next = next});
  }
  return problems;
}

ClusterProblems ProblemsOfExports(
    const std::string& node, const std::vector<FollowerStatus>& followers,
    const std::function<std::uint64_t(const FollowerStatus&)>& ttl_of) {
  ClusterProblems problems;
  for (const FollowerStatus& follower : followers) {
    // `carillon export` gives its groups such names.
    if (!follower.name.starts_with("group export-")) continue;
    if (follower.lagging_for < kFollowerLagsFor) continue;
    const std::uint64_t ttl = ttl_of(follower);
    if (ttl == 0 || follower.lag_seconds < ttl / 2) continue;
    problems.push_back(
        {.kind = KnownKind("export_near_ttl"),
         .node = node,
         .buckets = {follower.bucket},
         .text = fmt::format(
             "{}, which {} runs, is {} behind, and misses the events that reach the ttl of {}",
             follower.name, node, FormatSeconds(static_cast<double>(follower.lag_seconds)),
             FormatTtl(ttl)),
         .next = "carillon group show " + SplitFollowerName(follower.name).name});
  }
  return problems;
}

ClusterProblems AdviceOnReceivers(const std::string& node,
                                  const std::vector<FollowerStatus>& followers) {
  ClusterProblems problems;
  for (const FollowerStatus& follower : followers) {
    if (follower.waiting_for < kFollowerWaitsFor || KeepsFailing(follower)) continue;
    const bool is_hook = SplitFollowerName(follower.name).kind == "hook";
    if (!is_hook && follower.consumer.empty()) continue;
    const std::string what =
        is_hook ? "one delivery"
                : fmt::format("the consumer {} to finish a batch", follower.consumer);
    const std::chrono::duration<double> waited = follower.waiting_for;
    problems.push_back(
        {.kind = KnownKind("follower_waits"),
         .node = node,
         .buckets = {follower.bucket},
         .text = fmt::format("{}, which {} runs, has waited {} for {}", follower.name, node,
                             FormatSeconds(waited.count()), what),
         .next = StatusCommandOf(follower)});
  }
  return problems;
}

}  // namespace carillon
