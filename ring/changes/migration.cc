#include "ring/changes/migration.h"

#include <algorithm>
#include <map>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/model/expiry.h"
#include "ring/changes/bucket_change.h"
#include "ring/changes/ring_upgrade.h"
#include "ring/changes/settling.h"
#include "ring/placement/bucket_replicas.h"
#include "ring/state/early_removal.h"

namespace carillon {
namespace {

// The n_val that a bucket needs to keep its copies, for each bucket whose own is lower. Below level
// 8, every node in a partition's list has a copy of every bucket.
std::map<std::string, std::uint32_t> CopiesToKeep(const ClusterState& state) {
  std::map<std::string, std::uint32_t> copies;
  if (state.level >= kLevel8) return copies;
  for (const std::string& name : NarrowBuckets(state)) {
    if (!IsClosed(state.buckets.at(name))) copies[name] = MostHomesOfAnyPartition(state);
  }
  // Events cannot be read without their dictionaries (AdjustDictionaryReplicas).
  const BucketProperties* const dictionaries = state.FindBucket("dictionaries");
  const std::uint32_t wanted =
      std::max(MostReplicasOfEvents(state), MostHomesOfAnyPartition(state));
  if (dictionaries != nullptr && dictionaries->n_val < wanted) copies["dictionaries"] = wanted;
  return copies;
}

// Makes every extension of a ttl permanent that has not ended. The others stay ended, because some
// replicas have dropped their records and removals.
void MakeExtensionsPermanent(std::uint64_t now_seconds, TtlChanges* changes) {
  for (auto& [bucket, list] : *changes) {
    for (std::size_t i = 0; i < list.size(); ++i) {
      list[i].is_revocable = IsExpired(EndOfExtension(list, i), now_seconds);
    }
  }
}

}  // namespace

Status CheckMayMigrate(const ClusterState& state, const std::vector<MemberHealth>& members) {
  const std::vector<NodeId> voters = VotersOf(state);
  std::vector<std::string> old_nodes;
  std::vector<std::string> unheard;
  std::vector<std::string> down;
  std::size_t votes = 0;
  for (std::size_t i = 0; i < state.members.size(); ++i) {
    const Member& member = state.members[i];
    const MemberHealth& health = members[i];
    if (health.health == Health::kDead || health.health == Health::kLeft) {
      down.push_back(member.name);
    } else if (health.level == kLevelUnknown) {
      unheard.push_back(member.name);
    } else if (health.level < kLowestServedLevel) {
      old_nodes.push_back(fmt::format("{} runs {}", member.name, VersionOfLevel(health.level)));
    } else if (Contains(voters, member.node)) {
      ++votes;
    }
  }
  if (!old_nodes.empty()) {
    return Unavailable("{}; stop all nodes, and start them with this release",
                       fmt::join(old_nodes, ", "));
  }
  if (!unheard.empty()) return Unavailable("no answer from {} yet", fmt::join(unheard, ", "));
  if (2 * votes > voters.size()) return OkStatus();
  return Unavailable("a majority of the nodes must run; start {}", fmt::join(down, ", "));
}

StatusOr<ClusterState> Migrated(const ClusterState& state, std::uint64_t now_seconds) {
  ASSIGN_OR_RETURN(ClusterState next, WithLevel(state, kLowestServedLevel));
  Migrate(state, now_seconds, &next);
  return next;
}

void Migrate(const ClusterState& state, std::uint64_t now_seconds, ClusterState* next) {
  next->level = kLowestServedLevel;
  if (state.level < kLevel6) {
    next->ttls_known_since = now_seconds;
    MakeExtensionsPermanent(now_seconds, &next->ttl_changes);
  }
  if (state.level < kLevel9) {
    // Nodes of 0.8.0 did not record whether a second copy of the removed events had existed.
    for (auto& [name, edges] : next->removal_edges) edges[NodeId()] = RemovalEdgeOf(state, name);
  }
  next->seals_stamped_since = next->version;
  for (const auto& [name, copies] : CopiesToKeep(state)) {
    next->buckets.at(name).n_val = copies;
    BeginToSettle(name, RuleOf(state.buckets.at(name)), next);
  }
}

std::vector<std::string> NoticesOfKeptCopies(const ClusterState& before, const ClusterState& now) {
  std::vector<std::string> notices;
  for (const auto& [name, copies] : CopiesToKeep(before)) {
    const BucketProperties* const bucket = now.FindBucket(name);
    if (bucket == nullptr || bucket->n_val != copies) continue;
    notices.push_back(fmt::format(
        "the upgrade has raised the n_val of bucket {0} from {1} to {2}, so that it keeps its "
        "copies; to drop them, run `carillon bucket set {0} --n-val {1}`",
        name, before.buckets.at(name).n_val, copies));
  }
  return notices;
}

}  // namespace carillon
