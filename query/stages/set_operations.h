#pragma once

#include <cstdint>
#include <span>

#include "query/result/partial.h"

// Computes UNION, INTERSECT, and EXCEPT over finished results, and generate_series. Pure. Errors:
// INVALID_ARGUMENT for too much memory or too many rows, and those of Limits::budget and
// Limits::poll.
namespace carillon::sql {

enum class SetOperation : std::uint8_t { kUnion, kIntersect, kExcept };

// Computes UNION, INTERSECT, or EXCEPT of `results`. Rows are equal if GROUP BY would group them.
// `keeps_repeats` selects the form with ALL. The first result names the columns. Requires: the
// results have equally many columns, and there are exactly two results unless `operation` is
// kUnion.
StatusOr<Result> Combine(SetOperation operation, bool keeps_repeats,
                         std::span<const Result* const> results, const Limits& limits);

// Whether `column` has comparable types in all results, judged by its first non-null value in each.
bool HaveOneType(std::span<const Result* const> results, std::size_t column);

// generate_series: one column of numbers, or of times with an interval as `step`. A null makes no
// rows. INVALID_ARGUMENT: other types, a step of zero, or more than Limits::rows rows.
StatusOr<Result> SeriesOf(const Value& start, const Value& stop, const Value& step,
                          const Limits& limits);

}  // namespace carillon::sql
