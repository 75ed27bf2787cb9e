#pragma once

#include <algorithm>

#include "base/time/clock.h"

namespace carillon {

// Notices that this node reaches the other nodes while nothing from them reaches it, as behind a
// firewall. They take it for dead then, and run its followers. Pure. One caller at a time.
class InboundWatch {
 public:
  // It counts seconds with a reply, so that neither a suspension nor a complete cut adds up.
  static constexpr int kSeconds = 8;

  // A request or a gossip packet has arrived.
  void HandleInbound() { seconds_ = 0; }
  // Another node has replied to a request.
  void HandleReply(Instant now) {
    if (now < counts_from_) return;
    counts_from_ = now + std::chrono::seconds(1);
    seconds_ = std::min(seconds_ + 1, kSeconds);
  }

  bool is_unreachable() const { return seconds_ == kSeconds; }

 private:
  int seconds_ = 0;
  Instant counts_from_;
};

}  // namespace carillon
