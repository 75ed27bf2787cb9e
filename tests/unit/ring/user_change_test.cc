#include "ring/changes/user_change.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

using testing::HasSubstr;

constexpr Rights kRead = RightsOf(Right::kRead);
constexpr Rights kWrite = RightsOf(Right::kWrite);
constexpr Rights kAdmin = RightsOf(Right::kAdmin);

TokenHash HashWith(std::uint8_t first, std::uint8_t last = 0) {
  TokenHash hash{};
  hash[0] = first;
  hash[31] = last;
  return hash;
}

User Admin() {
  return {.password = "SCRAM-SHA-256$4096:c2FsdA==$a:b", .grants = {{kEveryBucket, kAdmin}}};
}

class UserChangeTest : public testing::Test {
 protected:
  // Makes the change; it has to be a legal step, and to come back from its bytes.
  Status Apply(StatusOr<ClusterState> next) {
    if (!next.ok()) return next.status();
    RETURN_IF_ERROR(ValidateStep(state_, *next));
    ASSIGN_OR_RETURN(const ClusterState decoded, DecodeClusterState(EncodeClusterState(*next)));
    EXPECT_EQ(decoded, *next);
    state_ = *std::move(next);
    return OkStatus();
  }
  const User& UserOf(const std::string& name) const { return state_.users.users.at(name); }

  ClusterState state_ = RingOf(3);
};

TEST_F(UserChangeTest, AUserThatIsCreatedAgainHasAnotherGeneration) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  state_.user_generations.clear();  // as before 0.7.0
  ASSERT_TRUE(Apply(WithUserCreated(state_, "bob", Admin())).ok());
  const StateVersion first = state_.version;
  ASSERT_TRUE(Apply(WithPassword(state_, "bob", "")).ok());
  EXPECT_EQ(GenerationOfUser(state_, "bob"), first);
  ASSERT_TRUE(Apply(WithUserRemoved(state_, "bob")).ok());
  ASSERT_TRUE(Apply(WithUserCreated(state_, "bob", Admin())).ok());
  EXPECT_GT(GenerationOfUser(state_, "bob"), first);
  EXPECT_EQ(GenerationOfUser(state_, "ann"), StateVersion());
}

TEST_F(UserChangeTest, SessionsGiveWayToTokens) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  for (std::uint8_t n = 0; n < 2; ++n) {
    ASSERT_TRUE(Apply(WithSessionAdded(state_, "ann", HashWith(n, 1), 100 + n)).ok());
  }
  const TokenRecord session = UserOf("ann").tokens.at(HashWith(0, 1));
  EXPECT_EQ(WithTokenAdded(state_, "ann", HashWith(0), session).status().code(),
            StatusCode::kInvalidArgument);
  for (std::uint8_t n = 1; n < kMaxTokensOfUser; ++n) {
    ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(n), {})).ok());
  }
  EXPECT_FALSE(UserOf("ann").tokens.contains(HashWith(0, 1)));
  EXPECT_TRUE(UserOf("ann").tokens.contains(HashWith(1, 1)));
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(0), {})).ok());
  EXPECT_EQ(WithSessionAdded(state_, "ann", HashWith(2, 1), 102).status().code(),
            StatusCode::kFailedPrecondition);
}

TEST_F(UserChangeTest, ANewPasswordEndsLoginsAndKeepsTheTokensOfPrograms) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  const TokenRecord login{.note = "carillon login on web7"};
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(1), login)).ok());
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(2), {.note = "login service"})).ok());
  ASSERT_TRUE(Apply(WithRightsGranted(state_, "ann", {{"shop", kWrite}})).ok());
  ASSERT_TRUE(Apply(WithPassword(state_, "ann", UserOf("ann").password)).ok());  // as in a retry
  EXPECT_EQ(UserOf("ann").tokens.size(), 2);
  ASSERT_TRUE(Apply(WithPassword(state_, "ann", "")).ok());
  EXPECT_FALSE(UserOf("ann").tokens.contains(HashWith(1)));
  EXPECT_TRUE(UserOf("ann").tokens.contains(HashWith(2)));
}

TEST_F(UserChangeTest, AFullClusterLosesItsOldestSession) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  ASSERT_TRUE(Apply(WithSessionAdded(state_, "ann", HashWith(1), 100)).ok());
  TokenRecord newer = UserOf("ann").tokens.at(HashWith(1));
  ++newer.created;
  ++newer.expires;
  for (std::size_t n = 1; n < kMaxSessions; ++n) {
    state_.users.users[fmt::format("u{}", n / 2)].tokens[HashWith(n % 2, 1)] = newer;
  }
  const StatusOr<ClusterState> next = WithSessionAdded(state_, "u1", HashWith(2), 102);
  ASSERT_TRUE(next.ok()) << ToString(next.status());
  EXPECT_TRUE(next->users.users.at("ann").tokens.empty());
  EXPECT_EQ(next->users.users.at("u1").tokens.size(), 3);
}

TEST_F(UserChangeTest, AStateWithoutUsersHasTheBytesOfBefore) {
  EXPECT_EQ(EncodeClusterState(state_).substr(0, 2), Bytes("\6\0", 2));
  state_ = NextVersionOf(state_, "version 2, as in the example");
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  const Bytes bytes = EncodeClusterState(OfRelease(2, state_));
  EXPECT_EQ(bytes.substr(0, 2), Bytes("\7\0", 2));
  // The example of docs/FORMATS.md.
  const Bytes end = Bytes("\x03\x01\x03") + "ann\x1fSCRAM-SHA-256$4096:c2FsdA==$a:b" +
                    Bytes("\x01\x01*\x04\x00", 5);
  EXPECT_EQ(bytes.substr(bytes.size() - end.size()), end);
}

TEST_F(UserChangeTest, TheFirstUserHasToBeAnAdminOfEverythingWhoCanLogIn) {
  for (const User& wrong : {User{}, User{.password = "x", .grants = {{kEveryBucket, kWrite}}},
                            User{.password = "x", .grants = {{"events", kAdmin}}},
                            User{.grants = {{kEveryBucket, kAdmin}}}}) {
    EXPECT_EQ(WithUserCreated(state_, "ann", wrong).status().code(),
              StatusCode::kFailedPrecondition);
  }
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  EXPECT_EQ(state_.note, "user ann created");
  EXPECT_EQ(WithUserCreated(state_, "ann", Admin()).status().code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(WithUserCreated(state_, "an/n", Admin()).status().code(), StatusCode::kInvalidArgument);
}

TEST_F(UserChangeTest, TheLastAdminStays) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  ASSERT_TRUE(Apply(WithUserCreated(state_, "bob", {})).ok());
  constexpr StatusCode kRefused = StatusCode::kFailedPrecondition;
  EXPECT_EQ(WithUserRemoved(state_, "ann").status().code(), kRefused);
  EXPECT_EQ(WithPassword(state_, "ann", "").status().code(), kRefused);
  EXPECT_EQ(WithRightsRevoked(state_, "ann", {{kEveryBucket, kAdmin}}).status().code(), kRefused);
  // Another one, by a token.
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "bob", HashWith(1), {})).ok());
  ASSERT_TRUE(Apply(WithRightsGranted(state_, "bob", {{kEveryBucket, kAdmin}})).ok());
  ASSERT_TRUE(Apply(WithUserRemoved(state_, "ann")).ok());
  EXPECT_EQ(WithTokenRemoved(state_, "bob", "01").status().code(), kRefused);
  EXPECT_EQ(WithUserRemoved(state_, "bob").status().code(), kRefused);
}

TEST_F(UserChangeTest, GrantsAddUpAndAreTakenBackOneByOne) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  ASSERT_TRUE(Apply(WithUserCreated(state_, "bob", {})).ok());
  EXPECT_FALSE(UserOf("bob").May(Right::kRead, "shop"));
  ASSERT_TRUE(Apply(WithRightsGranted(state_, "bob", {{"shop", kRead}})).ok());
  ASSERT_TRUE(Apply(WithRightsGranted(state_, "bob", {{"shop", kWrite}})).ok());
  EXPECT_EQ(state_.note, "user bob may write shop");
  EXPECT_TRUE(UserOf("bob").May(Right::kRead, "shop"));
  EXPECT_TRUE(UserOf("bob").May(Right::kWrite, "shop"));
  EXPECT_FALSE(UserOf("bob").May(Right::kAdmin, "shop"));
  EXPECT_FALSE(UserOf("bob").May(Right::kRead, "events"));
  ASSERT_TRUE(Apply(WithRightsRevoked(state_, "bob", {{"shop", kRead}})).ok());
  EXPECT_FALSE(UserOf("bob").May(Right::kRead, "shop"));
  ASSERT_TRUE(Apply(WithRightsRevoked(state_, "bob", {{"shop", kAllRights}})).ok());
  EXPECT_THAT(UserOf("bob").grants, testing::IsEmpty());
  EXPECT_EQ(WithRightsRevoked(state_, "bob", {{"shop", kRead}}).status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(WithRightsGranted(state_, "eve", {{"shop", kRead}}).status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(WithRightsGranted(state_, "bob", {{"shop", 0}}).status().code(),
            StatusCode::kInvalidArgument);
}

TEST_F(UserChangeTest, AdminsOfABucketReadAndWriteItAndNoOther) {
  const User user{.grants = {{"shop", kAdmin}}};
  EXPECT_TRUE(user.May(Right::kRead, "shop"));
  EXPECT_TRUE(user.May(Right::kWrite, "shop"));
  EXPECT_FALSE(user.May(Right::kRead, "events"));
  EXPECT_FALSE(user.May(Right::kAdmin, kEveryBucket));
  const User everywhere{.grants = {{kEveryBucket, kRead}}};
  EXPECT_TRUE(everywhere.May(Right::kRead, "shop"));
  EXPECT_FALSE(everywhere.May(Right::kWrite, "shop"));
}

TEST_F(UserChangeTest, ATokenIsRevokedByTheBeginningOfItsId) {
  ASSERT_TRUE(Apply(WithUserCreated(state_, "ann", Admin())).ok());
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(0xab, 1), {.note = "ci"})).ok());
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(0xab, 2), {})).ok());
  ASSERT_TRUE(Apply(WithTokenAdded(state_, "ann", HashWith(0xcd), {})).ok());
  EXPECT_EQ(WithTokenAdded(state_, "ann", HashWith(0xcd), {}).status().code(),
            StatusCode::kAlreadyExists);
  EXPECT_EQ(WithTokenRemoved(state_, "ann", "ab").status().code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(WithTokenRemoved(state_, "ann", "").status().code(), StatusCode::kNotFound);
  EXPECT_EQ(WithTokenRemoved(state_, "ann", "ef").status().code(), StatusCode::kNotFound);
  ASSERT_TRUE(Apply(WithTokenRemoved(state_, "ann", "cd00")).ok());
  EXPECT_EQ(UserOf("ann").tokens.size(), 2u);
}

// Whatever admins do in whatever order: each version is valid, and somebody can log in as an admin.
TEST_F(UserChangeTest, RandomChangesNeverLockEverybodyOut) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    state_ = RingOf(1);
    ASSERT_TRUE(Apply(WithUserCreated(state_, "u0", Admin())).ok());
    for (int step = 0; step < 60; ++step) {
      const std::string name = fmt::format("u{}", random.Below(3));
      const std::string bucket = random.Below(2) == 0 ? kEveryBucket : "shop";
      const auto rights = static_cast<Rights>(1 + random.Below(kAllRights));
      const auto id = static_cast<std::uint8_t>(random.Below(4));
      const auto change = [&]() -> StatusOr<ClusterState> {
        switch (random.Below(8)) {
          case 0:
            return WithUserCreated(state_, name, random.Below(2) == 0 ? Admin() : User{});
          case 1:
            return WithUserRemoved(state_, name);
          case 2:
          case 3:
            return WithRightsGranted(state_, name, {{bucket, rights}});
          case 4:
            return WithRightsRevoked(state_, name, {{bucket, rights}});
          case 5:
            return WithPassword(state_, name, random.Below(2) == 0 ? "" : "x");
          case 6:
            return WithTokenAdded(state_, name, HashWith(id), {});
          default:
            return WithTokenRemoved(state_, name, fmt::format("{:02x}", id));
        }
      }();
      if (!change.ok()) continue;
      ASSERT_TRUE(Apply(change).ok()) << "seed " << seed;
      bool has_admin = false;
      for (const auto& [one, user] : state_.users.users) {
        has_admin = has_admin || (user.May(Right::kAdmin, kEveryBucket) &&
                                  (!user.password.empty() || !user.tokens.empty()));
      }
      ASSERT_TRUE(has_admin) << "seed " << seed << " step " << step;
    }
  }
}

TEST(UserSectionTest, MalformedBytesAreDataLoss) {
  UserSection section{.changed = StateVersion(3), .users = {{"ann", Admin()}}};
  section.users["ann"].tokens[HashWith(1)] = {.note = "ci", .created = 5, .expires = 9};
  const Bytes bytes = EncodeUserSection(section);
  EXPECT_EQ(*DecodeUserSection(bytes), section);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeUserSection(bytes.substr(0, size)).status().code(), StatusCode::kDataLoss);
  }
  EXPECT_EQ(DecodeUserSection(bytes + "x").status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace carillon
