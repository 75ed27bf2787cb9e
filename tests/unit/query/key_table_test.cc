#include "query/values/key_table.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

TEST(KeyTableTest, NumbersKeysInTheOrderOfTheirArrival) {
  Random random(1);
  KeyTable table;
  std::map<std::string, std::uint32_t> model;
  const std::string_view first = table.key(table.Add("first"));
  model["first"] = 0;
  for (int round = 0; round < 400; ++round) {
    std::vector<std::string> keys(random.Below(100));
    for (std::string& key : keys) {
      if (!random.OneIn(100)) key = std::to_string(random.Below(15'000));
      if (random.OneIn(2000)) key.resize(300'000);  // longer than a page
    }
    std::vector<std::uint32_t> numbers(keys.size());
    if (random.OneIn(2)) {
      table.AddAll(std::vector<std::string_view>(keys.begin(), keys.end()), numbers.data());
    } else {
      for (std::size_t i = 0; i < keys.size(); ++i) numbers[i] = table.Add(keys[i]);
    }
    for (std::size_t i = 0; i < keys.size(); ++i) {
      ASSERT_EQ(numbers[i], model.emplace(keys[i], model.size()).first->second);
    }
  }
  ASSERT_EQ(table.size(), model.size());
  std::size_t bytes = 0;
  for (const auto& [key, number] : model) {
    ASSERT_EQ(table.key(number), key);
    bytes += key.size();
  }
  EXPECT_GT(table.memory(), bytes);
  EXPECT_EQ(first.data(), table.key(0).data());
}

}  // namespace
}  // namespace carillon::sql
