#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "query/plan/query.h"
#include "query/result/partial.h"

// Window functions over a finished result. Pure.
namespace carillon::sql {

// A window frame, as in ROWS BETWEEN 1 PRECEDING AND CURRENT ROW: the rows of a PARTITION BY group
// over which a window function is computed for the current row.
struct Frame {
  enum class Unit : std::uint8_t { kRows, kRange, kGroups };
  struct Bound {
    int direction = 0;                 // -1: PRECEDING, 0: CURRENT ROW, 1: FOLLOWING
    std::optional<Expression> offset;  // a constant; none, with a direction: UNBOUNDED
    friend bool operator==(const Bound&, const Bound&) = default;
  };
  Unit unit = Unit::kRange;
  Bound start = {.direction = -1, .offset = {}};
  Bound end = {};
  friend bool operator==(const Frame&, const Frame&) = default;
};

struct Window {
  enum class Function : std::uint8_t {
    kAggregate,
    kRowNumber,
    kRank,
    kDenseRank,
    kPercentRank,
    kCumeDist,
    kNtile,
    kLag,
    kLead,
    kFirstValue,
    kLastValue,
    kNthValue,
  };
  Function function = Function::kAggregate;
  std::vector<Expression> arguments;  // as in SQL
  Aggregate aggregate;                // kAggregate
  std::vector<Expression> partition;
  std::vector<SortKey> order;
  Frame frame;
  friend bool operator==(const Window&, const Window&) = default;
};

// Returns the expressions of a window function that are evaluated on input rows: its arguments, its
// FILTER, and the keys of PARTITION BY and ORDER BY.
std::vector<Expression*> ExpressionsOf(Window* window);

// Appends a column to `result` for each window; the rows keep their order. The windows' expressions
// read the original columns of `result`, and one temporary column after them, which holds the row's
// position in the window's sort order. Errors: those of `limits`, such as too much memory;
// INVALID_ARGUMENT: frames that take too long, or a RANGE of strings. Requires: the expressions of
// Window::partition and Window::order are column references or constants.
Status AppendWindows(std::span<const Window> windows, const Limits& limits, Result* result);

}  // namespace carillon::sql
