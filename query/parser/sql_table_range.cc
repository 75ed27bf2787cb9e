// The events of a table that a SELECT reads, as far as that is known before its names are resolved.
#include <algorithm>
#include <utility>

#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {

void SelectReader::NoteRangeConditions(const Node& condition, std::optional<std::uint32_t> table) {
  if (context_.stages == nullptr || condition.type.empty()) return;
  if (condition.type == "BoolExpr" && condition.Text("boolop") == "AND_EXPR") {
    for (const Node& part : condition.List("args")) NoteRangeConditions(part, table);
    return;
  }
  const auto is_built_in = [](const Node& column) {
    return std::ranges::count(kBuiltInColumns, NamesOf(column, "fields").back(),
                              &NamedColumn::name) > 0;
  };
  if (std::ranges::all_of(NodesWithin(condition, "ColumnRef"), is_built_in)) {
    range_conditions_.push_back({.condition = condition, .table = table});
  }
}

Query SelectReader::RangeOf(std::uint32_t table) const {
  Query range;
  range.bucket = inputs_[table].bucket;
  range.times = inputs_[table].times;
  range.columns = query_.columns;
  range.conditions = inputs_[table].filters;
  for (const RangeCondition& one : range_conditions_) {
    if (one.table.value_or(table) != table) continue;
    // A reader without stages runs nothing, and its errors leave this one usable.
    std::size_t bytes = 0;
    SelectReader trial({.sql = context_.sql,
                        .options = context_.options,
                        .bytes = &bytes,
                        .depth = Nested().depth});
    trial.scope_.CopyTablesOf(scope_);
    trial.inputs_ = inputs_;
    trial.query_.columns = range.columns;
    std::vector<Expression> conditions;
    if (!trial.ReadCondition(one.condition, "WHERE", &conditions).ok()) continue;
    range.columns = std::move(trial.query_.columns);
    for (Expression& condition : conditions) {
      bool is_of_table = true;
      ForEachSlot(condition, [&](std::uint32_t slot) {
        is_of_table = is_of_table && range.columns[slot].table == table;
      });
      // `b.type IS NULL` behind an outer join needs the events of b for which it is false.
      Scratch scratch;
      const bool keeps_missing_rows =
          MayLackRow(table) &&
          Evaluate(condition, std::vector<Value>(range.columns.size()), &scratch).is_true();
      if (is_of_table && !keeps_missing_rows) range.conditions.push_back(std::move(condition));
    }
  }
  Finalize(&range);
  return range;
}

}  // namespace carillon::sql
