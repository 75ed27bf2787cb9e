#include "collector/pipeline/stored_ids.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono_literals::operator""s;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Fate = StoredIds::Fate;

class StoredIdsTest : public ::testing::Test {
 protected:
  static ClaimId IdOf(std::uint8_t number) {
    Uuid uuid;
    uuid.bytes[0] = number;
    return ClaimId(uuid);
  }
  Fate Add(std::uint8_t id, std::uint64_t request, std::uint64_t seconds = 3600) {
    return ids_.Add(IdOf(id), seconds, {.request = request, .place = 0}, now_);
  }
  std::vector<CoveredEvent> Write(const std::vector<CoveredEvent>& chunk) {
    std::vector<CoveredEvent> dropped;
    ids_.HandleWritten(chunk, now_, &dropped);
    return dropped;
  }

  StoredIds ids_{3};
  Instant now_ = Instant(1000s);
};

TEST_F(StoredIdsTest, ARepeatIsDroppedWhenTheFirstIsOnTheDiskAndNotBefore) {
  EXPECT_EQ(Add(7, 1), Fate::kNew);
  EXPECT_EQ(Add(7, 2), Fate::kFollows);
  EXPECT_EQ(Add(8, 3), Fate::kNew);
  EXPECT_EQ(Add(7, 4), Fate::kFollows);
  EXPECT_THAT(Write({{.request = 3, .place = 0}}), IsEmpty());
  EXPECT_THAT(Write({{.request = 1, .place = 0}, {.request = 1, .place = 1}}),
              ElementsAre(CoveredEvent{2, 0}, CoveredEvent{4, 0}));
  EXPECT_EQ(Add(7, 5), Fate::kRepeat);
  EXPECT_THAT(Write({{.request = 1, .place = 0}}), IsEmpty());
}

TEST_F(StoredIdsTest, AnIdIsAnotherEventsWhenItsLifetimeIsOver) {
  Add(7, 1);
  Write({{.request = 1, .place = 0}});
  now_ += 59s;
  EXPECT_EQ(Add(7, 2, 60), Fate::kRepeat);
  now_ += 1s;
  EXPECT_EQ(Add(7, 3, 60), Fate::kNew);
  Write({{.request = 3, .place = 0}});
  EXPECT_EQ(Add(7, 4, 60), Fate::kRepeat);
}

TEST_F(StoredIdsTest, RemembersTheNewestAndWhatAnEarlierProcessHasStored) {
  ids_.AddStored(IdOf(1), now_ - 100s);
  EXPECT_EQ(Add(1, 1, 100), Fate::kNew);
  EXPECT_EQ(Add(1, 2, 100), Fate::kFollows);
  for (std::uint8_t id = 2; id <= 4; ++id) ids_.AddStored(IdOf(id), now_);
  EXPECT_EQ(Add(2, 3), Fate::kRepeat);
  ids_.AddStored(IdOf(5), now_);
  EXPECT_EQ(Add(2, 4), Fate::kNew);
  EXPECT_EQ(Add(5, 5), Fate::kRepeat);
  EXPECT_EQ(ids_.size(), 5u);  // three stored, two in batches
}

}  // namespace
}  // namespace carillon
