// The first rows of a subquery for each outer row: LATERAL, and a subquery with LIMIT 1.
//
// The subquery runs once, without its comparisons with the outer row (its links) and without its
// ORDER BY and LIMIT. The last stage joins its rows by the links, and applies both clauses for each
// outer row. A subquery that is too large for a lookup table is joined in the same way.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {

Status SelectReader::AdaptToJoin(const Node& select) {
  if (query_.groups || !reader_.windows().empty() || is_distinct_ || !distinct_on_.empty()) {
    return ReferToPsql(
        select,
        "a subquery that is joined to each outer row cannot have aggregates, "
        "DISTINCT, or a window: write each aggregate as a subquery in the SELECT list");
  }
  if (query_.order.empty()) query_.order = reader_.InputOrder();
  joined_as_ = JoinStep{.order = std::exchange(query_.order, {}),
                        .offset = std::exchange(query_.offset, 0),
                        .limit = std::exchange(query_.limit, Query::kNoLimit)};
  for (const SortKey& key : joined_as_->order)
    query_.outputs.push_back({.name = {}, .value = key.value});
  for (const Link& link : links_) query_.outputs.push_back({.name = {}, .value = link.inner});
  return OkStatus();
}

Status SelectReader::ReadLateral(const Node& item, bool is_nullable) {
  SelectReader inner(Correlated());
  StatusOr<Relation> relation = inner.Read(item.Get("subquery"), Use::kLateral);
  if (HasReason(relation.status(), ErrorReason::kOuterColumn)) {
    return ReferToPsql(
        item,
        "a LATERAL subquery can use the tables before it only in comparisons with its "
        "own values that AND connects in its WHERE: compute the rest outside of it");
  }
  RETURN_IF_ERROR(relation.status());
  if (!inner.joined_as_) {
    return AddRelation(std::make_shared<Relation>(*std::move(relation)), is_nullable);
  }
  if (KeepsRightRows(inputs_.back().step.kind)) {
    return Refuse(item, "RIGHT or FULL JOIN cannot have a subquery that uses the tables before it");
  }
  return AddLinkedRows(inner, *std::move(relation), is_nullable);
}

// Fills the last table.
Status SelectReader::AddLinkedRows(const SelectReader& inner, Relation relation, bool is_nullable) {
  // The outer sides come first, so that the table's own columns do not take their names.
  std::vector<Expression> outer_sides;
  for (const Link& link : inner.links_) {
    ASSIGN_OR_RETURN(outer_sides.emplace_back(), reader_.Read(link.outer));
    if (HasOp(outer_sides.back(), Op::kAggregate) || HasOp(outer_sides.back(), Op::kWindow)) {
      return ReferToPsql(link.outer,
                         "this subquery cannot use an aggregate or a window function of the outer "
                         "query: compute that in a subquery in FROM");
    }
  }
  RETURN_IF_ERROR(AddRelation(std::make_shared<Relation>(std::move(relation)), is_nullable));
  std::vector<Output>& columns = scope_.tables().back().columns;
  JoinStep& step = inputs_.back().step;
  step.order = inner.joined_as_->order;
  const std::size_t first_link = columns.size() - inner.links_.size();
  const std::size_t selected = first_link - step.order.size();
  for (std::size_t i = 0; i < step.order.size(); ++i)
    step.order[i].value = columns[selected + i].value;
  step.offset = inner.joined_as_->offset;
  step.limit = inner.joined_as_->limit;
  for (std::size_t i = 0; i < inner.links_.size(); ++i) {
    ASSIGN_OR_RETURN(step.links.emplace_back(),
                     reader_.ReadComparison(inner.links_[i].sign, columns[first_link + i].value,
                                            std::move(outer_sides[i])));
  }
  columns.resize(selected);
  return OkStatus();
}

// Adds a table without a name to FROM, as LEFT JOIN LATERAL does, and returns its column.
StatusOr<Expression> SelectReader::JoinFirstRow(const Node& node, const SelectReader& inner,
                                                Relation relation) {
  if (is_in_from_) {
    return ReferToPsql(node, "this subquery cannot stand within FROM: write LEFT JOIN LATERAL");
  }
  RETURN_IF_ERROR(AddTable(node, JoinKind::kLeft));
  const bool was_in_list = std::exchange(is_in_list_, false);  // nothing may add another table
  RETURN_IF_ERROR(AddLinkedRows(inner, std::move(relation), true));
  is_in_list_ = was_in_list;
  subquery_tables_.push_back(static_cast<std::uint32_t>(inputs_.size() - 1));
  return std::exchange(scope_.tables().back(), {}).columns[0].value;
}

// Adds such a table for the first of `rows` whose first columns equal `keys`.
StatusOr<SelectReader::FoundRow> SelectReader::JoinRowWithKeys(const Node& node,
                                                               const Relation& relation,
                                                               RowStream rows,
                                                               std::vector<Expression> keys) {
  RETURN_IF_ERROR(AddTable(node, JoinKind::kLeft));
  RETURN_IF_ERROR(AddRows(relation.query->outputs, std::move(rows)));
  subquery_tables_.push_back(static_cast<std::uint32_t>(inputs_.size() - 1));
  const std::vector<Output> columns = std::exchange(scope_.tables().back(), {}).columns;
  JoinStep& step = inputs_.back().step;
  step.limit = 1;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    step.links.push_back(
        Expression::Of(Op::kEqual, Kind::kBool, {std::move(keys[i]), columns[i].value}));
  }
  Expression is_missing = Expression::Of(Op::kIsNull, Kind::kBool, {columns[0].value});
  return FoundRow{.is_found = Expression::Of(Op::kNot, Kind::kBool, {std::move(is_missing)}),
                  .value = columns.back().value};
}

// A subquery whose links read only the keys of GROUP BY has one value for each group. As a column
// of a joined table, that value must be a key too.
void SelectReader::GroupByJoinedSubqueries() {
  if (query_.keys.empty() || !sets_.empty()) return;
  const auto for_each_ungrouped = [this](Expression expression, const auto& visit) {
    ReplaceParts(&expression, [&](const Expression* part) {
      if (std::ranges::find(query_.keys, *part) != query_.keys.end()) return true;
      if (part->op == Op::kSlot) visit(*part, query_.columns[part->slot].table);
      return false;
    });
  };
  for (const std::uint32_t table : subquery_tables_) {
    bool follows_keys = true;
    for (const Expression& link : inputs_[table].step.links) {
      for_each_ungrouped(link, [&](const Expression&, std::uint32_t of) {
        follows_keys = follows_keys && of == table;
      });
    }
    for (const Expression* root : ReadersOfGroups()) {
      for_each_ungrouped(*root, [&](const Expression& slot, std::uint32_t of) {
        if (follows_keys && of == table) query_.keys.push_back(slot);
      });
    }
  }
}

}  // namespace carillon::sql
