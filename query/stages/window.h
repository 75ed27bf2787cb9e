#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "query/plan/query.h"
#include "query/stages/row_stream.h"

// Window functions over a stream, which is divided by the keys of PARTITION BY. Pure.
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

struct WindowStage {
  // Their expressions read the columns of the input, and one column after them, which holds the
  // row's position in the window's sort order. Those of Window::partition and Window::order are
  // columns or constants.
  std::vector<Window> windows;
  std::vector<SortKey> input_order = {};  // columns that sort the input first, and so break ties
  // If not empty, the rows of a part come in the order of the first window, which these keys spell
  // out for warnings. Otherwise they come in the order of the input.
  std::vector<SortKey> output_order = {};
};

// Returns the rows of `input`, with that column of positions, and then a column for each window.
// Errors of the stream: those of the limits, such as too much memory for one PARTITION BY group;
// INVALID_ARGUMENT: frames that take too long, or a RANGE of strings.
RowStream WithWindows(PartRunner* runner, RowStream input, const WindowStage& stage);

// Returns the most rows of each PARTITION BY group that `stage` needs if its reader wants only
// those in which the window `number` is at most `most`. TopOfGroups::rows is 0 if it needs all.
TopOfGroups TopRowsOf(const WindowStage& stage, std::size_t number, std::uint64_t most);

}  // namespace carillon::sql
