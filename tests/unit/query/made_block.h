#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "query/columns/column_file.h"

namespace carillon::sql {

// A block of columns in memory. Not copied, not moved.
class MadeBlock {
 public:
  // Of one chunk. By default it is so large on disk that every column is kept.
  explicit MadeBlock(std::string_view events, std::uint32_t value_bytes = 1 << 30);
  MadeBlock(ColumnBlock of_block, Bytes of_file);
  MadeBlock(const MadeBlock&) = delete;
  MadeBlock& operator=(const MadeBlock&) = delete;

  // Requires: the block has a field of this name.
  StatusOr<ColumnValues> Open(std::string_view name) const;

  // Reads the table of fields, their marks, and their search parts from `file` again.
  Status CheckTable() const;

  ColumnBlock block;
  BlockFields fields;
  Bytes file;
  bool checks_crc = true;
  std::uint64_t bytes_read = 0;

 private:
  StatusOr<Bytes> Read(const FilePart& part);
  const ReadPart read_ = [this](const FilePart& part) { return Read(part); };
};

// Expects that each kept field has, in each row, exactly what EventReader finds in `events`,
// but null for an object.
void ExpectColumnsOf(std::string_view events, const MadeBlock& made);

}  // namespace carillon::sql
