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

// Makes `lease` cover `bytes`, and what the allocator adds to them. It changes the lease in steps,
// so that threads seldom touch the budget. Errors: the budget's refusal.
Status CoverMemory(std::size_t bytes, Lease* lease);

// INVALID_ARGUMENT: the strings of a result take more than `max_bytes`.
Status CheckResultStrings(std::size_t bytes, std::size_t max_bytes);

// The memory of a final result that is being built. Errors: the budget's refusal; INVALID_ARGUMENT:
// the strings exceed Limits::memory.
class ResultMemory {
 public:
  explicit ResultMemory(const Limits& limits) : max_text_(limits.memory), lease_(limits.budget) {}

  // Counts a vector of so many values.
  Status AddRow(std::size_t values);
  // Appends `value` with a copy of its text.
  Status Append(Value value, std::vector<Value>* row);
  // Appends a row with copies of its strings: AddRow, and Append of each value.
  Status AppendRow(std::span<const Value> values, Result* result);
  // The last call: `result` owns the texts and the lease.
  void MoveTo(Result* result);

 private:
  const std::size_t max_text_;
  Lease lease_;
  std::size_t bytes_ = 0;
  std::size_t text_bytes_ = 0;
  std::shared_ptr<std::deque<std::string>> texts_ = std::make_shared<std::deque<std::string>>();
};

}  // namespace carillon::sql
