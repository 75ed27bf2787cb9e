#include "base/model/second_read.h"

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <set>
#include <unordered_set>
#include <utility>

#include "base/model/event_origin.h"

namespace carillon {
namespace {

// The keys of `listed` that are remainders of those of `earlier` that it lacks.
std::set<ChunkKey> ListedRemaindersOf(const std::vector<ChunkKey>& earlier,
                                      const std::set<ChunkKey>& listed) {
  const auto numbers =
      listed | std::views::transform(&ChunkKey::number) | std::ranges::to<std::unordered_set>();
  std::set<ChunkKey> remainders;
  for (ChunkKey key : earlier) {
    if (listed.contains(key)) continue;
    for (int step = 0; step < kMaxNextNumbers; ++step) {
      key.number = NextChunkNumber(key.number);
      if (numbers.contains(key.number) && listed.contains(key)) remainders.insert(key);
    }
  }
  return remainders;
}

}  // namespace

StatusOr<std::vector<ChunkInfo>> SecondRead::Continue(std::vector<ChunkInfo> listed) {
  const auto keys = listed | std::views::transform(&ChunkInfo::key) | std::ranges::to<std::set>();
  const std::set<ChunkKey> of_sent = ListedRemaindersOf(sent_, keys);
  const std::set<ChunkKey> of_missed = ListedRemaindersOf(missed_, keys);
  missed_earlier_.append_range(std::exchange(missed_, {}));

  std::set<ChunkKey> tried(sent_.begin(), sent_.end());
  tried.insert(missed_earlier_.begin(), missed_earlier_.end());
  std::erase_if(listed, [&](const ChunkInfo& chunk) { return tried.contains(chunk.key); });
  for (const ChunkInfo& chunk : listed) {
    if (of_sent.contains(chunk.key) && of_missed.contains(chunk.key)) {
      return Unavailable("a deletion has changed second {} during the read: repeat the read",
                         chunk.key.epoch.value());
    }
  }
  std::erase_if(listed, [&](const ChunkInfo& chunk) { return of_sent.contains(chunk.key); });
  return listed;
}

}  // namespace carillon
