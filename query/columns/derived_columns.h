#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "query/columns/column_file.h"
#include "query/columns/member_reads.h"

// Derives a column from the stored columns of a block, for a value that has no column of its own.
// The query's expressions then run over the derived column unchanged. Pure.
//
// `rows` ascend; the other rows of the result are null. Errors: those of ColumnValues.
namespace carillon::sql {

struct StoredBlock {
  const ColumnBlock* block = nullptr;
  const BlockFields* fields = nullptr;
  const ReadPart* read = nullptr;
};

StatusOr<ColumnValues> OpenField(const StoredBlock& stored, const ColumnBlock::Field& field);
// Returns a RowMark for each row of the block. Empty: no row has one.
StatusOr<std::vector<std::uint32_t>> ReadMarks(const StoredBlock& stored,
                                               const ColumnBlock::Field& field);

struct DerivedColumn {
  std::optional<ColumnValues> values;  // nullopt: the events must be read
  bool is_left_out = false;            // no values because a needed column was left out
  bool is_met = true;                  // some row has the value, perhaps as null
};

// Builds a column for `path`, which leads into an array, such as the first element of `tags`. The
// values are extracted from the column of `list`, the field that holds the whole arrays.
StatusOr<DerivedColumn> DeriveElements(const StoredBlock& stored, const ColumnBlock::Field& list,
                                       const FieldPath& path, std::span<const std::uint32_t> rows);

// Builds a column of reduced values that stand in for the objects of `field`, or for whole events
// if `field` is null. They keep only the details in `wanted`, which is enough for tests such as IS
// NULL, ?, and @> (see MemberReads) to have the same result as on the full value.
StatusOr<DerivedColumn> DeriveStandIns(const StoredBlock& stored, const ColumnBlock::Field* field,
                                       const WantedMember& wanted,
                                       std::span<const std::uint32_t> rows);

// Whether the event in one of `rows` has `field`, even with the value null. `values` is the field's
// column. Requires: the column's values are stored (it is not kLeftOut).
StatusOr<bool> IsInSomeRow(const StoredBlock& stored, const ColumnBlock::Field& field,
                           ColumnValues* values, std::span<const std::uint32_t> rows);

}  // namespace carillon::sql
