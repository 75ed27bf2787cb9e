#pragma once

#include <cstdint>
#include <vector>

#include "query/plan/query.h"

// Evaluates a condition for which only some fields are known, such as those that a view or an alert
// has copied from its events. Pure. Threads: any.
namespace carillon::sql {

enum class Match : std::uint8_t { kNo, kUndecided, kYes };

// For each column of a query.
struct KnownFields {
  explicit KnownFields(std::size_t columns) : values(columns), is_known(columns) {}
  void Set(std::size_t column, const Value& value) {
    values[column] = value;
    is_known[column] = true;
  }

  std::vector<Value> values;
  std::vector<bool> is_known;
};

// Whether the conditions of `query` hold, whatever the unknown fields and the time are.
Match JudgeConditions(const Query& query, const KnownFields& known);

}  // namespace carillon::sql
