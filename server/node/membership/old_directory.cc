#include "server/node/membership/old_directory.h"

#include <algorithm>

#include "ring/placement/bucket_replicas.h"

namespace carillon {
namespace {

constexpr LostRange kWholeStore{.number = 1};

bool AcknowledgesAtMost(std::size_t copies, const ClusterState& state, const std::string& bucket) {
  const BucketRules rules = RulesOf(state, bucket);
  return std::ranges::any_of(state.placement, [&](const PartitionHomes& homes) {
    return std::ranges::any_of(WriteQuorumsOf(homes, rules),
                               [&](const Quorum& quorum) { return quorum.wanted <= copies; });
  });
}

}  // namespace

bool OldDirectory::Follow(const std::optional<BootId>& outdated_by, Instant now) {
  if (outdated_by == outdated_by_) return false;
  *this = OldDirectory();
  outdated_by_ = outdated_by;
  since_ = now;
  return is_outdated();
}

void OldDirectory::HandlePulled(PartitionId partition, const NodeId& source, Instant began) {
  if (is_outdated() && began >= since_) pulls_.HandlePulled(partition, source, kWholeStore.number);
}

bool OldDirectory::IsSettledByLoss(const std::string& bucket, const ClusterState& state) const {
  return are_losses_recorded_ && AcknowledgesAtMost(1, state, bucket);
}

std::vector<PartitionId> OldDirectory::PartitionsLacking(const std::string& bucket,
                                                         const ClusterState& state,
                                                         const NodeId& self) const {
  if (!is_outdated() || state.FindBucket(bucket) == nullptr || IsSettledByLoss(bucket, state)) {
    return {};
  }
  return pulls_.StillLost({.bucket = bucket, .ranges = {kWholeStore}}, state, self);
}

std::vector<std::string> OldDirectory::BucketsLacking(PartitionId partition,
                                                      const ClusterState& state, const NodeId& self,
                                                      std::uint64_t now_seconds) const {
  if (!is_outdated()) return {};
  std::vector<std::string> buckets =
      pulls_.BucketsLacking({&kWholeStore, 1}, partition, state, self, now_seconds);
  std::erase_if(buckets, [&](const std::string& name) { return IsSettledByLoss(name, state); });
  return buckets;
}

bool OldDirectory::HasCaughtUp(const ClusterState& state, const NodeId& self) const {
  return are_losses_recorded_ && std::ranges::all_of(state.buckets, [&](const auto& bucket) {
           return std::ranges::none_of(
               PartitionsLacking(bucket.first, state, self),
               [&](PartitionId one) { return IsReplica(state, one, bucket.first, self); });
         });
}

std::vector<std::string> BucketsOnAtMost(std::size_t copies, const ClusterState& state) {
  std::vector<std::string> buckets;
  for (const auto& [name, properties] : state.buckets) {
    if (AcknowledgesAtMost(copies, state, name)) buckets.push_back(name);
  }
  return buckets;
}

}  // namespace carillon
