#include "ring/changes/account_import.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/changes/tenant_change.h"
#include "ring/changes/user_change.h"
#include "tests/unit/ring/ring_builder.h"

namespace carillon {
namespace {

class AccountImportTest : public testing::Test {
 protected:
  static User AdminWithToken(std::uint8_t token) {
    return {.password = "",
            .grants = {{kEveryBucket, RightsOf(Right::kAdmin)}},
            .tokens = {{TokenHash{token}, TokenRecord{}}}};
  }

  // The saved cluster has a long history, so its versions are ahead of the new one's.
  AccountImportTest() {
    saved_.version = StateVersion(500);
    saved_ = *WithUserCreated(saved_, "ann", AdminWithToken(1));
    saved_ = *WithTenantSet(saved_, "acme", "bucket = 'shop'", std::nullopt);
    saved_ = *WithKeyAdded(saved_, WriteKeyHash{7}, {.tenant = "acme", .label = "", .origins = {}});
  }

  Status Import(bool merges = false) {
    ASSIGN_OR_RETURN(ClusterState next,
                     WithAccountsImported(state_, saved_.users, saved_.tenants, merges));
    RETURN_IF_ERROR(ValidateStep(state_, next));
    ASSIGN_OR_RETURN(state_, DecodeClusterState(EncodeClusterState(next)));
    return OkStatus();
  }

  ClusterState state_ = RingOf(3);
  ClusterState saved_ = state_;
};

TEST_F(AccountImportTest, GivesANewClusterAllUsersTenantsAndKeys) {
  ASSERT_EQ(Import(), OkStatus());
  EXPECT_EQ(state_.users.users, saved_.users.users);
  EXPECT_EQ(state_.tenants.keys, saved_.tenants.keys);
  EXPECT_EQ(state_.tenants.tenants.at("acme").text, "bucket = 'shop'");
  EXPECT_EQ(state_.tenants.changed, state_.version);
}

TEST_F(AccountImportTest, ARepeatedImportBringsNoKeyBack) {
  ASSERT_EQ(Import(), OkStatus());
  state_ = *WithKeyRevoked(state_, "0700", /*forget=*/true);
  const ClusterState before = state_;
  ASSERT_EQ(Import(), OkStatus());
  EXPECT_EQ(state_.users, before.users);
  EXPECT_EQ(state_.tenants, before.tenants);
}

TEST_F(AccountImportTest, BringsNoSessionBack) {
  saved_ = *WithSessionAdded(saved_, "ann", TokenHash{2}, 100);
  ASSERT_EQ(Import(), OkStatus());
  EXPECT_EQ(state_.users.users.at("ann"), AdminWithToken(1));
}

TEST_F(AccountImportTest, JoinsOtherUsersOnlyWhenAskedTo) {
  state_ = *WithUserCreated(state_, "bob", AdminWithToken(1));
  EXPECT_THAT(std::string(Message(Import())), testing::HasSubstr("already has the user 'bob'"));
  ASSERT_EQ(Import(/*merges=*/true), OkStatus());
  EXPECT_EQ(state_.users.users.at("bob"), AdminWithToken(1));
  EXPECT_THAT(state_.users.users.at("ann").tokens, testing::IsEmpty());
}

TEST_F(AccountImportTest, RefusesUsersWithoutAnAdminAndMalformedNames) {
  saved_.users.users.at("ann").tokens.clear();
  EXPECT_EQ(Import().code(), StatusCode::kFailedPrecondition);
  saved_.users.users = {{"no name", AdminWithToken(1)}};
  EXPECT_EQ(Import().code(), StatusCode::kInvalidArgument);
  saved_.users = {};
  saved_.tenants.tenants["no name"] = {};
  EXPECT_EQ(Import().code(), StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace carillon
