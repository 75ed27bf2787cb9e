#pragma once

#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "query/column_values.h"
#include "query/word_page.h"

// Writes the columns that ColumnValues reads (docs/FORMATS.md, "Column file"). Pure.
namespace carillon::sql {

struct EncodedColumn {
  ColumnValues::Form form = ColumnValues::Form::kLeftOut;
  Bytes bytes;  // they end with the head
  std::size_t head_bytes = 0;
};
// Of a column whose bytes begin at `offset` of a file.
FilePart HeadOf(const EncodedColumn& column, std::uint64_t offset);

// In the form kNumbers. Requires: the greatest and the least differ by less than 2^63.
EncodedColumn EncodeIntegers(std::span<const std::int64_t> integers);

// Collects the values of a field while a block is made: each different one once, and a code for
// each row. One caller at a time.
class FieldColumn {
 public:
  // Rows ascend; those between have null. Copies the word. False: it is no JSON value.
  bool Add(std::size_t row, const Word& word);
  // Forgets all rows from `rows` on.
  void CutTo(std::size_t rows);
  // Forgets all rows, and expects as many different values again.
  void Clear();

  // Both stand for `rows` rows, at least all that were added.
  EncodedColumn Encode(std::size_t rows) const;
  // In the form kLeftOut: only filters, for each run of rows.
  EncodedColumn EncodeFilters(std::size_t rows) const;

 private:
  struct BytesHash {
    std::size_t operator()(std::string_view bytes) const { return Hash64(bytes); }
  };
  using Codes = absl::flat_hash_map<std::string_view, std::uint32_t, BytesHash>;

  std::vector<std::uint32_t> codes_;  // 0 is null, n is words_[n - 1]
  std::vector<Word> words_;           // in the order of their first rows
  Codes of_strings_;
  Codes of_others_;
  std::pmr::monotonic_buffer_resource bytes_;  // of words_
};

}  // namespace carillon::sql
