#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/model/chunk_key.h"
#include "ring/report/cluster_view.h"

namespace carillon {

// Which member holds a chunk, and so is to compute or make something of it, as one node sees the
// ring at a moment. Pure.
class ChunkOwners {
 public:
  ChunkOwners(const ClusterView& view, const NodeId& self);

  // The first of a chunk's homes that is up. kNobody: none is.
  static constexpr std::size_t kNobody = ~std::size_t{0};
  std::size_t Of(const std::string& bucket, const ChunkKey& key) const;

  // Whether that is this node. False if there is no such bucket.
  bool IsOurs(const std::string& bucket, const ChunkKey& key) const;

  // By member: a hash of the partitions whose chunks it computes. Empty: the first replica of some
  // partition is down, or there is no such bucket. Cost: a look at each partition.
  using Shares = std::map<std::size_t, std::uint64_t>;
  Shares SharesOf(const std::string& bucket) const;

  bool IsSelf(std::size_t member) const { return state_->members[member].node == self_; }
  const Member& MemberOf(std::size_t member) const { return state_->members[member]; }
  // Requires: they are of the same node. Else the first homes of some chunks are others.
  bool IsSameAs(const ChunkOwners& other) const {
    return state_ == other.state_ && up_ == other.up_;
  }

 private:
  std::shared_ptr<const ClusterState> state_;
  std::vector<bool> up_;
  NodeId self_;
};

}  // namespace carillon
