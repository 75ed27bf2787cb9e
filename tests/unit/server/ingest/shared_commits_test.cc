#include "server/ingest/shared_commits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(SharedCommitsTest, JoinsOnlyTheSameBucketSecondAndDc) {
  SharedCommits commits;
  const auto add = [&](const std::string& bucket, std::string_view text) {
    const ChunkKey key = *ParseChunkKey(text);
    commits.Add({.bucket = bucket, .epoch = key.epoch, .dc = key.dc, .chunks = {{.key = key}}},
                [](bool) {});
  };
  for (std::size_t n = 0; n <= SharedCommits::kMaxChunks; ++n) {
    add("a", fmt::format("9:1:c:WEB::chunk{}", n));
  }
  add("b", "9:1:c:WEB::chunk0");
  add("a", "8:1:c:WEB::chunk0");
  add("a", "9:2:c:WEB::chunk0");
  add("b", "9:1:d:API::chunk0");
  std::vector<std::size_t> sizes;
  for (const SharedCommits::Joined& joined : commits.Take()) {
    EXPECT_EQ(joined.waiting.size(), joined.commit.chunks.size());
    sizes.push_back(joined.waiting.size());
  }
  EXPECT_THAT(sizes, testing::ElementsAre(SharedCommits::kMaxChunks, 1, 2, 1, 1));
  EXPECT_TRUE(commits.Take().empty());
}

}  // namespace
}  // namespace carillon
