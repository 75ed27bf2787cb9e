#include "ring/state/early_removal.h"
#include "base/model/epoch_set.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

using EdgesOfBuckets = decltype(ClusterState::removal_edges);

Epoch RoundedEdge(Epoch edge, std::uint64_t now_seconds) {
  if (edge.value() + kDaySeconds > now_seconds) return edge;
  return Epoch((edge.value() + kHourSeconds - 1) / kHourSeconds * kHourSeconds);
}

// Gives the nil node the edges of `retired`, of former members, and those beyond the limit.
EdgesOfBuckets RetireEdges(const EdgesOfBuckets& edges, const ClusterState& state,
                           const NodeId& retired) {
  EdgesOfBuckets result;
  std::size_t count = 0;
  for (const auto& [bucket, of_nodes] : edges) {
    for (const auto& [node, edge] : of_nodes) {
      const bool stays =
          node != retired && state.FindMember(node) != nullptr && count < kMaxRemovalEdges;
      count += stays ? 1 : 0;
      Epoch& kept = result[bucket][stays ? node : NodeId()];
      kept = std::max(kept, edge);
    }
  }
  return result;
}

StatusOr<ClusterState> WithEdgesOfBuckets(const ClusterState& state, EdgesOfBuckets edges,
                                          const NodeId& node, std::string_view action) {
  if (edges == RetireEdges(state.removal_edges, state, NodeId())) {
    return AlreadyExists("the edges of early removal are up to date");
  }
  const Member* const member = state.FindMember(node);
  ClusterState next = NextVersionOf(
      state, fmt::format("{} {}", member == nullptr ? "a former node" : member->name, action));
  next.removal_edges = std::move(edges);
  return next;
}

}  // namespace

Epoch RemovalEdgeOf(const ClusterState& state, const std::string& bucket) {
  Epoch latest;
  const auto edges = state.removal_edges.find(bucket);
  if (edges == state.removal_edges.end()) return latest;
  for (const auto& [node, edge] : edges->second) latest = std::max(latest, edge);
  return latest;
}

Epoch RemovalEdgeOf(const ClusterState& state, const std::string& bucket, const NodeId& node) {
  const auto edges = state.removal_edges.find(bucket);
  if (edges == state.removal_edges.end()) return {};
  const auto edge = edges->second.find(node);
  return edge == edges->second.end() ? Epoch() : edge->second;
}

StatusOr<ClusterState> WithRemovalEdges(const ClusterState& state, const NodeId& node,
                                        const std::map<std::string, Epoch>& edges,
                                        std::uint64_t now_seconds) {
  if (state.level < kLevel8) return FailedPrecondition("the upgrade to 0.8 is not finished");
  EdgesOfBuckets raised = state.removal_edges;
  for (const auto& [bucket, edge] : edges) {
    if (state.FindBucket(bucket) == nullptr || edge <= RemovalEdgeOf(state, bucket, node)) continue;
    raised[bucket][node] = RoundedEdge(edge, now_seconds);
  }
  return WithEdgesOfBuckets(state, RetireEdges(raised, state, NodeId()), node,
                            "removes events early");
}

StatusOr<ClusterState> WithoutRemovalEdges(const ClusterState& state, const NodeId& node) {
  return WithEdgesOfBuckets(state, RetireEdges(state.removal_edges, state, node), node,
                            "stopped removing events early");
}

}  // namespace carillon
