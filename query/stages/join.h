#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "query/plan/query.h"
#include "query/stages/packed_rows.h"

// Joins tables whose rows are in memory. Joined rows are not stored: each goes straight to the next
// stage. Pure.
namespace carillon::sql {

enum class JoinKind : std::uint8_t { kInner, kLeft, kRight, kFull };

inline bool KeepsLeftRows(JoinKind kind) {
  return kind == JoinKind::kLeft || kind == JoinKind::kFull;
}
inline bool KeepsRightRows(JoinKind kind) {
  return kind == JoinKind::kRight || kind == JoinKind::kFull;
}

inline bool IsInequality(const Expression& expression) {
  return expression.op == Op::kLess || expression.op == Op::kLessOrEqual;
}

inline constexpr std::string_view kSeveralRowsOfSubquery =
    "the subquery has several rows for one row of the outer query: add LIMIT 1, or an aggregate";

// Values of Column::number for JoinStep::members, beside kRowNumber: the value and the key of each
// element of the array or object.
inline constexpr std::uint32_t kMemberValue = 0;
inline constexpr std::uint32_t kMemberKey = 1;

// A table of FROM, which is joined to all tables before it.
struct JoinStep {
  JoinKind kind = JoinKind::kInner;
  std::vector<Expression> on = {};  // all must be true
  // If set, the table has no rows of its own. It is an expression over the earlier tables that
  // yields a JSON array or object, each element of which becomes a row.
  std::optional<Expression> members = {};
  bool is_counted = false;  // the table's last column counts how often the row occurs
  bool is_indexed = true;   // PlanShortcuts::index
  // Set for a subquery that depends on the earlier tables. Of the rows that meet these
  // conditions, sorted by `order`, `offset` are skipped and at most `limit` are taken. Only then
  // `on` applies.
  std::vector<Expression> links = {};
  std::vector<SortKey> order = {};
  std::uint64_t offset = 0;
  std::uint64_t limit = Query::kNoLimit;
  bool is_single = false;  // taking a second row is an error
  // If not empty, the table has one row for each outer row, whose columns are these aggregates.
  // They consume the linked rows of the table just before, which nothing else reads.
  std::vector<Aggregate> aggregates = {};

  // Whether a condition on the table alone may be applied before the join.
  bool can_filter_early() const { return !members && links.empty() && aggregates.empty(); }
  // The conditions that choose the table's rows for an outer row.
  const std::vector<Expression>& conditions() const { return links.empty() ? on : links; }
};

// Returns the expressions of `step`, which read the joined row.
std::vector<Expression*> ExpressionsOf(JoinStep* step);

struct IndexedTable;  // join.cc

// One computation of a join, in one part or in many. Each part has some rows of the *divided*
// tables, and all rows of the others. A JoinIndex finds the rows for JoinStep::conditions. Errors:
// those of the limits and of the sink; INVALID_ARGUMENT: too many pairs of rows, or
// kSeveralRowsOfSubquery.
class TableJoin {
 public:
  enum class Share : std::uint8_t {
    kAll,        // the only part
    kSome,       // leaves out the unmatched rows of an outer join that other parts may match
    kUnmatched,  // has no rows of the divided tables, and yields what all parts before have left
                 // out
  };

  // Column::table and Column::number say where each of `columns` comes from. `divided` ascends. All
  // arguments outlive the join.
  TableJoin(std::span<const Column> columns, std::span<const JoinStep> steps,
            std::span<const std::size_t> divided, const Limits* limits);

  // Call it for each table that has rows and is not divided. Then call Prepare, if any is divided.
  Status SetWholeTable(std::size_t table, FlatRows rows, Warnings* warnings);
  Status Prepare();
  // Takes the rows of each divided table, gives the joined rows to `sink`, and ends it. Several
  // threads may call it at once for Share::kSome.
  Status Compute(Share share, std::span<FlatRows> divided, Warnings* warnings, PartSink* sink);

 private:
  friend class JoinRun;
  using Flags = std::vector<std::atomic<bool>>;

  const std::span<const Column> columns_;
  const std::span<const JoinStep> steps_;
  const std::span<const std::size_t> divided_;
  const Limits* const limits_;
  std::vector<std::shared_ptr<const IndexedTable>> whole_;  // by table
  // Which rows have a match in some part: those of whole tables behind the first divided one, and
  // the joined rows before it.
  std::vector<Flags> matches_of_tables_;
  Flags matches_of_left_;
  std::atomic<std::uint64_t> rows_ = 0;  // of all tables and parts so far
  std::atomic<std::uint64_t> pairs_ = 0;
};

}  // namespace carillon::sql
