#include "base/model/second_read.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/model/event_origin.h"
#include "base/random.h"

namespace carillon {
namespace {

// The chunks of one second, and their events.
class ChangingSecond {
 public:
  static ChunkKey KeyOf(std::uint64_t number) {
    return {.epoch = Epoch(7), .dc = "1", .cell = "c", .type = "t", .number = number};
  }

  void Put(std::uint64_t number, std::vector<int> events) {
    chunks_[KeyOf(number)] = std::move(events);
  }
  // Deletes the events that `divisor` divides.
  void Delete(int divisor) {
    for (auto [old, events] : std::exchange(chunks_, {})) {
      ChunkKey key = old;
      if (std::erase_if(events, [&](int n) { return n % divisor == 0; }) > 0) {
        key.number = NextChunkNumber(key.number);
      }
      if (!events.empty()) chunks_[key] = events;
    }
  }
  std::vector<ChunkInfo> List() const {
    std::vector<ChunkInfo> listed;
    for (const auto& [key, events] : chunks_) listed.push_back({.key = key});
    return listed;
  }
  const std::map<ChunkKey, std::vector<int>>& chunks() const { return chunks_; }

 private:
  std::map<ChunkKey, std::vector<int>> chunks_;
};

// Returns how often the reader gets each event, while deletions come between its chunks.
std::map<int, int> ReadDuringDeletions(ChangingSecond* second, Random* random) {
  std::map<int, int> counts;
  SecondRead read;
  for (auto rest = second->List(); !rest.empty();) {
    for (const ChunkInfo& chunk : rest) {
      if (random->Below(4) == 0) second->Delete(static_cast<int>(2 + random->Below(40)));
      const auto stored = second->chunks().find(chunk.key);
      if (stored == second->chunks().end()) {
        read.AddMissed(chunk.key);
        continue;
      }
      read.AddSent(chunk.key);
      for (const int event : stored->second) ++counts[event];
    }
    rest = read.has_missed() ? read.Continue(second->List()).value() : std::vector<ChunkInfo>();
  }
  return counts;
}

TEST(SecondReadTest, AReadGetsNoEventTwiceAndEveryEventThatRemains) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    ChangingSecond second;
    for (int chunk = 0; chunk < 8; ++chunk) {
      second.Put(chunk, {(3 * chunk) + 1, (3 * chunk) + 2, (3 * chunk) + 3});
    }
    std::map<int, int> counts = ReadDuringDeletions(&second, &random);
    ASSERT_THAT(counts, testing::Each(testing::Pair(testing::_, 1))) << seed;
    for (const auto& [key, events] : second.chunks()) {
      for (const int event : events) ASSERT_EQ(counts[event], 1) << seed;
    }
  }
}

TEST(SecondReadTest, AMissedChunkThatIsStillListedIsNotReadAgain) {
  SecondRead read;
  read.AddMissed(ChangingSecond::KeyOf(1));
  for (int list = 0; list < 2; ++list) {
    EXPECT_THAT(read.Continue({{.key = ChangingSecond::KeyOf(1)}}).value(), testing::IsEmpty());
  }
}

// A writer that finds its key taken uses the key that a remainder would get.
TEST(SecondReadTest, TheRemainderOfARivalIsReadUnlessItMayBeThatOfASentChunk) {
  const ChunkKey first = ChangingSecond::KeyOf(1);
  const ChunkKey rival = ChangingSecond::KeyOf(NextChunkNumber(first.number));
  const ChunkInfo remainder{.key = ChangingSecond::KeyOf(NextChunkNumber(rival.number))};
  SecondRead read;
  read.AddSent(first);
  read.AddMissed(rival);
  EXPECT_THAT(SecondRead(read).Continue({{.key = first}, remainder}).value(),
              testing::ElementsAre(remainder));
  EXPECT_EQ(read.Continue({remainder}).status().code(), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace carillon
