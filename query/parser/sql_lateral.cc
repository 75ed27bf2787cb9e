// Subqueries that are joined to each outer row: LATERAL, and those in expressions that no lookup
// can compute.
//
// The subquery runs once, without all that depends on the outer row: its links, its aggregates, its
// ORDER BY and LIMIT. The last stage finds its rows by the links, and computes the rest for each
// outer row. A subquery that is too large for a lookup table is joined in the same way.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {
namespace {

Expression IsNotNull(Expression value) {
  return Expression::Of(Op::kNot, Kind::kBool,
                        {Expression::Of(Op::kIsNull, Kind::kBool, {std::move(value)})});
}

// Builds CASE WHEN condition THEN value END.
Expression NullUnless(Expression condition, const Expression& value) {
  Expression choice = Expression::Of(
      Op::kCase, Kind::kNull, {std::move(condition), value, Expression::Constant(Value::Null())});
  choice.TakeTypeOf(value);
  return choice;
}

}  // namespace

StatusOr<std::optional<Expression>> SelectReader::ReadOuterName(const FieldPath& name,
                                                                int location) {
  const std::optional<Expression> none;
  if (outer_ == nullptr || is_in_from_) return none;
  // A field that the subquery's events merely lack needs the name of its table.
  ASSIGN_OR_RETURN(const Scope::Owner owner, scope_.OwnerOf(name));
  if (owner.side != Scope::Owner::Side::kOuter &&
      (owner.is_doubtful || !outer_->scope_.HasColumn(name.parts[0]))) {
    return none;
  }
  ASSIGN_OR_RETURN(Expression value, outer_->reader_.ReadName(name, location));
  Expression slot = Expression::SlotLike(static_cast<std::uint32_t>(query_.columns.size()), value);
  query_.columns.push_back({.source = Column::Source::kResult,
                            .number = static_cast<std::uint32_t>(outer_values_.size()),
                            .table = kOuterTable});
  value.location = location;
  outer_values_.push_back(std::move(value));
  return std::optional(std::move(slot));
}

// As SideOf, for an expression that is read.
int SelectReader::SidesReadBy(const Expression& expression) const {
  int sides = query_.groups && HasOp(expression, Op::kAggregate) ? kInnerSide : 0;
  ForEachSlot(expression, [&](std::uint32_t slot) {
    sides |= query_.columns[slot].table == kOuterTable ? kOuterSide : kInnerSide;
  });
  return sides;
}

// Turns `expression` into one of JoinedPart. Its parts that need no outer row become outputs.
void SelectReader::SelectInnerParts(Expression* expression, const std::string& name) {
  ReplaceParts(expression, [&](Expression* part) {
    if (SidesReadBy(*part) != kInnerSide) {
      if (part->op == Op::kSlot) part->slot = query_.columns[part->slot].number;
      return false;
    }
    const auto slot = static_cast<std::uint32_t>(outer_values_.size() + query_.outputs.size());
    const bool keeps_name = name.empty() && part->op == Op::kSlot && part->text != nullptr;
    query_.outputs.push_back({.name = keeps_name ? *part->text : name, .value = *part});
    *part = Expression::SlotLike(slot, *part);
    return true;
  });
}

// Without GROUP BY, the subquery has one row for each outer row.
Status SelectReader::MoveAggregatesToJoin(const Node& select, JoinedPart* joined) {
  query_.groups = false;
  query_.order.clear();
  for (Expression* root : ReadersOfGroups()) {
    if ((SidesReadBy(*root) & kInnerSide) != 0) return Regroup(root);  // refuses the column
  }
  for (const Aggregate& one : query_.aggregates) {
    const int sides = SidesReadBy(one.argument.value_or(Expression())) |
                      SidesReadBy(one.filter.value_or(Expression()));
    // In PostgreSQL, it is an aggregate of the outer query.
    if (sides == kOuterSide) {
      return ReferToPsql(select, "an aggregate in a subquery needs a column of that subquery");
    }
  }
  JoinStep& group = joined->group;
  group.aggregates = std::exchange(query_.aggregates, {});
  group.on = std::exchange(query_.having, {});
  if (query_.limit == 0 || query_.offset > 0) {
    group.on.push_back(Expression::Constant(Value::Bool(false)));
  }
  joined->witness =
      Expression::Slot(static_cast<std::uint32_t>(group.aggregates.size()), Kind::kInteger);
  joined->witness.op = Op::kAggregate;
  group.aggregates.emplace_back();  // count(*)
  return OkStatus();
}

Status SelectReader::AdaptToJoin(const Node& select, Use use) {
  const auto reads_outer = [this](const Expression* one) {
    return (SidesReadBy(*one) & kOuterSide) != 0;
  };
  JoinedPart& joined = joined_as_.emplace(JoinedPart{});
  JoinStep& rows = joined.rows;
  for (Expression& condition : std::exchange(query_.conditions, {})) {
    (reads_outer(&condition) ? rows.links : query_.conditions).push_back(std::move(condition));
  }
  if (use != Use::kLateral) {
    query_.limit = std::min<std::uint64_t>(query_.limit, use == Use::kExists ? 1 : 2);
  }
  if (query_.wanted_rows() <= 1) is_distinct_ = false;
  const bool has_only_keys =
      rows.links.empty() &&
      std::ranges::all_of(links_, [](const Link& link) { return link.sign == "="; });
  if (!reader_.windows().empty() || is_distinct_ || !distinct_on_.empty() || !sets_.empty() ||
      (!query_.keys.empty() && !has_only_keys)) {
    return ReferToPsql(
        select,
        "a subquery that depends on the outer row cannot have DISTINCT, grouping sets, or a "
        "window, and with GROUP BY it can only compare by =: write a join");
  }
  if (use == Use::kExists) query_.outputs.clear();
  if (query_.groups && query_.keys.empty()) {
    RETURN_IF_ERROR(MoveAggregatesToJoin(select, &joined));
  } else {
    if (query_.order.empty() && !query_.groups) query_.order = reader_.InputOrder();
    if (use != Use::kExists) rows.order = query_.order;
    rows.offset = query_.offset;
    rows.limit = query_.limit;
    rows.is_single = use == Use::kValue;
  }
  query_.order.clear();
  query_.offset = 0;
  query_.limit = Query::kNoLimit;
  joined.outputs = std::exchange(query_.outputs, {});
  for (Output& output : joined.outputs) SelectInnerParts(&output.value, output.name);
  for (JoinStep* step : {&rows, &joined.group}) {
    for (Expression* root : ExpressionsOf(step)) SelectInnerParts(root);
  }
  for (Link& link : links_) {
    if (query_.groups) query_.keys.push_back(link.inner);
    const bool is_own = SidesReadBy(link.inner) == kInnerSide;
    SelectInnerParts(&link.inner);
    if (is_own && joined.witness.is_constant()) joined.witness = link.inner;
  }
  if (joined.witness.is_constant()) {
    const auto slot = static_cast<std::uint32_t>(outer_values_.size() + query_.outputs.size());
    joined.witness = Expression::Slot(slot, Kind::kBool);
    query_.outputs.push_back({.name = {}, .value = Expression::Constant(Value::Bool(true))});
  }
  if (query_.outputs.empty()) AddOutput(Expression::Constant(Value::Null()), &query_.outputs);
  if (std::ranges::none_of(ReadersOfInputs(), reads_outer)) return OkStatus();
  return ReferToPsql(
      select,
      "a subquery cannot use the outer row in its groups, in a function that returns rows, or in "
      "a further subquery with a range");
}

Status SelectReader::ReadLateral(const Node& item, bool is_nullable) {
  SelectReader inner(Correlated());
  inner.outer_ = this;
  StatusOr<Relation> relation = inner.Read(item.Get("subquery"), Use::kLateral);
  if (HasReason(relation.status(), ErrorReason::kOuterColumn)) {
    return ReferToPsql(
        item,
        "a LATERAL subquery cannot use the tables before it in its FROM, a UNION, or IN, and "
        "elsewhere their fields need the name of the table");
  }
  RETURN_IF_ERROR(relation.status());
  if (!inner.joined_as_) {
    return AddRelation(std::make_shared<Relation>(*std::move(relation)), is_nullable);
  }
  if (KeepsRightRows(inputs_.back().step.kind)) {
    return Refuse(item, "RIGHT or FULL JOIN cannot have a subquery that uses the tables before it");
  }
  return AddLinkedRows(item, inner, *std::move(relation), is_nullable).status();
}

StatusOr<std::vector<Expression>> SelectReader::ReadOuterSides(const Node& node,
                                                               const SelectReader& inner) {
  std::vector<Expression> sides;
  for (const Link& link : inner.links_) {
    ASSIGN_OR_RETURN(sides.emplace_back(), reader_.Read(link.outer));
    if (HasOp(sides.back(), Op::kAggregate) || HasOp(sides.back(), Op::kWindow)) {
      return ReferToPsql(link.outer,
                         "this subquery cannot use an aggregate or a window function of the outer "
                         "query: compute that in a subquery in FROM");
    }
  }
  const auto reads_element = [this](const Expression& one) {
    return reader_.is_over_elements() && HasOp(one, Op::kElement);
  };
  if (std::ranges::any_of(sides, reads_element) ||
      std::ranges::any_of(inner.outer_values_, reads_element)) {
    return ReferToPsql(
        node, "this subquery cannot use the element of an array: put unnest into the outer FROM");
  }
  return sides;
}

// Fills the last table. Aggregates get a further table, which takes its place.
StatusOr<Expression> SelectReader::AddLinkedRows(const Node& node, const SelectReader& inner,
                                                 Relation relation, bool is_nullable) {
  // The outer sides come first, so that the table's own columns do not take their names.
  ASSIGN_OR_RETURN(std::vector<Expression> outer_sides, ReadOuterSides(node, inner));
  JoinedPart joined = *inner.joined_as_;
  const bool aggregates = !joined.group.aggregates.empty();
  RETURN_IF_ERROR(
      AddRelation(std::make_shared<Relation>(std::move(relation)), is_nullable && !aggregates));
  std::vector<Expression> values = inner.outer_values_;
  for (const Output& column : scope_.tables().back().columns) values.push_back(column.value);
  const auto first_aggregate = static_cast<std::uint32_t>(query_.columns.size());
  const auto resolve = [&](Expression* root) {
    ReplaceParts(root, [&](Expression* part) {
      if (part->op == Op::kSlot) {
        *part = values[part->slot];
        return true;
      }
      if (part->op != Op::kAggregate) return false;
      part->op = Op::kSlot;
      part->slot += first_aggregate;
      return true;
    });
  };
  const std::size_t table = inputs_.size() - 1;
  joined.group.kind = inputs_[table].step.kind;
  joined.rows.kind = aggregates ? JoinKind::kLeft : joined.group.kind;
  for (JoinStep* step : {&joined.rows, &joined.group})
    std::ranges::for_each(ExpressionsOf(step), resolve);
  if (aggregates) {
    scope_.tables().back() = {};
    RETURN_IF_ERROR(AddTable(node, joined.group.kind));
    for (std::uint32_t i = 0; i < joined.group.aggregates.size(); ++i) AddColumn(i, {});
    inputs_.back().step = std::move(joined.group);
  }
  std::vector<Expression>& links = joined.rows.links;
  for (std::size_t i = 0; i < inner.links_.size(); ++i) {
    Expression own = inner.links_[i].inner;
    resolve(&own);
    ASSIGN_OR_RETURN(Expression link, reader_.ReadComparison(inner.links_[i].sign, std::move(own),
                                                             std::move(outer_sides[i])));
    links.insert(links.begin() + static_cast<std::ptrdiff_t>(i), std::move(link));
  }
  if (links.empty()) links.push_back(Expression::Constant(Value::Bool(true)));
  inputs_[table].step = std::move(joined.rows);
  resolve(&joined.witness);
  const Expression is_found = IsNotNull(std::move(joined.witness));
  for (Output& output : joined.outputs) {
    Expression& value = output.value;
    const bool is_column = value.op == Op::kAggregate ||
                           (value.op == Op::kSlot && value.slot >= inner.outer_values_.size());
    resolve(&value);
    if (is_nullable && !is_column) value = NullUnless(is_found, value);
    RETURN_IF_ERROR(reader_.CountCopy(value));
  }
  scope_.tables().back().columns = std::move(joined.outputs);
  return is_found;
}

// Adds a table without a name to FROM, as LEFT JOIN LATERAL does.
StatusOr<SelectReader::FoundRow> SelectReader::JoinSubquery(const Node& node,
                                                            const SelectReader& inner,
                                                            Relation relation) {
  if (is_in_from_) {
    return ReferToPsql(node, "this subquery cannot stand within FROM: write LEFT JOIN LATERAL");
  }
  RETURN_IF_ERROR(AddTable(node, JoinKind::kLeft));
  const bool was_in_list = std::exchange(is_in_list_, false);  // nothing may add another table
  ASSIGN_OR_RETURN(Expression is_found, AddLinkedRows(node, inner, std::move(relation), true));
  is_in_list_ = was_in_list;
  subquery_tables_.push_back(static_cast<std::uint32_t>(inputs_.size() - 1));
  const std::vector<Output> columns = std::exchange(scope_.tables().back(), {}).columns;
  return FoundRow{.is_found = std::move(is_found),
                  .value = columns.empty() ? Expression() : columns[0].value};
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
  return FoundRow{.is_found = IsNotNull(columns[0].value), .value = columns.back().value};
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
    const std::uint32_t linked = inputs_[table].step.aggregates.empty() ? table : table - 1;
    for (const std::uint32_t own : {linked, table}) {
      for (const Expression* root : ExpressionsOf(&inputs_[own].step)) {
        for_each_ungrouped(*root, [&](const Expression&, std::uint32_t of) {
          follows_keys = follows_keys && (of == linked || of == table);
        });
      }
    }
    for (const Expression* root : ReadersOfGroups()) {
      for_each_ungrouped(*root, [&](const Expression& slot, std::uint32_t of) {
        if (follows_keys && of == table) query_.keys.push_back(slot);
      });
    }
  }
}

}  // namespace carillon::sql
