#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "query/columns/block_columns.h"
#include "query/columns/block_evaluator.h"
#include "query/result/partial.h"

namespace carillon::sql {

// For a query with LIMIT that does not aggregate: drops rows from `rows` before WHERE is evaluated,
// if the block's minimum and maximum of the first sort key, or that column's dictionary, show that
// they sort after all of `top`, the best rows so far. Errors: those of `columns`.
Status DropRowsBehind(const TopRows& top, std::span<const SortKey> order, BlockColumns* columns,
                      std::vector<std::uint32_t>* rows);

// For a query with LIMIT that does not aggregate: drops from `rows` those that cannot be within the
// limit, given the other rows and those that `partial` already has. It reads only the ORDER BY
// keys, so that the selected columns are read for the remaining rows alone. It drops nothing if a
// sort key raises a warning, because the warning must count every row. Requires: the block has the
// sort keys, and all `rows` meet the WHERE conditions. Errors: those of `evaluator`.
Status KeepFirstRows(const Query& query, const Partial& partial, BlockColumns* columns,
                     BlockEvaluator* evaluator, std::vector<std::uint32_t>* rows);

// Speeds up an aggregate that yields the first row of each group in some sort order (kFirst).
// `*passed` holds the positions in `rows` to aggregate (nullopt: all), and rows with the same
// number in `classes` belong to the same group. Among such rows, only those with the best first
// sort key stay in `*passed`. `packed` is the aggregate's argument: a tuple with the sort keys.
// Does nothing unless the first sort key is a column of numbers or times, and the tuple has only
// columns and constants, which cannot raise a warning.
Status KeepFirstOfClasses(const Expression& packed, const RowClasses& classes, RowSpan rows,
                          BlockColumns* columns, std::optional<std::vector<std::uint32_t>>* passed);

}  // namespace carillon::sql
