#include "ring/gossip/gossip_paths.h"

namespace carillon {

GossipPaths::Path& GossipPaths::PathOf(const NodeId& node) {
  // Most entries are of removed nodes by then. The others return within seconds.
  if (paths_.size() >= kMaxNodes && !paths_.contains(node)) paths_.clear();
  return paths_[node];
}

GossipPaths::Repeat GossipPaths::HandleSend(const GossipMessage& message, Instant now) {
  if (message.to == NodeId()) return Repeat::kNone;  // the answer to an AddressProbe
  Path& path = PathOf(message.to);
  if (path.awaited_since && now - *path.awaited_since >= kPatience) return Repeat::kUnheard;
  const bool wants_reply =
      message.kind == GossipKind::kPing || message.kind == GossipKind::kPingRequest;
  if (wants_reply && !path.awaited_since) path.awaited_since = now;
  return now < path.asked_until ? Repeat::kAsked : Repeat::kNone;
}

void GossipPaths::HandleDatagram(const NodeId& from) {
  const auto found = paths_.find(from);
  if (found == paths_.end()) return;
  found->second.awaited_since.reset();
  found->second.first_repeat.reset();
}

void GossipPaths::HandleRepeat(const NodeId& from, Repeat why, Instant now) {
  Path& path = PathOf(from);
  if (why == Repeat::kUnheard) path.asked_until = now + kRemembered;
  if (!path.first_repeat || now >= path.last_repeat + kRemembered) path.first_repeat = now;
  path.last_repeat = now;
}

std::vector<NodeId> GossipPaths::HeardOnlyOverTcp(Instant now) const {
  std::vector<NodeId> nodes;
  for (const auto& [node, path] : paths_) {
    if (path.first_repeat && path.last_repeat - *path.first_repeat >= kReportAfter &&
        now < path.last_repeat + kRemembered) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

}  // namespace carillon
