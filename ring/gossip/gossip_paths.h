#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time/clock.h"
#include "ring/gossip/gossip_message.h"

namespace carillon {

// Decides when gossip also travels over TCP, because datagrams do not arrive. Every message still
// goes out as a datagram, so that the nodes notice when UDP works again.
//
// A message is repeated over TCP if its receiver has sent no datagram for kPatience since a message
// that asks for a reply. The repeat says so. The receiver then repeats its own messages too,
// because its datagrams may be the ones that are lost.
//
// Pure. One caller at a time. Memory: one entry for each node, at most kMaxNodes.
class GossipPaths {
 public:
  static constexpr Duration kPatience = std::chrono::seconds(1);
  static constexpr Duration kRemembered = std::chrono::seconds(30);  // a message over TCP
  static constexpr Duration kReportAfter = std::chrono::seconds(5);
  static constexpr std::size_t kMaxNodes = 4096;

  enum class Repeat : std::uint8_t {
    kNone,
    kUnheard,  // no datagrams of the receiver arrive here
    kAsked,    // they do, but the receiver gets none from here
  };
  // `message` goes out as a datagram. Returns whether and why it is repeated over TCP.
  Repeat HandleSend(const GossipMessage& message, Instant now);

  void HandleDatagram(const NodeId& from);
  // `why`: as HandleSend has returned it to the sender.
  void HandleRepeat(const NodeId& from, Repeat why, Instant now);

  // The nodes whose gossip has arrived only over TCP, for kReportAfter or longer.
  std::vector<NodeId> HeardOnlyOverTcp(Instant now) const;

 private:
  struct Path {
    // These two begin after the node's last datagram.
    std::optional<Instant> awaited_since;
    std::optional<Instant> first_repeat;
    Instant last_repeat;
    Instant asked_until;
  };
  Path& PathOf(const NodeId& node);

  std::map<NodeId, Path> paths_;
};

}  // namespace carillon
