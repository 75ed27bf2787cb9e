#include "query/packed_numbers.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

TEST(PackedNumbersTest, ComeBackWhateverTheirSize) {
  for (const std::uint64_t greatest : {0UL, 7UL, 255UL, 256UL, 1UL << 40, UINT64_MAX}) {
    const std::vector<std::uint64_t> numbers = {greatest, 0, greatest / 3, greatest};
    const auto unpacked = UnpackNumbers<std::uint64_t>(PackNumbers(numbers), numbers.size());
    ASSERT_TRUE(unpacked.ok()) << greatest;
    EXPECT_EQ(*unpacked, numbers);
  }
  EXPECT_TRUE(UnpackNumbers<std::uint64_t>(PackNumbers(std::vector<std::uint64_t>()), 0).ok());
}

TEST(PackedNumbersTest, AreRefusedIfTheyAreOthers) {
  const std::vector<std::uint64_t> large = {UINT64_MAX, 1, 2};
  const Bytes packed = PackNumbers(large);
  EXPECT_EQ(UnpackNumbers<std::uint32_t>(packed, 3).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(UnpackNumbers<std::uint64_t>(packed, 5).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(UnpackNumbers<std::uint64_t>(packed, 0).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(UnpackNumbers<std::uint64_t>("damaged", 3).status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace carillon
