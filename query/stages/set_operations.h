#pragma once

#include <cstdint>
#include <span>

#include "query/result/partial.h"

// Results that are made of other results, or of constants. Pure. Errors: as of Partial.
namespace carillon::sql {

enum class SetOperation : std::uint8_t { kUnion, kIntersect, kExcept };

// Rows are equal if GROUP BY would group them. `keeps_repeats`: ALL. The names are those of the
// first. Requires: the results have the same number of columns, and only kUnion has other than two.
StatusOr<Result> Combine(SetOperation operation, bool keeps_repeats,
                         std::span<const Result* const> results, const Limits& limits);

// Whether the first values of a column in each result that are not null can be compared.
bool HaveOneType(std::span<const Result* const> results, std::size_t column);

// generate_series: one column of numbers, or of times with an interval as `step`. A null makes no
// rows. INVALID_ARGUMENT: other types, a step of zero, or more than Limits::rows rows.
StatusOr<Result> SeriesOf(const Value& start, const Value& stop, const Value& step,
                          const Limits& limits);

}  // namespace carillon::sql
