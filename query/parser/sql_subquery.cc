// Subqueries in expressions. Each runs once, and becomes a constant or a lookup table. One that is
// too large for that becomes a join.
//
// A subquery that compares its own values with those of the outer query's row is *linked*. It is
// grouped by its side of the equalities, and the outer query looks its own side up. Any other
// use of the outer row makes a join (sql_lateral.cc). Where no join can stand, a range of one value
// is a lookup too (RangePlan): each group has the array of its values, which each outer row reads.
#include <algorithm>
#include <numeric>

#include <absl/container/flat_hash_set.h>

#include "base/time/event_time.h"
#include "query/functions/functions.h"
#include "query/parser/sql_select.h"
#include "query/plan/query_edits.h"
#include "query/stages/join_source.h"
#include "query/values/compound.h"
#include "query/values/lookup_table.h"

namespace carillon::sql {
namespace {

Expression BoolConstant(bool value) {
  return Expression::Constant(Value::Bool(value));
}

// The first column as an array.
StatusOr<Expression> ArrayOfColumn(const Relation& relation, const Result& result) {
  std::vector<Value> elements;
  elements.reserve(result.rows.size());
  for (const std::vector<Value>& row : result.rows) elements.push_back(row[0]);
  Scratch scratch(nullptr, LookupTable::kMaxBytes);
  const Value json = ArrayOf(elements, &scratch);
  if (!scratch.Admit(0))
    return InvalidArgument("{}", WithPsqlHint("the subquery has too many rows"));
  Expression array = Expression::Constant(json);
  array.element = relation.query->outputs[0].value.kind;
  array.time_type = relation.query->outputs[0].value.time_type;
  return array;
}

bool SpellsTimeAsString(const Value& value) {
  return value.kind == Kind::kText && TimeOfText(value.text);
}

// Whether several of `rows` have the same `keys` first values, of which one spells a time.
bool HasSplitKeys(const Spool& rows, std::size_t keys) {
  const auto has_spelling = [&](std::span<const Value> row) {
    return std::ranges::any_of(row.first(keys), SpellsTimeAsString);
  };
  absl::flat_hash_set<std::uint64_t> hashes;
  bool has_split = false;
  rows.ForEachRow([&](std::span<const Value> row) {
    has_split =
        has_split || (has_spelling(row) && !hashes.insert(HashOfKeys(row.first(keys))).second);
    return !has_split;
  });
  if (has_split || hashes.empty()) return has_split;
  rows.ForEachRow([&](std::span<const Value> row) {
    has_split = has_split || (!has_spelling(row) && hashes.contains(HashOfKeys(row.first(keys))));
    return !has_split;
  });
  return has_split;
}

}  // namespace

// The bits of the sides whose columns an expression names.
StatusOr<int> SelectReader::SideOf(const Node& node) const {
  int sides = 0;
  for (const Node& column : NodesWithin(node, "ColumnRef")) {
    using enum Scope::Owner::Side;
    ASSIGN_OR_RETURN(const Scope::Owner owner, scope_.OwnerOf(reader_.PathOf(column)));
    sides |= owner.side == kInner   ? kInnerSide
             : owner.side == kOuter ? kOuterSide
                                    : kLikelyOuterSide;
  }
  return sides;
}

Status SelectReader::ReadLinkedWhere(const Node& condition) {
  if (condition.type == "BoolExpr" && condition.Text("boolop") == "AND_EXPR") {
    for (const Node& part : condition.List("args")) RETURN_IF_ERROR(ReadLinkedWhere(part));
    return OkStatus();
  }
  const Node left = condition.Get("lexpr");
  const Node right = condition.Get("rexpr");
  bool is_link = false;
  if (condition.Text("kind") == "AEXPR_OP") {
    ASSIGN_OR_RETURN(is_link, AddLink(left, NamesOf(condition, "name").back(), right));
  } else if (condition.Text("kind") == "AEXPR_BETWEEN") {
    const std::vector<Node> ends = right.List("items");
    std::vector<Link> before = links_;
    ASSIGN_OR_RETURN(const bool has_first, AddLink(left, ">=", ends.front()));
    ASSIGN_OR_RETURN(const bool has_last, AddLink(left, "<=", ends.back()));
    is_link = has_first && has_last;
    if (!is_link) links_ = std::move(before);
  }
  // ReadOuterName takes other uses of the outer query's columns.
  return is_link ? OkStatus() : ReadCondition(condition, "WHERE", &query_.conditions);
}

// False: it is no comparison of an inner value with an outer one.
StatusOr<bool> SelectReader::AddLink(Node left, std::string sign, Node right) {
  if (OrderingsOf(sign) == 0 || left.type == "RowExpr") return false;
  ASSIGN_OR_RETURN(const int left_side, SideOf(left));
  ASSIGN_OR_RETURN(const int right_side, SideOf(right));
  // Opposite a name that is certainly the outer query's, a bare name is the subquery's own.
  const auto links = [](int inner, int outer) {
    if (inner == 0 || outer == 0 || (inner & kOuterSide) != 0 || (outer & kInnerSide) != 0)
      return false;
    return inner == kInnerSide || (outer & kOuterSide) != 0;
  };
  if (!links(left_side, right_side)) {
    if (!links(right_side, left_side)) return false;
    std::swap(left, right);
    if (sign != "=" && sign != "<>") sign[0] = sign[0] == '<' ? '>' : '<';
  }
  // The outer query reads its side, and does not know the names of this one.
  if (!NodesWithin(right, "SubLink").empty()) return false;
  for (const Node& column : NodesWithin(right, "ColumnRef")) {
    RETURN_IF_ERROR(scope_.CheckOuterName(reader_.PathOf(column)));
  }
  scope_.set_expects_own_names(true);
  ASSIGN_OR_RETURN(Expression value, reader_.Read(left));
  scope_.set_expects_own_names(false);
  if (HasOp(value, Op::kAggregate) || HasOp(value, Op::kWindow)) {
    return Refuse(left, "aggregates and window functions are not allowed in WHERE");
  }
  const auto place = sign == "=" ? links_.begin() : links_.end();
  links_.insert(place, {.inner = std::move(value), .sign = std::move(sign), .outer = right});
  return true;
}

// Lets the nodes leave out rows that the use does not need.
Status SelectReader::Adapt(const Node& select, Use use) {
  if (use == Use::kValue && query_.outputs.size() != 1) {
    return Refuse(select, "the subquery must have one column");
  }
  const bool prefers_join =
      !shortcuts().linked_lookups && outer_ != nullptr && !outer_->is_in_from_;
  if (!outer_values_.empty() || (!links_.empty() && (use == Use::kLateral || prefers_join))) {
    return AdaptToJoin(select, use);
  }
  if (!links_.empty()) return AdaptLinked(select, use);
  const bool is_plain =
      !query_.groups && reader_.windows().empty() && !is_distinct_ && distinct_on_.empty();
  if (use == Use::kSet && is_plain && query_.limit == Query::kNoLimit && query_.offset == 0) {
    is_distinct_ = true;
    query_.order.clear();
  }
  if (use == Use::kExists && is_plain) query_.outputs = {{"exists", BoolConstant(true)}};
  if (use == Use::kExists) query_.limit = std::min<std::uint64_t>(query_.limit, 1);
  if (use == Use::kValue) query_.limit = std::min<std::uint64_t>(query_.limit, 2);
  return OkStatus();
}

// Returns `value_of_range_`. nullopt: the inequalities bound several values, or the subquery asks
// for more than their number, the least, or the greatest.
std::optional<Expression> SelectReader::ValueOfRange(std::size_t keys, bool exists) const {
  using enum AggregateKind;
  const Expression& bounded = links_.back().inner;
  for (const Link& link : std::span(links_).subspan(keys)) {
    if (link.inner != bounded) return std::nullopt;
  }
  const auto placeholder = [](AggregateKind kind) {
    Expression aggregate = Expression::Slot(static_cast<std::uint32_t>(kind), Kind::kInteger);
    aggregate.op = Op::kAggregate;
    return aggregate;
  };
  Expression value = Expression::Of(Op::kLess, Kind::kBool,
                                    {Expression::Constant(Value::Integer(0)), placeholder(kCount)});
  if (query_.groups) {
    value = query_.outputs[0].value;
    for (const Aggregate& one : query_.aggregates) {
      const bool is_known = one.kind == kCount || one.kind == kMin || one.kind == kMax;
      if (!is_known || one.filter || one.argument.value_or(bounded) != bounded) return std::nullopt;
    }
    if (HasOp(value, Op::kSlot)) return std::nullopt;
    ReplaceParts(&value, [&](Expression* part) {
      if (part->op != Op::kAggregate) return false;
      *part = placeholder(query_.aggregates[part->slot].kind);
      return true;
    });
  } else if (!exists) {
    if (query_.limit != 1 || query_.order.empty() || query_.order[0].value != bounded ||
        query_.outputs[0].value != bounded) {
      return std::nullopt;
    }
    value = placeholder(query_.order[0].descending ? kMax : kMin);
  }
  return value;
}

// The only output becomes the array of the values that the inequalities bound.
void SelectReader::SelectArrayOfRange() {
  const Expression& bounded = links_.back().inner;
  query_.groups = true;
  query_.aggregates = {{.kind = AggregateKind::kArray, .argument = PackedRowOf({}, {bounded})}};
  Expression array = Expression::Slot(0, Kind::kJson);
  array.op = Op::kAggregate;
  array.element = bounded.kind;
  array.time_type = bounded.time_type;
  query_.outputs = {{.name = {}, .value = std::move(array)}};
}

// Whether the last link holds for some row if it holds for the least or the greatest value. A
// comparison reads strings as times, which min and max do not, and finds no order among types.
bool SelectReader::MayTakeExtreme() {
  const Link& link = links_.back();
  if (link.sign == "<>" || !shortcuts().extremes) return false;
  const Kind kind = link.inner.kind;
  if (kind != Kind::kNull && kind != Kind::kText && kind != Kind::kJson) return true;
  context_.ranges->has_extreme_of_field = true;
  return context_.ranges->takes_extreme_of_field;
}

// The outputs become the inner sides of the equalities, and then the value.
Status SelectReader::AdaptLinked(const Node& select, Use use) {
  const auto keys = static_cast<std::size_t>(std::ranges::count(links_, "=", &Link::sign));
  const bool exists = use == Use::kExists;
  const bool has_limit = query_.limit != Query::kNoLimit;
  const bool is_simple = query_.keys.empty() && sets_.empty() && query_.having.empty() &&
                         reader_.windows().empty() && distinct_on_.empty() && query_.offset == 0 &&
                         (!has_limit || query_.limit == 1) && !(exists && query_.groups);
  const bool takes_extreme = exists && links_.size() == keys + 1 && MayTakeExtreme();
  const bool is_range = keys < links_.size() && !takes_extreme;
  takes_first_row_ = !exists && !query_.groups && query_.limit == 1;
  if (is_simple && is_range) value_of_range_ = ValueOfRange(keys, exists);
  if (!is_simple || (is_range && !value_of_range_)) return AdaptToJoin(select, use);
  if (is_range && context_.ranges->may_join && !outer_->is_in_from_) {
    context_.ranges->has_joined = true;
    return AdaptToJoin(select, use);
  }
  if (is_range) SelectArrayOfRange();
  if (exists && !is_range) query_.outputs.clear();
  if (exists || query_.groups) query_.order.clear();
  if (query_.groups && !is_range) {
    // Without rows, count is 0 and not null.
    Expression nothing = query_.outputs[0].value;
    RETURN_IF_ERROR(Regroup(&nothing));
    Scratch scratch;
    std::vector<Value> row;
    for (const Aggregate& one : query_.aggregates)
      row.push_back(AggregateState().Result(one, &scratch));
    value_of_nothing_ = Expression::ConstantLike(Evaluate(nothing, row, &scratch), nothing);
  }
  if (takes_extreme) {
    // Some value is greater than a bound if the greatest is.
    Aggregate& extreme = query_.aggregates.emplace_back();
    extreme.kind = links_.back().sign[0] == '>' ? AggregateKind::kMax : AggregateKind::kMin;
    extreme.argument = links_.back().inner;
    if (extreme.argument->kind == Kind::kNull) {
      extreme.argument = Expression::Of(Op::kCall, Kind::kNull, {links_.back().inner});
      extreme.argument->function = FindFunction("a time");
    }
    Expression value = Expression::SlotLike(0, links_.back().inner);
    value.op = Op::kAggregate;
    query_.outputs.push_back({.name = {}, .value = std::move(value)});
  }
  query_.groups = query_.groups || exists;
  for (std::size_t i = keys; i-- > 0;) {
    query_.outputs.insert(query_.outputs.begin(), {.name = {}, .value = links_[i].inner});
    // A string gets no warning of a time in several spellings. HasSplitKeys finds those that
    // matter.
    Expression key = links_[i].inner;
    if (key.kind == Kind::kNull) key.kind = Kind::kText;
    if (query_.groups || has_limit)
      (query_.groups ? query_.keys : distinct_on_).push_back(std::move(key));
  }
  is_distinct_ = is_distinct_ && !query_.groups && !has_limit;
  query_.limit = Query::kNoLimit;
  return OkStatus();
}

// A lookup lets the nodes compute the outer query. If it is too large, a join may still fit.
StatusOr<SelectReader::FoundRow> SelectReader::FindRow(const Node& node, const Relation& relation,
                                                       const std::shared_ptr<Spool>& rows,
                                                       std::vector<Expression> keys,
                                                       bool is_unique) {
  context_.stages->NoteEstimates(rows->estimated());
  const auto has = [&](Op op) {
    return std::ranges::any_of(keys, [op](const Expression& key) { return HasOp(key, op); });
  };
  const bool may_join = is_unique && !is_in_from_ && inputs_.size() < kMaxJoinedTables &&
                        has(Op::kSlot) && !has(Op::kAggregate) && !has(Op::kWindow) &&
                        !has(Op::kElement);
  std::vector<std::uint32_t> columns(rows->width());
  std::iota(columns.begin(), columns.end(), 0);
  const std::shared_ptr<const LookupTable> table = LookupTableOf(*rows, columns, keys.size());
  if (may_join &&
      (table == nullptr || lookup_bytes_ + table->bytes().size() > LookupTable::kMaxBytes)) {
    return JoinRowWithKeys(node, relation, rows->Stream(Spool::Replay::kDraining), std::move(keys));
  }
  if (table == nullptr) {
    return ReferToPsql(
        node,
        fmt::format("the result of the subquery has more than {} MiB: join it in FROM instead",
                    LookupTable::kMaxBytes >> 20));
  }
  for (std::uint32_t i = 0; i < keys.size(); ++i) {
    keys[i] = KeyForColumn(std::move(keys[i]), relation.query->outputs[i].value.kind, *rows, i);
  }
  lookup_bytes_ += table->bytes().size();
  RETURN_IF_ERROR(reader_.CountBytes(table->bytes().size(), node.location()));
  return FoundRow{.is_found = HasKeys(table, keys),
                  .value = LookupOf(table, keys, static_cast<std::uint32_t>(keys.size()),
                                    relation.query->outputs.back().value),
                  .is_unique = is_unique || table->index().is_unique()};
}

StatusOr<Expression> SelectReader::LookUpRange(Expression values, const SelectReader& inner,
                                               std::vector<Expression> bounds, int location) {
  const std::span<const Link> links = std::span(inner.links_).last(bounds.size());
  ASSIGN_OR_RETURN(const Expression element,
                   reader_.AsElementOf(values, Expression::Of(Op::kElement, Kind::kNull, {})));
  Expression fold =
      Expression::Of(Op::kFoldElements, Kind::kInteger,
                     {std::move(values), Expression::Of(Op::kAnd, Kind::kBool, {}), element});
  fold.location = location;
  // ORDER BY sorts a number in quotes as a string, unlike min and max (WantsNumbers).
  if (inner.takes_first_row_ && element.kind == Kind::kNull) fold.arguments[2].kind = Kind::kText;
  for (std::uint32_t i = 0; i < bounds.size(); ++i) {
    Expression bound = Expression::SlotLike(2 + i, bounds[i]);
    bound.op = Op::kElement;
    ASSIGN_OR_RETURN(fold.arguments[1].arguments.emplace_back(),
                     reader_.ReadComparison(links[i].sign, element, std::move(bound)));
    fold.arguments.push_back(std::move(bounds[i]));
  }
  const auto compute = [&](AggregateKind kind) -> StatusOr<Expression> {
    RETURN_IF_ERROR(reader_.CountCopy(fold));
    Expression aggregate = fold;
    aggregate.slot = static_cast<std::uint32_t>(kind);
    if (kind != AggregateKind::kCount) aggregate.TakeTypeOf(element);
    return aggregate;
  };
  Expression value = *inner.value_of_range_;
  Status status;
  ReplaceParts(&value, [&](Expression* part) {
    if (part->op != Op::kAggregate || !status.ok()) return false;
    StatusOr<Expression> computed = compute(static_cast<AggregateKind>(part->slot));
    status = computed.status();
    if (status.ok()) *part = *std::move(computed);
    return true;
  });
  RETURN_IF_ERROR(status);
  return value;
}

StatusOr<Expression> SelectReader::LookUpLinked(const Node& node, const SelectReader& inner,
                                                Relation* relation) {
  ASSIGN_OR_RETURN(const auto rows, context_.stages->Load(context_.stages->Open(relation), false));
  if (inner.value_of_range_ && rows->contents(rows->width() - 1).has_null &&
      context_.stages->runner()->warnings()->has_strings_too_long()) {
    return ReferToPsql(node, "the subquery has too many rows here: write LEFT JOIN LATERAL");
  }
  std::vector<Expression> keys;
  std::vector<Expression> bounds;
  for (const Link& link : inner.links_) {
    ASSIGN_OR_RETURN((link.sign == "=" ? keys : bounds).emplace_back(), reader_.Read(link.outer));
  }
  const bool exists = node.Text("subLinkType") == "EXISTS_SUBLINK";
  const bool has_unique_keys =
      exists || inner.value_of_range_ || inner.value_of_nothing_ || inner.takes_first_row_;
  if (has_unique_keys && !(exists && bounds.empty()) && HasSplitKeys(*rows, keys.size())) {
    context_.ranges->has_split_keys = true;
    context_.stages->Warn(
        "strings that spell the same time are different groups; write ::timestamptz");
  }
  ASSIGN_OR_RETURN(FoundRow found, FindRow(node, *relation, rows, keys, has_unique_keys));
  if (exists && bounds.empty()) return found.is_found;
  Expression& value = found.value;
  if (inner.value_of_range_) {
    return LookUpRange(std::move(value), inner, std::move(bounds), node.location());
  }
  if (exists) {
    ASSIGN_OR_RETURN(
        Expression holds,
        reader_.ReadComparison(inner.links_.back().sign, std::move(value), std::move(bounds[0])));
    return Expression::Of(Op::kIsTrue, Kind::kBool, {std::move(holds)});
  }
  if (!inner.value_of_nothing_) {
    if (found.is_unique) return value;
    return Refuse(node, kSeveralRowsOfSubquery);
  }
  for (const Expression& key : keys) RETURN_IF_ERROR(reader_.CountCopy(key));
  Expression choice = Expression::Of(Op::kCase, Kind::kNull,
                                     {std::move(found.is_found), value, *inner.value_of_nothing_});
  choice.TakeTypeOf(value);
  return choice;
}

// IN is null, not false, if a null might be the missing match.
StatusOr<Expression> SelectReader::LookUpInSet(const Node& node, Relation* relation,
                                               bool is_negated) {
  ASSIGN_OR_RETURN(const auto rows, context_.stages->Load(context_.stages->Open(relation), false));
  const Node tested = node.Get("testexpr");
  ASSIGN_OR_RETURN(
      const std::vector<Expression> keys,
      reader_.ReadAll(tested.type == "RowExpr" ? tested.List("args") : std::vector{tested}));
  if (keys.empty() || keys.size() != rows->width()) {
    return Refuse(node, "the subquery must have as many columns as there are values before IN");
  }
  // A row with a null still differs from a row that differs in another column. A lookup cannot
  // tell.
  if (keys.size() > 1 && (is_negated || !reader_.null_is_false())) {
    return ReferToPsql(
        node, "IN with several columns is supported only as a condition without NOT: write EXISTS");
  }
  for (const Expression& key : keys) reader_.WarnOfDivision(key);
  ASSIGN_OR_RETURN(FoundRow found, FindRow(node, *relation, rows, keys, true));
  if (rows->rows() == 0) return BoolConstant(is_negated);
  const Expression null = Expression::Constant(Value::Null());
  std::vector<Expression> parts = {std::move(found.is_found), BoolConstant(!is_negated)};
  for (const Expression& key : keys) {
    RETURN_IF_ERROR(reader_.CountCopy(key));
    parts.push_back(Expression::Of(Op::kIsNull, Kind::kBool, {key}));
    parts.push_back(null);
  }
  bool has_null = false;
  for (std::size_t i = 0; i < keys.size(); ++i) has_null = has_null || rows->contents(i).has_null;
  parts.push_back(has_null ? null : BoolConstant(is_negated));
  return Expression::Of(Op::kCase, Kind::kBool, std::move(parts));
}

StatusOr<Expression> SelectReader::ReadSubquery(const Node& node) {
  if (IsOverArray(node)) return ReadOverArray(node);
  RETURN_IF_ERROR(NeedStages(node.Part("subselect"), "a subquery in an expression"));
  const std::string_view type = node.Text("subLinkType");
  const Use use = type == "EXISTS_SUBLINK"  ? Use::kExists
                  : type == "EXPR_SUBLINK"  ? Use::kValue
                  : type == "ARRAY_SUBLINK" ? Use::kRows
                                            : Use::kSet;
  SelectReader inner(Correlated());
  if (use == Use::kExists || use == Use::kValue) inner.outer_ = this;
  inner.is_compared_ = use == Use::kSet;
  ASSIGN_OR_RETURN(Relation relation, inner.Read(node.Get("subselect"), use));
  if (inner.joined_as_) {
    ASSIGN_OR_RETURN(const FoundRow found, JoinSubquery(node, inner, std::move(relation)));
    return use == Use::kExists ? found.is_found : found.value;
  }
  if (!inner.links_.empty()) return LookUpLinked(node, inner, &relation);
  const bool is_all = type == "ALL_SUBLINK";
  const std::string sign = node.Has("operName") ? NamesOf(node, "operName").back() : "=";
  if (use == Use::kSet && sign == (is_all ? "<>" : "="))
    return LookUpInSet(node, &relation, is_all);
  ASSIGN_OR_RETURN(const Result result, context_.stages->Run(&relation));
  context_.stages->NoteEstimates(result.estimated);
  const std::vector<std::vector<Value>>& rows = result.rows;
  if (use == Use::kExists) return BoolConstant(!rows.empty());
  if (use == Use::kValue) {
    if (rows.size() > 1) return Refuse(node, "the subquery has more than one row");
    return Expression::ConstantLike(rows.empty() ? Value::Null() : rows[0][0],
                                    relation.query->outputs[0].value);
  }
  if (relation.query->outputs.size() != 1) return Refuse(node, "the subquery must have one column");
  ASSIGN_OR_RETURN(Expression array, ArrayOfColumn(relation, result));
  if (use == Use::kRows) return array;
  ASSIGN_OR_RETURN(Expression value, reader_.Read(node.Get("testexpr")));
  return reader_.Quantify(sign, is_all, std::move(value), std::move(array), node.location());
}

}  // namespace carillon::sql
