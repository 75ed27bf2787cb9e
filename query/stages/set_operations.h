#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "query/stages/spool.h"

// Computes UNION, INTERSECT, and EXCEPT, and generate_series. Pure. Errors:
// INVALID_ARGUMENT for too much memory or too many rows, and those of Limits::budget and
// Limits::poll.
namespace carillon::sql {

enum class SetOperation : std::uint8_t { kUnion, kIntersect, kExcept };

// Returns UNION, INTERSECT, or EXCEPT of `inputs`. Rows are equal if GROUP BY would group them.
// `keeps_repeats` selects the form with ALL. Requires: the inputs are loaded and equally wide, and
// there are exactly two unless `operation` is kUnion.
RowStream Combine(PartRunner* runner, SetOperation operation, bool keeps_repeats,
                  const std::vector<std::shared_ptr<Spool>>& inputs);

// Whether `column` has comparable types in all inputs, judged by its first non-null value in each.
bool HaveOneType(std::span<const std::shared_ptr<Spool>> inputs, std::size_t column);

// generate_series: one column of numbers, or of times with an interval as `step`. A null makes no
// rows. INVALID_ARGUMENT: other types, a step of zero, or more than Limits::rows rows.
StatusOr<Result> SeriesOf(const Value& start, const Value& stop, const Value& step,
                          const Limits& limits);

}  // namespace carillon::sql
