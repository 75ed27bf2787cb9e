#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster_node.h"

namespace carillon {

// Writes to a bucket whose chunks expire within seconds, so that nodes remove segments during all
// faults and moves. The other workloads check that nothing else goes with them. The cluster is at
// rest only when no digest counts an entry of this bucket, and no node has a missing segment.
class ExpiryWorkload {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  ExpiryWorkload(ClusterShared* shared, const Nodes* nodes) : shared_(shared), nodes_(nodes) {}

  void Start();
  void Stop() { stopped_ = true; }
  // What is left of the bucket; empty: nothing.
  std::string Unrest() const;
  std::uint64_t committed() const { return committed_; }

 private:
  void Put();

  ClusterShared* const shared_;
  const Nodes* const nodes_;
  std::uint64_t last_ = 0;
  std::uint64_t committed_ = 0;
  bool stopped_ = false;
};

}  // namespace carillon
