#include "server/local/chunk_owners.h"

#include <algorithm>

#include "base/coding.h"
#include "base/contains.h"
#include "base/hash.h"
#include "ring/placement/hash_ring.h"
#include "ring/placement/preference_list.h"

namespace carillon {
namespace {

std::vector<bool> WhoIsUp(const ClusterView& view) {
  std::vector<bool> up;
  for (const MemberHealth& health : view.health) up.push_back(IsWell(health));
  return up;
}

}  // namespace

ChunkOwners::ChunkOwners(const ClusterView& view, const NodeId& self)
    : state_(view.state), up_(WhoIsUp(view)), self_(self) {}

std::vector<MemberIndex> ChunkOwners::ReplicasOf(const std::string& bucket,
                                                 const ChunkKey& key) const {
  const PartitionId partition = PartitionOf(HashKey(bucket, ToString(key)), state_->partition_bits);
  const std::uint32_t n_val = RulesOf(*state_, bucket).now.n_val;
  std::vector<MemberIndex> homes = ReadOrderOf(state_->placement[partition.value()], n_val);
  if (homes.size() > n_val) homes.resize(n_val);
  return homes;
}

std::size_t ChunkOwners::Of(const std::string& bucket, const ChunkKey& key,
                            const std::set<std::size_t>& avoided) const {
  for (const MemberIndex member : ReplicasOf(bucket, key)) {
    if (IsUp(member) && !avoided.contains(member)) return member;
  }
  return kNobody;
}

bool ChunkOwners::HasReplicasBesides(const std::string& bucket, std::size_t member,
                                     const std::set<std::size_t>& avoided) const {
  const std::uint32_t n_val = RulesOf(*state_, bucket).now.n_val;
  const auto can_take_over = [&](std::size_t other) {
    return other != member && IsUp(other) && !avoided.contains(other);
  };
  return std::ranges::all_of(state_->placement, [&](const PartitionHomes& partition) {
    std::vector<MemberIndex> homes = ReadOrderOf(partition, n_val);
    if (homes.size() > n_val) homes.resize(n_val);
    return !Contains(homes, static_cast<MemberIndex>(member)) ||
           std::ranges::any_of(homes, can_take_over);
  });
}

std::size_t ChunkOwners::PrimaryOf(const std::string& bucket, const ChunkKey& key) const {
  return ReplicasOf(bucket, key).front();
}

std::size_t ChunkOwners::CountDown() const {
  return static_cast<std::size_t>(std::count(up_.begin(), up_.end(), false));
}

ChunkOwners::Shares ChunkOwners::SharesOf(const std::string& bucket) const {
  if (state_->FindBucket(bucket) == nullptr) return {};
  const std::uint32_t n_val = RulesOf(*state_, bucket).now.n_val;
  std::map<std::size_t, Bytes> partitions;
  for (std::size_t partition = 0; partition < state_->placement.size(); ++partition) {
    const std::vector<MemberIndex> homes = ReadOrderOf(state_->placement[partition], n_val);
    if (homes.empty()) return {};
    PutVarint(&partitions[homes.front()], partition);
  }
  Shares shares;
  for (auto& [member, numbers] : partitions) {
    PutVarint(&numbers, state_->partition_bits);
    shares[member] = Hash64(numbers);
  }
  return shares;
}

bool ChunkOwners::IsOurs(const std::string& bucket, const ChunkKey& key) const {
  if (state_->FindBucket(bucket) == nullptr) return false;
  const std::size_t first = Of(bucket, key);
  return first != kNobody && IsSelf(first);
}

}  // namespace carillon
