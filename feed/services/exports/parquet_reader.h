#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "base/status.h"
#include "feed/services/exports/parquet_writer.h"

namespace carillon {

struct ParquetRowGroup {
  std::vector<std::vector<sql::Value>> rows;
  std::unique_ptr<std::deque<Bytes>> pages;  // they hold the strings of `rows`
};

// Reads the files of ParquetWriter, and no others. DATA_LOSS: the file is damaged, or another
// program has written it. Pure. Threads: any, at once.
class ParquetReader {
 public:
  // `file` outlives the reader.
  static StatusOr<ParquetReader> Open(ByteSpan file);

  const std::vector<ParquetColumn>& columns() const { return columns_; }
  std::size_t groups() const { return groups_.size(); }
  // The first `columns` values of each row. Requires: the file has that group and so many columns.
  StatusOr<ParquetRowGroup> ReadGroup(std::size_t group, std::size_t columns) const;

 private:
  struct Group {
    std::uint64_t rows = 0;
    std::vector<ByteSpan> chunks;  // the pages of each column
  };

  std::vector<ParquetColumn> columns_;
  std::vector<Group> groups_;
};

}  // namespace carillon
