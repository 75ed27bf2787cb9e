#include "server/members/cached_value.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace carillon {
namespace {

TEST(CachedValueTest, IsMadeOnceForAllWhoAskMeanwhile) {
  std::promise<void> go;
  const std::shared_future<void> may_go = go.get_future().share();
  std::atomic<int> made = 0;
  CachedValue<int> value(
      [&] {
        may_go.wait();
        return std::make_shared<const int>(++made);
      },
      std::chrono::hours(1));
  EXPECT_EQ(value.Newest(), nullptr);
  std::promise<int> first;
  std::promise<int> second;
  value.Ask([&](const auto& it) { first.set_value(*it); });
  value.Ask([&](const auto& it) { second.set_value(*it); });
  go.set_value();
  EXPECT_EQ(first.get_future().get(), 1);
  EXPECT_EQ(second.get_future().get(), 1);
  EXPECT_EQ(*value.Newest(), 1);
  EXPECT_EQ(made, 1);
}

TEST(CachedValueTest, GivesNothingWhenItCannotBeMade) {
  CachedValue<int> value([] { return nullptr; }, std::chrono::hours(1));
  std::promise<bool> is_null;
  value.Ask([&](const auto& it) { is_null.set_value(it == nullptr); });
  EXPECT_TRUE(is_null.get_future().get());
}

}  // namespace
}  // namespace carillon
