#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "query/columns/column_values.h"
#include "query/columns/row_classes.h"
#include "query/values/value.h"

// The values of expressions in many rows at once. Plain data.
namespace carillon::sql {

// `*to = value`, member by member. A plain copy of a value that was just built is slower, because
// its wide loads must wait for the narrow stores that built the value.
inline void Assign(const Value& value, Value* to) {
  to->kind = value.kind;
  to->months = value.months;
  std::memcpy(&to->integer, &value.integer, sizeof value.integer);
  to->text = {value.text.data(), value.text.size()};
}

// Maps unsigned numbers to values. A greater number is a greater value; 0 is null.
struct NumberScale {
  Scaling scaling;
  bool is_time = false;  // the scaled numbers are microseconds since 1970

  Value ValueOf(std::uint64_t number) const {
    return is_time && number != 0 ? Value::Time(scaling.Scaled(number)) : scaling.ValueOf(number);
  }
};

// The values of one expression in many rows. They are either an integer for each row, which `scale`
// maps to the value, or a dictionary code for each row and a value for each code.
struct ValueVector {
  std::optional<NumberScale> scale;  // if set, `numbers` is used; otherwise `codes` and `values`
  std::vector<std::uint64_t> numbers;

  std::vector<std::uint32_t> codes;
  std::vector<Value> values;  // two may be equal
  // Owns the strings in `values` that SQL functions built. Other strings point into the stored
  // columns or the query.
  std::unique_ptr<std::deque<std::string>> texts;

  Value At(std::size_t row) const {
    return scale ? scale->ValueOf(numbers[row]) : values[codes[row]];
  }
};

// Lets an aggregate add equal rows once, with a count. `rows[i]` represents `weights[i]` rows of a
// block that have the same value in the aggregated field and the same GROUP BY keys. `classes[i]`
// identifies those keys (RowClasses).
struct WeightedRows {
  std::vector<std::uint32_t> rows;  // ascending
  std::vector<std::uint32_t> classes;
  std::vector<std::uint32_t> weights;
};

// A batch of input rows for a query that groups, stored by column: the values of the GROUP BY keys
// and of the aggregates' arguments. All rows have already passed WHERE.
struct RowBatch {
  struct Input {
    std::optional<std::vector<std::uint32_t>> passed;  // the rows to add; none: all
    std::optional<ValueVector> argument;               // in these rows; none: count(*)
    std::shared_ptr<const WeightedRows> weighted;      // set: these are the rows to add
    // Not empty: these encoded states, each with its class, stand for all rows.
    std::vector<std::pair<std::uint32_t, Bytes>> states = {};
  };
  std::vector<ValueVector> keys;
  RowClasses classes;  // the rows of a class have equal keys
  std::vector<Input> aggregates;
};

}  // namespace carillon::sql
