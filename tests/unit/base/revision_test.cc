#include <gtest/gtest.h>

#include <algorithm>

#include "base/model/chunk_info.h"

namespace carillon {
namespace {

ChunkInfo Chunk(std::uint64_t number, std::uint32_t crc = 42) {
  return {.key = {Epoch(100), "1", "c", "WEB", "app", number}, .events = 1, .value_crc = crc};
}

TEST(RevisionTest, ChangesWithEveryChunkAndNotWithTheirOrder) {
  std::vector<ChunkInfo> chunks = {Chunk(1), Chunk(2)};
  const std::uint64_t two = RevisionOf(chunks);
  std::reverse(chunks.begin(), chunks.end());
  EXPECT_EQ(RevisionOf(chunks), two);
  chunks.push_back(Chunk(3));
  EXPECT_NE(RevisionOf(chunks), two);
  EXPECT_NE(RevisionOf({Chunk(1), Chunk(2, 43)}), two);
  EXPECT_NE(RevisionOf({Chunk(1)}), two);
}

TEST(RevisionTest, ARemovalChangesItAndTakesChunkAndLineOut) {
  std::vector<ChunkInfo> chunks = {Chunk(1), Chunk(2), RemovalLine(Chunk(1).key)};
  EXPECT_NE(RevisionOf(chunks), RevisionOf({Chunk(1), Chunk(2)}));
  EXPECT_NE(RevisionOf(chunks), RevisionOf({Chunk(2)}));
  LeaveOutRemoved(&chunks);
  EXPECT_EQ(chunks, std::vector{Chunk(2)});
}

TEST(SealTest, MarksChangeWhatItSaysAndNotWhoseItIs) {
  const Seal seal{.writer = 7 | Seal::kLeaves | Seal::kOfAllBuckets, .epoch = Epoch(1)};
  EXPECT_EQ(seal.number(), 7u);
  EXPECT_TRUE(seal.leaves());
  EXPECT_TRUE(seal.of_all_buckets());
  EXPECT_FALSE(Seal{.writer = 7}.leaves());
}

}  // namespace
}  // namespace carillon
