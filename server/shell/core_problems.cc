#include "server/shell/core_problems.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/model/epoch_set.h"
#include "base/model/loss_warning.h"
#include "base/model/problem_table.h"
#include "base/text/units.h"
#include "ring/report/cluster_problems.h"
#include "ring/state/bucket_ttl.h"
#include "server/node/node.h"
#include "server/node/node_view.h"

namespace carillon {
namespace {

// Whether reads of a bucket still miss something that this node had as a replica.
bool StillLacks(const Node& node, const std::vector<Loss>& losses, const std::string& bucket,
                std::uint64_t now_seconds) {
  const ClusterState& state = node.state();
  const Epoch first_read = EdgesOf(state, bucket, now_seconds).ShownFor(1);
  LostHere lost{.bucket = bucket, .ranges = {}};
  for (const Loss& loss : losses) {
    if (loss.seconds.limit < first_read) continue;
    lost.ranges.push_back({.number = loss.number,
                           .first_position = loss.first_position,
                           .last_position = loss.last_position});
  }
  const std::uint32_t homes = RulesOf(state, bucket).MostHomes();
  return std::ranges::any_of(
      node.losses().StillLost(lost, state, node.self()), [&](PartitionId partition) {
        return Contains(WriteSetsOf(state.placement[partition.value()], homes).homes,
                        *state.IndexOf(node.self()));
      });
}

std::vector<std::string> BucketsThatLack(const Node& node, const std::vector<Loss>& losses,
                                         std::uint64_t now_seconds) {
  std::vector<std::string> buckets;
  if (losses.empty()) return buckets;
  std::map<std::tuple<std::uint32_t, std::uint32_t, std::uint64_t>, bool> by_properties;
  for (const auto& [name, bucket] : node.state().buckets) {
    const auto [known, is_new] =
        by_properties.try_emplace({bucket.n_val, bucket.AcksWanted(), bucket.ttl_seconds});
    if (is_new) known->second = StillLacks(node, losses, name, now_seconds);
    if (known->second) buckets.push_back(name);
  }
  return buckets;
}

std::string RemedyOfEarlyRemoval(const ClusterState& state, const std::string& bucket) {
  const bool may_copy_back = state.members.size() > 1 && RulesOf(state, bucket).MostHomes() > 1 &&
                             std::ranges::any_of(state.members, [&](const Member& member) {
                               return RemovalEdgeOf(state, bucket, member.node) != Epoch();
                             });
  return fmt::format("add disk space{}, or shorten the ttl",
                     may_copy_back ? " and run `carillon ring repair`" : "");
}

// As DiskFacts::share_of_new_node, if the new node has the average weight.
double ShareOfNewNode(const ClusterState& state) {
  const auto owners = std::ranges::count_if(state.members, [](const Member& member) {
    return member.role == MemberRole::kNormal && member.weight > 0;
  });
  return std::cmp_less(owners, state.MaxReplicas()) ? 0 : 1 / static_cast<double>(owners + 1);
}

ClusterProblems ProblemsOfCatchUp(const std::string& node, std::size_t partitions) {
  if (partitions == 0) return {};
  return {{.kind = KnownKind("catching_up"),
           .node = node,
           .text = fmt::format("{} has started, and is catching up with the other replicas of {}",
                               node, Counted(partitions, "partition")),
           .next = "carillon ring transfers --watch"}};
}

// One problem for each source, with the error of its first partition.
ClusterProblems ProblemsOfBlockedPulls(const std::string& node,
                                       const std::map<PullKey, Status>& blocked) {
  std::map<NodeId, std::vector<const Status*>> by_source;
  for (const auto& [key, error] : blocked) by_source[key.source].push_back(&error);
  ClusterProblems problems;
  for (const auto& [source, errors] : by_source) {
    problems.push_back(
        {.kind = KnownKind("data_lost"),
         .node = node,
         .text = fmt::format("{} waits to copy {}: {}", node, Counted(errors.size(), "partition"),
                             Message(*errors.front())),
         .next = "carillon ring transfers --watch"});
  }
  return problems;
}

}  // namespace

ClusterProblems ProblemsOfBucketLosses(const ClusterState& state, std::uint64_t now_seconds) {
  ClusterProblems problems;
  std::vector<std::pair<BucketLoss, std::vector<std::string>>> recorded;  // with their buckets
  for (const auto& [bucket, properties] : state.buckets) {
    for (const BucketLoss& loss : EdgesOf(state, bucket, now_seconds).LossesIn(kEveryEpoch)) {
      if (loss.cause == LossCause::kEarlyRemoval) {
        problems.push_back({.kind = KnownKind("removed_early"),
                            .buckets = {bucket},
                            .text = DescribeLoss(bucket, loss),
                            .next = RemedyOfEarlyRemoval(state, bucket)});
        continue;
      }
      auto same =
          std::ranges::find_if(recorded, [&](const auto& one) { return one.first == loss; });
      if (same == recorded.end()) same = recorded.insert(same, {loss, {}});
      same->second.push_back(bucket);
    }
  }
  for (const auto& [loss, buckets] : recorded) {
    problems.push_back(
        {.kind = KnownKind("loss"),
         .buckets = buckets,
         .text = DescribeLoss(fmt::format("{}", fmt::join(buckets, ", ")), loss),
         .next = fmt::format("put them back with `carillon restore`, `replicate`, or `load`, and "
                             "then run `{}`",
                             CommandToCloseLoss(fmt::format("{}", fmt::join(buckets, " "))))});
  }
  return problems;
}

std::vector<DirectorySpace> SpaceOfDirectories(const std::vector<std::string>& directories) {
  std::vector<DirectorySpace> spaces;
  for (const std::string& path : directories) {
    const StatusOr<DiskSpace> space = MachineFileSystem()->Space(path);
    if (!space.ok()) continue;  // the store reports a directory that is gone
    spaces.push_back({.path = path, .free_bytes = space->free_bytes, .bytes = space->total_bytes});
  }
  return spaces;
}

ClusterProblems ProblemsOfCore(const NodeLoop& loop, const Store& store,
                               const StoreOptions& options, const std::string& name) {
  const StoreStats stats = store.stats();
  const std::vector<Loss> losses = store.Losses();
  LossFacts lost{.directories = options.directories};
  for (const Loss& loss : losses) lost.what.push_back(loss.what);
  ClusterView view;
  std::vector<std::string> over_quota;
  std::size_t behind = 0;  // partitions
  std::map<PullKey, Status> blocked;
  loop.Look([&](const Node& node) {
    blocked = node.BlockedPulls();
    const Instant now = options.clock->Now();
    view = ViewOf(node, now, 0);
    if (view.refusal.empty())
      behind = node.schedule().PartitionsToCatchUp(node.ring().reachability());
    over_quota = node.quota().RefusedLately(node.state().buckets, now);
    lost.buckets = BucketsThatLack(node, losses, WallSeconds(options.clock->WallNow()));
  });
  DiskFacts disks{.directories = SpaceOfDirectories(options.directories),
                  .min_free = options.min_free,
                  .is_full = stats.disk_full,
                  .has_failed = stats.failed,
                  .trouble = stats.trouble,
                  .share_of_new_node = ShareOfNewNode(*view.state)};
  for (DirectorySpace& directory : disks.directories) {
    const auto use = stats.use.find(directory.path);
    if (use != stats.use.end()) directory.use = use->second;
  }
  ClusterProblems problems;
  for (const ClusterProblems& some :
       {ProblemsOfDisks(name, disks), ProblemsOfViewer(view), ProblemsOfQuotas(name, over_quota),
        ProblemsOfLosses(*view.state, name, lost), ProblemsOfCatchUp(name, behind),
        ProblemsOfBlockedPulls(name, blocked)}) {
    problems.insert(problems.end(), some.begin(), some.end());
  }
  return problems;
}

}  // namespace carillon
