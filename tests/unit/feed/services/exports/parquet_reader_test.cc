#include "feed/services/exports/parquet_reader.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

Bytes SampleParquet(int rows, std::size_t group_bytes) {
  using sql::Value;
  ParquetWriter writer({{"t", ParquetType::kTimestamp},
                        {"n", ParquetType::kInteger},
                        {"d", ParquetType::kDouble},
                        {"b", ParquetType::kBoolean},
                        {"plain"},
                        {"few", ParquetType::kString, true},
                        {"many", ParquetType::kString, true},
                        {"none", ParquetType::kString, true}},
                       group_bytes);
  for (int i = 0; i < rows; ++i) {
    std::vector row = {Value::Time(i),          Value::Integer(-i), Value::Double(i / 4.0),
                       Value::Bool(i % 3 == 0), Value::Text("é"),   Value::Integer(i % 5),
                       Value::Integer(i),       Value::Null()};
    row[static_cast<std::size_t>(i % 11) % row.size()] = Value::Null();
    writer.Add(row);
  }
  return writer.Take();
}

StatusOr<Bytes> CopyParquet(ByteSpan file, std::size_t group_bytes) {
  ASSIGN_OR_RETURN(const ParquetReader reader, ParquetReader::Open(file));
  ParquetWriter writer(reader.columns(), group_bytes);
  for (std::size_t group = 0; group < reader.groups(); ++group) {
    ASSIGN_OR_RETURN(const auto read, reader.ReadGroup(group, reader.columns().size()));
    for (const std::vector<sql::Value>& row : read.rows) writer.Add(row);
  }
  return writer.Take();
}

TEST(ParquetReaderTest, TheRowsMakeTheSameFileAgainAlsoBeyondAFullDictionary) {
  for (const auto& [rows, group_bytes] : {std::pair(0, 1000U), {500, 1000U}, {100'000, 1U << 30}}) {
    const Bytes file = SampleParquet(rows, group_bytes);
    EXPECT_TRUE(CopyParquet(file, group_bytes).value_or("") == file) << rows;
  }
}

TEST(ParquetReaderTest, RefusesACutFileAndSurvivesAnyChangedByte) {
  const Bytes file = SampleParquet(20, 1000);
  for (std::size_t at = 0; at < file.size(); ++at) {
    EXPECT_EQ(CopyParquet(file.substr(0, at), 1000).status().code(), StatusCode::kDataLoss);
    Bytes changed = file;
    changed[at] = static_cast<char>(~changed[at]);
    const Status status = CopyParquet(changed, 1000).status();
    EXPECT_TRUE(status.ok() || status.code() == StatusCode::kDataLoss) << at << status;
  }
}

}  // namespace
}  // namespace carillon
