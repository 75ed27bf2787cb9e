#include "tools/postgres/rows/table_column.h"

#include <fmt/format.h>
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

TEST(TableColumnTest, GivesTimesAndLargeIntegersTheirTypes) {
  FieldSurvey survey;
  survey.Add(R"({"paid":"2024-01-01T04:02:52Z","local":"2024-01-01 04:02","day":"2024-01-01",)"
             R"("note":"2024-01-01","trace":18446744073709551615})");
  survey.Add(R"({"paid":"2024-01-01 04:02:52","note":"soon","trace":1})");
  const auto type = [&](const char* name) { return ColumnTypeOf(survey.fields().at(name)); };
  EXPECT_EQ(type("paid"), "timestamptz");
  EXPECT_EQ(type("local"), "timestamp");
  EXPECT_EQ(type("day"), "date");
  EXPECT_EQ(type("note"), "text");
  EXPECT_EQ(type("trace"), "numeric");
}

TEST(TableColumnTest, AStrayValueGetsASecondColumn) {
  FieldSurvey survey;
  survey.AddFieldTypes(R"({"ms":{"integer":5000,"string":1},"id":{"integer":9,"string":1},)"
                       R"("price":{"integer":3,"float":1},"n":{"whole_float":1}})");
  std::vector<std::string> columns;
  for (const TableColumn& one : TableColumnsOf(survey)) {
    if (one.name.starts_with('_')) continue;
    columns.push_back(fmt::format("{} {}/{}", one.name, one.type, one.bigint_becomes));
  }
  EXPECT_EQ(columns, (std::vector<std::string>{"ms bigint/bigint", "ms text/bigint",
                                               "id text/bigint", "price double precision/numeric",
                                               "n double precision/bigint"}));
}

}  // namespace
}  // namespace carillon::postgres
