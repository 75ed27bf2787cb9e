#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/model/chunk_key.h"
#include "ring/placement/preference_list.h"
#include "ring/report/cluster_view.h"

namespace carillon {

// Chooses among a chunk's replicas the node that does the work on the chunk, such as computing a
// query over it. It uses one node's snapshot of the ring. Pure.
class ChunkOwners {
 public:
  ChunkOwners(const ClusterView& view, const NodeId& self);

  // Null: no such bucket. Of and PrimaryOf require that it exists.
  const BucketProperties* FindBucket(const std::string& name) const {
    return state_->FindBucket(name);
  }

  // The first of a chunk's replicas that is up and not `avoided`. kNobody: there is none.
  static constexpr std::size_t kNobody = ~std::size_t{0};
  std::size_t Of(const std::string& bucket, const ChunkKey& key,
                 const std::set<std::size_t>& avoided = {}) const;
  // Whether this node is the chunk's first live replica, as chosen by Of(). False if there is no
  // such bucket.
  bool IsOurs(const std::string& bucket, const ChunkKey& key) const;
  // Whether each partition of `member` has another replica that is up and not `avoided`. Requires:
  // the bucket exists. Cost: O(partitions).
  bool HasReplicasBesides(const std::string& bucket, std::size_t member,
                          const std::set<std::size_t>& avoided) const;

  // The index of the chunk's primary in ClusterState::members, even while that node is down. The
  // primary keeps the column files that are built from the chunk.
  std::size_t PrimaryOf(const std::string& bucket, const ChunkKey& key) const;
  // For each node, by its index in ClusterState::members: a hash of the partitions of which that
  // node is the primary. Empty: there is no such bucket. Cost: O(partitions).
  using Shares = std::map<std::size_t, std::uint64_t>;
  Shares SharesOf(const std::string& bucket) const;

  bool IsSelf(std::size_t member) const { return state_->members[member].node == self_; }
  bool IsUp(std::size_t member) const { return up_[member]; }
  std::size_t CountMembers() const { return up_.size(); }
  std::size_t CountDown() const;
  const Member& MemberOf(std::size_t member) const { return state_->members[member]; }

 private:
  std::vector<MemberIndex> ReplicasOf(const std::string& bucket, const ChunkKey& key) const;

  std::shared_ptr<const ClusterState> state_;
  std::vector<bool> up_;
  NodeId self_;
};

}  // namespace carillon
