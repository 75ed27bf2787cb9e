#include "server/access/caller.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

constexpr std::uint64_t kNow = 1'000;
constexpr StatusCode kOk = StatusCode::kOk;
constexpr StatusCode kWho = StatusCode::kUnauthenticated;
constexpr StatusCode kNo = StatusCode::kPermissionDenied;

class CallerTest : public testing::Test {
 protected:
  CallerTest() {
    Add("admin", kEveryBucket, Right::kAdmin);
    Add("reader", "shop", Right::kRead);
    Add("writer", "shop", Right::kWrite);
    Add("owner", "shop", Right::kAdmin);
    Add("collector", kEveryBucket, Right::kWrite);
  }

  void Add(const std::string& name, const std::string& bucket, Right right) {
    section_.users[name] = {.password = "of " + name, .grants = {{bucket, RightsOf(right)}}};
  }
  static Caller Of(const std::string& name) {
    return {.kind = Caller::Kind::kPassword, .name = name, .password = "of " + name};
  }
  StatusCode Ask(const Caller& caller, Need need, const std::string& object = {}) const {
    return CheckNeed(section_, openness_, caller, need, object, kNow).code();
  }

  UserSection section_;
  Openness openness_;
};

TEST_F(CallerTest, NobodyMayOnlyWhatNeedsNoLogin) {
  EXPECT_EQ(Ask({}, Need::kNothing), kOk);
  for (const Need need :
       {Need::kLogin, Need::kRead, Need::kAdminAll, Need::kFirstUser, Need::kMember}) {
    EXPECT_EQ(Ask({}, need, "shop"), kWho);
    EXPECT_EQ(Ask(Of("stranger"), need, "shop"), kWho);
  }
}

TEST_F(CallerTest, RightsCountForTheirBucket) {
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, "shop"), kOk);
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, "other"), kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kWrite, "shop"), kNo);
  EXPECT_EQ(Ask(Of("writer"), Need::kWrite, "shop"), kOk);
  EXPECT_EQ(Ask(Of("writer"), Need::kRead, "shop"), kNo);
  EXPECT_EQ(Ask(Of("writer"), Need::kReadOrWrite, "shop"), kOk);
  EXPECT_EQ(Ask(Of("owner"), Need::kAdmin, "shop"), kOk);
  EXPECT_EQ(Ask(Of("owner"), Need::kAdmin, "other"), kNo);
  EXPECT_EQ(Ask(Of("owner"), Need::kAdminAll), kNo);
  EXPECT_EQ(Ask(Of("admin"), Need::kWrite, "whatever"), kOk);
  EXPECT_EQ(Ask(Of("admin"), Need::kMember), kNo);
}

TEST_F(CallerTest, ADictionaryBelongsToTheBucketItIsFor) {
  const std::string dictionary = ObjectOf("dictionaries", "0:1:c:WEB:shop:chunk7");
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, dictionary), kOk);
  EXPECT_EQ(Ask(Of("writer"), Need::kRead, dictionary), kNo);
  EXPECT_EQ(Ask(Of("collector"), Need::kRead, dictionary), kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kAdmin, dictionary), kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kWrite, dictionary), kNo);
  EXPECT_EQ(Ask(Of("writer"), Need::kWrite, dictionary), kOk);
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, ObjectOf("dictionaries", "0:1:c:WEB:other:chunk7")),
            kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kReadOrWrite, ObjectOfList("dictionaries", "shop")), kOk);
  // All of them, or those of several buckets.
  EXPECT_EQ(Ask(Of("reader"), Need::kReadOrWrite, ObjectOfList("dictionaries", "")), kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kReadOrWrite, ObjectOfList("dictionaries", "shop,other")), kNo);
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, ObjectOf("dictionaries", "shop")), kNo);
}

TEST_F(CallerTest, ARightOnTheBucketOfDictionariesShowsNone) {
  section_.users["reader"].grants["dictionaries"] = RightsOf(Right::kRead);
  EXPECT_EQ(Ask(Of("reader"), Need::kRead, "dictionaries"), kNo);
  EXPECT_EQ(Ask(Of("admin"), Need::kRead, "dictionaries"), kOk);
}

TEST_F(CallerTest, WritersMakeTheBucketsTheyNeedThemselves) {
  EXPECT_EQ(Ask(Of("writer"), Need::kNewBucket, "dictionaries"), kOk);
  EXPECT_EQ(Ask(Of("reader"), Need::kNewBucket, "dictionaries"), kNo);
  EXPECT_EQ(Ask(Of("collector"), Need::kNewBucket, "claims-3600s"), kOk);
  EXPECT_EQ(Ask(Of("writer"), Need::kNewBucket, "claims-3600s"), kNo);
  EXPECT_EQ(Ask(Of("collector"), Need::kNewBucket, "other"), kNo);
}

TEST_F(CallerTest, DefinitionsAreForAdmins) {
  for (const char* bucket : {"views", "hooks", "groups"}) {
    EXPECT_EQ(Ask(Of("collector"), Need::kWrite, bucket), kNo) << bucket;
    EXPECT_EQ(Ask(Of("admin"), Need::kWrite, bucket), kOk) << bucket;
  }
}

TEST_F(CallerTest, UsersChangeTheirOwnLoginButNotByAToken) {
  EXPECT_EQ(Ask(Of("reader"), Need::kSelf, "reader"), kOk);
  EXPECT_EQ(Ask(Of("reader"), Need::kSelf, "writer"), kNo);
  EXPECT_EQ(Ask(Of("admin"), Need::kSelf, "writer"), kOk);
  const TokenHash hash{1};
  section_.users["reader"].tokens[hash] = {.expires = kNow + 1};
  Caller by_token{.kind = Caller::Kind::kToken, .name = "reader", .token = hash};
  EXPECT_EQ(Ask(by_token, Need::kRead, "shop"), kOk);
  EXPECT_EQ(Ask(by_token, Need::kSelf, "reader"), kNo);
  EXPECT_EQ(Ask(by_token, Need::kOwner, "reader"), kOk);
  EXPECT_EQ(Ask(by_token, Need::kOwner, "writer"), kNo);
  section_.users["reader"].tokens[hash].expires = kNow;
  EXPECT_EQ(Ask(by_token, Need::kRead, "shop"), kWho);
}

TEST_F(CallerTest, AChangedPasswordEndsWhatLoggedInWithTheOldOne) {
  const Caller reader = Of("reader");
  section_.users["reader"].password = "another";
  EXPECT_EQ(Ask(reader, Need::kRead, "shop"), kWho);
  section_.users["reader"].password = "";
  EXPECT_EQ(Ask({.kind = Caller::Kind::kPassword, .name = "reader"}, Need::kRead, "shop"), kWho);
}

TEST_F(CallerTest, WithoutUsersAClosedRingTakesTheFirstOneFromItsOwnMachine) {
  section_ = {};
  EXPECT_EQ(Ask({}, Need::kAdminAll), kOk);
  openness_.while_no_users = false;
  EXPECT_EQ(Ask({}, Need::kAdminAll), kWho);
  EXPECT_EQ(Ask({}, Need::kFirstUser), kWho);
  EXPECT_EQ(Ask({.is_local = true}, Need::kFirstUser), kOk);
  EXPECT_EQ(Ask({.is_local = true}, Need::kUsers), kOk);
  EXPECT_EQ(Ask({.is_local = true}, Need::kLogin), kWho);
  EXPECT_EQ(Ask({.is_local = true}, Need::kRead, "events"), kWho);
  EXPECT_EQ(Ask({.is_vouched_for = true}, Need::kRead, "events"), kOk);
}

TEST_F(CallerTest, NodesDoWhatNodesDo) {
  const Caller node{.kind = Caller::Kind::kMember, .name = "node1"};
  EXPECT_EQ(Ask(node, Need::kMember), kOk);
  EXPECT_EQ(Ask(node, Need::kRead, "shop"), kNo);
  section_ = {};
  openness_.while_no_users = false;
  EXPECT_EQ(Ask(node, Need::kMember), kOk);
}

TEST_F(CallerTest, WhatIsNotInTheTableIsRefused) {
  EXPECT_EQ(CheckCall(section_, openness_, Of("admin"), "Mystery", "", kNow).code(), kNo);
  EXPECT_EQ(CheckCall({}, openness_, {}, "Mystery", "", kNow).code(), kNo);
}

}  // namespace
}  // namespace carillon
