#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "query/columns/block_columns.h"
#include "query/columns/block_evaluator.h"
#include "query/result/partial.h"

namespace carillon::sql {

// For a query with LIMIT that does not group: drops `rows` before their conditions are tested, if
// the bounds or the dictionary of the first sort key show that they sort behind all rows that `top`
// keeps. Errors: those of `columns`.
Status DropRowsBehind(const TopRows& top, std::span<const SortKey> order, BlockColumns* columns,
                      std::vector<std::uint32_t>* rows);

// For a query with LIMIT that does not group: drops from `rows` those that cannot be among the
// first, given the other rows and those that `partial` has. It reads only the sort keys, so that
// the outputs are read for the remaining rows alone. It drops nothing if a sort key raises a
// warning, which must count every row. Requires: the block has the sort keys, and all `rows` meet
// the conditions. Errors: those of `evaluator`.
Status KeepFirstRows(const Query& query, const Partial& partial, BlockColumns* columns,
                     BlockEvaluator* evaluator, std::vector<std::uint32_t>* rows);

// Speeds up an aggregate that yields the first row of each group in some order (kFirst). Narrows
// `*passed`, the positions in `rows` to aggregate (nullopt: all), to those that can sort first
// among the rows with the same number in `classes`. `packed` is the aggregate's argument, which has
// the sort keys. Does nothing unless the first sort key is a column of numbers or times, and no
// part of `packed` can raise a warning.
Status KeepFirstOfClasses(const Expression& packed, const RowClasses& classes, RowSpan rows,
                          BlockColumns* columns, std::optional<std::vector<std::uint32_t>>* passed);

}  // namespace carillon::sql
