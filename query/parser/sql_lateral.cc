// The first rows of a subquery for each outer row: LATERAL, and a subquery with LIMIT 1.
//
// The subquery runs once, without its comparisons with the outer row (its links) and without its
// LIMIT. The last stage joins its sorted rows by the links, and applies the LIMIT to each outer
// row.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "query/parser/sql_select.h"

namespace carillon::sql {

Status SelectReader::AdaptToJoin(const Node& select) {
  if (query_.groups || !reader_.windows().empty() || is_distinct_ || !distinct_on_.empty()) {
    return ReferToPsql(
        select,
        "a subquery that is joined to each outer row cannot have aggregates, "
        "DISTINCT, or a window: write each aggregate as a subquery in the SELECT list");
  }
  if (query_.order.empty()) query_.order = reader_.InputOrder();
  joined_as_ = JoinStep{.offset = std::exchange(query_.offset, 0),
                        .limit = std::exchange(query_.limit, Query::kNoLimit)};
  // With equalities alone, the nodes can keep the first row of each key.
  const bool has_one_row_of_key =
      joined_as_->limit == 1 && joined_as_->offset == 0 && links_.back().sign == "=";
  for (const Link& link : links_) {
    query_.outputs.push_back({.name = {}, .value = link.inner});
    if (has_one_row_of_key) distinct_on_.push_back(link.inner);
  }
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
  return AddLinkedRows(inner, *std::move(relation));
}

// Fills the last table.
Status SelectReader::AddLinkedRows(const SelectReader& inner, Relation relation) {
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
  RETURN_IF_ERROR(context_.stages->Run(&relation));
  RETURN_IF_ERROR(AddRelation(std::make_shared<Relation>(std::move(relation)), false));
  std::vector<Output>& columns = scope_.tables().back().columns;
  const std::size_t selected = columns.size() - inner.links_.size();
  JoinStep& step = inputs_.back().step;
  step.offset = inner.joined_as_->offset;
  step.limit = inner.joined_as_->limit;
  for (std::size_t i = 0; i < inner.links_.size(); ++i) {
    ASSIGN_OR_RETURN(step.links.emplace_back(),
                     reader_.ReadComparison(inner.links_[i].sign, columns[selected + i].value,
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
  RETURN_IF_ERROR(AddLinkedRows(inner, std::move(relation)));
  is_in_list_ = was_in_list;
  return std::exchange(scope_.tables().back(), {}).columns[0].value;
}

}  // namespace carillon::sql
