#pragma once

#include <cstdint>
#include <limits>
#include <vector>

#include "base/ids.h"

namespace carillon {

// The changes of a bucket's ttl, and what they promise. A change takes effect at some time between
// its request and the moment when every node knows it, so the answers are lower bounds. They do not
// use ExtendedExpiry, so that they can judge it. Times are seconds since 1970. No ttl is forever.
class TtlHistory {
 public:
  struct Period {  // includes both ends
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };

  explicit TtlHistory(std::uint64_t first_ttl) : changes_{{.ttl = first_ttl, .known_at = 0}} {}

  // Requires: the calls alternate.
  void NoteRequested(std::uint64_t ttl, std::uint64_t now) {
    changes_.push_back({.ttl = ttl, .requested_at = now});
  }
  void NoteKnownToAll(std::uint64_t now) { changes_.back().known_at = now; }

  std::uint64_t newest() const { return changes_.back().ttl; }
  // The shortest ttl that any node may have used during `period`.
  std::uint64_t Shortest(const Period& period) const;
  // A chunk of `epoch` that was stored during `written` does not expire before this time.
  std::uint64_t EarliestExpiry(Epoch epoch, const Period& written) const;

 private:
  struct Change {
    std::uint64_t ttl = 0;
    std::uint64_t requested_at = 0;
    std::uint64_t known_at = std::numeric_limits<std::uint64_t>::max();
  };

  std::vector<Change> changes_;  // oldest first; the first one is the bucket's creation
};

}  // namespace carillon
