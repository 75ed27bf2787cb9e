// Expressions of SQL, but for functions (sql_functions.cc).
#include <algorithm>

#include <fmt/ranges.h>

#include "base/ascii.h"
#include "query/field_survey.h"
#include "query/functions.h"
#include "query/pattern.h"
#include "query/sql_reader.h"

namespace carillon::sql {
namespace {

constexpr int kMaxExpressionDepth = 200;
// Of the expressions of one SELECT. Parameters, constants that are computed, and copies can make
// them far larger than their SQL.
constexpr std::size_t kMaxExpressionBytes = 32 << 20;

struct NamedColumn {
  std::string_view name;
  Column::Source source;
};
constexpr NamedColumn kColumns[] = {
    {"time", Column::Source::kTime},  {"epoch", Column::Source::kEpoch},
    {"dc", Column::Source::kDc},      {"cell", Column::Source::kCell},
    {"type", Column::Source::kType},  {"subtype", Column::Source::kSubtype},
    {"event", Column::Source::kEvent}};

bool HasCapital(std::string_view text) {
  return std::any_of(text.begin(), text.end(), [](char c) { return c >= 'A' && c <= 'Z'; });
}

// As a query would name the column.
std::string NameOfColumn(const Column& column, const Query* inner) {
  if (column.source == Column::Source::kResult) return inner->outputs[column.number].name;
  if (column.source == Column::Source::kSecond) return "time";
  std::string name;
  for (const NamedColumn& named : kColumns) {
    if (named.source == column.source) return std::string(named.name);
    if (column.path.parts.size() == 1 && column.path.parts[0] == named.name) name = "event";
  }
  for (const std::string& part : column.path.parts) {
    name += (name.empty() ? "" : ".") + NameInSql(part);
  }
  return name;
}

}  // namespace

Kind KindOf(const Column& column, const Query* inner) {
  switch (column.source) {
    case Column::Source::kTime:
    case Column::Source::kSecond:
      return Kind::kTime;
    case Column::Source::kEpoch:
      return Kind::kInteger;
    case Column::Source::kDc:
    case Column::Source::kCell:
    case Column::Source::kType:
    case Column::Source::kSubtype:
      return Kind::kText;
    case Column::Source::kEvent:
      return Kind::kJson;
    case Column::Source::kField:
      return Kind::kNull;
    case Column::Source::kRandom:
      return Kind::kDouble;
    case Column::Source::kResult:
      return inner->outputs[column.number].value.kind;
  }
  return Kind::kNull;
}

ExpressionReader::ExpressionReader(std::string_view sql, const SqlOptions& options, Query* query,
                                   std::vector<std::string> table, std::vector<Output> given)
    : sql_(sql),
      options_(options),
      query_(query),
      table_(std::move(table)),
      given_(std::move(given)) {}

Status RefuseAt(std::string_view sql, int location, std::string_view why) {
  if (location < 0) return InvalidArgument("{}", why);
  const std::size_t at = std::min(static_cast<std::size_t>(location), sql.size());
  return InvalidArgument("{}, at character {}: {}", why, at + 1, WholeText(sql.substr(at, 30)));
}

std::string WithPsqlHint(std::string_view why) {
  return fmt::format("{} (use carillon psql for this)", why);
}

Expression ExpressionReader::ColumnOf(Column column) {
  std::vector<Column>& columns = query_->columns;
  const Query* const inner = query_->inner.get();
  const auto found = std::find(columns.begin(), columns.end(), column);
  Expression slot =
      Expression::Slot(static_cast<std::uint32_t>(found - columns.begin()), KindOf(column, inner));
  slot.text = std::make_shared<const std::string>(NameOfColumn(column, inner));
  if (column.source == Column::Source::kResult) {
    slot.time_type = inner->outputs[column.number].value.time_type;
  }
  if (found == columns.end()) columns.push_back(std::move(column));
  return slot;
}

bool ExpressionReader::IsEvent(const Expression& expression) const {
  return expression.op == Op::kSlot &&
         query_->columns[expression.slot].source == Column::Source::kEvent;
}

// What `event` means beside a value that no whole event can match.
Expression ExpressionReader::FieldNamedEvent() {
  query_->corrected = "a field named event";
  Expression field = Field({.parts = {"event"}});
  field.text = std::make_shared<const std::string>("event");
  return field;
}

Expression ExpressionReader::HasType(const std::vector<std::string>& types) {
  std::vector<Expression> arguments = {ColumnOf({.source = Column::Source::kType})};
  for (const std::string& type : types)
    arguments.push_back(Expression::Constant(Value::Text(type)));
  return Expression::Of(Op::kIn, Kind::kBool, std::move(arguments));
}

StatusOr<Expression> ExpressionReader::ReadCondition(const Node& node) {
  ASSIGN_OR_RETURN(Expression condition, Read(node));
  if (condition.kind == Kind::kBool) return condition;
  return Call("a condition", {std::move(condition)}, node.location());
}

Expression ExpressionReader::Field(FieldPath path) {
  return ColumnOf({.source = Column::Source::kField, .path = std::move(path)});
}

std::vector<Output> ExpressionReader::AllColumns() {
  if (!given_.empty()) return given_;
  std::vector<Output> outputs;
  if (query_->inner != nullptr) {
    for (std::uint32_t i = 0; i < query_->inner->outputs.size(); ++i) {
      outputs.push_back({query_->inner->outputs[i].name,
                         ColumnOf({.source = Column::Source::kResult, .number = i})});
    }
    return outputs;
  }
  for (const NamedColumn& column : kColumns) {
    outputs.push_back({std::string(column.name), ColumnOf({.source = column.source})});
  }
  return outputs;
}

StatusOr<Expression> ExpressionReader::Read(const Node& node) {
  if (++depth_ > kMaxExpressionDepth) {
    return Refuse(node.location(), "the expression is nested too deeply");
  }
  StatusOr<Expression> expression = ReadKind(node);
  --depth_;
  if (!expression.ok()) return expression;
  if (expression->location < 0) expression->location = node.location();
  RETURN_IF_ERROR(
      CountBytes(sizeof(Expression) + expression->constant.text.size(), expression->location));
  return expression;
}

Status ExpressionReader::CountBytes(std::size_t bytes, int location) {
  bytes_ += bytes;
  if (bytes_ <= kMaxExpressionBytes) return OkStatus();
  return Refuse(location, fmt::format("the expressions of the query take more than {} MiB",
                                      kMaxExpressionBytes >> 20));
}

Status ExpressionReader::CountCopy(const Expression& expression) {
  for (const Expression& argument : expression.arguments) RETURN_IF_ERROR(CountCopy(argument));
  return CountBytes(sizeof(Expression), expression.location);
}

StatusOr<std::vector<Expression>> ExpressionReader::ReadAll(const std::vector<Node>& nodes) {
  std::vector<Expression> expressions;
  for (const Node& node : nodes) {
    ASSIGN_OR_RETURN(Expression one, Read(node));
    expressions.push_back(std::move(one));
  }
  return expressions;
}

StatusOr<Expression> ExpressionReader::ReadKind(const Node& node) {
  if (node.type == "A_Const") return ReadConstant(node);
  if (node.type == "ColumnRef") return ReadColumn(node);
  if (node.type == "A_Expr") return ReadOperator(node);
  if (node.type == "BoolExpr") return ReadBool(node);
  if (node.type == "FuncCall") return ReadFunction(node);
  if (node.type == "TypeCast") return ReadCast(node);
  if (node.type == "CaseExpr") {
    ++open_cases_;
    StatusOr<Expression> choice = ReadCase(node);
    --open_cases_;
    return choice;
  }
  if (node.type == "SQLValueFunction") return ReadMoment(node);
  if (node.type == "A_Indirection") return ReadSubscript(node);
  if (node.type == "NullTest" || node.type == "BooleanTest") return ReadBoolTest(node);
  if (node.type == "CoalesceExpr") {
    ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadAll(node.List("args")));
    Expression choice = Expression::Of(Op::kCoalesce, Kind::kNull, std::move(arguments));
    std::vector<Expression*> values;
    for (Expression& value : choice.arguments) values.push_back(&value);
    Unify(values, &choice);
    return choice;
  }
  if (node.type == "MinMaxExpr") {
    ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadAll(node.List("args")));
    return Call(node.Text("op") == "IS_GREATEST" ? "greatest" : "least", std::move(arguments),
                node.location());
  }
  if (node.type == "ParamRef") {
    const auto number = static_cast<std::size_t>(node.Number("number", 0));
    if (number == 0 || number > options_.parameters.size()) {
      return Refuse(node.location(), fmt::format("there is no parameter ${}", number));
    }
    return Expression::Constant(options_.parameters[number - 1]);
  }
  if (node.type == "SubLink") {
    return ReferToPsql(node.location(), "subqueries are allowed only in FROM");
  }
  if (node.type == "A_ArrayExpr") {
    return ReferToPsql(node.location(), "ARRAY[...] is not supported: write IN (...)");
  }
  return ReferToPsql(node.FirstLocation(),
                     fmt::format("this expression, a {}, is not supported", node.type));
}

// The parse tree leaves negative integers out: they are read where they stand.
StatusOr<Expression> ExpressionReader::ReadInteger(const Node& node) {
  const auto at = static_cast<std::size_t>(std::max(node.location(), 0));
  if (at >= sql_.size() || sql_[at] != '-' || node.Part("ival").Has("ival")) {
    return Expression::Constant(Value::Integer(node.Part("ival").Number("ival", 0)));
  }
  const std::size_t first = std::min(sql_.find_first_not_of("-( \t\r\n", at), sql_.size());
  const std::size_t limit = std::min(sql_.find_first_not_of("0123456789", first), sql_.size());
  const std::optional<Value> number =
      NumberOf("-" + std::string(sql_.substr(first, limit - first)));
  if (!number) return Refuse(node.location(), "this constant is not supported");
  return Expression::Constant(*number);
}

StatusOr<Expression> ExpressionReader::ReadConstant(const Node& node) {
  if (node.Flag("isnull")) return Expression::Constant(Value::Null());
  if (node.Has("ival")) return ReadInteger(node);
  if (node.Has("boolval"))
    return Expression::Constant(Value::Bool(node.Part("boolval").Flag("boolval")));
  if (node.Has("sval")) return Expression::Constant(Value::Text(node.Part("sval").Text("sval")));
  if (node.Has("fval")) {
    const auto number = NumberOf(node.Part("fval").Text("fval"));
    if (number) return Expression::Constant(*number);
  }
  return Refuse(node.location(), "this constant is not supported");
}

StatusOr<Expression> ExpressionReader::ReadResultColumn(const std::string& name, int location) {
  const std::vector<Output>& outputs = query_->inner->outputs;
  std::vector<std::string_view> names;
  for (std::uint32_t i = 0; i < outputs.size(); ++i) {
    if (outputs[i].name == name) return ColumnOf({.source = Column::Source::kResult, .number = i});
    names.push_back(outputs[i].name);
  }
  return Refuse(location,
                fmt::format("no column {}; the columns are {}", name, fmt::join(names, ", ")));
}

// The field `parts[1]` and so on of a column.
StatusOr<Expression> ExpressionReader::Inside(Expression column,
                                              const std::vector<std::string>& parts, int location) {
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const Expression part = Expression::Constant(Value::Text(parts[i]));
    ASSIGN_OR_RETURN(column, ReadArrow("->", column, part, location));
  }
  return column;
}

StatusOr<Expression> ExpressionReader::ReadGivenColumn(const std::vector<std::string>& parts,
                                                       bool folds, int location) {
  std::vector<std::string_view> names;
  bool has_event = false;
  for (const Output& output : given_) {
    if (output.name == parts[0]) {
      RETURN_IF_ERROR(CountCopy(output.value));
      return Inside(output.value, parts, location);
    }
    names.push_back(output.name);
    has_event = has_event || (output.value.op == Op::kSlot &&
                              query_->columns[output.value.slot].source == Column::Source::kEvent);
  }
  // SELECT * gives all fields.
  if (has_event) return Field({.parts = parts, .folds = folds});
  return Refuse(location,
                fmt::format("no column {}; the columns are {}", parts[0], fmt::join(names, ", ")));
}

StatusOr<Expression> ExpressionReader::ReadColumn(const Node& node) {
  std::vector<std::string> parts = NamesOf(node, "fields");
  const int location = node.location();
  if (parts.back().empty())
    return Refuse(location, "* is allowed only as an item of the SELECT list");
  const auto names_table = [this](const std::string& name) {
    return std::find(table_.begin(), table_.end(), name) != table_.end();
  };
  // "public"."events"."page", as some tools write it.
  if (parts.size() > 2 && parts[0] == "public" && names_table(parts[1])) parts.erase(parts.begin());
  if (parts.size() > 1 && names_table(parts[0])) parts.erase(parts.begin());
  if (query_->inner != nullptr) {
    ASSIGN_OR_RETURN(Expression column, ReadResultColumn(parts[0], location));
    return Inside(std::move(column), parts, location);
  }
  const bool is_quoted = location >= 0 && static_cast<std::size_t>(location) < sql_.size() &&
                         sql_[static_cast<std::size_t>(location)] == '"';
  const bool folds = !is_quoted && std::none_of(parts.begin(), parts.end(), HasCapital);
  if (!given_.empty()) return ReadGivenColumn(parts, folds, location);
  if (parts.size() == 1) {
    for (const NamedColumn& column : kColumns) {
      if (column.name == parts[0]) return ColumnOf({.source = column.source});
    }
  }
  if (parts.size() > 1 && parts[0] == "event") parts.erase(parts.begin());
  return Field({.parts = std::move(parts), .folds = folds});
}

StatusOr<Expression> ExpressionReader::ReadBool(const Node& node) {
  std::vector<Expression> arguments;
  for (const Node& argument : node.List("args")) {
    ASSIGN_OR_RETURN(arguments.emplace_back(), ReadCondition(argument));
  }
  const std::string_view op = node.Text("boolop");
  return Expression::Of(op == "AND_EXPR"  ? Op::kAnd
                        : op == "OR_EXPR" ? Op::kOr
                                          : Op::kNot,
                        Kind::kBool, std::move(arguments));
}

StatusOr<Expression> ExpressionReader::ReadBoolTest(const Node& node) {
  ASSIGN_OR_RETURN(Expression argument, node.type == "NullTest" ? Read(node.Get("arg"))
                                                                : ReadCondition(node.Get("arg")));
  const std::string_view test =
      node.type == "NullTest" ? node.Text("nulltesttype") : node.Text("booltesttype");
  const auto is = [&](std::string_view name) { return test.find(name) != std::string_view::npos; };
  const bool is_null_test = is("NULL") || is("UNKNOWN");
  const Op op = is_null_test ? Op::kIsNull : is("TRUE") ? Op::kIsTrue : Op::kIsFalse;
  Expression test_of = Expression::Of(op, Kind::kBool, {std::move(argument)});
  if (!is("NOT")) return test_of;
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(test_of)});
}

StatusOr<Expression> ExpressionReader::ReadComparison(std::string_view sign, Expression left,
                                                      Expression right) {
  const bool for_equality = sign == "=" || sign == "<>" || sign == "!=";
  RETURN_IF_ERROR(Align(&left, &right, for_equality));
  RETURN_IF_ERROR(Align(&right, &left, for_equality));
  const bool is_swapped = sign.starts_with('>');
  if (is_swapped) std::swap(left, right);
  const Op op = for_equality ? Op::kEqual : sign.size() == 2 ? Op::kLessOrEqual : Op::kLess;
  Expression comparison = Expression::Of(op, Kind::kBool, {std::move(left), std::move(right)});
  if (std::ranges::all_of(comparison.arguments, &Expression::is_constant)) {
    // Conditions without columns are decided before events are read, where nothing counts warnings.
    Expression ignored;
    for (std::string& text : Try(comparison, &ignored).Texts())
      query_->warnings.push_back(std::move(text));
  }
  if (sign != "<>" && sign != "!=") return comparison;
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(comparison)});
}

StatusOr<Expression> ExpressionReader::ReadOperator(const Node& node) {
  const std::string_view kind = node.Text("kind");
  const std::vector<std::string> names = NamesOf(node, "name");
  const std::string sign = names.empty() ? "" : names.back();
  const int location = node.location();
  if (kind == "AEXPR_IN") return ReadIn(node);
  if (kind.ends_with("BETWEEN_SYM")) {
    return ReferToPsql(node.location(), "BETWEEN SYMMETRIC is not supported");
  }
  if (kind == "AEXPR_BETWEEN" || kind == "AEXPR_NOT_BETWEEN") {
    return ReadBetween(node, kind == "AEXPR_NOT_BETWEEN");
  }
  if (kind == "AEXPR_OP_ANY" || kind == "AEXPR_OP_ALL" || kind == "AEXPR_SIMILAR") {
    return ReferToPsql(location, "ANY, ALL, and SIMILAR TO are not supported");
  }
  constexpr std::string_view kPatterns[] = {"~", "~*", "!~", "!~*", "~~", "~~*", "!~~", "!~~*"};
  if (node.Has("lexpr") && std::ranges::find(kPatterns, sign) != std::end(kPatterns)) {
    return ReadPattern(node, sign);
  }
  ASSIGN_OR_RETURN(Expression right, Read(node.Get("rexpr")));
  if (!node.Has("lexpr")) {
    if (sign == "+") return right;
    if (sign == "-") return Call("negate", {std::move(right)}, location);
    return ReferToPsql(location, fmt::format("the operator {} is not supported", sign));
  }
  ASSIGN_OR_RETURN(Expression left, Read(node.Get("lexpr")));
  if (kind == "AEXPR_DISTINCT" || kind == "AEXPR_NOT_DISTINCT" || kind == "AEXPR_NULLIF") {
    RETURN_IF_ERROR(Align(&left, &right, true));
    RETURN_IF_ERROR(Align(&right, &left, true));
    Expression test =
        Expression::Of(Op::kDistinct, Kind::kBool, {std::move(left), std::move(right)});
    if (kind == "AEXPR_NULLIF") {
      test.op = Op::kNullIf;
      Unify({test.arguments.data()}, &test);
      return FoldOrCheck(std::move(test));
    }
    if (kind == "AEXPR_DISTINCT") return test;
    return Expression::Of(Op::kNot, Kind::kBool, {std::move(test)});
  }
  if (kind != "AEXPR_OP") return ReferToPsql(location, "this operator is not supported");
  constexpr std::string_view kComparisons[] = {"=", "<>", "!=", "<", "<=", ">", ">="};
  if (std::find(std::begin(kComparisons), std::end(kComparisons), sign) != std::end(kComparisons)) {
    return ReadComparison(sign, std::move(left), std::move(right));
  }
  if (sign == "->" || sign == "->>") return ReadArrow(sign, left, right, location);
  if (FindFunction(sign) == nullptr) {
    return ReferToPsql(location, fmt::format("the operator {} is not supported", sign));
  }
  if (sign != "||") {
    RETURN_IF_ERROR(CoerceOperand(sign, &right, left.kind));
    RETURN_IF_ERROR(CoerceOperand(sign, &left, right.kind));
  }
  const auto is_date = [](const Expression& one) {
    return one.kind == Kind::kTime && one.time_type == TimeType::kDate;
  };
  if (sign == "-" && is_date(left) && is_date(right)) {
    return Call("days between", {std::move(left), std::move(right)}, location);
  }
  if (sign == "/" && left.kind == Kind::kInteger && right.kind == Kind::kInteger) {
    return Call("/ of integers", {std::move(left), std::move(right)}, location);
  }
  return Call(sign, {std::move(left), std::move(right)}, location);
}

StatusOr<Expression> ExpressionReader::ReadBetween(const Node& node, bool negated) {
  ASSIGN_OR_RETURN(const Expression value, Read(node.Get("lexpr")));
  ASSIGN_OR_RETURN(std::vector<Expression> ends, ReadAll(node.Get("rexpr").List("items")));
  if (ends.size() != 2) return Refuse(node.location(), "BETWEEN requires two values");
  RETURN_IF_ERROR(CountCopy(value));
  ASSIGN_OR_RETURN(Expression first, ReadComparison(">=", value, std::move(ends[0])));
  ASSIGN_OR_RETURN(Expression last, ReadComparison("<=", value, std::move(ends[1])));
  Expression both = Expression::Of(Op::kAnd, Kind::kBool, {std::move(first), std::move(last)});
  if (!negated) return both;
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(both)});
}

StatusOr<Expression> ExpressionReader::ReadIn(const Node& node) {
  ASSIGN_OR_RETURN(Expression value, Read(node.Get("lexpr")));
  ASSIGN_OR_RETURN(std::vector<Expression> items, ReadAll(node.Get("rexpr").List("items")));
  for (Expression& item : items) RETURN_IF_ERROR(Align(&value, &item, true));
  constexpr std::size_t kMany = 8;
  const bool has_set =
      items.size() > kMany && std::all_of(items.begin(), items.end(), [](const Expression& item) {
        return item.is_constant() && !item.constant.is_null();
      });
  const auto set = has_set ? std::make_shared<const ValueSet>(items) : nullptr;
  items.insert(items.begin(), std::move(value));
  Expression in = Expression::Of(Op::kIn, Kind::kBool, std::move(items));
  in.set = set;
  if (NamesOf(node, "name").back() != "<>") return in;
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(in)});
}

StatusOr<Expression> ExpressionReader::ReadPattern(const Node& node, std::string_view sign) {
  ASSIGN_OR_RETURN(Expression value, Read(node.Get("lexpr")));
  ASSIGN_OR_RETURN(const Expression pattern, Read(node.Get("rexpr")));
  if (!pattern.is_constant() || pattern.constant.kind != Kind::kText) {
    return ReferToPsql(pattern.location, "a pattern must be a string constant");
  }
  const auto kind =
      sign.find("~~") != std::string_view::npos ? Pattern::Kind::kLike : Pattern::Kind::kExpression;
  auto made = Pattern::Make(kind, pattern.constant.text, sign.ends_with('*'));
  if (!made.ok()) return Refuse(pattern.location, Message(made.status()));
  RETURN_IF_ERROR(CountBytes((*made)->memory(), pattern.location));
  if (!(*made)->caveat().empty()) query_->warnings.emplace_back((*made)->caveat());
  if (kind == Pattern::Kind::kExpression) query_->corrected = "regular expressions";
  if (IsEvent(value)) {
    query_->corrected = "patterns over the whole event";
    // An event begins with a brace.
    const std::string_view text = pattern.constant.text;
    const std::string_view start = kind == Pattern::Kind::kLike ? text.substr(0, 1)
                                   : text.starts_with('^') && text.find('|') == std::string::npos
                                       ? text.substr(1, 1)
                                       : "";
    if (!start.empty() && AsciiLower(start[0]) != AsciiUpper(start[0])) value = FieldNamedEvent();
  }
  ASSIGN_OR_RETURN(value, AsPrinted(std::move(value)));
  Expression matches = Expression::Of(Op::kMatches, Kind::kBool, {std::move(value)});
  matches.pattern = *std::move(made);
  if (!sign.starts_with('!')) return matches;
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(matches)});
}

StatusOr<Expression> ExpressionReader::ReadArrow(std::string_view sign, const Expression& left,
                                                 const Expression& right, int location) {
  const bool is_column = left.op == Op::kSlot;
  const Column* column = is_column ? &query_->columns[left.slot] : nullptr;
  const bool is_event = is_column && (column->source == Column::Source::kField ||
                                      column->source == Column::Source::kEvent);
  if (!is_event || !right.is_constant() || right.constant.is_null()) {
    return ReferToPsql(
        location,
        fmt::format("{} requires an event field on the left and a constant key on the right",
                    sign));
  }
  if (right.constant.kind == Kind::kInteger && right.constant.integer < 0) {
    return Refuse(location, "negative array indexes are not supported: the first element is 0");
  }
  FieldPath path = column->source == Column::Source::kField ? column->path : FieldPath{};
  AppendText(right.constant, &path.parts.emplace_back());
  path.folds = path.folds && !HasCapital(path.parts.back());
  Expression field = Field(std::move(path));
  if (sign == "->") return field;
  return Call("::text", {std::move(field)}, location);
}

StatusOr<Expression> ExpressionReader::ReadSubscript(const Node& node) {
  ASSIGN_OR_RETURN(Expression value, Read(node.Get("arg")));
  for (const Node& part : node.List("indirection")) {
    Expression name = Expression::Constant(Value::Text(part.Text("sval")));
    if (part.Flag("is_slice")) return Refuse(part.FirstLocation(), "slices are not supported");
    if (part.type == "A_Indices") {
      ASSIGN_OR_RETURN(name, Read(part.Get("uidx")));
    }
    ASSIGN_OR_RETURN(value, ReadArrow("->", value, name, node.Get("arg").location()));
  }
  return value;
}

StatusOr<Expression> ExpressionReader::ReadCase(const Node& node) {
  std::vector<Expression> parts;
  for (const Node& when : node.List("args")) {
    ASSIGN_OR_RETURN(Expression condition,
                     node.Has("arg") ? Read(when.Get("expr")) : ReadCondition(when.Get("expr")));
    if (node.Has("arg")) {
      ASSIGN_OR_RETURN(Expression value, Read(node.Get("arg")));
      ASSIGN_OR_RETURN(condition, ReadComparison("=", std::move(value), std::move(condition)));
    }
    ASSIGN_OR_RETURN(Expression result, Read(when.Get("result")));
    parts.push_back(std::move(condition));
    parts.push_back(std::move(result));
  }
  Expression otherwise = Expression::Constant(Value::Null());
  if (node.Has("defresult")) {
    ASSIGN_OR_RETURN(otherwise, Read(node.Get("defresult")));
  }
  parts.push_back(std::move(otherwise));
  Expression choice = Expression::Of(Op::kCase, Kind::kNull, std::move(parts));
  std::vector<Expression*> values = {&choice.arguments.back()};
  for (std::size_t i = 1; i < choice.arguments.size(); i += 2)
    values.push_back(&choice.arguments[i]);
  Unify(values, &choice);
  return choice;
}

}  // namespace carillon::sql
