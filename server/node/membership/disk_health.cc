#include "server/node/membership/disk_health.h"

#include <algorithm>
#include <vector>

#include "base/contains.h"
#include "server/node/protocol/candidates.h"

namespace carillon {
namespace {

// The sets of replicas that this node is in, for a bucket with the default n_val.
std::set<std::vector<MemberIndex>> OwnReplicaSets(const Scene& scene) {
  std::set<std::vector<MemberIndex>> sets;
  for (const PartitionHomes& partition : scene.state->placement) {
    std::vector<MemberIndex> replicas = ReadHomesOf(partition, BucketProperties().n_val);
    if (Contains(replicas, scene.self)) sets.insert(std::move(replicas));
  }
  return sets;
}

}  // namespace

void DiskHealth::HandleStall(Duration waited, Outbox* out) {
  const Scene& scene = out->scene();
  waited_ = waited;
  if (waited > Duration::zero()) stalled_at_ = scene.time.now;
  if (waited >= kSlowWait) slow_at_ = scene.time.now;
  if (waited < DiskStall::kSuspectAfter) {
    asked_.clear();
    has_withdrawn_ = false;
    return;
  }
  if (!asked_.empty()) return;
  std::set<MemberIndex> others;
  for (const auto& replicas : OwnReplicaSets(scene))
    others.insert(replicas.begin(), replicas.end());
  healthy_.clear();
  for (const MemberIndex member : others) {
    if (member == scene.self || !scene.IsUp(member)) continue;
    const NodeId& node = scene.NodeOf(member);
    asked_.emplace(out->Ask(node, EchoRequest{.payload = Bytes(kDiskProbe)}), node);
  }
  if (asked_.empty()) has_withdrawn_ = false;
}

void DiskHealth::Handle(const PeerReplied& replied, const Scene& scene) {
  const auto asked = asked_.extract(replied.operation);
  if (asked.empty()) return;
  const auto* echo = std::get_if<EchoReply>(&replied.reply.value);
  if (echo != nullptr && echo->payload == kDisksHealthy) healthy_.insert(asked.mapped());
  if (!asked_.empty()) return;
  const auto is_healthy = [&](MemberIndex one) { return healthy_.contains(scene.NodeOf(one)); };
  has_withdrawn_ = std::ranges::all_of(OwnReplicaSets(scene), [&](const auto& replicas) {
    return 2 * std::ranges::count_if(replicas, is_healthy) > std::ssize(replicas);
  });
}

Status DiskHangsError(std::string_view name) {
  return Unavailable("a disk of {} hangs; see `carillon ring status`", name);
}

}  // namespace carillon
