#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "feed/jobs/deletion.h"
#include "query/events/known_fields.h"
#include "query/functions/warnings.h"
#include "query/plan/query.h"

namespace carillon {

// Compares the groups of a view with the condition of a deletion, without their events.
//
// A group's *values* are what it has copied from fields of its events: its keys, and the strings of
// min and max. Times of the bins, parts of the chunk key, counts, sums, and sketches are no copies.
// The condition *selects* a group if it holds for the group's keys, whatever the other fields are.
// It selects a string of min or max if it holds for the keys and that string.
//
// Pure. Threads: any, at once. DATA_LOSS: `groups` is no encoded sql::Partial of the view.
class ViewRows {
 public:
  struct Value {
    std::size_t column = 0;  // for FieldOf
    std::uint64_t hash = 0;  // of its text
    friend auto operator<=>(const Value&, const Value&) = default;
  };
  using Visit = std::function<void(const Value&)>;

  // `sql`: the view's SELECT. If it is not valid, the view has no values.
  ViewRows(const std::string& sql, const DeletionRequest& request);

  bool has_values() const { return values_ != nullptr; }
  // Whether the condition reads a field that the view has copied.
  bool may_select() const { return may_select_; }
  // Whether it reads only fields by which the view groups, and so decides on every group.
  bool selects_groups() const { return selects_groups_; }
  // The field that a column of values copies unchanged. Empty: the column is computed.
  std::string FieldOf(std::size_t column) const;

  // nullopt: the condition selects nothing.
  StatusOr<std::optional<Bytes>> WithoutSelected(ByteSpan groups) const;
  // Visits the values that may be of deleted events, and that the condition does not select.
  Status ForEachUndecided(ByteSpan groups, const Visit& visit) const;
  // Visit the values that the events `lines`, or the strings of the condition, could give a group.
  Status ForEachOfEvents(const ChunkKey& key, ByteSpan lines, const Visit& visit) const;
  void ForEachOfCondition(const Visit& visit) const;

 private:
  using Match = sql::Match;
  using Known = sql::KnownFields;  // of `condition_`
  struct Column {
    std::size_t place = 0;            // in a row of Partial::ForEachState
    std::optional<std::size_t> slot;  // of `condition_`, if the column is exactly that field
  };
  // Gets a row of Partial::ForEachState, what the condition says of its keys, and those keys.
  using VisitGroup = std::function<Status(std::span<const sql::Value>, Match, const Known&)>;

  void AddColumn(std::size_t place, const sql::Expression& expression, sql::Query* values);
  bool IsKey(const Column& column) const { return column.place < select_->keys.size(); }
  Match Judge(const Known& known) const;
  // What the condition says of the group's keys together with the min or max `value`.
  Match JudgeExtreme(const Column& column, const sql::Value& value, Known known) const;
  // The string of a min or max, in `scratch`. Null: it is no string.
  sql::Value ExtremeOf(const Column& column, std::span<const sql::Value> group,
                       sql::Scratch* scratch) const;
  // Returns the warnings of `groups`.
  StatusOr<sql::Warnings> ForEachGroup(ByteSpan groups, const VisitGroup& visit) const;

  std::shared_ptr<const sql::Query> select_;     // the view's
  std::shared_ptr<const sql::Query> condition_;  // null: it decides nothing
  std::shared_ptr<const sql::Query> values_;     // groups events by `columns_`; null: none
  std::vector<Column> columns_;
  bool may_select_ = false;
  bool selects_groups_ = false;
};

}  // namespace carillon
