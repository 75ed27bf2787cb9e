#pragma once

#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/time/clock.h"
#include "ring/state/cluster_state.h"
#include "storage/store.h"

namespace carillon {

class NodeLoop;

// Writes this node's edges of early removal into the cluster state (ring/state/early_removal.h).
// An edge that the cluster cannot take yet waits in memory.
//
// It also lets the node *copy back* the events before its edges, and then takes the edges out of
// the state. `ring repair` begins that, and a node without `watermark_free_percent` begins it by
// itself. It stops when a disk has no room left. Threads: any.
class RemovalAnnouncer {
 public:
  // The clock and the files of `store` outlive it.
  RemovalAnnouncer(const NodeId& self, const StoreOptions& store);

  // Call it with each saved state, the first time before the store's threads start.
  void HandleState(const ClusterState& state);

  // For StoreOptions. Announce waits for the cluster for up to 2 s, unless the last attempt failed.
  bool IsSystem(const std::string& bucket) const;
  bool Announce(const std::map<std::string, Epoch>& edges);

  // Whether the node has an edge in `state`, and room on all its disks. Cost: a system call for
  // each.
  bool MayCopyBack(const ClusterState& state) const;

  // Announces the edges that wait, and follows a copy back.
  // True: call it again in about a second. `node` has started, and outlives the store's threads.
  bool Poll(NodeLoop* node);

 private:
  bool HasEdge(const ClusterState& state) const;
  bool AnnounceWaiting(NodeLoop* node);
  // Returns whether the node is copying back.
  bool FollowCopyBack(NodeLoop* node);

  const NodeId self_;
  const Clock* const clock_;
  FileSystem* const files_;
  const std::vector<std::string> directories_;
  const bool removes_early_;
  const double kept_free_;  // the share of a disk below which events go, or writes stop

  mutable std::mutex mutex_;
  NodeLoop* node_ = nullptr;  // null before the first Poll, and after a failed attempt
  std::map<std::string, Epoch> waiting_;
  bool has_removed_ = false;            // since the last Poll
  std::set<std::string> user_buckets_;  // that have the name of a system bucket
};

}  // namespace carillon
