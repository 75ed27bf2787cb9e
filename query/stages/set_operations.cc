#include "query/stages/set_operations.h"

#include <algorithm>
#include <set>

#include <absl/container/flat_hash_map.h>

#include "query/functions/decimal_sum.h"
#include "query/result/result_memory.h"
#include "query/result/too_large.h"

namespace carillon::sql {
namespace {

// Builds a result from copies of rows.
class RowCopier {
 public:
  explicit RowCopier(const Limits& limits) : limits_(limits), memory_(limits) {}

  Status Add(std::span<const Value> row) {
    if (result_.rows.size() == limits_.rows) {
      return QueryTooLarge("the result has more than {} rows", limits_.rows);
    }
    RETURN_IF_ERROR(memory_.AddRow(row.size()));
    std::vector<Value>& copy = result_.rows.emplace_back();
    copy.reserve(row.size());
    for (const Value& value : row) RETURN_IF_ERROR(memory_.Append(value, &copy));
    return OkStatus();
  }
  Status Poll() {
    constexpr std::size_t kRowsPerPoll = 1024;
    return ++polls_ % kRowsPerPoll == 0 && limits_.poll ? limits_.poll() : OkStatus();
  }
  Result Take(std::vector<std::string> names) {
    result_.names = std::move(names);
    memory_.MoveTo(&result_);
    return std::move(result_);
  }

 private:
  const Limits& limits_;
  ResultMemory memory_;
  Result result_;
  std::size_t polls_ = 0;
};

// How often a row was seen on each side.
class RowCounts {
 public:
  struct Counts {
    std::size_t left = 0;
    std::size_t right = 0;
  };
  explicit RowCounts(const Limits& limits) : lease_(limits.budget) {}

  // Valid until the next call.
  StatusOr<Counts*> Of(std::span<const Value> row) {
    constexpr std::size_t kEntryBytes = 100;
    Bytes key;
    for (const Value& value : row) Encode(value, &key);
    const auto [place, is_new] = counts_.try_emplace(std::move(key));
    if (is_new) bytes_ += place->first.size() + kEntryBytes;
    RETURN_IF_ERROR(CoverMemory(bytes_, &lease_));
    return &place->second;
  }

 private:
  absl::flat_hash_map<Bytes, Counts> counts_;
  Lease lease_;
  std::size_t bytes_ = 0;
};

// Of a row that was just seen on the left.
bool IsInResult(SetOperation operation, bool keeps_repeats, const RowCounts::Counts& seen) {
  if (!keeps_repeats && seen.left > 1) return false;
  return (seen.left <= seen.right) == (operation == SetOperation::kIntersect);
}

}  // namespace

StatusOr<Result> Combine(SetOperation operation, bool keeps_repeats,
                         std::span<const Result* const> results, const Limits& limits) {
  const bool is_union = operation == SetOperation::kUnion;
  RowCopier copier(limits);
  RowCounts counts(limits);
  for (std::size_t i = 0; !is_union && i < results[1]->rows.size(); ++i) {
    RETURN_IF_ERROR(copier.Poll());
    ASSIGN_OR_RETURN(RowCounts::Counts* const seen, counts.Of(results[1]->rows[i]));
    ++seen->right;
  }
  for (const Result* from : is_union ? results : results.first(1)) {
    for (const std::vector<Value>& row : from->rows) {
      RETURN_IF_ERROR(copier.Poll());
      if (!is_union || !keeps_repeats) {
        ASSIGN_OR_RETURN(RowCounts::Counts* const seen, counts.Of(row));
        ++seen->left;
        if (!IsInResult(operation, keeps_repeats, *seen)) continue;
      }
      RETURN_IF_ERROR(copier.Add(row));
    }
  }
  Result result = copier.Take(results[0]->names);
  std::set<std::uint32_t> estimated;
  for (const Result* from : results)
    estimated.insert(from->estimated.begin(), from->estimated.end());
  result.estimated.assign(estimated.begin(), estimated.end());
  return result;
}

bool HaveOneType(std::span<const Result* const> results, std::size_t column) {
  Value before;
  for (const Result* result : results) {
    const auto row = std::ranges::find_if(
        result->rows, [&](const std::vector<Value>& values) { return !values[column].is_null(); });
    if (row == result->rows.end()) continue;
    if (!before.is_null() && !Compare(before, (*row)[column])) return false;
    before = (*row)[column];
  }
  return true;
}

StatusOr<Result> SeriesOf(const Value& start, const Value& stop, const Value& step,
                          const Limits& limits) {
  RowCopier copier(limits);
  if (start.is_null() || stop.is_null() || step.is_null()) return copier.Take({""});
  const bool is_of_times = start.kind == Kind::kTime;
  const int direction =
      Compare(step, is_of_times ? Value::Interval(0, 0) : Value::Integer(0)).value_or(0);
  if (direction == 0 || !Compare(start, stop) || (!is_of_times && !start.is_number())) {
    return InvalidArgument(
        "generate_series takes numbers, or two times and an interval; the step cannot be zero");
  }
  for (Value value = start; !value.is_null() && Order(value, stop) * direction <= 0;) {
    RETURN_IF_ERROR(copier.Poll());
    RETURN_IF_ERROR(copier.Add({&value, 1}));
    value = DecimalSum(value, step, 1);  // ten steps of 0.1 reach 1
  }
  return copier.Take({""});
}

}  // namespace carillon::sql
