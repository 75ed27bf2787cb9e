#include "server/node_status.h"

#include <map>

#include "ring/report/member_problems.h"
#include "server/feed/follower_problems.h"

namespace carillon {
namespace {

std::vector<Metrics::Sample> SamplesOf(const ClusterProblems& problems) {
  std::map<std::map<std::string, std::string>, double> counts;
  for (const ClusterProblem& problem : problems) {
    ++counts[{{"kind", problem.kind},
              {"severity", std::string(ToString(problem.severity))},
              {"node", problem.node}}];
  }
  std::vector<Metrics::Sample> samples;
  samples.reserve(counts.size());
  for (const auto& [labels, count] : counts) samples.push_back({.labels = labels, .value = count});
  return samples;
}

std::vector<Metrics::Sample> SamplesOf(const std::vector<FollowerStatus>& followers) {
  std::vector<Metrics::Sample> samples;
  for (const FollowerStatus& follower : followers) {
    const FollowerName named = SplitFollowerName(follower.name);
    samples.push_back(
        {.labels = {{"kind", named.kind}, {"name", named.name}, {"bucket", follower.bucket}},
         .value = static_cast<double>(follower.lag_seconds)});
  }
  return samples;
}

std::vector<Metrics::Sample> FiringSamplesOf(const std::vector<FollowerStatus>& followers) {
  std::vector<Metrics::Sample> samples;
  for (const FollowerStatus& follower : followers) {
    if (!follower.firing) continue;
    samples.push_back({.labels = {{"name", SplitFollowerName(follower.name).name}},
                       .value = static_cast<double>(*follower.firing)});
  }
  return samples;
}

}  // namespace

void RegisterStatus(const StatusParts& parts) {
  parts.core->AddProblemSource([parts](const std::string& node) {
    return ProblemsOfFollowers(node, parts.followers->Statuses());
  });
  parts.core->AddProblemSource([parts](const std::string& node) {
    const SharedState state = parts.core->node()->state();
    return ProblemsOfExports(node, parts.followers->Statuses(), [&](const std::string& name) {
      const BucketProperties* const bucket = state->FindBucket(name);
      return bucket == nullptr ? 0 : bucket->ttl_seconds;
    });
  });
  parts.core->AddProblemSource([parts](const std::string& node) {
    return ProblemsOfSolitude(*parts.core->node()->state(), node,
                              {.ignored_join = parts.join,
                               .hears_strangers = parts.network->hears_strangers(),
                               .since_start = parts.network->hears_strangers_since_start()});
  });
  parts.core->AddProblemSource([parts](const std::string& /*node*/) {
    return parts.members->collectors()->Problems(SystemClock().Now());
  });
  Metrics* const metrics = parts.core->metrics();
  metrics->AddSamples(
      "problems", "The problems that `carillon ring status` lists, by kind, severity, and node.",
      [parts] { return SamplesOf(parts.members->KnownProblems()); });
  metrics->AddSamples(
      "follower_lag_seconds",
      "Age of the oldest work of each view, hook, group, export, and alert that this node runs.",
      [parts] { return SamplesOf(parts.followers->Statuses()); });
  metrics->AddSamples("alerts_firing", "Rows that fire, for each alert that this node runs.",
                      [parts] { return FiringSamplesOf(parts.followers->Statuses()); });
}

}  // namespace carillon
