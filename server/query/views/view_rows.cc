#include "server/query/views/view_rows.h"

#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "query/events/scan.h"
#include "query/parser/sql.h"
#include "query/result/partial.h"

namespace carillon {
namespace {

sql::Limits AnyNumberOfRows() {
  return {.rows = std::numeric_limits<std::size_t>::max()};
}

bool ReadsEvent(const sql::Query& query, const sql::Expression& expression) {
  bool reads = false;
  sql::ForEachSlot(expression, [&](std::uint32_t slot) {
    const sql::Column::Source source = query.columns[slot].source;
    reads = reads || source == sql::Column::Source::kField || source == sql::Column::Source::kEvent;
  });
  return reads;
}

// A number equals its digits in quotes, as it does for a deletion.
void VisitValue(std::size_t column, const sql::Value& value, const ViewRows::Visit& visit) {
  if (value.is_null() || value.kind == sql::Kind::kBool) return;
  std::string text;
  sql::AppendText(value, &text);
  if (!text.empty()) visit({.column = column, .hash = Hash64(text)});
}

void ForEachString(const sql::Expression& expression,
                   const std::function<void(const sql::Value&)>& visit) {
  if (expression.is_constant() && expression.constant.kind == sql::Kind::kText) {
    visit(expression.constant);
  }
  for (const sql::Expression& argument : expression.arguments) ForEachString(argument, visit);
}

}  // namespace

ViewRows::ViewRows(const std::string& sql, const DeletionRequest& request) {
  const auto select = sql::ParseSql(sql, {.was_accepted = true, .estimates = true});
  if (!select.ok() || request.is_old()) return;
  select_ = *select;
  if (request.where) {
    const auto now = std::chrono::floor<std::chrono::microseconds>(request.now.time_since_epoch());
    const auto condition = sql::ParseSql(
        "SELECT 1 FROM events WHERE " + DeletedConditionOf(request), {.now_us = now.count()});
    if (condition.ok() && !(*condition)->columns.empty()) condition_ = *condition;
  }
  sql::Query values;
  values.bucket = select_->bucket;
  values.columns = select_->columns;
  values.groups = true;
  std::size_t place = 0;
  for (const sql::Expression& key : select_->keys) AddColumn(place++, key, &values);
  for (const sql::Aggregate& one : select_->aggregates) {
    if (one.kind == sql::AggregateKind::kMin || one.kind == sql::AggregateKind::kMax) {
      AddColumn(place, *one.argument, &values);
    }
    ++place;
  }
  if (!columns_.empty()) values_ = std::make_shared<const sql::Query>(std::move(values));
  std::vector<bool> is_key(condition_ ? condition_->columns.size() : 0);
  for (const Column& column : columns_) {
    may_select_ = may_select_ || column.slot.has_value();
    if (column.slot && IsKey(column)) is_key[*column.slot] = true;
  }
  selects_groups_ = may_select_ && !std::ranges::contains(is_key, false);
}

void ViewRows::AddColumn(std::size_t place, const sql::Expression& expression, sql::Query* values) {
  if (!ReadsEvent(*select_, expression)) return;
  Column& column = columns_.emplace_back(place, std::nullopt);
  values->keys.push_back(expression);
  if (condition_ == nullptr || expression.op != sql::Op::kSlot) return;
  const sql::Column& field = select_->columns[expression.slot];
  const auto found = std::ranges::find(condition_->columns, field);
  if (field.source == sql::Column::Source::kField && found != condition_->columns.end()) {
    column.slot = static_cast<std::size_t>(found - condition_->columns.begin());
  }
}

std::string ViewRows::FieldOf(std::size_t column) const {
  const sql::Expression& expression = values_->keys[column];
  const bool is_field = expression.op == sql::Op::kSlot &&
                        select_->columns[expression.slot].source == sql::Column::Source::kField;
  return is_field && expression.text ? *expression.text : "";
}

ViewRows::Match ViewRows::Judge(const Known& known) const {
  return may_select_ ? JudgeConditions(*condition_, known) : Match::kUndecided;
}

ViewRows::Match ViewRows::JudgeExtreme(const Column& column, const sql::Value& value,
                                       Known known) const {
  if (!column.slot || value.is_null()) return Match::kUndecided;
  known.Set(*column.slot, value);
  return Judge(known);
}

sql::Value ViewRows::ExtremeOf(const Column& column, std::span<const sql::Value> group,
                               sql::Scratch* scratch) const {
  const sql::Aggregate& aggregate = select_->aggregates[column.place - select_->keys.size()];
  Decoder decoder(group[column.place].text);
  sql::AggregateState state;
  state.Decode(aggregate.kind, sql::Encoding::kFull, &decoder);
  sql::Value value = state.Result(aggregate, scratch);
  if (value.kind != sql::Kind::kText && value.kind != sql::Kind::kJson) return sql::Value::Null();
  value.text = scratch->New()->assign(value.text);
  return value;
}

StatusOr<sql::Warnings> ViewRows::ForEachGroup(ByteSpan groups, const VisitGroup& visit) const {
  sql::Partial all(select_.get(), AnyNumberOfRows());
  RETURN_IF_ERROR(all.Merge(groups));
  Known known(condition_ ? condition_->columns.size() : 0);
  RETURN_IF_ERROR(all.ForEachState(0, all.groups(), [&](std::span<const sql::Value> group) {
    for (const Column& column : columns_) {
      if (column.slot && IsKey(column)) known.Set(*column.slot, group[column.place]);
    }
    return visit(group, Judge(known), known);
  }));
  return *all.warnings();
}

StatusOr<std::optional<Bytes>> ViewRows::WithoutSelected(ByteSpan groups) const {
  sql::Partial kept(select_.get(), AnyNumberOfRows());
  bool is_changed = false;
  const auto keep = [&](std::span<const sql::Value> group, Match match, const Known& known) {
    is_changed = is_changed || match == Match::kYes;
    if (match != Match::kUndecided) return match == Match::kNo ? kept.AddStates(group) : OkStatus();
    std::vector<sql::Value> states(group.begin(), group.end());
    sql::Scratch scratch;
    for (const Column& column : columns_) {
      if (IsKey(column)) continue;
      if (JudgeExtreme(column, ExtremeOf(column, group, &scratch), known) != Match::kYes) continue;
      states[column.place] = sql::Value::Null();
      is_changed = true;
    }
    return kept.AddStates(states);
  };
  ASSIGN_OR_RETURN(const sql::Warnings warnings, ForEachGroup(groups, keep));
  if (!is_changed) return std::optional<Bytes>();
  kept.warnings()->Merge(warnings);
  return std::optional(kept.Encode());
}

Status ViewRows::ForEachUndecided(ByteSpan groups, const Visit& visit) const {
  const auto examine = [&](std::span<const sql::Value> group, Match match, const Known& known) {
    if (match != Match::kUndecided) return OkStatus();
    sql::Scratch scratch;
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      const Column& column = columns_[i];
      const sql::Value value =
          IsKey(column) ? group[column.place] : ExtremeOf(column, group, &scratch);
      if (IsKey(column) || JudgeExtreme(column, value, known) == Match::kUndecided) {
        VisitValue(i, value, visit);
      }
    }
    return OkStatus();
  };
  return ForEachGroup(groups, examine).status();
}

Status ViewRows::ForEachOfEvents(const ChunkKey& key, ByteSpan lines, const Visit& visit) const {
  sql::Partial found(values_.get(), AnyNumberOfRows());
  RETURN_IF_ERROR(sql::Scan(values_.get(), &found).Add(key, lines));
  return found.ForEachState(0, found.groups(), [&](std::span<const sql::Value> values) {
    for (std::size_t i = 0; i < values.size(); ++i) VisitValue(i, values[i], visit);
    return OkStatus();
  });
}

void ViewRows::ForEachOfCondition(const Visit& visit) const {
  if (condition_ == nullptr) return;
  for (const sql::Expression& one : condition_->conditions) {
    ForEachString(one, [&](const sql::Value& value) {
      for (std::size_t i = 0; i < columns_.size(); ++i) VisitValue(i, value, visit);
    });
  }
}

}  // namespace carillon
