#include "collector/pipeline/intake_replay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

ClaimOwner NumberedOwner(std::uint8_t number) {
  Uuid uuid;
  uuid.bytes[0] = number;
  return ClaimOwner(uuid);
}

// A record of the intake: one event an id; "" has none.
SpoolItem ItemOf(std::uint64_t number, const std::vector<std::string>& ids, ClaimOwner owner = {}) {
  IntakeRequest request{.tenant = "acme", .received_us = 1, .deduplicate_seconds = 60};
  for (const std::string& id : ids) {
    request.events.push_back(
        {.bucket = "events", .type = "WEB", .time_us = 1'000'000, .id = id, .json = "{}"});
  }
  SpoolItem item{.kind = SpoolKind::kRequest, .place = {.number = number}};
  item.value = EncodeRequest(request);
  if (ClaimsIds(request)) SetRequestOwner(&item.value, owner);
  return item;
}

TEST(IntakeReplayTest, SaysWhichEventsTheOutboxHas) {
  IntakeReplay replay({{1, 0}, {2, 0}, {2, 2}, {5, 0}}, {});
  const auto second = replay.Read(ItemOf(2, {"", "", ""}));
  ASSERT_TRUE(second.ok());
  EXPECT_THAT(second->kept.fates,
              ElementsAre(EventFate::kCovered, EventFate::kStored, EventFate::kCovered));
  EXPECT_EQ(second->left, 1u);
  EXPECT_EQ(second->kept.claims, nullptr);
  EXPECT_TRUE(second->kept.recovered);
  EXPECT_EQ(replay.Read(ItemOf(3, {""}))->left, 1u);
  EXPECT_EQ(replay.Read(ItemOf(5, {""}))->left, 0u);
}

TEST(IntakeReplayTest, KnowsTheIdsOfEventsThatAreInChunksAndNotOfThoseThatWereDropped) {
  IntakeReplay replay({{1, 0}, {1, 1}, {1, 2}}, {{1, 1}});
  const auto read = replay.Read(ItemOf(1, {"a", "b", "", "c"}, NumberedOwner(1)));
  ASSERT_TRUE(read.ok());
  EXPECT_THAT(read->stored_ids, ElementsAre(HashOfEventId("acme", "a")));
}

TEST(IntakeReplayTest, AGroupEndsWithTheFirstRequestOfAnother) {
  IntakeReplay replay({}, {});
  EXPECT_EQ(replay.EndGroup(), std::nullopt);
  EXPECT_EQ(replay.Read(ItemOf(1, {"a"}, NumberedOwner(1)))->ended_group, std::nullopt);
  EXPECT_EQ(replay.Read(ItemOf(2, {""}))->ended_group, std::nullopt);
  EXPECT_EQ(replay.Read(ItemOf(3, {"b"}, NumberedOwner(1)))->ended_group, std::nullopt);
  EXPECT_EQ(replay.Read(ItemOf(4, {"c"}, NumberedOwner(2)))->ended_group, NumberedOwner(1));
  EXPECT_EQ(replay.EndGroup(), NumberedOwner(2));
  EXPECT_EQ(replay.EndGroup(), std::nullopt);
}

TEST(IntakeReplayTest, ARequestThatIsUnreadableDoesNotHideTheNext) {
  IntakeReplay replay({{2, 0}}, {});
  SpoolItem torn = ItemOf(1, {"", ""});
  torn.value.resize(torn.value.size() / 2);
  EXPECT_EQ(replay.Read(std::move(torn)).status().code(), StatusCode::kDataLoss);
  const auto next = replay.Read(ItemOf(2, {"", ""}));
  ASSERT_TRUE(next.ok());
  EXPECT_EQ(next->left, 1u);
  EXPECT_THAT(next->stored_ids, IsEmpty());
}

}  // namespace
}  // namespace carillon
