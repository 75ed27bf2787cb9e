#include "server/access/access_gate.h"

#include <gmock/gmock.h>

#include "base/model/retry_hint.h"
#include "base/model/system_buckets.h"
#include "net/login/authorization.h"
#include "net/login/password.h"
#include "net/login/token.h"
#include "tests/unit/server/access/set_clock.h"

namespace carillon {
namespace {

using testing::HasSubstr;

std::string Stored(const std::string& password) {
  return ToText(StorePassword(password, std::string(kSaltBytes, 's')));
}

class AccessGateTest : public testing::Test {
 protected:
  AccessGateTest() {
    state_->users.changed = StateVersion(2);
    state_->users.users["ann"] = {.password = Stored("correct"),
                                  .grants = {{kEveryBucket, RightsOf(Right::kAdmin)}}};
  }

  static std::string Basic(const std::string& user, const std::string& password) {
    return AuthorizationOf({.user = user, .secret = password});
  }
  Status LogIn(const std::string& header, const std::string& address = "10.0.0.9:1") {
    return gate_.Identify({.authorization = header, .address = address}).status();
  }

  std::shared_ptr<ClusterState> state_ = std::make_shared<ClusterState>();
  SetClock clock_;
  AccessGate gate_{{.state = [this] { return state_; }, .clock = &clock_}};
};

TEST_F(AccessGateTest, TellsNobodyWhetherThereIsSuchAUser) {
  EXPECT_TRUE(LogIn(Basic("ann", "correct")).ok());
  const Status wrong = LogIn(Basic("ann", "wrong"));
  const Status unknown = LogIn(Basic("eve", "wrong"));
  const Status token = LogIn(AuthorizationOf({.secret = "ct_guess"}));
  EXPECT_EQ(wrong.code(), StatusCode::kUnauthenticated);
  EXPECT_EQ(wrong, unknown);
  EXPECT_EQ(wrong, token);
}

TEST_F(AccessGateTest, AWriterWritesAUsersBucketWithAReservedName) {
  state_->users.users["bob"].grants = {{kEveryBucket, RightsOf(Right::kWrite)}};
  const Caller bob{.kind = Caller::Kind::kCertificate, .name = "bob"};
  const auto may_write = [&](const std::string& bucket, const BucketProperties& properties) {
    state_->buckets[bucket] = properties;
    return gate_.Check(bob, "PutChunk", bucket).ok();
  };
  EXPECT_TRUE(may_write("groups", {}));
  EXPECT_FALSE(may_write("groups", {.ttl_seconds = 0}));
  EXPECT_TRUE(may_write("jobs", {.ttl_seconds = 0}));
  EXPECT_FALSE(may_write("jobs", {.ttl_seconds = 0, .max_chunk_bytes = kJobsMaxChunkBytes}));
}

TEST_F(AccessGateTest, SlowsDownGuessesAndNobodyElse) {
  for (int i = 0; i < FailedLogins::kBurst; ++i) {
    EXPECT_EQ(LogIn(Basic("ann", fmt::format("guess{}", i))).code(), StatusCode::kUnauthenticated);
  }
  const Status slowed = LogIn(Basic("ann", "one more"));
  EXPECT_EQ(slowed.code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(RetryHintOf(slowed), FailedLogins::kEvery);
  // The same from elsewhere, and others from there.
  EXPECT_TRUE(LogIn(Basic("ann", "correct"), "10.0.0.8:1").ok());
  EXPECT_EQ(LogIn(Basic("bob", "x")).code(), StatusCode::kUnauthenticated);
  // Who is known is not looked at again: also from the address of the guesses.
  EXPECT_TRUE(LogIn(Basic("ann", "correct")).ok());
  clock_.passed += FailedLogins::kEvery;
  EXPECT_EQ(LogIn(Basic("ann", "another")).code(), StatusCode::kUnauthenticated);
}

TEST_F(AccessGateTest, AProgramWithAnOldPasswordLocksNobodyOut) {
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(LogIn(Basic("ann", "old")).code(), StatusCode::kUnauthenticated);
  }
  EXPECT_TRUE(LogIn(Basic("ann", "correct")).ok());
}

TEST_F(AccessGateTest, AChangeCountsWithTheNextCall) {
  const auto ann = gate_.Identify({.authorization = Basic("ann", "correct")});
  ASSERT_TRUE(ann.ok());
  EXPECT_TRUE(gate_.Check(**ann, "RemoveUser", "bob").ok());
  state_->users.users["ann"].password = Stored("changed");
  state_->users.changed = StateVersion(3);
  EXPECT_EQ(gate_.Check(**ann, "RemoveUser", "bob").code(), StatusCode::kUnauthenticated);
  EXPECT_FALSE(LogIn(Basic("ann", "correct")).ok());
  EXPECT_TRUE(LogIn(Basic("ann", "changed")).ok());
  // What was wrong before may be right then.
  state_->users.users["ann"].password = Stored("correct");
  state_->users.changed = StateVersion(4);
  EXPECT_TRUE(LogIn(Basic("ann", "correct")).ok());
}

TEST_F(AccessGateTest, ATokenLogsInUntilItsDay) {
  const std::string token = TokenText(std::string(kTokenBytes, 't'));
  const std::string header = AuthorizationOf({.secret = token});
  EXPECT_FALSE(LogIn(header).ok());
  const std::uint64_t now = WallSeconds(clock_.WallNow());
  state_->users.users["ann"].tokens[HashOfToken(token)] = {.expires = now + 60};
  state_->users.changed = StateVersion(3);
  EXPECT_TRUE(LogIn(header).ok());
  clock_.passed += std::chrono::seconds(60);
  EXPECT_FALSE(LogIn(header).ok());
}

TEST_F(AccessGateTest, ACertificateIsAUserOrANode) {
  const auto kind = [&](const char* name) {
    return (*gate_.Identify({.certificate = name}))->kind;
  };
  EXPECT_EQ(kind("user:ann"), Caller::Kind::kCertificate);
  EXPECT_EQ(kind("node:node1"), Caller::Kind::kMember);
  EXPECT_EQ(kind("ann"), Caller::Kind::kNobody);
  const auto ann = gate_.Identify({.certificate = "user:ann"});
  EXPECT_TRUE(gate_.Check(**ann, "SetTenant", "x").ok());
  const auto eve = gate_.Identify({.certificate = "user:eve"});
  EXPECT_EQ(gate_.Check(**eve, "SetTenant", "x").code(), StatusCode::kUnauthenticated);
}

TEST_F(AccessGateTest, ANodeThatIsCutOffServesAndChangesNothing) {
  const auto ann = gate_.Identify({.authorization = Basic("ann", "correct")});
  clock_.passed += AccessGate::kMaxCutOff;
  EXPECT_TRUE(gate_.Check(**ann, "PutChunk", "events").ok());
  EXPECT_TRUE(gate_.Check(**ann, "ReadRange", "events").ok());
  EXPECT_TRUE(gate_.Check(**ann, "ForceRecover", "").ok());
  const Status refused = gate_.Check(**ann, kRemoveChunks, "events");
  EXPECT_EQ(refused.code(), StatusCode::kUnavailable);
  EXPECT_THAT(std::string(Message(refused)), HasSubstr("10 minutes"));
  gate_.HearMajority(true);
  EXPECT_TRUE(gate_.Check(**ann, kRemoveChunks, "events").ok());
}

TEST_F(AccessGateTest, WhoeverRemovesEventsOrSealsForOthersNeedsMore) {
  state_->users.users["bob"] = {.password = Stored("correct"),
                                .grants = {{"shop", RightsOf(Right::kWrite)}}};
  const auto bob = gate_.Identify({.authorization = Basic("bob", "correct")});
  ASSERT_TRUE(bob.ok());
  const ChunkKey key{.epoch = Epoch(5), .dc = "1", .cell = "c", .type = "T", .number = 3};
  Commit commit{.bucket = "shop", .epoch = Epoch(5), .dc = "1", .chunks = {{.key = key}}};
  const auto check = [&] {
    Visit visit{.caller = *bob, .call = "CommitSecond"};
    return gate_.CheckCommit(&visit, commit).code();
  };
  EXPECT_EQ(check(), StatusCode::kOk);
  commit.chunks[0].key = RemovalOf(key);
  EXPECT_EQ(check(), StatusCode::kPermissionDenied);
  commit = {.bucket = "shop", .seal = Seal{.writer = 1 | Seal::kOfAllBuckets}};
  EXPECT_EQ(check(), StatusCode::kPermissionDenied);
  commit = {.bucket = "other"};
  EXPECT_EQ(check(), StatusCode::kPermissionDenied);
}

TEST_F(AccessGateTest, LetsNoClientInByAStateThatMayBeOutdated) {
  const std::string header = Basic("ann", "correct");
  const auto enter = [&](std::string_view call) {
    return gate_.Enter({.authorization = header}, call, "events").status().code();
  };
  gate_.TrustStateUntil(clock_.Now() + std::chrono::seconds(1));
  EXPECT_EQ(enter("ReadRange"), StatusCode::kOk);
  clock_.passed += std::chrono::seconds(1);
  EXPECT_EQ(enter("ReadRange"), StatusCode::kUnavailable);
  EXPECT_EQ(enter("livez"), StatusCode::kOk);
  state_->users.users.clear();  // the first user may be what it has missed
  EXPECT_EQ(enter("ReadRange"), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace carillon
