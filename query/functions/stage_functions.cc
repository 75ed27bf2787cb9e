// Functions that the planner of stages adds to a source. SQL cannot name them.
#include <algorithm>
#include <cmath>
#include <limits>

#include "query/functions/functions.h"
#include "query/values/lookup_table.h"

namespace carillon::sql {
namespace {

// The bucket of the keys, counted from the bucket in the first argument. Earlier buckets come last.
Value BucketFrom(std::span<const Value> a, Scratch* /*scratch*/) {
  const auto first = static_cast<std::uint32_t>(ToInteger(a[0]).value_or(0));
  return Value::Integer((BucketOfKeys(a.subspan(1)) - first) % kKeyBuckets);
}

// Returns one value for all values that lie between the same two bounds. The arguments are the
// value, whether the bounds are times, and a string of the bounds as ascending doubles.
Value ValueBetweenBounds(std::span<const Value> a, Scratch* /*scratch*/) {
  const Value& value = a[0];
  const bool is_time = value.kind == Kind::kTime;
  const ByteSpan bounds = a[2].text;
  const std::size_t count = bounds.size() / sizeof(double);
  if (count == 0 || (a[1].is_true() ? !is_time : !value.is_number())) return value;
  const double number =
      value.kind == Kind::kDouble ? value.number : static_cast<double>(value.integer);
  if (std::abs(number) >= kMaxExactBound) return value;
  const auto bound = [&](std::size_t i) { return LoadFixed<double>(&bounds[i * sizeof(double)]); };
  std::size_t below = 0;  // the bounds that are less
  for (std::size_t limit = count; below < limit;) {
    const std::size_t middle = (below + limit) / 2;
    if (bound(middle) < number) {
      below = middle + 1;
    } else {
      limit = middle;
    }
  }
  const double nearest = bound(std::max<std::size_t>(below, 1) - 1);
  if ((below < count && bound(below) == number) || !std::isless(std::abs(nearest), kMaxExactBound))
    return value;
  if (is_time) return Value::Time(static_cast<std::int64_t>(nearest) + (below == 0 ? -1 : 1));
  constexpr double kHighest = std::numeric_limits<double>::max();
  return Value::Double(std::nextafter(nearest, below == 0 ? -kHighest : kHighest));
}

Value QuotedAsNumber(std::span<const Value> a, Scratch* /*scratch*/) {
  return NumberInString(a[0]).value_or(a[0]);
}

constexpr Function kStageFunctions[] = {
    {kQuotedAsNumberFunction, 1, 1, "a", Kind::kNull, QuotedAsNumber},
    {kBucketFunction, 2, 1 + kMaxBucketKeys, "a", Kind::kInteger, BucketFrom, Function::kNoSubject,
     Function::Nulls::kTaken},
    {kBetweenFunction, 3, 3, "a", Kind::kNull, ValueBetweenBounds},
};

}  // namespace

std::span<const Function> StageFunctions() {
  return kStageFunctions;
}

}  // namespace carillon::sql
