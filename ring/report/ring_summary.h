#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ring/report/cluster_view.h"

// Summaries of a ring: each node's share, the partitions that move, and the nodes that leave. Pure.
namespace carillon {

struct MemberShare {
  std::size_t primaries = 0;
  std::size_t copies = 0;  // partitions of which it is a replica
};
// Each member's share of the partitions, by member index.
std::vector<MemberShare> SharesOf(const ClusterState& state);

// The moving partitions by stage: waiting, written to old and new replicas, and being verified.
struct MoveCounts {
  std::size_t waiting = 0;
  std::size_t dual = 0;
  std::size_t read_new = 0;
  std::size_t all() const { return waiting + dual + read_new; }
};
MoveCounts MovesOf(const ClusterState& state);

// The indexes of the nodes in natural order of their names: node2 before node10. A node's position
// in this list decides the character (A, B, ...) that stands for it in the picture of `ring
// status`.
std::vector<std::size_t> ByName(const ClusterState& state);

// The nodes that are leaving the cluster, but are still in the ring.
struct Leaving {
  std::vector<std::string> busy;  // they leave by themselves once their data is handed off
  std::vector<std::string> dead;  // they stay until an admin starts or removes them
};
Leaving LeavingOf(const ClusterView& view);

bool IsVoter(const ClusterView& view, const NodeId& node);

// The name of a member, or the node id if the node is not a member.
std::string NameOf(const ClusterState& state, const NodeId& node);
// The seconds that the remaining work takes at the rate so far; nullopt: not known yet.
std::optional<double> SecondsLeft(std::uint64_t done, std::uint64_t total, double seconds);

}  // namespace carillon
