#include "server/ingest/checked_frames.h"

#include <memory>

#include <gtest/gtest.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "server/ingest/blob.h"

namespace carillon {
namespace {

constexpr char kBlobKey[] = "100:1:c:WEB::chunk0";

bool IsChecked(const CheckedFrames& frames, std::string_view key, ByteSpan value) {
  return frames.Contains(CheckedFrames::IdOf(key, value, Crc32c(value)));
}

TEST(CheckedFrames, ABlobVouchesOnlyForItsOwnKeyAndBytes) {
  const auto frames = std::make_unique<CheckedFrames>();
  const auto chunk = ChunkOfBlob(*ParseChunkKey(kBlobKey), "{\"n\":1}\n", {}, 1 << 20);
  ASSERT_TRUE(chunk.ok());
  EXPECT_FALSE(IsChecked(*frames, kBlobKey, chunk->value.view()));

  frames->AddBlob(*chunk);
  EXPECT_TRUE(IsChecked(*frames, kBlobKey, chunk->value.view()));
  EXPECT_FALSE(IsChecked(*frames, "100:1:c:WEB::chunk1", chunk->value.view()));
  EXPECT_FALSE(IsChecked(*frames, kBlobKey, EncodeChunkValue("{\"n\":2}")));
}

TEST(CheckedFrames, AnEmptyBlobVouchesForNothing) {
  const auto frames = std::make_unique<CheckedFrames>();
  const auto chunk = ChunkOfBlob(*ParseChunkKey(kBlobKey), "\n", {}, 1 << 20);
  ASSERT_TRUE(chunk.ok());
  frames->AddBlob(*chunk);
  EXPECT_FALSE(IsChecked(*frames, kBlobKey, ""));
}

}  // namespace
}  // namespace carillon
