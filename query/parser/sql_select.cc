// The clauses of a SELECT.
#include "query/parser/sql_select.h"

#include <algorithm>

#include "base/reason.h"
#include "query/events/field_survey.h"
#include "query/functions/functions.h"
#include "query/parser/field_names.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {
namespace {

constexpr std::size_t kMaxGroupingSets = 64;

// Each set of `a` with each of `b`.
std::vector<std::vector<std::uint32_t>> ProductOf(
    const std::vector<std::vector<std::uint32_t>>& a,
    const std::vector<std::vector<std::uint32_t>>& b) {
  std::vector<std::vector<std::uint32_t>> product;
  for (const std::vector<std::uint32_t>& first : a) {
    for (const std::vector<std::uint32_t>& second : b) {
      std::vector<std::uint32_t>& both = product.emplace_back(first);
      both.insert(both.end(), second.begin(), second.end());
    }
  }
  return product;
}

bool ReadsColumnNamed(const Expression& expression, const std::string& name) {
  if (expression.op == Op::kSlot) {
    return expression.text != nullptr && (*expression.text == NameInSql(name) ||
                                          *expression.text == NameInQuery(NameInSql(name)));
  }
  return std::ranges::any_of(expression.arguments,
                             [&](const Expression& one) { return ReadsColumnNamed(one, name); });
}

bool HasGroupingSets(const Node& select) {
  return std::ranges::count(select.List("groupClause"), "GroupingSet", &Node::type) > 0;
}

// A grouping set makes each column of a subquery null by itself, also a constant or a repeated one.
void SeparateColumns(std::vector<Table>* tables) {
  std::uint32_t identity = 0;
  for (Table& table : *tables) {
    for (Output& column : table.columns) {
      const bool repeats =
          &*std::ranges::find(table.columns, column.value, &Output::value) != &column;
      if (repeats || !HasOp(column.value, Op::kSlot))
        column.value = Opaque(column.value, ++identity);
    }
  }
}

}  // namespace

SelectReader::SelectReader(SelectContext context)
    : context_(std::move(context)),
      scope_(context_.stages, context_.outer,
             [this](std::uint32_t table) { return RangeOf(table); }),
      reader_(context_, &query_, &scope_, this) {
  query_.explain = context_.options->explain;
}

Status SelectReader::Refuse(const Node& node, std::string_view why) const {
  return RefuseAt(context_.sql, std::max(node.FirstLocation(), 0), why);
}

Status SelectReader::ReferToPsql(const Node& node, std::string_view why) const {
  return Refuse(node, WithPsqlHint(why));
}

Status SelectReader::NeedStages(const Node& node, std::string_view what) const {
  if (context_.stages != nullptr) return OkStatus();
  return WithReason(Refuse(node, fmt::format("{} is not supported in a view or a filter", what)),
                    ErrorReason::kNeedsStages);
}

SelectContext SelectReader::Nested() const {
  constexpr int kDepthOfSelect = 4;  // it takes about the stack of so many expressions
  SelectContext nested = context_;
  nested.depth = reader_.depth() + kDepthOfSelect;
  return nested;
}

SelectContext SelectReader::Correlated() const {
  SelectContext nested = Nested();
  nested.outer = &scope_;
  return nested;
}

Status SelectReader::CheckForm(const Node& select) const {
  if (select.type == "VariableShowStmt") {
    return Refuse(
        {}, "only SELECT is supported; carillon types and carillon bucket list show the tables");
  }
  if (select.type != "SelectStmt") return Refuse({}, "only SELECT is supported");
  if (select.Has("intoClause")) {
    return Refuse(select.Part("intoClause"), "SELECT INTO is not supported");
  }
  if (select.Text("limitOption") == "LIMIT_OPTION_WITH_TIES") {
    return ReferToPsql(select.Part("limitCount"),
                       "WITH TIES is not supported: test rank() of a subquery");
  }
  if (select.Flag("groupDistinct")) {
    return ReferToPsql(select.Part("groupClause"), "GROUP BY DISTINCT is not supported");
  }
  if (context_.depth >= kMaxExpressionDepth) {
    return ReferToPsql(select, "SELECTs are nested too deeply");
  }
  return OkStatus();
}

StatusOr<Relation> SelectReader::Read(const Node& select, Use use) {
  RETURN_IF_ERROR(ReadUnplanned(select, use));
  return Plan(select);
}

Status SelectReader::ReadUnplanned(const Node& select, Use use) {
  RETURN_IF_ERROR(CheckForm(select));
  RETURN_IF_ERROR(ReadWith(select));
  reader_.SetNamedWindows(select.List("windowClause"));
  if (select.Text("op") != "SETOP_NONE" || select.Has("valuesLists")) {
    RETURN_IF_ERROR(select.Has("valuesLists") ? ReadValues(select) : ReadSetOperation(select));
    query_.outputs = scope_.tables()[0].columns;
    has_name_.resize(query_.outputs.size());
  } else {
    RETURN_IF_ERROR(ReadClauses(select, use));
  }
  RETURN_IF_ERROR(ReadOrder(select));
  RETURN_IF_ERROR(ReadDistinct(select));
  is_in_list_ = false;
  if (select.Has("havingClause")) {
    RETURN_IF_ERROR(ReadCondition(select.Get("havingClause"), "HAVING", &query_.having));
  }
  ASSIGN_OR_RETURN(query_.limit, ReadCount(select, "limitCount", Query::kNoLimit));
  ASSIGN_OR_RETURN(query_.offset, ReadCount(select, "limitOffset", 0));
  query_.groups = query_.groups || !query_.aggregates.empty() || !query_.having.empty();
  return Adapt(select, use);
}

Status SelectReader::ReadClauses(const Node& select, Use use) {
  const std::vector<Node> from = select.List("fromClause");
  NoteRangeConditions(select.Get("whereClause"), std::nullopt);
  is_in_from_ = true;
  for (const Node& item : from) {
    if (&item != from.data()) RETURN_IF_ERROR(NeedStages(item, "a join"));
    RETURN_IF_ERROR(ReadFromItem(item, JoinKind::kInner, false));
  }
  is_in_from_ = false;
  if (select.Has("whereClause")) {
    const Node where = select.Get("whereClause");
    RETURN_IF_ERROR(use == Use::kExists || use == Use::kValue || use == Use::kLateral
                        ? ReadLinkedWhere(where)
                        : ReadCondition(where, "WHERE", &query_.conditions));
  }
  if (HasGroupingSets(select)) SeparateColumns(&scope_.tables());
  is_in_list_ = true;
  scope_.set_expects_own_names(use == Use::kSet);
  RETURN_IF_ERROR(ReadTargets(select));
  return ReadGroups(select);
}

Status SelectReader::ReadCondition(const Node& node, std::string_view clause,
                                   std::vector<Expression>* out) {
  ASSIGN_OR_RETURN(Expression condition, reader_.ReadFilter(node));
  if (clause != "HAVING" && HasOp(condition, Op::kAggregate)) {
    return Refuse(node, fmt::format("aggregates are not allowed in {}: use HAVING", clause));
  }
  if (HasOp(condition, Op::kWindow)) {
    return Refuse(node, fmt::format("window functions are not allowed in {}: compute them in a "
                                    "subquery in FROM",
                                    clause));
  }
  AppendConjuncts(std::move(condition), out);
  return OkStatus();
}

Status SelectReader::ReadTargets(const Node& select) {
  for (const Node& target : select.List("targetList")) {
    const Node value = target.Get("val");
    const std::vector<Node> fields =
        value.type == "ColumnRef" ? value.List("fields") : std::vector<Node>();
    if (!fields.empty() && fields.back().type == "A_Star") {
      ASSIGN_OR_RETURN(std::vector<Output> all, reader_.ReadStar(value));
      for (Output& output : all) query_.outputs.push_back(std::move(output));
      has_name_.resize(query_.outputs.size());
      continue;
    }
    ASSIGN_OR_RETURN(Expression expression, reader_.Read(value));
    const bool has_name = target.Has("name");
    query_.outputs.push_back(
        {has_name ? std::string(target.Text("name")) : NameOf(value), std::move(expression)});
    has_name_.push_back(has_name);
  }
  return OkStatus();
}

// What GROUP BY or ORDER BY names: an output by its number or name, or else an expression.
StatusOr<Expression> SelectReader::ReadOutputOr(const Node& node, bool only_given_names) {
  std::size_t number = 0;  // from 1
  if (node.type == "A_Const" && node.Has("ival")) {
    number = static_cast<std::size_t>(node.Part("ival").Number("ival", 0));
    if (number < 1 || number > query_.outputs.size()) {
      return reader_.Refuse(node.location(), fmt::format("there is no column {}", number));
    }
  }
  const std::vector<std::string> names =
      node.type == "ColumnRef" ? NamesOf(node, "fields") : std::vector<std::string>();
  // In GROUP BY a column of a view or a SELECT counts before an output of its name. What fields
  // events have is not known.
  const bool may_be_output = names.size() == 1 && !(only_given_names && scope_.HasColumn(names[0]));
  for (std::size_t i = 0; may_be_output && number == 0 && i < query_.outputs.size(); ++i) {
    if (query_.outputs[i].name == names[0] && (has_name_[i] || !only_given_names)) number = i + 1;
  }
  if (number == 0) return reader_.Read(node);
  RETURN_IF_ERROR(reader_.CountCopy(query_.outputs[number - 1].value));
  return query_.outputs[number - 1].value;
}

StatusOr<std::uint32_t> SelectReader::ReadKey(const Node& node, bool may_repeat) {
  ASSIGN_OR_RETURN(Expression key, ReadOutputOr(node, true));
  // In `coalesce(page, 'all') AS page ... ROLLUP (page)` the alias cannot be meant.
  if (!may_repeat && node.type == "ColumnRef" && key.op != Op::kSlot &&
      ReadsColumnNamed(key, NameOf(node))) {
    ASSIGN_OR_RETURN(key, reader_.Read(node));
  }
  if (HasOp(key, Op::kAggregate) || HasOp(key, Op::kWindow)) {
    return reader_.Refuse(node.location(), HasOp(key, Op::kWindow)
                                               ? "window functions are not allowed in GROUP BY"
                                               : "aggregates are not allowed in GROUP BY");
  }
  reader_.WarnOfDivision(key);
  const auto known = may_repeat ? query_.keys.end() : std::ranges::find(query_.keys, key);
  const auto number = static_cast<std::uint32_t>(known - query_.keys.begin());
  if (known == query_.keys.end()) query_.keys.push_back(std::move(key));
  return number;
}

StatusOr<SelectReader::GroupingSets> SelectReader::ReadGroupingSets(const Node& node,
                                                                    bool may_repeat) {
  if (node.type != "GroupingSet" && node.type != "RowExpr") {
    ASSIGN_OR_RETURN(const std::uint32_t key, ReadKey(node, may_repeat));
    return GroupingSets{{key}};
  }
  const std::string_view kind = node.Text("kind");
  GroupingSets sets(kind == "GROUPING_SET_SETS" ? 0 : 1);
  for (const Node& item : node.List(node.type == "RowExpr" ? "args" : "content")) {
    ASSIGN_OR_RETURN(GroupingSets more, ReadGroupingSets(item, may_repeat));
    if (kind == "GROUPING_SET_SETS") {
      sets.insert(sets.end(), more.begin(), more.end());
    } else if (kind == "GROUPING_SET_ROLLUP") {
      sets.insert(sets.begin(), ProductOf({sets.front()}, more).front());
    } else {
      if (kind == "GROUPING_SET_CUBE") more.emplace_back();
      sets = ProductOf(sets, more);
    }
    if (sets.size() > kMaxGroupingSets) break;
  }
  return sets;
}

Status SelectReader::ReadGroups(const Node& select) {
  const std::vector<Node> items = select.List("groupClause");
  // A repeated key stays in an ordinary GROUP BY: stored partial results have it.
  const bool may_repeat = !HasGroupingSets(select);
  GroupingSets sets(1);
  for (const Node& item : items) {
    ASSIGN_OR_RETURN(const GroupingSets more, ReadGroupingSets(item, may_repeat));
    sets = ProductOf(sets, more);
    if (sets.size() > kMaxGroupingSets) {
      return ReferToPsql(item,
                         fmt::format("there are more than {} grouping sets", kMaxGroupingSets));
    }
    query_.groups = true;
  }
  if (sets.size() > 1) sets_ = std::move(sets);
  return OkStatus();
}

Status SelectReader::ReadOrder(const Node& select) {
  const std::vector<Node> sorts = select.List("sortClause");
  for (const Node& sort : sorts) {
    ASSIGN_OR_RETURN(Expression value, ReadOutputOr(sort.Get("node"), false));
    // In the last key, the fraction of a quotient only breaks ties.
    if (&sort != &sorts.back() || value.function != FindFunction("/"))
      reader_.WarnOfDivision(value);
    // DISTINCT sorts only by its own keys.
    if (!select.Has("distinctClause")) value = SortedValueOf(std::move(value));
    ASSIGN_OR_RETURN(query_.order.emplace_back(), reader_.SortKeyOf(sort, std::move(value)));
  }
  return OkStatus();
}

Status SelectReader::ReadDistinct(const Node& select) {
  for (const Node& key : select.List("distinctClause")) {
    is_distinct_ = key.type.empty();
    if (is_distinct_) {
      for (const Output& output : query_.outputs) reader_.WarnOfDivision(output.value);
      break;
    }
    ASSIGN_OR_RETURN(distinct_on_.emplace_back(), ReadOutputOr(key, false));
    reader_.WarnOfDivision(distinct_on_.back());
  }
  return OkStatus();
}

StatusOr<std::uint64_t> SelectReader::ReadCount(const Node& select, const char* member,
                                                std::uint64_t otherwise) {
  if (!select.Has(member)) return otherwise;
  ASSIGN_OR_RETURN(const Expression count, reader_.Read(select.Get(member)));
  if (count.is_constant() && count.constant.is_null()) return otherwise;
  const auto number = count.is_constant() ? ToInteger(count.constant) : std::nullopt;
  if (!number || *number < 0) {
    return reader_.Refuse(count.location,
                          "LIMIT and OFFSET must be non-negative integer constants");
  }
  return static_cast<std::uint64_t>(*number);
}

}  // namespace carillon::sql
