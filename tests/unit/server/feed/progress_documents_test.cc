// The documents of followers stay right although the stores forget the removals of their versions.
#include <gmock/gmock.h>

#include "feed/documents.h"
#include "server/feed/record_janitor.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

class ProgressDocumentsTest : public testing::Test {
 protected:
  ProgressDocumentsTest() { store_.buckets["groups"] = {.ttl_seconds = 0}; }

  ChunkKey Version(std::uint64_t number) const {
    return {Epoch(store_.now_seconds / 86'400 * 86'400), "1", "r1", "window", "billing", number};
  }
  std::vector<std::uint64_t> Listed() {
    std::vector<std::uint64_t> numbers;
    const auto chunks = ListChunks(&store_, "groups", kEveryEpoch, {.type = "window"});
    for (const ChunkInfo& chunk : chunks.value()) numbers.push_back(chunk.key.number);
    return numbers;
  }

  SharedBuckets store_;
};

TEST_F(ProgressDocumentsTest, AFormerOwnerCannotWriteAForgottenVersionAgain) {
  VersionedDocument paused(&store_, "groups");
  const ChunkKey first = paused.Store(Version(0), "1\n", {}).value();
  ChunkKey newest = first;
  newest.number = 9;
  ASSERT_EQ(StoreLine(&store_, "groups", newest, "9\n", {first}), OkStatus());
  store_.now_seconds += 3 * 86'400;
  EXPECT_EQ(paused.Store(first, "2\n", {first}).status().code(), StatusCode::kAborted);
  EXPECT_THAT(Listed(), testing::ElementsAre(9));
  EXPECT_EQ(paused.Store(first, "10\n", {newest}).value().number, 10U);
}

TEST_F(ProgressDocumentsTest, AVersionThatHasReturnedIsNotReadAndIsRemovedAgain) {
  const ChunkKey definition{Epoch(0), "1", "group", "group", "billing", 1};
  ASSERT_EQ(StoreLine(&store_, "groups", definition, "{}\n"), OkStatus());
  ASSERT_EQ(StoreLine(&store_, "groups", Version(3), "3\n"), OkStatus());
  ASSERT_EQ(StoreLine(&store_, "groups", Version(9), "9\n"), OkStatus());
  const auto lines = ReadLines(&store_, "groups", kEveryEpoch, {.type = "window"}).value();
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_EQ(lines.front().line, "9\n");

  const FollowerSpec spec{.name = "group billing",
                          .bucket = "events",
                          .since = 0,
                          .system_bucket = "groups",
                          .owner_key = definition,
                          .checkpoint_key = Version(0)};
  RecordJanitor janitor(
      &store_,
      {.bucket = "groups", .definition_type = "group", .record_type = "window", .request_type = ""},
      [&] {
        return std::map<ChunkKey, FollowerSpec>{{definition, spec}};
      });
  ASSERT_EQ(janitor.Follow({}).status(), OkStatus());
  EXPECT_THAT(Listed(), testing::ElementsAre(9));
}

}  // namespace
}  // namespace carillon
