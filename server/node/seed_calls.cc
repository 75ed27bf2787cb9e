#include "server/node/seed_calls.h"

#include <algorithm>
#include <optional>

#include "base/contains.h"
#include "server/node/node.h"
#include "server/node/node_view.h"

namespace carillon {
namespace {

bool ReachesMostVoters(const Node& node, Instant now) {
  const std::vector<NodeId> voters = VotersOf(node.state());
  const auto reached = std::ranges::count_if(ViewOf(node, now, 0).health, [&](const auto& one) {
    return IsWell(one) && Contains(voters, one.node);
  });
  return 2 * static_cast<std::size_t>(reached) > voters.size();
}

// A node that has not moved sends no JoinCluster: if it was removed while it was down, that would
// make it join again.
std::optional<PeerMessage> MessageToSeeds(const Node& node, const std::string& address,
                                          Instant now) {
  const Member* const self = node.state().FindMember(node.self());
  if (self == nullptr || node.ring().refused()) return std::nullopt;
  if (self->address != address) {
    if (node.untold_address().ok()) return std::nullopt;
    return JoinCluster{.member = {.node = self->node, .name = self->name, .address = address}};
  }
  if (ReachesMostVoters(node, now)) return std::nullopt;
  return RegisterMessage(FetchStateRequest{.header = HeaderAfter(node.ring().committed())});
}

}  // namespace

std::vector<AskPeer> SeedCallsOf(const Node& node, const std::string& address,
                                 const std::vector<std::string>& seeds, Instant now) {
  constexpr Duration kSeedTimeout = std::chrono::seconds(5);
  std::vector<AskPeer> calls;
  const std::optional<PeerMessage> message =
      seeds.empty() ? std::nullopt : MessageToSeeds(node, address, now);
  if (!message) return calls;
  const ClusterState& state = node.state();
  const PeerSender sender{.cluster = state.cluster,
                          .node = node.self(),
                          .generation = state.generation,
                          .version = state.version,
                          .boot = node.ring().swim().boot()};
  for (const std::string& seed : seeds) {
    if (seed == address) continue;
    // Without `to`, whichever node is there may answer. One of another cluster refuses.
    calls.push_back(
        {.address = seed, .sender = sender, .message = *message, .timeout = kSeedTimeout});
  }
  return calls;
}

}  // namespace carillon
