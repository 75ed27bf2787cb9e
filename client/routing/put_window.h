#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/time/clock.h"

namespace carillon {

// Decides when a put may be sent to a node. A node can refuse a put only after it has received and
// decrypted the value, so the puts that it has no time for wait in the client.
//
// A put waits while *older* puts of kMaxBytes are under way to the same node. So:
//   * The oldest puts go first, and seconds become complete in their order.
//   * A repeat keeps the age of its call, and passes younger puts even if they fill the window.
//   * A put waits only for calls whose deadlines come before its own, and needs no timer.
//
// Pure. One owner at a time. Memory: O(puts that have not ended).
class PutWindow {
 public:
  // An eighth of the bytes that a node always admits.
  static constexpr std::size_t kMaxBytes = std::size_t{8} << 20;

  // Identifies a call through all its attempts. The lesser ticket is the older one.
  struct Ticket {
    Instant began;
    std::uint64_t number = 0;
    friend auto operator<=>(const Ticket&, const Ticket&) = default;
  };

  // True: the put is under way, and is to be sent now. False: it waits until End returns it. A put
  // counts with at most half of kMaxBytes, so that two of any size overlap.
  // Requires: `ticket` neither waits nor is under way.
  bool Add(const std::string& node, Ticket ticket, std::size_t bytes);

  // Ends a put that is under way, and returns the puts that are under way in its place, the oldest
  // first. Any other ticket changes nothing.
  std::vector<Ticket> End(const std::string& node, Ticket ticket);

 private:
  struct Lane {
    std::map<Ticket, std::size_t> under_way;  // with their bytes
    std::map<Ticket, std::size_t> waiting;
    std::size_t bytes = 0;  // of `under_way`

    bool HasRoomFor(Ticket ticket) const;
  };

  std::map<std::string, Lane> lanes_;  // by node; none is empty
};

}  // namespace carillon
