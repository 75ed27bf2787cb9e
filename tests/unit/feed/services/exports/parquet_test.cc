#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "feed/services/exports/parquet_events.h"
#include "feed/services/exports/parquet_rows.h"
#include "feed/services/exports/thrift_struct.h"
#include "feed/services/exports/window_files.h"

// parquet_test.py has pyarrow, DuckDB, and Spark read the files.
namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(ThriftStructTest, WritesTheCompactProtocol) {
  using namespace std::string_literals;
  ThriftStruct fields;
  fields.Int32(1, 64).Bool(2, true).Binary(4, "z").Struct(5, {});
  fields.List(6, ThriftStruct::kInt32, std::vector<Bytes>(15, ThriftStruct::Number(1)));
  EXPECT_EQ(fields.End(), "\x15\x80\x01\x11\x28\x01z\x1c\x00\x19\xf5\x0f"s + Bytes(15, 2) + '\0');
}

TEST(ParquetWriterTest, ARowGroupEndsAtItsLimit) {
  const auto count_groups = [](std::size_t limit) {
    ParquetWriter writer({{"needle", ParquetType::kInteger}}, limit);
    for (int i = 0; i < 100; ++i) writer.Add(std::vector{sql::Value::Integer(i)});
    const Bytes file = writer.Take();
    int names = 0;  // in the schema, and in each row group
    for (std::size_t at = 0; (at = file.find("needle", at)) != Bytes::npos; ++at) ++names;
    return names - 1;
  };
  EXPECT_EQ(count_groups(ParquetWriter::kRowGroupBytes), 1);
  EXPECT_EQ(count_groups(9 * 25), 4);
}

TEST(ParquetEventsTest, ColumnsHaveAFieldATypeAndANameOfTheirOwn) {
  const auto columns = ParseExportColumns({"a.b:double", "x:y:timestamp"});
  ASSERT_TRUE(columns.ok());
  EXPECT_EQ(columns->front().Name(), "a_b");
  EXPECT_EQ(columns->back().Text(), "x:y:timestamp");
  EXPECT_EQ(ParseExportColumns({R"(a."b.""c""".d:string)"})->front().Name(), R"(a_b_"c"_d)");
  for (const char* text : {"", "a", "a:", ":string", "a..b:string", "a:int", "Time:timestamp",
                           "a.:string", R"("a:string)", R"("":string)", R"("a"b:string)"}) {
    EXPECT_FALSE(ParseExportColumns({text}).ok()) << text;
  }
  EXPECT_THAT(ToString(ParseExportColumns({"a.b:double", "A_b:string"}).status()),
              HasSubstr("a column a_b already"));
  EXPECT_THAT(ToString(ParseExportColumns({kMaxExportColumns + 1, "a:string"}).status()),
              HasSubstr("the limit"));
}

TEST(ParquetEventsTest, CountsTheValuesThatDoNotFit) {
  ParquetEvents events(*ParseExportColumns({"n:integer", "s:string", "t:timestamp"}));
  events.Add(*ParseChunkKey("7:1:c:WEB::chunk0"),
             "{\"n\":1,\"s\":1,\"t\":\"2026-01-01\"}\n{\"n\":2.0,\"s\":[],\"t\":1700000000}\n"
             "{\"n\":1.5,\"t\":\"soon\"}\n{\"n\":\"1\"}\n{\"n\":99999999999999999999}\n"
             "{\"n\":null}\nno object\n");
  EXPECT_EQ(events.events(), 7U);
  EXPECT_EQ(events.unreadable(), 1U);
  std::vector<std::uint64_t> counts;
  for (const ColumnCounts& one : events.counts())
    counts.insert(counts.end(), {one.written, one.unfit});
  EXPECT_THAT(counts, ElementsAre(2, 3, 2, 0, 2, 1));
}

TEST(ParquetRowsTest, WarnsOfColumnsThatChange) {
  using sql::Value;
  const ParquetRows rows = RowsAsParquet(
      {"n", "N", "huge"},
      {{Value::Integer(1), Value::Integer(1), Value::Integer((std::int64_t{1} << 53) + 1)},
       {Value::Double(1.5), Value::Null(), Value::Double(1.5)}});
  EXPECT_THAT(rows.warnings, ElementsAre(HasSubstr("calls one N_2"), HasSubstr("huge has values")));
}

TEST(ParquetFilesTest, OnlyTheirManifestsAreHidden) {
  WindowFiles names{.bucket = "events", .window = {Epoch(0), Epoch(600)}, .ending = "parquet"};
  EXPECT_EQ(names.FileName(2), "1970/01/01/00/events-19700101T000000Z-10m-2.parquet");
  EXPECT_EQ(names.ManifestName(), "1970/01/01/00/_events-19700101T000000Z-10m.manifest.json");
  names.ending = "gz";
  EXPECT_EQ(names.ManifestName(), "1970/01/01/00/events-19700101T000000Z-10m.manifest.json");
}

}  // namespace
}  // namespace carillon
