#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/time/clock.h"

namespace carillon {

// Predicts whether anybody will read a bucket's new *secondary copies*: the chunks that a node
// stores without being their primary. Ring-aware clients and queries read from the primary, so
// these copies need no page cache. They get it while readers take them all the same: over HTTP, as
// followers, or because the primary is down. Pure. One caller at a time.
class SecondaryCopies {
 public:
  // Counts are halved this often.
  static constexpr Duration kHalfLife = std::chrono::seconds(5);
  // A bucket's copies are unread while at most one is read for this many that are written.
  static constexpr std::uint64_t kWritesPerRead = 8;

  // Counts a new copy, and returns whether it will probably stay unread.
  bool NoteWrite(const std::string& bucket, Instant now);
  // Counts a read of a copy that was written lately.
  void NoteRead(std::string_view bucket);

 private:
  struct Counts {
    std::uint64_t writes = 0;
    std::uint64_t reads = 0;
  };

  std::map<std::string, Counts, std::less<>> buckets_;  // those that were written lately
  Instant halved_at_;
};

}  // namespace carillon
