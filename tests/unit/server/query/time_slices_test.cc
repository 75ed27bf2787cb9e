#include "server/query/run/time_slices.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using SecondsOfSlice = std::pair<std::uint64_t, std::uint64_t>;

TimeSlices SlicesOver(std::map<std::uint64_t, std::uint64_t> events, std::size_t slice_bytes) {
  const auto count = [events = std::move(events)](const EpochRange& range, std::uint64_t seconds) {
    std::map<std::uint64_t, std::uint64_t> bins;
    for (const auto& [second, number] : events) {
      if (Epoch(second) >= range.first && Epoch(second) < range.limit)
        bins[second / seconds * seconds] += number;
    }
    return bins;
  };
  return {{.first = Epoch(10), .limit = Epoch(100'000)}, slice_bytes, count};
}

std::vector<SecondsOfSlice> AllSlices(TimeSlices slices, std::size_t bytes_of_each) {
  std::vector<SecondsOfSlice> all;
  do {
    const EpochRange range = slices.Next().value();
    all.emplace_back(range.first.value(), range.limit.value());
  } while (slices.Advance(bytes_of_each));
  return all;
}

TEST(TimeSlicesTest, ARangeWithoutEventsIsOneSlice) {
  EXPECT_THAT(AllSlices(SlicesOver({}, 1000), 0),
              ::testing::ElementsAre(SecondsOfSlice(10, 100'000)));
}

TEST(TimeSlicesTest, CutsABusyHourAndLeavesNoGap) {
  EXPECT_THAT(
      AllSlices(SlicesOver({{20, 9}, {7201, 9}, {7202, 9}, {7300, 50}, {20'000, 9}}, 1000), 1000),
      ::testing::ElementsAre(SecondsOfSlice(10, 7200), SecondsOfSlice(7200, 7202),
                             SecondsOfSlice(7202, 7260), SecondsOfSlice(7260, 18'000),
                             SecondsOfSlice(18'000, 100'000)));
}

TEST(TimeSlicesTest, GrowsWhileTheResultsAreSmall) {
  std::map<std::uint64_t, std::uint64_t> events;
  for (std::uint64_t hour = 1; hour <= 21; ++hour) events[hour * 3600] = 10;
  EXPECT_EQ(AllSlices(SlicesOver(events, 1000), 1000).size(), 21U);
  EXPECT_EQ(AllSlices(SlicesOver(events, 1000), 10).size(), 3U);
}

TEST(TimeSlicesTest, ShrinksDownToOneSecond) {
  TimeSlices slices = SlicesOver({{20, 5}, {21, 5}, {4000, 5}}, 1 << 20);
  EpochRange range = slices.Next().value();
  for (int i = 0; i < 10 && slices.Shrink(); ++i) range = slices.Next().value();
  EXPECT_EQ(range.limit, Epoch(21));
  EXPECT_FALSE(slices.Shrink());
}

}  // namespace
}  // namespace carillon
