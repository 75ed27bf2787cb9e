#pragma once

#include <cstddef>
#include <memory>

#include "query/aggregates/aggregate_column.h"

namespace carillon::sql {

// Creates the per-group states of count(DISTINCT), or of approx_count_distinct if `is_sketched`.
// The column adds the bytes that it allocates to `*memory`, which outlives it.
std::unique_ptr<AggregateColumn> MakeDistinctColumn(bool is_sketched, std::size_t* memory);

}  // namespace carillon::sql
