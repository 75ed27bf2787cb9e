#include "server/ingest/blob_write.h"

#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/removed_chunk.h"
#include "server/ingest/blob.h"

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

TEST(BlobWriteTest, APartialListDoesNotShowThatADeletedBlobWasAnotherOne) {
  const Answer removed{.status = IsNumberOfRemoved(*ParseChunkKey("9:1:c:WEB::chunk0"))};
  EXPECT_EQ(OutcomeOfBlob({removed, {.value = SecondsAnswer{.partial = true}}}),
            StatusCode::kUnavailable);
  EXPECT_EQ(OutcomeOfBlob({removed, {.value = SecondsAnswer{}}}), StatusCode::kAlreadyExists);
}

}  // namespace
}  // namespace carillon
