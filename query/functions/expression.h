#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "query/values/value.h"

// SQL expressions, and their evaluation over one row. Pure; threads: any, at once.
namespace carillon::sql {

struct Function;    // query/functions/functions.h
class LookupTable;  // query/values/lookup_table.h
class Pattern;      // query/functions/pattern.h

enum class Op : std::uint8_t {
  kConstant,
  kSlot,       // a value of the row
  kAggregate,  // only while a query is planned: `slot` is the aggregate's number
  kAnd,
  kOr,
  kNot,
  kIsNull,
  kIsTrue,  // never null
  kIsFalse,
  kEqual,
  kLess,
  kLessOrEqual,
  kDistinct,  // IS DISTINCT FROM: never null
  kIn,        // the first argument is one of the others
  kMatches,   // LIKE, or a regular expression
  kCase,      // condition, value, condition, value, ..., else
  kCoalesce,
  kCall,
  kNullIf,
  kRow,     // its arguments as a packed row (query/values/compound.h)
  kArray,   // its arguments as an array
  kAny,     // `first op ANY(second)`; `slot` has the Ordering bits of op
  kLookup,  // column `slot` of the row of `table` whose keys are the arguments; null: no such row
  kWindow,  // only while a query is planned: `slot` is the window function's number
  // kAnyElement(value, condition, extra...) is true if `condition` holds for `value`, or for one of
  // its elements if it is an array. `condition` reads no column (kSlot) directly. It reads the
  // tested value as kElement 0, and the extra arguments as kElement 1, 2, and so on.
  kAnyElement,
  kElement,
  // kFoldElements(array, filter, argument, extra...) aggregates `argument` over the elements for
  // which `filter` holds. `slot` is the AggregateKind, plus kFoldsDistinct. Both expressions read
  // the element as kElement 0, its position as kElement 1, and the extra arguments from kElement 2
  // on.
  kFoldElements,
};
inline constexpr std::uint32_t kFoldsDistinct = 256;  // Aggregate::distinct

// Bits for the results of a comparison.
enum Ordering : std::uint8_t { kIfLess = 1, kIfEqual = 2, kIfGreater = 4 };
constexpr Ordering OrderingOf(int order) {
  return order < 0 ? kIfLess : order == 0 ? kIfEqual : kIfGreater;
}

// PostgreSQL's timestamptz, timestamp, and date. All have values of Kind::kTime; a local time is
// kept as if it were UTC. kClock is a time of day, whose value is the interval since midnight.
enum class TimeType : std::uint8_t { kInstant, kLocal, kDate, kClock };

// Which strings equal a number. Only the condition of a stored deletion has an earlier rule.
enum class QuotedNumbers : std::uint8_t {
  kOwnText,      // OwnNumberOf
  kAnySpelling,  // NumberInString, as in 0.10.0
  kNone,         // before 0.10.0, when no operation took a string for a number
};

struct Expression;

// A hash set of the constants of a long IN list.
class ValueSet {
 public:
  explicit ValueSet(const std::vector<Expression>& constants);
  // Whether `value` is in the list. nullopt: hashing cannot decide, because a constant of another
  // type may need a conversion or a warning; the caller must compare the value with each constant.
  std::optional<bool> Has(const Value& value) const;

 private:
  absl::flat_hash_set<std::string> values_;      // encoded
  absl::flat_hash_set<std::string> numbers_;     // those that were not written as strings
  absl::flat_hash_set<std::string> lookalikes_;  // the same spelling in another type
  bool has_times_ = false;
  bool has_spelled_times_ = false;  // strings for times
};

// An expression tree. `op` decides the meaning of `arguments`, and which other members are used.
struct Expression {
  Op op = Op::kConstant;
  Kind kind = Kind::kNull;                  // the result's type; kNull: it depends on the event
  TimeType time_type = TimeType::kInstant;  // if `kind` or `element` is kTime
  bool may_compute_time = false;            // for Kind::kNull: may yield a Kind::kTime value
  bool is_truncated = false;                // it is a quotient of integers
  bool is_extreme = false;  // it is the min or max of a field, and may be a number in quotes
  QuotedNumbers quoted_numbers = QuotedNumbers::kOwnText;
  // The element type of an SQL array, which is indexed from 1, unlike a JSON array.
  std::optional<Kind> element;
  std::uint32_t slot = 0;  // kSlot, kAggregate
  Value constant;          // a string in it points into `text`
  // For a column reference (kSlot): the column's name, for warnings. For a constant that was
  // written as a string: that string. For the kIn of ConditionOfTypeTable: the table's name.
  std::shared_ptr<const std::string> text;
  // For a string constant that is compared with a field: the time that the string spells. For a
  // string that was converted to a date: its full time, if it has a time of day.
  std::optional<std::int64_t> as_time;
  const Function* function = nullptr;        // kCall
  std::shared_ptr<const Pattern> pattern;    // kMatches
  std::shared_ptr<const ValueSet> set;       // kIn: all arguments but the first, if there are many
  std::shared_ptr<const LookupTable> table;  // kLookup
  std::vector<Expression> arguments;
  int location = -1;  // in the query's text, in bytes

  static Expression Constant(const Value& value);  // copies its text
  static Expression Slot(std::uint32_t slot, Kind kind);
  static Expression Of(Op op, Kind kind, std::vector<Expression> arguments);

  // Make a reference to the value at index `slot` of a row, or a constant, with the type of `like`.
  static Expression SlotLike(std::uint32_t slot, const Expression& like);
  static Expression ConstantLike(const Value& value, const Expression& like);

  void TakeTypeOf(const Expression& other) {
    kind = other.kind;
    time_type = other.time_type;
    may_compute_time = other.may_compute_time;
    is_truncated = other.is_truncated;
    is_extreme = other.is_extreme;
    element = other.element;
  }
  bool is_constant() const { return op == Op::kConstant; }
  // Compares the trees, and ignores their positions in the SQL.
  friend bool operator==(const Expression& a, const Expression& b);
};

// Evaluates `expression` over `row`. An event may hold anything, so an operation on unsuitable
// values yields null, and is counted in the warnings of `scratch`. Strings in the result point into
// `row`, the expression, or `scratch`.
Value Evaluate(const Expression& expression, std::span<const Value> row, Scratch* scratch);

// Calls `visit` for each kSlot in `expression`, with the index of the value that it reads from the
// row.
template <typename Visit>
void ForEachSlot(const Expression& expression, const Visit& visit) {
  if (expression.op == Op::kSlot) visit(expression.slot);
  for (const Expression& argument : expression.arguments) ForEachSlot(argument, visit);
}

// Wraps `expression` so that it is not folded into a constant, and compares equal only to wrappers
// with the same `identity`. The value is unchanged. For example, this keeps two equal columns of a
// subquery apart in GROUPING SETS.
Expression Opaque(Expression expression, std::uint32_t identity);

// Whether `expression` or any subexpression has the operator `op`.
bool HasOp(const Expression& expression, Op op);

}  // namespace carillon::sql
