#include "query/columns/gram_filter.h"

#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

constexpr int kProbes = 1000;

Bytes FilterOf(const std::vector<std::string>& texts) {
  std::vector<Word> words;
  words.reserve(texts.size());
  for (const std::string& text : texts) words.push_back({.bytes = text});
  return EncodeGramFilter(words);
}

std::string EightDigits(Random* random) {
  return fmt::format("{:08}", random->Below(100'000'000));
}

TEST(GramFilterTest, RulesOutNearlyAllAbsentNumbersOfEightDigits) {
  Random random(1);
  std::vector<std::string> texts(1000);
  for (std::string& text : texts) text = "loaded order " + EightDigits(&random);
  const Bytes filter = FilterOf(texts);
  int passed = 0;
  for (int i = 0; i < kProbes; ++i)
    passed += GramProbe(EightDigits(&random)).MayBeIn(filter) ? 1 : 0;
  EXPECT_LT(passed, kProbes / 10);
}

// A page of long numbers has only the sample of their grams, as all pages of 0.9.0 do.
TEST(GramFilterTest, HidesNoPartOfAShortOrLongNumber) {
  Random random(2);
  for (const std::size_t digits : {8U, 9U, 12U, 20U}) {
    std::vector<std::string> texts(1000);
    for (std::string& text : texts)
      text = fmt::format("{:020}", random.Next()).substr(20 - digits) + " is done";
    const Bytes filter = FilterOf(texts);
    EXPECT_LT(filter.size(), texts.size() * digits / 3);
    for (const std::string& text : texts) {
      for (std::size_t at = 0; at + 8 <= digits; ++at) {
        ASSERT_TRUE(GramProbe(text.substr(at, 8)).MayBeIn(filter)) << text;
      }
    }
  }
}

}  // namespace
}  // namespace carillon::sql
