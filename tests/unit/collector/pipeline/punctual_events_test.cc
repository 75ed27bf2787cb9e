#include "collector/pipeline/punctual_events.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

class PunctualEventsTest : public testing::Test {
 protected:
  // Second 99 and all before it are closed.
  PunctualEvents::Runs Add(const std::vector<std::int64_t>& seconds,
                           const std::vector<EventFate>& fates = {}) {
    IntakeRequest request;
    for (const std::int64_t second : seconds) {
      request.events.push_back({.bucket = "events", .time_us = second * 1'000'000});
    }
    PunctualEvents::Runs runs = PunctualEvents::Find(request, Epoch(99), fates);
    events_.Add(runs);
    return runs;
  }
  void Write(const std::vector<CoveredEvent>& written) { events_.HandleWritten(written); }
  std::optional<Epoch> Oldest() const {
    const std::map<std::string, Epoch> oldest = events_.Oldest();
    return oldest.empty() ? std::nullopt : std::optional(oldest.at("events"));
  }

  PunctualEvents events_;
};

TEST_F(PunctualEventsTest, ASecondClosesWhenItsLatenessHasPassed) {
  constexpr std::chrono::seconds kLateness(1);
  EXPECT_EQ(PunctualEvents::LastClosed(102'000'000, kLateness), Epoch(99));
  EXPECT_EQ(PunctualEvents::LastClosed(102'000'001, kLateness), Epoch(100));
  EXPECT_EQ(PunctualEvents::LastClosed(0, kLateness), Epoch(0));
}

TEST_F(PunctualEventsTest, ASecondIsOpenUntilItsLastEventIsWritten) {
  events_.HandleKept(Add({100, 100, 101, 100}), 7);
  events_.HandleKept(Add({100}), 8);
  Write({{6, 0}, {7, 0}, {7, 1}, {7, 3}});
  EXPECT_EQ(Oldest(), Epoch(100));
  Write({{8, 0}});
  EXPECT_EQ(Oldest(), Epoch(101));
  Write({{7, 2}});
  EXPECT_EQ(Oldest(), std::nullopt);
}

TEST_F(PunctualEventsTest, LateEventsNeitherHoldNorReleaseASecond) {
  events_.HandleKept(Add({99, 100, 50, 100, 99}), 7);
  Write({{7, 0}, {7, 1}, {7, 2}, {7, 4}});
  EXPECT_EQ(Oldest(), Epoch(100));
  Write({{7, 3}});
  events_.HandleKept(Add({99}), 8);
  EXPECT_EQ(Oldest(), std::nullopt);
}

TEST_F(PunctualEventsTest, ARefusedRequestHoldsNothing) {
  const PunctualEvents::Runs runs = Add({100, 101});
  EXPECT_EQ(Oldest(), Epoch(100));
  events_.Remove(runs);
  EXPECT_EQ(Oldest(), std::nullopt);
}

TEST_F(PunctualEventsTest, AReplayCountsOnlyWhatTheOutboxLacks) {
  events_.HandleKept(Add({100, 101}, {EventFate::kCovered, EventFate::kStored}), 7);
  EXPECT_EQ(Oldest(), Epoch(101));
}

TEST_F(PunctualEventsTest, EachBucketOfARequestIsCountedByItself) {
  const IntakeRequest request{.events = {{.bucket = "a", .time_us = 100'000'000},
                                         {.bucket = "b", .time_us = 100'000'000},
                                         {.bucket = "a", .time_us = 101'000'000}}};
  const PunctualEvents::Runs runs = PunctualEvents::Find(request, Epoch(99));
  events_.Add(runs);
  events_.HandleKept(runs, 7);
  Write({{7, 0}});
  EXPECT_EQ(events_.Oldest(), (std::map<std::string, Epoch>{{"a", Epoch(101)}, {"b", Epoch(100)}}));
}

}  // namespace
}  // namespace carillon
