#include "base/reason.h"

#include <gtest/gtest.h>

#include "base/model/arrived_error.h"
#include "base/model/epoch_refusal.h"
#include "base/model/error_reason.h"
#include "base/model/expiry.h"
#include "base/model/listings.h"
#include "base/model/removed_chunk.h"
#include "base/model/retry_hint.h"

namespace carillon {
namespace {

ChunkKey KeyOfErrors() {
  return {Epoch(5), "1", "c", "WEB", "", 1};
}

TEST(ReasonTest, FactsSurviveMoreContextAndAnotherCode) {
  const ErrorFacts facts{.reason = ErrorReason::kNeedsStages,
                         .retry_after_ms = 7,
                         .sql_position = 300,
                         .subject = "why"};
  const Status error = WithFacts(InvalidArgument("no"), facts);
  EXPECT_EQ(Message(error), "no");
  EXPECT_EQ(FactsOf(Annotate(error, "node1")), facts);
  EXPECT_EQ(FactsOf(Restate(error, StatusCode::kAborted, "other words")), facts);
  EXPECT_EQ(FactsOf(WithReason(error, ErrorReason::kNoEvents)).subject, "why");
  EXPECT_EQ(WithFacts(OkStatus(), facts), OkStatus());
}

TEST(ReasonTest, TheWordsOfALocalErrorDecideNothing) {
  EXPECT_FALSE(SaysRemoved(NotFound("segment 7 was removed")));
  EXPECT_FALSE(SaysEpochIsAhead(InvalidArgument("no field 'is 5 s in the future'")));
  EXPECT_EQ(RetryHintOf(Unavailable("the hook said: try again in 5 ms")), std::nullopt);
}

TEST(ArrivedErrorTest, AnErrorArrivesWithTheFactsThatItWasMadeWith) {
  for (const Status& error :
       {IsRemoved(KeyOfErrors()), ChunkHasExpired(KeyOfErrors()), IsNumberOfRemoved(KeyOfErrors()),
        CommitNamesRemoved(KeyOfErrors()), Annotate(CommitNamesRemoved(KeyOfErrors()), "node1"),
        EpochIsAhead(Epoch(9), 310, 300), EpochIsAhead(Epoch(9), 100'000, 300), ListIsPartial(),
        WithRetryHint(ResourceExhausted("busy"), std::chrono::milliseconds(20))}) {
    EXPECT_NE(FactsOf(error), ErrorFacts()) << error;
    EXPECT_EQ(ArrivedError(error.code(), Message(error)), error);
  }
  EXPECT_EQ(ArrivedError(StatusCode::kOk, ""), OkStatus());
}

TEST(ArrivedErrorTest, ReadsTheMessagesOfReleasedNodes) {
  const auto name_of = [](std::string_view message) {
    return ErrorReasonOf(ArrivedError(StatusCode::kFailedPrecondition, message));
  };
  EXPECT_EQ(name_of("stale route: partition 1 under cluster state 2, it is 3 under 4"),
            "STALE_RING");
  EXPECT_EQ(name_of("1 of 2 chunks are not stored, the first is K"), "CHUNK_NOT_STORED");
  EXPECT_EQ(name_of("chunk K is stored with 1 bytes and crc 0, the commit says 2 and 0"),
            "CHUNK_DIFFERS");
  EXPECT_EQ(name_of("chunk K was removed: its number is not used again"), "CHUNK_REMOVED");
  EXPECT_EQ(name_of("bucket b is being removed"), "");
  EXPECT_EQ(FactsOf(ArrivedError(StatusCode::kInvalidArgument, "syntax error, at character 8: x")),
            (ErrorFacts{.sql_position = 8, .subject = "syntax error"}));
  EXPECT_EQ(
      FactsOf(ArrivedError(StatusCode::kInvalidArgument, "the result has 9 rows: add LIMIT")),
      (ErrorFacts{.reason = ErrorReason::kQueryTooLarge, .subject = "the result has 9 rows"}));
}

TEST(ArrivedErrorTest, QuotedTextOfAUserIsNoReason) {
  for (const char* words : {"5 s in the future", "the result has 5 rows", "chunk K was removed"}) {
    for (const Status& error : {InvalidArgument("'{}' is not a valid number", words),
                                NotFound("no bucket '{}'", words)}) {
      const ErrorReason reason = FactsOf(ArrivedError(error.code(), Message(error))).reason;
      EXPECT_EQ(reason,
                error.code() == StatusCode::kNotFound ? ErrorReason::kNoBucket : ErrorReason::kNone)
          << error;
    }
  }
}

}  // namespace
}  // namespace carillon
