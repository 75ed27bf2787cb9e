#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "base/model/chunk_info.h"
#include "base/time/clock.h"

namespace carillon::riak {

// Remembers the event counts, sizes, and CRCs of recently put chunks. A commit needs them, but a
// Riak client commits by sending only a list of chunk keys. Pure. One caller at a time.
class RecentPuts {
 public:
  static constexpr Duration kLifetime = std::chrono::minutes(1);
  static constexpr std::size_t kMaxChunks = 100'000;

  // Also forgets the chunks that are older than kLifetime, and the oldest beyond kMaxChunks.
  void Add(const ChunkInfo& chunk, Instant now) {
    while (!order_.empty() &&
           (order_.size() >= kMaxChunks || now - order_.front().first > kLifetime)) {
      chunks_.erase(order_.front().second);
      order_.pop_front();
    }
    const auto [at, is_new] = chunks_.insert_or_assign(chunk.key, chunk);
    if (is_new) order_.emplace_back(now, at);
  }

  std::optional<ChunkInfo> Find(const ChunkKey& key) const {
    const auto found = chunks_.find(key);
    return found == chunks_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  using Chunks = std::map<ChunkKey, ChunkInfo>;
  Chunks chunks_;
  std::deque<std::pair<Instant, Chunks::iterator>> order_;
};

}  // namespace carillon::riak
