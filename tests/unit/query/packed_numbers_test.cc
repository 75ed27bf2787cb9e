#include "query/columns/packed_numbers.h"

#include <gtest/gtest.h>

#include "base/random.h"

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

template <typename T>
void ExpectNumbersBack(unsigned width, Random* random) {
  for (int shape = 0; shape < 3; ++shape) {
    std::vector<T> numbers(random->Below(random->OneIn(2) ? 20 : 2000));
    T last = static_cast<T>(random->Next());
    for (T& number : numbers) {
      const auto any = static_cast<T>(random->Next() >> (64 - width));
      last += static_cast<T>(random->Below(40) - 10);
      number = shape == 0 ? any : shape == 1 ? last : random->OneIn(20) ? any : 1;
    }
    const auto unpacked = UnpackNumbers<T>(PackNumbers(numbers), numbers.size());
    ASSERT_TRUE(unpacked.ok()) << width << " bits, shape " << shape;
    EXPECT_EQ(*unpacked, numbers);
  }
}

TEST(PackedNumbersTest, ComeBackEvenAscendingOrSkewed) {
  Random random(1);
  for (unsigned width = 1; width <= 64; ++width) {
    ExpectNumbersBack<std::uint64_t>(width, &random);
    if (width <= 32) ExpectNumbersBack<std::uint32_t>(width, &random);
  }
}

TEST(PackedNumbersTest, TakeFewBitsIfTheyAscend) {
  std::vector<std::uint64_t> times;
  for (std::uint64_t i = 0; i < 8000; ++i) times.push_back(1'700'000'000'000 + 3 * i + i % 2);
  EXPECT_LT(PackNumbers(times).size(), times.size() * 5 / 8);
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
