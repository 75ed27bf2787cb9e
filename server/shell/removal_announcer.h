#pragma once

#include <map>
#include <mutex>
#include <set>
#include <string>

#include "base/time/clock.h"
#include "ring/state/cluster_state.h"

namespace carillon {

class NodeLoop;

// Writes this node's edges of early removal into the cluster state (ring/state/early_removal.h).
// An edge that the cluster cannot take yet waits in memory. Threads: any.
class RemovalAnnouncer {
 public:
  // `clock` outlives it. `removes_early`: the node has a `watermark_free_percent`.
  RemovalAnnouncer(const NodeId& self, const Clock* clock, bool removes_early)
      : self_(self), clock_(clock), removes_early_(removes_early) {}

  // Call it with each saved state, the first time before the store's threads start.
  void HandleState(const ClusterState& state);

  // For StoreOptions. Announce waits for the cluster for up to 2 s, unless the last attempt failed.
  bool IsSystem(const std::string& bucket) const;
  bool Announce(const std::map<std::string, Epoch>& edges);

  // Announces the edges that wait. A node that does not remove early gives up its edges instead.
  // True: call it again in about a second. `node` has started, and outlives the store's threads.
  bool Poll(NodeLoop* node);

 private:
  bool AnnounceWaiting(NodeLoop* node);

  const NodeId self_;
  const Clock* const clock_;
  const bool removes_early_;

  mutable std::mutex mutex_;
  NodeLoop* node_ = nullptr;  // null before the first Poll, and after a failed attempt
  std::map<std::string, Epoch> waiting_;
  std::set<std::string> user_buckets_;  // that have the name of a system bucket
};

}  // namespace carillon
