#include "base/model/epoch_set.h"

#include <set>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon {
namespace {

// The runs of `seconds` that lie in `within`.
std::vector<EpochRange> RunsOf(const std::set<std::uint64_t>& seconds, const EpochRange& within) {
  std::vector<EpochRange> runs;
  for (const std::uint64_t second : seconds) {
    if (Epoch(second) < within.first || Epoch(second) >= within.limit) continue;
    if (runs.empty() || runs.back().limit != Epoch(second)) runs.push_back(EpochsFrom(second, 0));
    runs.back().limit = Epoch(second + 1);
  }
  return runs;
}

TEST(EpochSetTest, BehavesAsASetOfSeconds) {
  Random random(7);
  const auto some_range = [&] {
    const std::uint64_t first = random.Below(40);
    return EpochsFrom(first, first + random.Below(10) - std::min<std::uint64_t>(first, 1));
  };
  EpochSet set;
  std::set<std::uint64_t> seconds;
  for (int step = 0; step < 5000; ++step) {
    const EpochRange range = some_range();
    const bool adds = random.OneIn(2);
    adds ? set.Add(range) : set.Erase(range);
    for (std::uint64_t second = range.first.value(); second < range.limit.value(); ++second) {
      adds ? void(seconds.insert(second)) : void(seconds.erase(second));
    }
    ASSERT_EQ(set.ranges(), RunsOf(seconds, kEveryEpoch));
    const EpochRange within = some_range();
    const std::vector<EpochRange> runs = RunsOf(seconds, within);
    ASSERT_EQ(set.FirstIn(within), runs.empty() ? std::nullopt : std::optional(runs.front()));
    ASSERT_EQ(set.LastIn(within), runs.empty() ? std::nullopt : std::optional(runs.back()));
  }
}

}  // namespace
}  // namespace carillon
