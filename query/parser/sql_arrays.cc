// Arrays in the expressions of SQL: constants, subscripts, ANY and ALL, and their operators.
#include <algorithm>

#include "query/functions/functions.h"
#include "query/parser/sql_select.h"
#include "query/values/compound.h"
#include "query/values/json_text.h"
#include "query/values/letters.h"

namespace carillon::sql {
namespace {

bool IsStringConstant(const Expression& expression) {
  return expression.is_constant() && expression.constant.kind == Kind::kText;
}

std::string_view WithoutSpaces(std::string_view text) {
  constexpr std::string_view kSpaces = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
  return text.substr(0, text.find_last_not_of(kSpaces) + 1);
}

// The strings of '{a,"b c",NULL}'. False: it is no array of one dimension.
bool ParseArrayLiteral(std::string_view text, std::vector<Expression>* items) {
  text = WithoutSpaces(text);
  if (text.size() < 2 || text.front() != '{' || text.back() != '}') return false;
  text = WithoutSpaces(text.substr(1, text.size() - 2));
  while (!text.empty()) {
    if (!items->empty() && text[0] != ',') return false;
    text = WithoutSpaces(text.substr(items->empty() ? 0 : 1));
    const bool is_quoted = text.starts_with('"');
    std::string item;
    std::size_t at = is_quoted ? 1 : 0;
    for (; at < text.size() && text[at] != (is_quoted ? '"' : ','); ++at) {
      if (!is_quoted && (text[at] == '{' || text[at] == '}' || text[at] == '"')) return false;
      if (text[at] == '\\' && at + 1 < text.size()) ++at;
      item.push_back(text[at]);
    }
    if (is_quoted ? at == text.size() : item.empty()) return false;
    text = WithoutSpaces(text.substr(is_quoted ? at + 1 : at));
    const std::string_view said = is_quoted ? item : WithoutSpaces(item);
    const bool is_null = !is_quoted && AsciiLowered(said) == "null";
    items->push_back(Expression::Constant(is_null ? Value::Null() : Value::Text(said)));
  }
  return true;
}

// While EXISTS is read, the `slot` of its element is this plus the number of EXISTS around it.
constexpr std::uint32_t kOpenElement = 1U << 31;

bool ReadsRow(const Expression& leaf) {
  return leaf.op == Op::kSlot || leaf.op == Op::kAggregate || leaf.op == Op::kWindow ||
         (leaf.op == Op::kElement && leaf.slot >= kOpenElement);
}

// Prepares `body` to be evaluated for each element: it then reads `element` as kElement 0, and the
// values of the row as further kElement from `first` on. Appends those values to `extras`.
void BindOuterValues(std::uint32_t element, std::size_t first, Expression* body,
                     std::vector<Expression>* extras) {
  for (Expression& argument : body->arguments) BindOuterValues(element, first, &argument, extras);
  if (!ReadsRow(*body)) return;
  if (body->op == Op::kElement && body->slot == element) {
    body->slot = 0;
    return;
  }
  extras->push_back(*body);
  body->op = Op::kElement;
  body->slot = static_cast<std::uint32_t>(first + extras->size() - 1);
}

bool ReadsElement(const Expression& expression, std::uint32_t element) {
  return (expression.op == Op::kElement && expression.slot == element) ||
         std::ranges::any_of(expression.arguments,
                             [&](const Expression& one) { return ReadsElement(one, element); });
}

// Makes each use of `array` in `condition` a use of its element. False: it reads something else.
bool BindElement(const Expression& array, Expression* condition) {
  if (*condition == array) {
    *condition = Expression::SlotLike(0, array);
    condition->op = Op::kElement;
    return true;
  }
  return !ReadsRow(*condition) &&
         std::ranges::all_of(condition->arguments,
                             [&](Expression& argument) { return BindElement(array, &argument); });
}

}  // namespace

std::uint32_t OrderingsOf(std::string_view sign) {
  if (sign == "<>") return kIfLess | kIfGreater;
  if (sign == "=") return kIfEqual;
  if (sign == "<" || sign == ">") return sign == "<" ? kIfLess : kIfGreater;
  if (sign == "<=" || sign == ">=") return kIfEqual | OrderingsOf(sign.substr(0, 1));
  return 0;
}

StatusOr<Expression> ExpressionReader::MakeArray(std::vector<Expression> elements, int location) {
  Expression array = Expression::Of(Op::kArray, Kind::kNull, std::move(elements));
  std::vector<Expression*> values;
  for (Expression& value : array.arguments) values.push_back(&value);
  Unify(values, &array);
  if (array.element) return ReferToPsql(location, "arrays of arrays are not supported");
  array.element = std::exchange(array.kind, Kind::kJson);
  array.location = location;
  return FoldOrCheck(std::move(array));
}

bool HasKnownElements(const Expression& array) {
  return array.op == Op::kArray || IsStringConstant(array) ||
         (array.is_constant() && IsArray(array.constant));
}

StatusOr<std::vector<Expression>> ExpressionReader::ElementsOf(const Expression& array) {
  if (!HasKnownElements(array)) return ReferToPsql(array.location, "expected a constant array");
  if (array.op == Op::kArray) return array.arguments;
  const auto most = static_cast<std::size_t>(std::ranges::count(array.constant.text, ',')) + 1;
  RETURN_IF_ERROR(CountBytes(most * sizeof(Expression), array.location));
  std::vector<Expression> elements;
  if (IsStringConstant(array)) {
    if (ParseArrayLiteral(array.constant.text, &elements)) return elements;
    return Refuse(array.location, fmt::format("'{}' is not a valid array", array.constant.text));
  }
  Scratch scratch;
  for (Members members(array.constant, &scratch); members.Next();) {
    ASSIGN_OR_RETURN(elements.emplace_back(),
                     AsElementOf(array, Expression::Constant(members.value())));
  }
  return elements;
}

Status ExpressionReader::CoerceToArray(Expression* text, Kind element) {
  if (!IsStringConstant(*text)) return OkStatus();
  ASSIGN_OR_RETURN(auto elements, ElementsOf(*text));
  for (Expression& one : elements) {
    const std::string_view said = one.constant.text;
    const bool is_number = element == Kind::kNull && OwnNumberOf(Value::Text(said));
    RETURN_IF_ERROR(Coerce(&one, is_number ? Kind::kDouble : element));
  }
  ASSIGN_OR_RETURN(*text, MakeArray(std::move(elements), text->location));
  return OkStatus();
}

// An array holds times and intervals as strings.
StatusOr<Expression> ExpressionReader::AsElementOf(const Expression& array, Expression value) {
  const Kind kind = array.element.value_or(Kind::kNull);
  if (kind == Kind::kTime || kind == Kind::kInterval) {
    ASSIGN_OR_RETURN(value, Call(kind == Kind::kTime ? "::time" : "::interval", {std::move(value)},
                                 array.location));
  }
  if (!value.is_constant() || (kind == Kind::kDouble && value.constant.is_number()))
    value.kind = kind;
  value.time_type = array.time_type;
  return value;
}

StatusOr<Expression> ExpressionReader::ReadIndex(const Node& part, Expression value, int location) {
  if (part.type != "A_Indices") {
    return ReadArrow("->", std::move(value), Expression::Constant(Value::Text(part.Text("sval"))),
                     location);
  }
  if (part.Flag("is_slice") && !value.element) {
    return Refuse(
        part.FirstLocation(),
        "slices are not supported for the arrays of events: take single elements, as in x[0]");
  }
  Expression first = Expression::Constant(Value::Integer(1));
  Expression last = Expression::Constant(Value::Integer(INT32_MAX));
  if (part.Has("lidx")) {
    ASSIGN_OR_RETURN(first, Read(part.Get("lidx")));
  }
  if (part.Has("uidx")) {
    ASSIGN_OR_RETURN(last, Read(part.Get("uidx")));
  }
  if (!value.element) return ReadArrow("->", std::move(value), std::move(last), location);
  if (part.Flag("is_slice")) {
    return Call("a slice", {std::move(value), std::move(first), std::move(last)}, location);
  }
  const Expression type = Expression::SlotLike(0, value);
  ASSIGN_OR_RETURN(Expression element,
                   Call("a subscript", {std::move(value), std::move(last)}, location));
  return AsElementOf(type, std::move(element));
}

StatusOr<Expression> ExpressionReader::ReadSubscript(const Node& node) {
  const Node of = node.Get("arg");
  const std::vector<Node> parts = node.List("indirection");
  if (parts.size() > kMaxExpressionDepth)
    return Refuse(of.location(), "there are too many subscripts ([...]) in one expression");
  // The first element of array_agg needs no array.
  const bool is_first = of.type == "FuncCall" && NameOf(of) == "array_agg" &&
                        !of.Flag("agg_distinct") && !parts[0].Flag("is_slice") &&
                        parts[0].Get("uidx").Part("ival").Number("ival", 0) == 1;
  ASSIGN_OR_RETURN(Expression value, is_first ? ReadAggregate("first of array_agg", of) : Read(of));
  for (const Node& part : std::span(parts).subspan(is_first ? 1 : 0)) {
    ASSIGN_OR_RETURN(value, ReadIndex(part, std::move(value), of.location()));
  }
  return value;
}

StatusOr<Expression> ExpressionReader::Quantify(std::string_view sign, bool is_all,
                                                Expression value, Expression array, int location) {
  const bool is_pattern = IsPatternSign(sign);
  const std::uint32_t orderings = OrderingsOf(sign);
  const bool is_known = HasKnownElements(array);
  if (orderings == 0 && !(is_pattern && is_known)) {
    return ReferToPsql(location,
                       "ANY and ALL take a comparison, or LIKE or ~ with constant patterns");
  }
  if (!is_known) {
    // ALL holds unless some element fails.
    Expression any = Expression::Of(Op::kAny, Kind::kBool, {std::move(value), std::move(array)});
    any.slot = is_all ? (kIfLess | kIfEqual | kIfGreater) ^ orderings : orderings;
    return is_all ? Expression::Of(Op::kNot, Kind::kBool, {std::move(any)}) : any;
  }
  ASSIGN_OR_RETURN(std::vector<Expression> elements, ElementsOf(array));
  if (elements.empty()) return Expression::Constant(Value::Bool(is_all));
  if (sign == (is_all ? "<>" : "=")) return MakeIn(std::move(value), std::move(elements), is_all);
  std::vector<Expression> tests;
  for (Expression& element : elements) {
    RETURN_IF_ERROR(CountCopy(value));
    ASSIGN_OR_RETURN(tests.emplace_back(), is_pattern
                                               ? MakeMatch(sign, value, element)
                                               : ReadComparison(sign, value, std::move(element)));
  }
  return Expression::Of(is_all ? Op::kAnd : Op::kOr, Kind::kBool, std::move(tests));
}

StatusOr<Expression> ExpressionReader::ReadAnyElement(const Node& call) {
  constexpr std::string_view kUsage =
      "any_element takes a field and a condition on that field alone, as in any_element(tags, tags "
      "LIKE 'eu%')";
  const std::vector<Node> arguments = call.List("args");
  if (arguments.size() != 2) return Refuse(call.location(), kUsage);
  ASSIGN_OR_RETURN(Expression array, Read(arguments[0]));
  ASSIGN_OR_RETURN(Expression condition, ReadCondition(arguments[1]));
  if (array.is_constant() || !BindElement(array, &condition))
    return Refuse(call.location(), kUsage);
  return Expression::Of(Op::kAnyElement, Kind::kBool, {std::move(array), std::move(condition)});
}

Expression ExpressionReader::NextElement(const std::string& name) const {
  Expression element = Expression::Of(Op::kElement, Kind::kNull, {});
  element.slot = kOpenElement + static_cast<std::uint32_t>(elements_.size());
  element.text = std::make_shared<const std::string>(name);
  return element;
}

StatusOr<Expression> ExpressionReader::ReadOverElements(Expression array, NamedElement element,
                                                        const Node& condition) {
  const std::uint32_t slot = NextElement({}).slot;
  elements_.push_back(std::move(element));
  StatusOr<Expression> test = Expression::Constant(Value::Bool(true));
  if (!condition.type.empty()) test = ReadFilter(condition);
  elements_.pop_back();
  RETURN_IF_ERROR(test.status());
  if (HasOp(*test, Op::kWindow)) {
    return Refuse(condition.FirstLocation(), "window functions are not allowed in WHERE");
  }
  std::vector<Expression> arguments(2);
  // Op::kAnyElement would test a null itself.
  arguments[0] = Expression::Of(Op::kCoalesce, Kind::kJson,
                                {std::move(array), Expression::Constant(Value::Json("[]"))});
  std::vector<Expression> extras;
  BindOuterValues(slot, 1, &*test, &extras);
  arguments[1] = *std::move(test);
  arguments.insert(arguments.end(), extras.begin(), extras.end());
  return Expression::Of(Op::kIsTrue, Kind::kBool,
                        {Expression::Of(Op::kAnyElement, Kind::kBool, std::move(arguments))});
}

StatusOr<Expression> ExpressionReader::ReadAggregatesOfElements(Expression array,
                                                                NamedElement element,
                                                                const Node& condition,
                                                                const Node& value) {
  const std::uint32_t slot = NextElement({}).slot;
  elements_.push_back(std::move(element));
  StatusOr<Expression> result = Expression::Constant(Value::Bool(true));
  if (!condition.type.empty()) result = ReadFilter(condition);
  if (result.ok()) {
    std::optional<FoldedArray> outer = std::exchange(
        folded_,
        FoldedArray{.array = std::move(array), .element = slot, .condition = *std::move(result)});
    const bool was_in_aggregate = std::exchange(in_aggregate_, false);
    result = Read(value);
    in_aggregate_ = was_in_aggregate;
    folded_ = std::move(outer);
  }
  elements_.pop_back();
  RETURN_IF_ERROR(result.status());
  if (ReadsElement(*result, slot) || HasOp(*result, Op::kAggregate) ||
      HasOp(*result, Op::kWindow)) {
    return Refuse(value.FirstLocation(),
                  "a subquery over an array can select its elements only within aggregates, and "
                  "cannot have a window function");
  }
  return result;
}

StatusOr<Expression> ExpressionReader::FoldElements(const Aggregate& aggregate, Expression value,
                                                    int location) {
  const FoldedArray& folded = *folded_;  // NOLINT(bugprone-unchecked-optional-access): required
  const AggregateKind kind = aggregate.kind;
  if (IsInterpolated(kind) || kind == AggregateKind::kDiscreteQuantile ||
      kind == AggregateKind::kSketchedDistinct) {
    return ReferToPsql(
        location,
        "this aggregate is not supported over an array: put the array into the outer FROM");
  }
  Expression argument = aggregate.argument.value_or(Expression::Constant(Value::Bool(true)));
  Expression filter = Expression::Of(Op::kAnd, Kind::kBool, {folded.condition});
  if (aggregate.filter) filter.arguments.push_back(*aggregate.filter);
  // PostgreSQL would compute it over the rows of the outer query.
  if (HasOp(argument, Op::kSlot) && !ReadsElement(argument, folded.element) && !aggregate.filter) {
    return Refuse(location, "an aggregate over an array must use its elements");
  }
  std::vector<Expression> extras;
  BindOuterValues(folded.element, 2, &filter, &extras);
  BindOuterValues(folded.element, 2, &argument, &extras);
  value.op = Op::kFoldElements;
  value.slot = static_cast<std::uint32_t>(kind) + (aggregate.distinct ? kFoldsDistinct : 0);
  value.arguments = {folded.array, std::move(filter), std::move(argument)};
  value.arguments.insert(value.arguments.end(), extras.begin(), extras.end());
  RETURN_IF_ERROR(CountCopy(value));
  return value;
}

StatusOr<Expression> ExpressionReader::ReadPath(std::string_view sign, Expression value,
                                                const Expression& path, int location) {
  ASSIGN_OR_RETURN(auto keys, ElementsOf(path));
  if (keys.size() > kMaxExpressionDepth)
    return Refuse(location, "the JSON path has too many parts");
  for (Expression& key : keys) {
    if (key.constant.text.starts_with('-') && NumberOf(key.constant.text)) {
      RETURN_IF_ERROR(Coerce(&key, Kind::kInteger));
    }
    ASSIGN_OR_RETURN(value, ReadArrow("->", std::move(value), std::move(key), location));
  }
  if (sign == "#>") return value;
  return Call("jsonb_as_text", {std::move(value)}, location);
}

// An array or object of an event equals a constant whatever its spaces and the order of its keys.
StatusOr<Expression> ExpressionReader::OrSameContents(Expression equality) {
  const std::size_t at = equality.arguments[0].is_constant() ? 1 : 0;
  const Expression& side = equality.arguments[at];
  const std::string_view text = equality.arguments[1 - at].constant.text;
  // A cast returns the normal style, which a constant in another style could never equal.
  std::string normal;
  const bool skips_cast =
      side.function == FindFunction("::text") && Restyle(text, {}, &normal) != text;
  const Expression& value = skips_cast ? side.arguments[0] : side;
  const bool may_be_json =
      value.kind == Kind::kNull || (value.kind == Kind::kJson && !value.element);
  if (!may_be_json || IsEvent(value) || (!text.starts_with('{') && !text.starts_with('['))) {
    return equality;
  }
  Expression json = equality.arguments[1 - at];
  if (!Coerce(&json, Kind::kJson).ok()) return equality;
  RETURN_IF_ERROR(CountCopy(value));
  ASSIGN_OR_RETURN(Expression same, Call("= of JSON", {value, std::move(json)}, value.location));
  return Expression::Of(Op::kOr, Kind::kBool, {std::move(equality), std::move(same)});
}

// Beside an array or object a constant is JSON. Only the events show whether a field is one.
StatusOr<Expression> ExpressionReader::MakeConcatenation(Expression left, Expression right,
                                                         int location) {
  Expression json = IsStringConstant(left) || !right.is_constant() ? left : right;
  const bool is_json = json.is_constant() && json.kind != Kind::kJson &&
                       (json.kind != Kind::kText || Coerce(&json, Kind::kJson).ok()) &&
                       json.kind != Kind::kTime && !json.constant.is_null();
  std::vector<Expression> arguments = {std::move(left), std::move(right)};
  if (is_json) arguments.push_back(std::move(json));
  return Call("||", std::move(arguments), location);
}

StatusOr<Expression> ExpressionReader::MakeJsonCall(std::string_view name,
                                                    std::vector<Expression> arguments,
                                                    int location) {
  Expression list = Expression::Of(Op::kArray, Kind::kJson, std::move(arguments));
  std::vector<Expression>& items = list.arguments;
  if (name.starts_with("extract_path")) {
    if (items.size() < 2)
      return Refuse(
          location,
          "expected a value and the parts of a path, as in jsonb_extract_path(x, 'a', 'b')");
    Expression value = std::move(items.front());
    items.erase(items.begin());
    return ReadPath(name.ends_with("_text") ? "#>>" : "#>", std::move(value), list, location);
  }
  const bool is_object = name == "build_object";
  if (is_object && items.size() % 2 != 0)
    return Refuse(location,
                  "expected pairs of a key and a value, as in jsonb_build_object('a', 1)");
  for (std::size_t i = 0; i < items.size(); ++i) {
    const bool is_date = items[i].kind == Kind::kTime && items[i].time_type == TimeType::kDate;
    if (!is_date && (!is_object || i % 2 == 1)) continue;
    ASSIGN_OR_RETURN(items[i], Call("::text", {items[i]}, location));
  }
  if (!is_object) return list;
  return Call("jsonb_build_object of pairs", {std::move(list)}, location);
}

StatusOr<Expression> ExpressionReader::MakeEntry(Expression key, Expression value, int location) {
  ASSIGN_OR_RETURN(Expression text, Call("::text", {std::move(key)}, location));
  return MakeJsonCall("build_array", {std::move(text), std::move(value)}, location);
}

StatusOr<Expression> ExpressionReader::ReadRowAsJson(const Node& call) {
  const std::vector<Node> arguments = call.List("args");
  const std::vector<std::string> name =
      arguments.size() == 1 ? NamesOf(arguments[0], "fields") : std::vector<std::string>();
  const std::vector<Table>& tables = scope_->tables();
  const bool is_row = name.size() == 1 || (name.size() == 2 && name[1].empty());  // t, or t.*
  const auto table = is_row ? std::ranges::find(tables, name[0], &Table::name) : tables.end();
  if (table == tables.end() || table->is_bucket ||
      select_->MayLackRow(static_cast<std::size_t>(table - tables.begin()))) {
    return ReferToPsql(call.location(),
                       "row_to_json takes the name of a subquery or view that no outer join makes "
                       "optional: write event, or jsonb_build_object('name', x)");
  }
  Expression entries = Expression::Of(Op::kArray, Kind::kJson, {});
  for (const Output& column : table->columns) {
    RETURN_IF_ERROR(CountCopy(column.value));
    ASSIGN_OR_RETURN(
        entries.arguments.emplace_back(),
        MakeEntry(Expression::Constant(Value::Text(column.name)), column.value, call.location()));
  }
  return Call("json_object_agg of entries", {std::move(entries)}, call.location());
}

// A string is an array beside an array of SQL, or if it is no JSON.
StatusOr<Expression> ExpressionReader::ReadContainment(std::string_view sign, Expression left,
                                                       Expression right, int location) {
  if (sign.starts_with('?')) {
    if (left.kind == Kind::kText) RETURN_IF_ERROR(Coerce(&left, Kind::kJson));
    if (sign != "?") RETURN_IF_ERROR(CoerceToArray(&right, Kind::kText));
  } else {
    for (const auto& [side, other] : {std::pair(&left, &right), std::pair(&right, &left)}) {
      if (side->kind != Kind::kText) continue;
      if (other->element || sign == "&&" || !Coerce(side, Kind::kJson).ok()) {
        RETURN_IF_ERROR(CoerceToArray(side, other->element.value_or(Kind::kNull)));
      }
    }
  }
  return Call(sign, {std::move(left), std::move(right)}, location);
}

}  // namespace carillon::sql
