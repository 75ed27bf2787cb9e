#include "tools/postgres/rows/table_column.h"

#include <gtest/gtest.h>

namespace carillon::postgres {
namespace {

TEST(TableColumnTest, NamesNeedNoQuotes) {
  EXPECT_EQ(PlainName("WEB"), "web");
  EXPECT_EQ(PlainName("tuning.\"wall Clock\""), "tuning_wall_clock");
  EXPECT_EQ(PlainName("\"größe\""), "größe");
  EXPECT_EQ(PlainName("2xx"), "_2xx");
  EXPECT_EQ(PlainName(""), "_");
  std::string name(59, 'a');
  EXPECT_EQ(PlainName(name + "ü"), name);
}

TEST(TableColumnTest, KeepsTheColumnsOfAllEvents) {
  EXPECT_EQ(ColumnNameOf("type"), "");
  EXPECT_EQ(ColumnNameOf("\"Time\""), "event_time");
  EXPECT_EQ(ColumnNameOf("page"), "page");
}

TEST(TableColumnTest, HasATypeForEveryKind) {
  EXPECT_EQ(ColumnTypeOf({.kinds = {"number"}}), "bigint");
  EXPECT_EQ(ColumnTypeOf({.kinds = {"null", "number"}, .has_fraction = true}), "double precision");
  EXPECT_EQ(ColumnTypeOf({.kinds = {"boolean"}}), "boolean");
  EXPECT_EQ(ColumnTypeOf({.kinds = {"number", "text"}}), "text");
  EXPECT_EQ(ColumnTypeOf({.kinds = {"list", "text"}}), "jsonb");
  EXPECT_EQ(ColumnTypeOf({.kinds = {"null"}}), "");
}

}  // namespace
}  // namespace carillon::postgres
