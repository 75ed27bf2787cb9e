#include "server/ingest/repeat_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/chunk/chunk_codec.h"
#include "base/reason.h"

namespace carillon {
namespace {

using testing::ElementsAre;

// The claims and the committed chunks of a cluster.
class RepeatCheckTest : public testing::Test {
 protected:
  struct Request {
    std::string body;
    CutRules rules;
    RepeatCheck check;
    bool is_done = false;
  };

  // Each letter is an event with that id.
  Request Begin(std::string_view ids, const std::string& key) const {
    std::string body;
    for (const char id : ids)
      body += fmt::format("{{\"id\":\"{}\",\"timestamp\":1700000000}}\n", id);
    return Begin(body, {.terms = {.arrival_ms = now_ms_, .max_chunk_bytes = 512'000},
                        .idempotency_key = key,
                        .max_future_seconds = 300});
  }
  static Request Begin(const std::string& body, const CutRules& rules) {
    Lease memory;
    return {.body = body,
            .rules = rules,
            .check = RepeatCheck(rules, *CutIntoChunks(body, rules, &memory))};
  }

  Status TakeStep(Request* request) {
    RepeatCheck::Step step = request->check.Next(now_ms_, /*may_claim=*/true);
    request->is_done = std::holds_alternative<RepeatCheck::Done>(step);
    if (const auto* pause = std::get_if<Duration>(&step)) {
      now_ms_ += static_cast<std::uint64_t>(*pause / std::chrono::milliseconds(1));
    } else if (const auto* selection = std::get_if<RepeatCheck::Selection>(&step)) {
      CutRules rules = request->rules;
      rules.selected = selection->events;
      rules.idempotency_key = selection->key;
      Lease memory;
      ASSIGN_OR_RETURN(const auto chunks, CutSelected(request->body, rules, &memory));
      for (const ChunkToWrite& chunk : chunks) chunks_.insert_or_assign(chunk.info.key, chunk);
    } else if (const auto* calls = std::get_if<RepeatCheck::Calls>(&step)) {
      std::vector<Answer> answers;
      for (const RepeatCheck::Call& call : *calls) {
        answers.push_back(std::visit([this](const auto& input) { return Reply(input); }, call));
      }
      return request->check.Handle(answers);
    }
    return OkStatus();
  }
  Status Finish(Request request) {
    while (!request.is_done) RETURN_IF_ERROR(TakeStep(&request));
    return OkStatus();
  }
  void TakeSteps(Request request, int steps) {
    for (int i = 0; i < steps; ++i) ASSERT_EQ(TakeStep(&request), OkStatus());
  }

  Answer Reply(const ClaimInput& input) {
    ClaimsAnswer claims;
    for (const ClaimId& id : input.order.ids) {
      const ClaimOwner owner = claims_.try_emplace(id, input.order.owner).first->second;
      claims.owners.push_back(owner);
      claims.verdicts.push_back(owner == input.order.owner ? ClaimVerdict::kMine
                                                           : ClaimVerdict::kTaken);
    }
    return {.request = {}, .status = claim_status_, .value = claims, .version = {}};
  }
  Answer Reply(const ListSecondsInput& input) const {
    SecondsAnswer page;
    Second& second = page.seconds.emplace_back();
    for (const auto& [key, chunk] : chunks_) {
      if (key.epoch == input.range.first) second.chunks.push_back(chunk.info);
    }
    return {.request = {}, .status = OkStatus(), .value = page, .version = {}};
  }
  Answer Reply(const CommitInput& /*input*/) const {
    return {.request = {}, .status = commit_status_, .value = {}, .version = {}};
  }

  // The ids of the stored events, sorted.
  std::string Stored() const {
    std::string ids;
    for (const auto& [key, chunk] : chunks_) {
      ForEachEvent(*DecodeChunkValue(chunk.value.view()), [&ids](std::string_view line) {
        ids += line[7];
        return true;
      });
    }
    std::ranges::sort(ids);
    return ids;
  }

  std::uint64_t now_ms_ = 1'700'000'000'250;
  std::map<ClaimId, ClaimOwner> claims_;
  std::map<ChunkKey, ChunkToWrite> chunks_;
  Status claim_status_;
  Status commit_status_;
};

TEST_F(RepeatCheckTest, TwoRequestsThatDieAtAnyStepsLoseAndDoubleNothing) {
  for (int first = 0; first < 4; ++first) {
    for (int second = 0; second < 12; ++second) {
      claims_.clear();
      chunks_.clear();
      TakeSteps(Begin("abc", "first"), first);
      now_ms_ += 20'000;
      TakeSteps(Begin("bcd", "second"), second);
      now_ms_ += 1000;
      ASSERT_EQ(Finish(Begin("edcba", "third")), OkStatus());
      ASSERT_EQ(Finish(Begin("abcde", "fourth")), OkStatus());
      EXPECT_EQ(Stored(), "abcde") << first << " and " << second << " steps";
    }
  }
}

TEST_F(RepeatCheckTest, ARequestWaitsForAHolderThatIsAtWork) {
  Request slow = Begin("ab", "slow");
  Request other = Begin("bc", "other");
  ASSERT_EQ(TakeStep(&slow), OkStatus());
  for (int i = 0; i < 10; ++i) ASSERT_EQ(TakeStep(&other), OkStatus());
  EXPECT_FALSE(other.is_done);
  EXPECT_EQ(Stored(), "c");
  ASSERT_EQ(Finish(std::move(slow)), OkStatus());
  ASSERT_EQ(Finish(std::move(other)), OkStatus());
  EXPECT_EQ(Stored(), "abc");
}

TEST_F(RepeatCheckTest, AListedChunkCountsOnlyWhenItsCommitSucceeds) {
  ASSERT_EQ(Finish(Begin("a", "first")), OkStatus());
  now_ms_ += 20'000;
  commit_status_ = Unavailable("too few replicas");
  EXPECT_EQ(Finish(Begin("a", "second")).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Stored(), "a");
  commit_status_ = WithReason(FailedPrecondition("lost"), ErrorReason::kChunkNotStored);
  ASSERT_EQ(Finish(Begin("a", "third")), OkStatus());
  EXPECT_EQ(Stored(), "aa");
}

TEST_F(RepeatCheckTest, EventsAreStoredWithoutAVerdictAndAfterTooManyHolders) {
  for (std::uint32_t holder = 0; holder < RepeatCheck::kMaxBallots; ++holder) {
    Request dying = Begin("a", std::to_string(holder));
    while (claims_.size() == holder) ASSERT_EQ(TakeStep(&dying), OkStatus());
  }
  ASSERT_EQ(Finish(Begin("a", "last")), OkStatus());
  EXPECT_EQ(claims_.size(), RepeatCheck::kMaxBallots);
  claim_status_ = Unavailable("too few replicas");
  ASSERT_EQ(Finish(Begin("bb", "unchecked")), OkStatus());
  EXPECT_EQ(Stored(), "abb");
}

TEST_F(RepeatCheckTest, EqualEventsOfOneRequestAreNoRepeats) {
  ASSERT_EQ(Finish(Begin("aab", "first")), OkStatus());
  ASSERT_EQ(Finish(Begin("aaab", "second")), OkStatus());
  EXPECT_EQ(Stored(), "aaab");
}

TEST_F(RepeatCheckTest, ALateAttemptPromisesNothingOfTheCommitOfAnEarlierOne) {
  TakeSteps(Begin("b", "dead"), 1);
  const Request first = Begin("ab", "key");
  TakeSteps(Begin(first.body, first.rules), 2);
  ASSERT_EQ(Stored(), "a");
  now_ms_ += (kEventIdSeconds - 120) * 1000;
  claims_.clear();
  TakeSteps(Begin(first.body, first.rules), 1);
  ASSERT_EQ(Finish(Begin("b", "other")), OkStatus());
  EXPECT_EQ(Stored(), "ab");
}

TEST_F(RepeatCheckTest, TheChunksOfASecondThatNeedsSeveralCommitsProveNothing) {
  std::string body;
  for (std::size_t n = 0; n <= kMaxChunksPerCommit; ++n) {
    body += fmt::format("{{\"id\":1,\"type\":{},\"timestamp\":1700000000}}\n", n);
  }
  const CutRules rules = Begin("a", "key").rules;
  ASSERT_EQ(Finish(Begin(body, rules)), OkStatus());
  EXPECT_NE(PlaceOfPosted(chunks_.begin()->first), FirstPlaceOf(HashOfRequest("key", 0)));
}

TEST_F(RepeatCheckTest, AnIdIsAStringOrANumberAtTheTopOfAnEvent) {
  Lease memory;
  const CutRules rules = Begin("a", "key").rules;
  const auto cut =
      CutIntoChunks(R"({"user":{"id":1}} {"id":null} {"id":""} {"id":0,"timestamp":1700000000})"
                    R"( {"id":"x","timestamp":1700000000} {"id":[1]} {"id":"without a time"})",
                    rules, &memory);
  EXPECT_EQ(cut->untimed_ids, 1U);
  EXPECT_THAT(cut->ids.events, ElementsAre(testing::Field(&IdentifiedEvent::index, 3),
                                           testing::Field(&IdentifiedEvent::index, 4)));
  EXPECT_EQ(CutIntoChunks("{\"\\u0069d\":1}", rules, &memory)->untimed_ids, 1U);
}

}  // namespace
}  // namespace carillon
