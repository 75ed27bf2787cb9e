#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "query/values/value.h"

namespace carillon {

// A column of kNull has only nulls; readers let it stand for any type.
enum class ParquetType : std::uint8_t { kBoolean, kInteger, kDouble, kTimestamp, kString, kNull };

struct ParquetColumn {
  std::string name;
  ParquetType type = ParquetType::kString;
  // Whether a string column uses Parquet's dictionary encoding. Each row group has its own
  // dictionary, of up to 65,536 values and about kPageBytes. Other types must leave it false.
  bool has_dictionary = false;
};

// Whether a column of `type` can hold `value`. Every column holds null, a double holds integers, an
// integer holds whole doubles, and a string holds the text of any value.
bool Fits(const sql::Value& value, ParquetType type);

// A Parquet file without its footer. Any other file is returned unchanged.
ByteSpan ParquetPagesOf(ByteSpan file);

// Makes a Parquet file in memory: flat optional columns, pages compressed with zstd, and the
// least and greatest value of each column of times, numbers, or strings, unless it is NaN or longer
// than 256 bytes. The same rows make the same bytes. Pure. One caller at a time.
class ParquetWriter {
 public:
  // Both before compression. A page or a row group ends with the row that reaches its limit.
  static constexpr std::size_t kPageBytes = std::size_t{1} << 20;
  static constexpr std::size_t kRowGroupBytes = std::size_t{96} << 20;

  explicit ParquetWriter(const std::vector<ParquetColumn>& columns,
                         std::size_t row_group_bytes = kRowGroupBytes);
  ~ParquetWriter();
  ParquetWriter(const ParquetWriter&) = delete;
  ParquetWriter& operator=(const ParquetWriter&) = delete;

  // Bytes of a string that are not UTF-8 become U+FFFD. Requires: one value for each column, which
  // Fits it.
  void Add(std::span<const sql::Value> row);
  // Ends the file, and returns its bytes. Nothing can be added afterwards.
  Bytes Take();

 private:
  class Column;
  void EndRowGroup();

  const std::size_t row_group_bytes_;
  std::vector<Column> columns_;
  Bytes file_;
  std::vector<Bytes> row_groups_;  // as the footer describes them
  std::uint64_t rows_ = 0;
  std::uint64_t group_rows_ = 0;
  std::size_t group_bytes_ = 0;
};

}  // namespace carillon
