#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "query/aggregates/field_counts.h"
#include "query/columns/derived_columns.h"
#include "query/plan/query.h"

// Computes field_types(event) from the columns of a block, without its events. Pure.
namespace carillon::sql {

// Whether `query` has field_types(event), no other aggregate but count(*), and no key but dc, cell,
// type, and subtype; and whether the block has the columns of all its fields.
bool CanCountFields(const Query& query, const StoredBlock& stored);

// Counts the fields in `rows`, separately for each of the block's names. `names` has the index of
// the name of each of `rows`. Calls `after_field` when it has freed a column. Errors: those of
// ColumnValues and of `after_field`. Requires: CanCountFields.
StatusOr<std::vector<FieldCounts>> CountFields(const StoredBlock& stored,
                                               std::span<const std::uint32_t> rows,
                                               std::span<const std::uint32_t> names,
                                               const std::function<Status()>& after_field);

}  // namespace carillon::sql
