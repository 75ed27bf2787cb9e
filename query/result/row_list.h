#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "query/plan/query.h"
#include "query/result/top_rows.h"
#include "query/values/key_table.h"
#include "query/values/value_writer.h"

namespace carillon::sql {

// Takes a row, whose values are valid only during the call.
using VisitRow = std::function<Status(std::span<const Value> row)>;

// The rows of a query with Query::lists_rows, in the encoding of a partial result. It leaves out
// most rows that Query::top does not need. Pure; one caller at a time, but any may read it at once.
class RowList {
 public:
  // Rows of one chunk, in the order of their lines.
  struct Run {
    Place first;
    std::size_t rows = 0;
    ByteSpan bytes;
  };

  // `query` outlives the list.
  explicit RowList(const Query* query) : query_(query) {}

  void Add(std::span<const Value> row, const Place& place);
  // The same, for a caller that has the bytes of the row, as in AppendTo.
  void AddEncoded(std::span<const Value> row, const Place& place, ByteSpan bytes);
  void Merge(const RowList& other);
  // Appends each row's place and values.
  void AppendTo(Bytes* out) const;

  // Returns all rows in the order of their places. The runs are valid until the list changes.
  std::vector<Run> SortedRuns() const;
  Status ForEachRow(const Run& run, const VisitRow& visit) const;

  std::size_t size() const { return rows_; }
  std::size_t memory() const {
    return page_bytes_ + runs_.capacity() * sizeof(Run) + groups_.memory() + top_bytes_;
  }

 private:
  void Append(const Place& place, ByteSpan bytes, std::size_t rows);
  template <typename Visit>
  void ForEachEncoded(std::span<const Run> runs, const Visit& visit) const;
  // Encodes the sort keys of `row` into `writer_`, and returns the best ones of its group.
  std::vector<Bytes>* BestOfGroup(std::span<const Value> row);
  bool IsAlwaysKept(std::span<const Value> row) const;
  bool EntersTop(std::span<const Value> row);
  void DropDisplacedRows();

  const Query* query_;
  std::vector<std::vector<char>> pages_;  // none grows beyond its capacity
  std::size_t page_bytes_ = 0;
  std::vector<Run> runs_;
  std::uint64_t last_line_ = UINT64_MAX;  // of the last run, if that can grow
  std::size_t rows_ = 0;
  Bytes encoded_;

  // For Query::top.
  KeyTable groups_;
  std::vector<std::vector<Bytes>> best_;  // of each group: a heap of packed rows, the worst on top
  std::size_t top_bytes_ = 0;
  std::size_t displaced_ = 0;  // rows in the list that have left a heap
  ValueWriter writer_;
};

// Reads the place of a row in a partial result.
Place DecodePlace(Decoder* decoder);
void EncodePlace(const Place& place, Bytes* out);

}  // namespace carillon::sql
