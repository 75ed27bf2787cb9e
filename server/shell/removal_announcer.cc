#include "server/shell/removal_announcer.h"

#include <algorithm>
#include <utility>

#include "base/model/system_buckets.h"
#include "base/process/log.h"
#include "ring/state/early_removal.h"
#include "server/node/node.h"
#include "server/shell/state_change.h"
#include "storage/retention.h"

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
  has_removed_ = true;
  NodeLoop* const node = node_;
  lock.unlock();
  return node != nullptr && AnnounceWaiting(node);
}

bool RemovalAnnouncer::HasEdge(const ClusterState& state) const {
  return std::ranges::any_of(state.removal_edges,
                             [this](const auto& bucket) { return bucket.second.contains(self_); });
}

bool RemovalAnnouncer::MayCopyBack(const ClusterState& state) const {
  return HasEdge(state) && std::ranges::all_of(directories_, [this](const std::string& path) {
           const StatusOr<DiskSpace> space = files_->Space(path);
           return space.ok() && !IsNearlyFull(*space, kept_free_);
         });
}

bool RemovalAnnouncer::Poll(NodeLoop* node) {
  if (removes_early_) AnnounceWaiting(node);
  return FollowCopyBack(node) || removes_early_ || HasEdge(*node->state());
}

bool RemovalAnnouncer::FollowCopyBack(NodeLoop* node) {
  std::unique_lock lock(mutex_);
  const bool has_removed = std::exchange(has_removed_, false);
  lock.unlock();
  bool is_copying = false;
  bool is_done = false;
  node->Look([&](const Node& it) {
    is_copying = it.schedule().copies_back();
    is_done = it.schedule().HasCopiedBack(it.state(), self_);
  });
  const SharedState state = node->state();
  if (is_done && !has_removed && HasEdge(*state)) {
    const auto without = [self = self_](const ClusterState& newest) {
      return WithoutRemovalEdges(newest, self);
    };
    if (AwaitStateChange(node, *clock_, without)) {
      LogInfo("copied back what the other replicas have of the events that were removed early");
    }
    return true;
  }
  const bool copies = (is_copying || !removes_early_) && !has_removed && MayCopyBack(*state);
  if (copies == is_copying) return copies;
  if (!copies && HasEdge(*state)) {
    LogWarning("stopped copying back the events that were removed early: a disk has no room");
  }
  const RequestId request = node->NewRequest();
  node->Ask(request, RepairInput{.request = request, .copies_back = copies}, [](const Answer&) {});
  return copies;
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
