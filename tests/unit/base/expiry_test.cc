#include "base/model/expiry.h"

#include <gtest/gtest.h>

#include "base/model/removed_chunk.h"

namespace carillon {
namespace {

TEST(ExpiryTest, ForeverIsTheLongestTtl) {
  EXPECT_TRUE(IsLongerTtl(0, 10));
  EXPECT_TRUE(IsLongerTtl(11, 10));
  EXPECT_FALSE(IsLongerTtl(10, 10));
  EXPECT_FALSE(IsLongerTtl(10, 0));
  EXPECT_FALSE(IsLongerTtl(0, 0));
}

TEST(ExpiryTest, ReadersThatSkipRemovedChunksSkipExpiredOnes) {
  const ChunkKey key = *ParseChunkKey("1000:1:c:WEB:app:chunk1");
  EXPECT_TRUE(SaysRemoved(ChunkHasExpired(key)));
  EXPECT_TRUE(SaysExpired(ChunkHasExpired(key)));
  EXPECT_FALSE(SaysExpired(IsRemoved(key)));
}

}  // namespace
}  // namespace carillon
