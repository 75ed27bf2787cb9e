#include "query/result/top_rows.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

TEST(TopRowsTest, KeepsWhatASortWouldPutFirst) {
  const std::vector<SortKey> order(1);
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    const std::uint64_t wanted = seed == 0 ? Query::kNoLimit : random.Below(40);
    TopRows top(order, 2, wanted, std::less<>());
    std::vector<std::pair<std::string, std::uint64_t>> all(random.Below(200));
    for (std::uint64_t line = 0; line < all.size(); ++line) {
      const std::string text(random.Below(30), 'x');
      all[line] = {text, line};
      const std::vector row = {Value::Text(text), Value::Integer(static_cast<std::int64_t>(line))};
      if (top.Admits(row, {.line = line})) top.Add(row, {.line = line});
    }
    std::ranges::sort(all);
    all.resize(std::min<std::uint64_t>(all.size(), wanted));
    std::vector<std::pair<std::string, std::uint64_t>> kept;
    std::size_t bytes = 0;
    const std::vector<std::uint32_t> sorted = top.Sorted(0, {}).value();
    for (const std::uint32_t number : sorted) {
      kept.emplace_back(top.row(number)[0].text, top.row(number)[1].integer);
      bytes += kept.back().first.size();
    }
    ASSERT_EQ(kept, all) << seed;
    EXPECT_EQ(top.text_bytes(), bytes);
    EXPECT_EQ(top.Sorted(5, {})->size(), all.size() - std::min<std::size_t>(all.size(), 5));
  }
}

}  // namespace
}  // namespace carillon::sql
