#include "feed/services/copy/rival_chunks.h"

#include <gmock/gmock.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/event_origin.h"
#include "base/random.h"
#include "feed/services/copy/copier.h"
#include "tests/unit/feed/services/copy/memory_side.h"

namespace carillon {
namespace {

// Each event is one letter.
class RivalChunksTest : public testing::Test {
 protected:
  static Bytes LinesOf(const std::string& events) {
    Bytes lines;
    for (const char event : events) lines += {event, '\n'};
    return lines;
  }
  // A zstd frame with one raw block and a dictionary id of 0, which our compressor never writes.
  static Bytes RawFrameOf(const Bytes& lines) {
    return Bytes("\x28\xb5\x2f\xfd\x21") + '\0' + static_cast<char>(lines.size()) +
           static_cast<char>((lines.size() * 8) + 1) + Bytes(2, '\0') + lines;
  }
  static void Store(MemorySide* side, const std::string& events, bool is_raw = false) {
    const Bytes lines = LinesOf(events);
    const Bytes value = is_raw ? RawFrameOf(lines) : EncodeChunkValue(lines);
    const ChunkKey key = side->Add(CopyTestClock::kBegin, 1, value);
    side->lines[key].raw_bytes = lines.size();
  }
  static std::string EventsOf(MemorySide* side) {
    std::string events;
    for (const auto& [key, value] : side->Visible()) events += DecodeChunkValue(value).value();
    std::erase(events, '\n');
    std::ranges::sort(events);
    return events;
  }
  static void Delete(MemorySide* side, char event) {
    for (const auto& [key, value] : side->Visible()) {
      Bytes lines = DecodeChunkValue(value).value();
      if (!lines.contains(event)) continue;
      lines.erase(lines.find(event), 2);
      side->Remove(key);
      ChunkKey next = key;
      next.number = NextChunkNumber(key.number);
      if (lines.empty()) return side->Remove(next);
      side->Add(key.epoch.value(), next.number, EncodeChunkValue(lines));
      side->lines[next].raw_bytes = side->lines[key].raw_bytes;
    }
  }
  // Returns the number of conflicts.
  std::size_t Copy(MemorySide* from, MemorySide* to) {
    Copier copier(from, to, &clock_, {.source_removed_at = 0});
    EXPECT_EQ(copier.CopyRange(kEveryEpoch).status(), OkStatus());
    return copier.totals().conflicts.size();
  }

  CopyTestClock clock_;
  MemorySide source_;
  MemorySide target_;
};

TEST_F(RivalChunksTest, BothClustersGetBothChunksOnceAndFollowEachDeletion) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    MemorySide source;
    MemorySide target;
    Store(&source, "abc");
    Store(&target, seed % 2 == 0 ? "xyz" : "wxyz");
    std::string wanted = "abc" + EventsOf(&target);
    ASSERT_EQ(Copy(&source, &target), 0);
    ASSERT_EQ(Copy(&target, &source), 0);
    while (!wanted.empty()) {
      ASSERT_EQ(EventsOf(&source), wanted) << seed;
      ASSERT_EQ(EventsOf(&target), wanted) << seed;
      const char event = wanted[random.Below(wanted.size())];
      std::erase(wanted, event);
      Delete(&source, event);
      ASSERT_EQ(Copy(&source, &target) + Copy(&target, &source), 0) << seed;
    }
    ASSERT_EQ(EventsOf(&target), "") << seed;
  }
}

TEST_F(RivalChunksTest, ADeletionBeforeTheFirstCopyLeavesTheTargetsOwnEvents) {
  Store(&source_, "ab");
  Store(&target_, "xy");
  Delete(&source_, 'a');
  EXPECT_EQ(Copy(&source_, &target_), 0);
  EXPECT_EQ(EventsOf(&target_), "bxy");
}

TEST_F(RivalChunksTest, AChunkThatWasDeletedWholeCannotBeComparedAndRemovesNothing) {
  Store(&source_, "a");
  Store(&target_, "x");
  Delete(&source_, 'a');
  EXPECT_EQ(Copy(&source_, &target_), 1);
  EXPECT_EQ(EventsOf(&target_), "x");
}

TEST_F(RivalChunksTest, EqualEventsInAnotherCompressionAreOneChunk) {
  Store(&source_, "abc");
  Store(&target_, "abc", /*is_raw=*/true);
  ASSERT_NE(source_.Visible(), target_.Visible());
  EXPECT_EQ(Copy(&source_, &target_), 0);
  EXPECT_EQ(EventsOf(&target_), "abc");
  Delete(&source_, 'b');
  EXPECT_EQ(Copy(&source_, &target_), 0);
  EXPECT_EQ(EventsOf(&target_), "ac");
}

}  // namespace
}  // namespace carillon
