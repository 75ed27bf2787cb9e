#include "base/process/budget.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "base/random.h"

namespace carillon {
namespace {

std::shared_ptr<Budget> NewBudget(Budget::Options options) {
  return std::make_shared<Budget>(std::move(options));
}

TEST(BudgetTest, RefusesBeyondItsLimitAndTakesNothingThen) {
  const auto budget = NewBudget({.limit = 10, .refusal = Unavailable("full")});
  Lease lease(budget);
  EXPECT_TRUE(lease.Resize(10).ok());
  EXPECT_EQ(lease.Resize(11), Unavailable("full"));
  EXPECT_EQ(Lease(budget).Resize(SIZE_MAX), Unavailable("full"));
  EXPECT_EQ(lease.size(), 10U);
  EXPECT_EQ(budget->used(), 10U);
  EXPECT_EQ(budget->refusals(), 2U);
  lease = {};
  EXPECT_EQ(budget->used(), 0U);
}

TEST(BudgetTest, ReservesAnEighthForSmallHolders) {
  const auto budget = NewBudget({.limit = 80, .small = 4});
  Lease large(budget);
  EXPECT_FALSE(large.Resize(71).ok());
  EXPECT_TRUE(large.Resize(70).ok());
  Lease small(budget);
  EXPECT_TRUE(small.Resize(4).ok());
  EXPECT_FALSE(small.Resize(5).ok());
}

TEST(BudgetTest, IsOneHolderOfItsParentAndHasItsOwnRefusal) {
  const auto node = NewBudget({.limit = 80, .refusal = Unavailable("busy"), .small = 4});
  const auto query = NewBudget({.limit = 60, .refusal = InvalidArgument("large"), .parent = node});
  Lease others(node);
  ASSERT_TRUE(others.Resize(70).ok());
  Lease first(query);
  EXPECT_TRUE(first.Resize(3).ok());
  EXPECT_EQ(Lease(query).Resize(3), Unavailable("busy"));
  EXPECT_EQ(first.Resize(61), InvalidArgument("large"));
  EXPECT_EQ(query->used(), 3U);
  EXPECT_EQ(node->used(), 73U);
}

TEST(BudgetTest, CoversAnItemOfAnySizeButNotTwo) {
  const auto budget = NewBudget({.limit = 80, .small = 4});
  Lease lease(budget);
  EXPECT_TRUE(lease.Cover(1000).ok());
  EXPECT_TRUE(budget->is_short());
  EXPECT_FALSE(Lease(budget).Cover(1000).ok());
  EXPECT_TRUE(lease.Cover(1).ok());
  EXPECT_EQ(lease.size(), 40U);
}

TEST(BudgetTest, ChargesBytesUntilTheirLastHandleIsGone) {
  const auto budget = NewBudget({.limit = 10});
  SharedBytes slice = Charge(budget, SharedBytes(Bytes("hello")))->Slice(1, 2);
  EXPECT_EQ(slice.view(), "el");
  EXPECT_EQ(budget->used(), 5U);
  slice = {};
  EXPECT_EQ(budget->used(), 0U);
}

TEST(BudgetTest, UsesTheSumOfItsLeasesWhateverTheyDo) {
  Random random(1);
  const auto node = NewBudget({.limit = 1000, .small = 50});
  const std::vector budgets = {node, NewBudget({.limit = 400, .parent = node})};
  std::vector<Lease> leases(8);
  for (int step = 0; step < 10'000; ++step) {
    Lease& lease = leases[random.Below(leases.size())];
    if (lease.budget() == nullptr || random.Below(8) == 0) lease = Lease(budgets[random.Below(2)]);
    (void)lease.Resize(random.Below(300));  // many are refused
    std::size_t sum = 0;
    for (const Lease& one : leases) sum += one.size();
    ASSERT_EQ(node->used(), sum);
    ASSERT_LE(sum, 1000U);
  }
  EXPECT_GT(node->refusals(), 0U);
}

}  // namespace
}  // namespace carillon
