#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/cluster/cluster_node.h"

namespace carillon {

// The user's promise: the first n_val nodes of the partition. Before level 8, all its nodes.
std::vector<std::uint16_t> PromisedReplicas(const ClusterState& state, std::size_t partition,
                                            const std::string& bucket);

// Looks at every node's store, when the storm is over, without asking any node.
class ReplicaChecker {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  ReplicaChecker(const ClusterState* state, const Nodes* nodes) : state_(state), nodes_(nodes) {}

  // What is not at rest yet; empty: all have the newest ring, nothing moves (I11), nobody holds
  // what is not his (I13), all replicas of a bucket hold the same (I5), and merges have
  // left no disk with more than 1.5 times its live records.
  std::string Unrest() const;

  // A chunk or a line that a primary has removed, and another node of its list has not; empty:
  // none.
  std::string MissedRemoval() const;

  // I1, I12: every acknowledged chunk is with all its replicas, with its bytes. I4: so is every
  // line that was acknowledged. I7: nothing else is there.
  std::vector<std::string> Check(const ClusterHistory& history) const;

  // Of all partitions together, as their first homes have them: a split does not change it.
  std::map<std::pair<std::string, std::uint64_t>, Digest> Digests() const;  // by bucket and hour

 private:
  const ClusterNode* NodeOf(std::uint16_t member) const;
  bool MustHold(const ClusterNode& node, std::size_t partition, const std::string& bucket) const;
  std::string Unrest(std::size_t partition) const;
  void CheckHome(std::size_t partition, const ClusterNode& node, const ClusterHistory& history,
                 std::vector<std::string>* wrong) const;

  const ClusterState* state_;
  const Nodes* nodes_;
};

}  // namespace carillon
