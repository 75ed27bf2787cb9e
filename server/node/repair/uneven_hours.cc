#include "server/node/repair/uneven_hours.h"

#include "base/hash.h"
#include "ring/state/early_removal.h"

namespace carillon {
namespace {

Epoch OwnEdge(const std::string& bucket, const Scene& scene) {
  if (scene.self == kNoMember) return {};
  return RemovalEdgeOf(*scene.state, bucket, scene.NodeOf(scene.self));
}

}  // namespace

bool UnevenHours::IsPulled(const Source& source, const DigestLine& theirs, const DigestLine& ours,
                           const Scene& scene, Hashes* met) const {
  if (copies_back_ || IsClaimSlot(theirs.hour) ||
      Epoch(theirs.hour * kHourSeconds) >= RemovalEdgeOf(*scene.state, theirs.bucket)) {
    return false;
  }
  // A node that gives up its edge pulls the entries that it has left out.
  const bool has_edge = OwnEdge(theirs.bucket, scene) != Epoch();
  const std::uint64_t hash = Hash64(fmt::format("{} {} {} {} {}", theirs.bucket, theirs.hour,
                                                theirs.sum.low, ours.sum.low, has_edge));
  met->insert(hash);
  const auto pulled = pulled_.find(source);
  return pulled != pulled_.end() && pulled->second.contains(hash);
}

void UnevenHours::Remember(const Source& source, Hashes met, const ClusterState& state) {
  pulled_[source] = std::move(met);
  std::erase_if(pulled_, [&](const auto& one) {
    return one.second.empty() || state.FindMember(one.first.second) == nullptr;
  });
}

bool UnevenHours::IsBeforeEdge(const EntryLine& entry, const std::string& bucket,
                               const Scene& scene) const {
  const bool is_removal = entry.manifest ? IsRemoval(entry.info.key) : entry.info.value_bytes == 0;
  return !copies_back_ && !is_removal && entry.info.key.epoch < OwnEdge(bucket, scene);
}

}  // namespace carillon
