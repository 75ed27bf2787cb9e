#include "base/model/bucket_edges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/model/expiry.h"
#include "base/random.h"

namespace carillon {
namespace {

constexpr std::uint64_t kEdgeDay = 86'400;
constexpr std::uint64_t Days(std::uint64_t days) {
  return days * kEdgeDay;
}

// Shown, stored, and whole on day 100, in days.
std::array<std::uint64_t, 3> EdgeDays(const std::vector<TtlChange>& changes,
                                      std::uint64_t known_since = 0) {
  const BucketEdges edges = EdgesOf({changes.back().ttl_seconds, changes, known_since}, Days(100));
  return {edges.shown.value() / kEdgeDay, edges.stored.value() / kEdgeDay,
          edges.whole.value() / kEdgeDay};
}

TEST(BucketEdgesTest, TheEdgesDifferOnlyAfterAChange) {
  using Three = std::array<std::uint64_t, 3>;
  EXPECT_EQ(EdgeDays({{0, Days(8)}}), (Three{92, 92, 92}));
  EXPECT_EQ(EdgeDays({{0, 0}}), (Three{0, 0, 0}));
  EXPECT_EQ(EdgeDays({{0, Days(8)}, {Days(99), Days(30)}}), (Three{70, 70, 91}));
  EXPECT_EQ(EdgeDays({{0, Days(30)}, {Days(99), Days(3)}}), (Three{97, 70, 97}));
  EXPECT_EQ(EdgeDays({{0, Days(30)}, {Days(95), Days(3)}, {Days(99), Days(30)}}),
            (Three{70, 70, 96}));
  EXPECT_EQ(EdgeDays({{0, Days(30)}, {Days(50), Days(3)}}), (Three{97, 97, 97}));
  EXPECT_EQ(EdgeDays({{0, Days(8)}, {Days(10), 0}, {Days(11), Days(8)}}), (Three{92, 0, 92}));
}

TEST(BucketEdgesTest, AnUnknownPastGivesSafeEdges) {
  using Three = std::array<std::uint64_t, 3>;
  EXPECT_EQ(EdgeDays({{0, Days(8)}}, TtlPast::kNotKnown), (Three{92, 0, 100}));
  EXPECT_EQ(EdgeDays({{0, Days(8)}}, Days(95)), (Three{92, 0, 95}));
  EXPECT_EQ(EdgeDays({{Days(96), Days(30)}}), (Three{70, 0, 96}));
}

TEST(BucketEdgesTest, OnlyAnExtensionThatHasEndedIsDisputed) {
  const auto disputed = [](std::uint64_t raised_again_at, bool is_revocable) {
    const std::vector<TtlChange> changes = {{Days(90), Days(30), is_revocable},
                                            {Days(91), Days(8), is_revocable},
                                            {raised_again_at, Days(30), is_revocable}};
    return EdgesOf({Days(30), changes}, Days(100)).disputed;
  };
  EXPECT_EQ(disputed(Days(94), true), Epoch(Days(86) + 1));
  EXPECT_EQ(disputed(Days(92) - 1, true), Epoch());
  EXPECT_EQ(disputed(Days(94), false), Epoch());
}

TEST(BucketEdgesTest, TheEdgesHoldForEveryRecordOfARandomHistory) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    TtlChanges changes;
    std::uint64_t ttl = Days(8);
    std::vector<std::pair<Epoch, std::uint64_t>> records;  // with their expiry as written
    Epoch whole;
    for (std::uint64_t now = Days(100); now < Days(200); now += Days(random.Below(4))) {
      if (random.OneIn(4)) {
        const std::uint64_t next = Days(random.Below(30));
        AddTtlChange("a", std::exchange(ttl, next), {.at = now, .ttl_seconds = next}, &changes);
      }
      TtlPast past{.ttl_seconds = ttl};
      if (!changes.empty()) past.changes = changes.at("a");
      const BucketEdges edges = EdgesOf(past, now);
      const Epoch written = std::max(edges.shown, Epoch(now - Days(random.Below(30))));
      records.emplace_back(written, ExpireAt(written, ttl));
      ASSERT_GE(edges.whole, std::exchange(whole, edges.whole)) << seed;
      for (const auto& [epoch, expire_at] : records) {
        const bool is_gone = IsExpired(ExtendedExpiry(changes, "a", epoch, expire_at), now);
        ASSERT_TRUE(is_gone ? epoch < edges.whole : epoch >= edges.stored) << seed;
      }
    }
  }
}

}  // namespace
}  // namespace carillon
