#include "collector/pipeline/seal_schedule.h"

#include <gmock/gmock.h>

namespace carillon {
namespace {

class SealScheduleTest : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  // Answers the seals as `failures_` says for their buckets. Returns "WHAT NUMBER in BUCKET".
  Lines Answer(const std::vector<SealToSend>& seals) {
    Lines lines;
    for (const SealToSend& sent : seals) {
      const char* const of_all = sent.seal.leaves() ? "leave" : "beat";
      lines.push_back(fmt::format("{} {} in {}", sent.seal.of_all_buckets() ? of_all : "announce",
                                  sent.seal.number(), sent.bucket));
      schedule_.Handle(sent, failures_[sent.bucket], now_);
    }
    return lines;
  }
  Lines Beat(int seconds = 1) {
    now_ += std::chrono::seconds(seconds);
    return Answer(schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/true, now_));
  }

  Instant now_{std::chrono::seconds(1000)};
  std::map<std::string, Status> failures_;
  SealSchedule schedule_{"2", {"1"}};
};

TEST_F(SealScheduleTest, TheFormerWriterLeavesAfterAllAnnouncements) {
  EXPECT_TRUE(schedule_.Use("a", now_));
  EXPECT_TRUE(schedule_.Use("b", now_));
  failures_["b"] = Unavailable("down");
  EXPECT_EQ(Beat(), (Lines{"announce 2 in a", "announce 2 in b"}));
  EXPECT_FALSE(schedule_.Use("b", now_));
  EXPECT_TRUE(schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/false, now_).empty());
  failures_.clear();
  EXPECT_EQ(Beat(), (Lines{"announce 2 in b", "beat 2 in a"}));
  EXPECT_EQ(Beat(), (Lines{"beat 2 in a", "leave 1 in a"}));
  EXPECT_EQ(Beat(), Lines{"beat 2 in a"});
  EXPECT_EQ(Answer(schedule_.Leave(BucketSeals(Epoch(100)))), Lines{"leave 2 in a"});
  EXPECT_TRUE(schedule_.former().empty());
}

TEST_F(SealScheduleTest, AMissingBucketHoldsNothingAndIsForgotten) {
  schedule_.Use("a", now_);
  schedule_.Use("b", now_);
  failures_["a"] = NotFound("no bucket");
  Beat();
  EXPECT_EQ(Beat(), (Lines{"announce 2 in a", "beat 2 in b", "leave 1 in b"}));
  Beat(40);
  EXPECT_EQ(Beat(40), Lines{"beat 2 in b"});
}

TEST_F(SealScheduleTest, AnotherBucketCarriesTheBeatsAfterAFailure) {
  schedule_.Use("a", now_);
  schedule_.Use("b", now_);
  Beat();
  Beat();
  failures_["a"] = Unavailable("its only replica is down");
  EXPECT_EQ(Beat(), Lines{"beat 2 in a"});
  EXPECT_EQ(Beat(), Lines{"beat 2 in b"});
}

TEST_F(SealScheduleTest, ItAnnouncesItselfAgainAfterALongOutage) {
  schedule_.Use("a", now_);
  Beat();
  Beat();
  failures_["a"] = Unavailable("down");
  EXPECT_EQ(Beat(30), Lines{"beat 2 in a"});
  Beat(100);
  failures_.clear();
  EXPECT_EQ(Beat(), (Lines{"announce 2 in a", "beat 2 in a"}));
  EXPECT_EQ(Beat(), Lines{"beat 2 in a"});
}

// The bucket may have been removed and created again.
TEST_F(SealScheduleTest, ABucketThatGetsEventsIsAnnouncedAgain) {
  schedule_.Use("a", now_);
  Beat();
  schedule_.Use("a", now_);
  EXPECT_FALSE(schedule_.needs_tick());
  EXPECT_EQ(Beat(), (Lines{"announce 2 in a", "beat 2 in a", "leave 1 in a"}));
  EXPECT_EQ(Beat(), Lines{"beat 2 in a"});
  EXPECT_EQ(Beat(), Lines{"beat 2 in a"});
  EXPECT_FALSE(schedule_.Use("a", now_));
  EXPECT_TRUE(schedule_.needs_tick());
  EXPECT_EQ(Answer(schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/false, now_)),
            Lines{"announce 2 in a"});
}

TEST_F(SealScheduleTest, AnnouncementsUnderWayAreLimited) {
  for (int i = 0; i < 100; ++i) schedule_.Use(std::to_string(i), now_);
  const auto first = schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/false, now_);
  EXPECT_EQ(first.size(), SealSchedule::kMaxAnnouncements);
  EXPECT_TRUE(schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/false, now_).empty());
  Answer(first);
  EXPECT_TRUE(schedule_.HasNewBuckets());
  Answer(schedule_.Tick(BucketSeals(Epoch(100)), /*is_beat=*/false, now_));
  EXPECT_FALSE(schedule_.HasNewBuckets());
}

TEST_F(SealScheduleTest, UnheardWritersAreRememberedUpToALimit) {
  schedule_.Use("a", now_);
  failures_["a"] = Unavailable("down");
  for (std::uint64_t number = 3; number < 40; ++number) {
    schedule_.Rename(std::to_string(number));
    Beat();
  }
  Answer(schedule_.Leave(BucketSeals(Epoch(100))));
  EXPECT_EQ(schedule_.former().size(), SealSchedule::kMaxFormerWriters);
  EXPECT_EQ(schedule_.former().back(), "38");
}

}  // namespace
}  // namespace carillon
