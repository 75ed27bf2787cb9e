#include "server/shell/removal_announcer.h"

#include <algorithm>

#include "base/model/system_buckets.h"
#include "ring/state/early_removal.h"
#include "server/shell/state_change.h"

namespace carillon {

RemovalAnnouncer::RemovalAnnouncer(const NodeId& self, const StoreOptions& store)
    : self_(self),
      clock_(store.clock),
      files_(store.files),
      directories_(store.directories),
      removes_early_(store.watermark_free > 0),
      kept_free_(std::max(store.watermark_free, store.min_free)) {}

void RemovalAnnouncer::HandleState(const ClusterState& state) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(waiting_, [&](const auto& one) {
    return state.FindBucket(one.first) == nullptr ||
           one.second <= RemovalEdgeOf(state, one.first, self_);
  });
  user_buckets_.clear();
  for (const auto& [name, properties] : state.buckets) {
    if (IsSystemBucket(name) && !IsSystemBucket(name, properties)) user_buckets_.insert(name);
  }
}

bool RemovalAnnouncer::IsSystem(const std::string& bucket) const {
  const std::scoped_lock lock(mutex_);
  return IsSystemBucket(bucket) && !user_buckets_.contains(bucket);
}

bool RemovalAnnouncer::Announce(const std::map<std::string, Epoch>& edges) {
  std::unique_lock lock(mutex_);
  for (const auto& [bucket, edge] : edges) waiting_[bucket] = std::max(waiting_[bucket], edge);
  NodeLoop* const node = node_;
  lock.unlock();
  return node != nullptr && AnnounceWaiting(node);
}

bool RemovalAnnouncer::Poll(NodeLoop* node) {
  if (removes_early_) {
    AnnounceWaiting(node);
    return true;
  }
  return !AwaitStateChange(node, *clock_, [self = self_](const ClusterState& state) {
    return WithoutRemovalEdges(state, self);
  });
}

bool RemovalAnnouncer::AnnounceWaiting(NodeLoop* node) {
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  std::unique_lock lock(mutex_);
  const std::map<std::string, Epoch> edges = waiting_;
  lock.unlock();
  const bool is_done =
      edges.empty() ||
      AwaitStateChange(node, *clock_, [self = self_, edges, now](const ClusterState& state) {
        return WithRemovalEdges(state, self, edges, now);
      });
  lock.lock();
  node_ = is_done ? node : nullptr;
  return is_done;
}

}  // namespace carillon
