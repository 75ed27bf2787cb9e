#include "query/columns/row_classes.h"

#include <array>
#include <set>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

TEST(RowClassifierTest, NeverJoinsRowsThatDiffer) {
  constexpr std::array<std::uint64_t, 6> kRanges = {1, 2, 7, 900, 100'000, UINT64_MAX};
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    std::vector<std::vector<std::uint64_t>> rows(random.Below(600));
    RowClassifier classifier(rows.size());
    double combinations = 1;
    for (std::uint64_t columns = random.Below(5); columns > 0; --columns) {
      const std::uint64_t range = kRanges[random.Below(kRanges.size())];
      const std::uint64_t used = random.OneIn(2) ? range : std::min<std::uint64_t>(range, 3);
      for (auto& row : rows) row.push_back(range - 1 - random.Next() % used);
      const auto last_of = [&](std::size_t i) { return rows[i].back(); };
      random.OneIn(2) ? classifier.Split(range, last_of) : classifier.SplitByNumbers(last_of);
      combinations *= static_cast<double>(range);
    }
    const RowClasses classes = classifier.Finish();
    ASSERT_EQ(classes.of_rows.size(), rows.size());
    for (std::size_t i = 0; i < rows.size(); ++i) {
      ASSERT_EQ(rows[i], rows[classes.examples.at(classes.of_rows[i])]) << seed;
    }
    if (combinations > 100) continue;
    EXPECT_EQ(classes.examples.size(), std::set(rows.begin(), rows.end()).size()) << seed;
  }
}

}  // namespace
}  // namespace carillon::sql
