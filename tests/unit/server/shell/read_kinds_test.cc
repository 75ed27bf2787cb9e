#include "server/shell/read_kinds.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(ReadKindsTest, ChunksOfTheLastMinuteAndOfTheSystemAreLive) {
  EXPECT_EQ(KindOfGet("events", Epoch(1100), 1000), WorkKind::kReads);
  EXPECT_EQ(KindOfGet("events", Epoch(940), 1000), WorkKind::kReads);
  EXPECT_EQ(KindOfGet("events", Epoch(939), 1000), WorkKind::kHistory);
  EXPECT_EQ(KindOfGet("dictionaries", Epoch(0), 1000), WorkKind::kReads);
}

TEST(ReadKindsTest, ShortListsAreLive) {
  const auto kind = [](const char* bucket, std::uint64_t first, std::uint64_t limit) {
    return KindOfList(bucket, {.first = Epoch(first), .limit = Epoch(limit)}, 1000);
  };
  EXPECT_EQ(kind("events", 990, 9999), WorkKind::kReads);
  EXPECT_EQ(kind("events", 989, 9999), WorkKind::kLists);
  EXPECT_EQ(kind("events", 950, 960), WorkKind::kReads);
  EXPECT_EQ(kind("events", 5, 6), WorkKind::kReads);
  EXPECT_EQ(kind("events", 5, 7), WorkKind::kLists);
  EXPECT_EQ(kind("groups", 0, 9999), WorkKind::kReads);
}

}  // namespace
}  // namespace carillon
