#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "query/plan/query.h"
#include "query/result/partial.h"

// Computes a SELECT over a join of tables whose rows are already in memory. Joined rows are not
// stored: each goes straight into the query's groups or rows. Pure.
namespace carillon::sql {

enum class JoinKind : std::uint8_t { kInner, kLeft, kRight, kFull };

inline bool KeepsLeftRows(JoinKind kind) {
  return kind == JoinKind::kLeft || kind == JoinKind::kFull;
}
inline bool KeepsRightRows(JoinKind kind) {
  return kind == JoinKind::kRight || kind == JoinKind::kFull;
}

// Values of Column::number for the generated columns of a joined table: the row's number, and the
// value and the key of each element of an expanded array or object.
inline constexpr std::uint32_t kRowNumber = UINT32_MAX;  // from 1
inline constexpr std::uint32_t kMemberValue = 0;         // of JoinStep::members
inline constexpr std::uint32_t kMemberKey = 1;

// A table of FROM, which is joined to all tables before it.
struct JoinStep {
  JoinKind kind = JoinKind::kInner;
  std::vector<Expression> on = {};  // all must be true
  // Exactly one of these two is set. `rows` is a computed table. `members` is an expression over
  // the earlier tables that yields a JSON array or object, each element of which becomes a row.
  std::shared_ptr<const Result> rows = {};
  std::optional<Expression> members = {};
  bool is_counted = false;  // the last column of `rows` counts how often the row occurs
  // Set for a subquery that depends on the earlier tables. Of the `rows` that meet these
  // conditions, in their order, `offset` are skipped and at most `limit` are taken. Only then `on`
  // applies.
  std::vector<Expression> links = {};
  std::uint64_t offset = 0;
  std::uint64_t limit = Query::kNoLimit;

  // Whether a condition on the table alone may be applied before the join.
  bool can_filter_early() const { return !members && links.empty(); }
};

// Returns the expressions of `step`, which read the joined row.
std::vector<Expression*> ExpressionsOf(JoinStep* step);

// Joins the tables in `steps`, and computes `query` over the joined rows. Column::table and
// Column::number say where each of its columns comes from. Equalities in JoinStep::links, or else
// in JoinStep::on, make a hash join. Errors: those of Partial::Add, such as the memory limit;
// INVALID_ARGUMENT: too many pairs of rows. Requires: `query` groups if a table stores its repeated
// rows once with a count (JoinStep::is_counted).
StatusOr<Result> ComputeJoin(Query query, std::span<const JoinStep> steps, const Limits& limits);

}  // namespace carillon::sql
