#pragma once

#include <cstdint>
#include <deque>

#include "base/hash.h"

namespace carillon {

// Numbers the chunks of the Fluent forward protocol, so that retries can be deduplicated.
//
// Fluent Bit names a chunk by a hash of its content. Two chunks with the same lines thus have the
// same name, although both must be stored. Only a retry must be dropped, and a client retries only
// if it got no acknowledgement. A chunk is *lost* if its connection ended before the client had the
// acknowledgement. Each chunk gets a new number, unless an equal chunk was lost; it then gets the
// number of the lost chunk.
//
// Pure. One caller at a time. Memory: about 100 bytes a lost chunk, at most kMaxLost of them, the
// newest.
class ForwardRepeats {
 public:
  static constexpr std::size_t kMaxLost = 4096;

  // `chance` is the first number that Take assigns to a received Fluent chunk. Pass a random value,
  // so that two processes do not assign the same numbers.
  explicit ForwardRepeats(std::uint64_t chance) : next_(chance) {}

  // Returns the number by which a received Fluent chunk is deduplicated: that of an unacknowledged
  // chunk with the same `content` (the chunk is then a retry), or else a new one. `content` is a
  // hash that must be equal for equal chunks of one client.
  std::uint64_t Take(const Hash128Value& content);
  // Records that the chunk with `number` was not acknowledged, so that its retry gets that number.
  void HandleLost(const Hash128Value& content, std::uint64_t number);

 private:
  struct Lost {
    Hash128Value content;
    std::uint64_t number = 0;
  };
  std::uint64_t next_;
  // The Fluent chunks that were not acknowledged and await a retry, oldest first. The list is short
  // except after a network failure, so a linear search is fast enough.
  std::deque<Lost> lost_;
};

}  // namespace carillon
