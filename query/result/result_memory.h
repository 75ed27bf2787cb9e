#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "query/result/partial.h"

// How results are charged to Limits::budget. Pure; one caller at a time.
namespace carillon::sql {

// Grows or shrinks `lease`, a reservation in the memory budget, to cover `bytes` plus the
// allocator's overhead. It changes the lease in large steps, so that threads seldom touch the
// shared budget. Errors: the budget's refusal.
Status CoverMemory(std::size_t bytes, Lease* lease);

// Returns INVALID_ARGUMENT if `bytes`, the total size of a result's strings, exceeds `max_bytes`.
Status CheckResultStrings(std::size_t bytes, std::size_t max_bytes);
// The same for the number of its rows.
Status CheckResultRows(std::size_t rows, std::size_t max_rows);

// Returns the limits for a result that is only the input of a further step, such as the rows of a
// window or the groups before HAVING. If there is a budget, it alone limits such a result.
Limits IntermediateLimits(Limits limits);
// Returns INVALID_ARGUMENT if `answer` has more rows or more bytes of strings than `limits` allow.
Status CheckAnswerSize(const Result& answer, const Limits& limits);

// Copies the strings of a final result while it is built, and reserves its memory in
// Limits::budget. Errors: the budget's, if it refuses; INVALID_ARGUMENT: the strings exceed
// Limits::memory.
class ResultMemory {
 public:
  explicit ResultMemory(const Limits& limits) : max_text_(limits.memory), lease_(limits.budget) {}

  // Accounts for the memory of one row with `values` columns.
  Status AddRow(std::size_t values);
  // Copies the string of `value`, if it has one, and makes `value` point to the copy.
  Status CopyText(Value* value);
  // Appends `value` to `row`. If `value` has a string, this object copies it and reserves memory
  // for the copy.
  Status Append(Value value, std::vector<Value>* row);
  // Appends a row of `values` to `result`. Copies its strings, and reserves memory for both.
  Status AppendRow(std::span<const Value> values, Result* result);
  // Hands the copied strings and their memory reservation over to `result`. Call it last.
  void MoveTo(Result* result);

 private:
  const std::size_t max_text_;
  Lease lease_;
  std::size_t bytes_ = 0;
  std::size_t text_bytes_ = 0;
  std::shared_ptr<std::deque<std::string>> texts_ = std::make_shared<std::deque<std::string>>();
};

}  // namespace carillon::sql
