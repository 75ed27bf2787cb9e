#include "server/members/process_use.h"

#include <gtest/gtest.h>

#include <filesystem>

namespace carillon {
namespace {

using std::chrono::seconds;

TEST(GrowthRateTest, ComparesWithAReadingOfSomeSecondsAgo) {
  GrowthRate meter;
  const Instant start{seconds(1000)};
  EXPECT_EQ(meter.PerSecond(10, start), std::nullopt);
  EXPECT_EQ(meter.PerSecond(12, start + seconds(1)), std::nullopt);
  EXPECT_EQ(meter.PerSecond(18, start + seconds(4)), 2);
  EXPECT_EQ(meter.PerSecond(30, start + seconds(5)), 4);
  EXPECT_EQ(meter.PerSecond(30, start + seconds(8)), 3);
}

TEST(GrowthRateTest, ForgetsWhatIsLongAgo) {
  GrowthRate meter;
  const Instant start{seconds(1000)};
  (void)meter.PerSecond(0, start);  // a reading to compare with
  EXPECT_EQ(meter.PerSecond(100, start + seconds(100)), std::nullopt);
}

TEST(ProcessUseTest, SeesThisProcessAndItsDisk) {
  EXPECT_GT(ResidentBytes(), 100'000u);
  const std::string here = std::filesystem::temp_directory_path();
  const FileSystemsSpace space = SpaceUnder({here, here, "/nowhere"});
  EXPECT_EQ(space.bytes, SpaceUnder({here}).bytes);
  EXPECT_GE(space.bytes, space.free_bytes);
}

}  // namespace
}  // namespace carillon
