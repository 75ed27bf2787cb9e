#include "query/columns/word_filter.h"

#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon {
namespace {

TEST(WordFilterTest, HasItsWordsAndFewOthers) {
  constexpr int kWords = 10'000;
  struct Size {
    std::size_t bits;  // of a word
    int most_wrong;    // of kWords others
  };
  for (const Size& size : {Size{8, 500}, Size{12, 80}, Size{16, 20}}) {
    Random random(1);
    std::vector<std::uint64_t> words;
    for (int i = 0; i < kWords; ++i) words.push_back(random.Next());
    Bytes filter;
    AppendWordFilter(words, kWords * size.bits / 8 / kFilterBlockBytes, &filter);
    EXPECT_EQ(filter.size(), kWords * size.bits / 8 / kFilterBlockBytes * kFilterBlockBytes);
    for (const std::uint64_t word : words) ASSERT_TRUE(MayHaveWord(filter, word));
    int wrong = 0;
    for (int i = 0; i < kWords; ++i) wrong += MayHaveWord(filter, random.Next()) ? 1 : 0;
    EXPECT_LT(wrong, size.most_wrong) << size.bits << " bits";
  }
}

TEST(WordFilterTest, HasNothingIfItIsEmpty) {
  Bytes filter;
  AppendWordFilter({}, 0, &filter);
  EXPECT_TRUE(filter.empty());
  EXPECT_FALSE(MayHaveWord(filter, 5));
}

}  // namespace
}  // namespace carillon
