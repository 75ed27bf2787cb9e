#include "server/query/columns/column_plan.h"

#include <gtest/gtest.h>

#include <string>

namespace carillon {
namespace {

// 100 events a chunk, and 30 bytes an event.
ColumnAmount AmountOf(std::uint64_t events) {
  return {.chunks = (events + 99) / 100, .events = events, .bytes = events * 30};
}

// A letter for each file: it stays, is copied, or is rebuilt.
std::string UsesOf(const std::vector<std::uint64_t>& files, std::uint64_t lacking, ColumnGoal goal,
                   const HourTraits& hour = {}) {
  std::vector<ColumnAmount> amounts;
  amounts.reserve(files.size());
  for (const std::uint64_t events : files) amounts.push_back(AmountOf(events));
  const auto plan = PlanColumnFile(amounts, AmountOf(lacking), goal, hour);
  if (!plan) return "no file";
  std::string uses;
  for (const ColumnPlan::Use use : plan->uses) uses += "scr"[static_cast<std::size_t>(use)];
  return uses;
}

TEST(ColumnPlanTest, WaitsForEnoughNewEventsWhileAnHourGrows) {
  EXPECT_EQ(UsesOf({60'000}, 8000, ColumnGoal::kExtend), "no file");
  EXPECT_EQ(UsesOf({60'000}, 9000, ColumnGoal::kExtend), "s");
  EXPECT_EQ(UsesOf({60'000}, 1, ColumnGoal::kComplete), "s");
  EXPECT_EQ(UsesOf({60'000}, 90'000, ColumnGoal::kCheck), "no file");
  EXPECT_EQ(UsesOf({}, 100, ColumnGoal::kClose), "no file");
}

TEST(ColumnPlanTest, GivesAFileToATinyShareOfAnHourWithManyChunks) {
  constexpr std::uint64_t kLeast = ColumnPlan::kLeastChunks;
  EXPECT_EQ(UsesOf({}, 1, ColumnGoal::kClose, {.listed_chunks = kLeast}), "");
  EXPECT_EQ(UsesOf({}, 1, ColumnGoal::kClose, {.listed_chunks = kLeast - 1}), "no file");
  EXPECT_EQ(UsesOf({}, 0, ColumnGoal::kClose, {.listed_chunks = kLeast}), "no file");
}

TEST(ColumnPlanTest, CopiesTheLightFilesOfABusyHourAndRebuildsNone) {
  std::vector<std::uint64_t> files(ColumnPlan::kMaxLightFiles, 20'000);
  files[0] = 2'000'000;
  EXPECT_EQ(UsesOf(files, 20'000, ColumnGoal::kExtend, {.is_busy = true}), std::string(16, 's'));
  files.push_back(20'000);
  EXPECT_EQ(UsesOf(files, 20'000, ColumnGoal::kExtend, {.is_busy = true}),
            "s" + std::string(16, 'c'));
  EXPECT_TRUE(IsBusy(60'000'000, 6));
  EXPECT_FALSE(IsBusy(10'000'000, 6));
  EXPECT_FALSE(IsBusy(100'000'000, 1));
  EXPECT_TRUE(IsBusy(100'000'000, 1, /*was_busy=*/true));
  EXPECT_FALSE(IsBusy(0, 0, /*was_busy=*/true));
}

TEST(ColumnPlanTest, RebuildsSmallFilesOnceTheyFillABlockOrAreMany) {
  EXPECT_EQ(UsesOf({60'000, 20'000}, 20'000, ColumnGoal::kExtend), "ss");
  EXPECT_EQ(UsesOf({60'000, 20'000, 20'000}, 20'000, ColumnGoal::kExtend), "srr");
  EXPECT_EQ(UsesOf(std::vector<std::uint64_t>(8, 10), 10, ColumnGoal::kComplete), "rrrrrrrr");
}

TEST(ColumnPlanTest, MergesTheFilesOfAnHourThatIsOver) {
  EXPECT_EQ(UsesOf({60'000, 60'000, 9000}, 10, ColumnGoal::kClose), "ccr");
  EXPECT_EQ(UsesOf({60'000, 9000}, 0, ColumnGoal::kClose), "cc");
}

TEST(ColumnPlanTest, CopiesNoLargeFileForAFewLateEvents) {
  EXPECT_EQ(UsesOf({1'000'000}, 10, ColumnGoal::kClose), "s");
  EXPECT_EQ(UsesOf({1'000'000, 0}, 0, ColumnGoal::kClose), "sr") << "a stamp replaces a stamp";
}

TEST(ColumnPlanTest, SlicesEndWithFullBlocks) {
  const auto sizes = [](std::size_t chunks, std::size_t count) {
    ChunkInfo chunk;
    chunk.events = 10;
    std::vector<std::size_t> found;
    const ColumnPlan plan{.uses = {}, .block_events = 25};
    for (const auto& slice : SliceByBlocks(std::vector(chunks, chunk), plan, count)) {
      found.push_back(slice.size());
    }
    return found;
  };
  EXPECT_EQ(sizes(3, 4), (std::vector<std::size_t>{3}));
  EXPECT_EQ(sizes(4, 4), (std::vector<std::size_t>{3, 1}));
  EXPECT_EQ(sizes(14, 2), (std::vector<std::size_t>{9, 5}));
  EXPECT_EQ(sizes(14, 1), (std::vector<std::size_t>{14}));
}

TEST(ColumnPlanTest, OnlyHeavyTrafficGoesWithoutAllFields) {
  const auto affords = [](std::uint64_t seconds, std::uint64_t bytes_a_second, ColumnGoal goal) {
    std::vector<ChunkInfo> chunks;
    for (std::uint64_t second = 0; second < seconds; ++second) {
      chunks.push_back({.key = {.epoch = Epoch(second)}, .raw_bytes = bytes_a_second});
    }
    return AffordsAllFields(chunks, goal);
  };
  EXPECT_TRUE(affords(600, 5'000'000, ColumnGoal::kExtend));
  EXPECT_TRUE(affords(1, 100'000'000, ColumnGoal::kExtend));
  EXPECT_FALSE(affords(15, 80'000'000, ColumnGoal::kExtend));
  EXPECT_TRUE(affords(15, 80'000'000, ColumnGoal::kClose));
  EXPECT_FALSE(affords(3600, 80'000'000, ColumnGoal::kClose));
}

TEST(ColumnPlanTest, MakesBlocksOfEqualSize) {
  const auto plan = PlanColumnFile({}, AmountOf(70'000), ColumnGoal::kExtend, {});
  EXPECT_EQ(plan.value_or(ColumnPlan()).block_events, 35'000u);
}

TEST(ColumnDemandTest, AnHourThatCannotAffordAllFieldsAwaitsAReader) {
  EXPECT_FALSE(AwaitsUse(ColumnDemand::kNone, 100'000'000, 1));
  EXPECT_TRUE(MayAwaitUse(ColumnDemand::kNone, 100'000'000, 1));
  EXPECT_FALSE(MayAwaitUse(ColumnDemand::kOfBucket, 100'000'000, 1));
  EXPECT_FALSE(AwaitsUse(ColumnDemand::kNone, 600 * 5'000'000ULL, 600));
  EXPECT_TRUE(AwaitsUse(ColumnDemand::kNone, 60 * 50'000'000ULL, 60));
  EXPECT_FALSE(AwaitsUse(ColumnDemand::kOfBucket, 60 * 50'000'000ULL, 60));
  EXPECT_TRUE(AwaitsUse(ColumnDemand::kOfBucket, 3600 * 50'000'000ULL, 3600));
  EXPECT_FALSE(AwaitsUse(ColumnDemand::kOfHour, 3600 * 50'000'000ULL, 3600));
}

}  // namespace
}  // namespace carillon
