#include "server/ingest/blob_write.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/removed_chunk.h"
#include "base/model/retry_hint.h"
#include "server/ingest/blob.h"
#include "server/ingest/shared_commits.h"

namespace carillon {
namespace {

BlobWrite WriteOfOneEvent() {
  const ChunkKey key = *ParseChunkKey("9:1:c:WEB::chunk0");
  return BlobWrite({.bucket = "events", .chunk = *ChunkOfBlob(key, "{}\n", {}, 1000)});
}

// The code of the last answer. A get finds a rival's events.
StatusCode OutcomeOfBlob(const std::vector<Answer>& answers) {
  BlobWrite write = WriteOfOneEvent();
  Status status;
  for (const Answer& answer : answers) {
    EXPECT_TRUE(status.ok() && !write.done());
    status = write.Handle(answer, SharedBytes(EncodeChunkValue("{\"rival\":1}\n")), false).status();
  }
  return status.code();
}

TEST(BlobWriteTest, OneCopyOfARivalIsNoConflictUntilItsPutSucceeds) {
  const Answer refused{.status = AlreadyExists("other bytes")};
  const Answer unlisted{.value = SecondsAnswer{.partial = true}};
  const Answer differs{.status = FailedPrecondition("differs")};
  EXPECT_EQ(OutcomeOfBlob({refused, unlisted, differs, {}, {}}), StatusCode::kAlreadyExists);
  EXPECT_EQ(OutcomeOfBlob({refused, unlisted, differs, {}, refused}), StatusCode::kUnavailable);
}

TEST(BlobWriteTest, ANewChunkSharesOneCommitAndCommitsAloneIfThatFails) {
  BlobWrite repeat = WriteOfOneEvent();
  ASSERT_TRUE(repeat.Handle({.value = WriteAnswer{.already_stored = true}}, {}, true).ok());
  EXPECT_FALSE(repeat.MayShareCommit());

  BlobWrite write = WriteOfOneEvent();
  EXPECT_FALSE(write.MayShareCommit());
  ASSERT_TRUE(write.Handle({.value = WriteAnswer{}}, {}, true).ok());
  ASSERT_TRUE(write.MayShareCommit());
  BlobWrite lucky = write;
  lucky.HandleSharedCommit(true);
  EXPECT_TRUE(lucky.done());

  write.HandleSharedCommit(false);
  EXPECT_FALSE(write.MayShareCommit());
  EXPECT_TRUE(std::holds_alternative<CommitInput>(write.NextCall(RequestId(1))));
  ASSERT_TRUE(write.Handle({.value = WriteAnswer{.already_stored = true}}, {}, true).ok());
  EXPECT_TRUE(write.done());
  EXPECT_FALSE(write.counts().already_stored) << "the failed commit has stored it";
}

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

TEST(BlobWriteTest, APartialListDoesNotShowThatADeletedBlobWasAnotherOne) {
  const Answer removed{.status = IsNumberOfRemoved(*ParseChunkKey("9:1:c:WEB::chunk0"))};
  EXPECT_EQ(OutcomeOfBlob({removed, {.value = SecondsAnswer{.partial = true}}}),
            StatusCode::kUnavailable);
  EXPECT_EQ(OutcomeOfBlob({removed, {.value = SecondsAnswer{}}}), StatusCode::kAlreadyExists);
}

TEST(BlobWriteTest, ASmallNumberWaitsForItsReplicasAndThenNamesAKeyThatWorks) {
  const Answer down{.status = Unavailable("node node3 is down")};
  BlobWrite write = WriteOfOneEvent();
  for (const int ms : {250, 500, 1000, 1000}) {
    EXPECT_EQ(write.Handle(down, {}, true).value(), std::chrono::milliseconds(ms));
    EXPECT_TRUE(std::holds_alternative<PutChunkInput>(write.NextCall(RequestId(1))));
  }
  const Status refusal = write.Handle(down, {}, false).status();
  EXPECT_EQ(refusal.code(), StatusCode::kUnavailable);
  EXPECT_THAT(Message(refusal), testing::HasSubstr("4294967296"));
}

TEST(BlobWriteTest, OtherRefusalsOfAPutEndOnlyARequestThatHasNotBegun) {
  const Answer down{.status = Unavailable("node node3 is down")};
  const Answer busy{.status = WithRetryHint(ResourceExhausted("busy"), std::chrono::seconds(1))};
  const ChunkKey key = *ParseChunkKey("9:1:c:WEB::chunk4294967296");
  for (const Answer& refusal : {down, busy}) {
    BlobWrite write({.bucket = "events", .chunk = *ChunkOfBlob(key, "{}\n", {}, 1000)});
    EXPECT_EQ(BlobWrite(write).Handle(refusal, {}, true).status(), refusal.status);
    ASSERT_TRUE(write.Handle({.value = WriteAnswer{}}, {}, true).ok());
    ASSERT_TRUE(write.Handle(down, {}, true).ok());
    EXPECT_TRUE(write.Handle(refusal, {}, true).ok());
    EXPECT_FALSE(write.Handle({.status = ResourceExhausted("the disk is full")}, {}, true).ok());
  }
}

}  // namespace
}  // namespace carillon
