// Functions and casts of SQL.
#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "base/time/event_time.h"
#include "query/functions/functions.h"
#include "query/functions/pattern.h"
#include "query/parser/nearest_function.h"
#include "query/parser/sql_select.h"
#include "query/values/letters.h"
#include "query/values/time_text.h"

namespace carillon::sql {
namespace {

std::string_view CastOf(std::string_view type) {
  struct Cast {
    std::string_view type;
    std::string_view function;
  };
  constexpr Cast kCasts[] = {
      {"int2", "::integer"},      {"int4", "::integer"},   {"int8", "::integer"},
      {"float4", "::number"},     {"float8", "::number"},  {"numeric", "::number"},
      {"text", "::text"},         {"varchar", "::text"},   {"bpchar", "::text"},
      {"bool", "::boolean"},      {"timestamp", "::time"}, {"timestamptz", "::time"},
      {"interval", "::interval"}, {"date", "::date"},      {"time", "::clock"},
  };
  for (const Cast& cast : kCasts) {
    if (cast.type == type) return cast.function;
  }
  return {};
}

// Whether the fraction of a second does not matter for the function's result.
bool NeedsOnlySecond(std::string_view function, const std::vector<Expression>& arguments) {
  if (function == "::date") return true;
  const Value& what = arguments[0].constant;
  if (function == "date_bin") {
    const bool has_whole_origin =
        arguments.size() < 3 ||
        (arguments[2].is_constant() && arguments[2].constant.integer % kSecondUs == 0);
    return what.integer % kSecondUs == 0 && has_whole_origin;
  }
  const bool has_fraction =
      what.text == "epoch" || what.text.starts_with("milli") || what.text.starts_with("micro");
  if (function == "date_trunc") return !has_fraction;
  return function == "extract" && !has_fraction && what.text != "second";
}

bool TakesTime(std::string_view function) {
  return function == "date_trunc" || function == "date_bin" || function == "extract";
}

// The function that casts JSON to text exactly as the stored event spells it.
constexpr std::string_view kCastToStoredText = "::stored text";

// Whether `text` has an escape such as that of U+00E9, or its beginning. Compact JSON has these
// only for control characters, and "C:\\users" has none.
bool HasNeedlessEscape(std::string_view text) {
  const std::size_t at = text.find("\\u");
  if (at == std::string_view::npos) return false;
  const std::string_view code = text.substr(at + 2, 4);
  const auto is_other_letter = [](char c) {
    return (c >= 'g' && c <= 'z') || (c >= 'G' && c <= 'Z');
  };
  return std::ranges::none_of(code, is_other_letter) && !code.starts_with("000") &&
         !code.starts_with("001");
}

// Whether a call of `function` searches its first argument for spaces or escapes that compact JSON
// lacks. Such a call is meant for the JSON text as it was stored.
bool SearchesStoredText(std::string_view function, const std::vector<Expression>& arguments) {
  constexpr auto kSearches =
      std::to_array<std::string_view>({"strpos", "position", "starts_with", "split_part", "replace",
                                       "substring", "regexp_match", "regexp_replace"});
  if (std::ranges::count(kSearches, function) == 0 || !arguments[1].is_constant()) return false;
  const std::string_view sought = arguments[1].constant.text;
  constexpr auto kSpellings = std::to_array<std::string_view>({"\": ", "\":\\s", "\", \""});
  return HasNeedlessEscape(sought) ||
         std::ranges::any_of(kSpellings, [&](std::string_view spelling) {
           const std::size_t at = sought.find(spelling);
           // In a regular expression, the space may be optional.
           return at != std::string_view::npos &&
                  sought.substr(at + spelling.size()).find_first_of("?*") != 0;
         });
}

// Makes the casts of an event or a field to text within `expression` return the stored JSON.
void CastToStoredText(const Query& query, Expression* expression) {
  for (Expression& argument : expression->arguments) CastToStoredText(query, &argument);
  if (expression->function != FindFunction("::text")) return;
  const Expression& value = expression->arguments[0];
  if (value.op != Op::kSlot) return;
  const Column::Source source = query.columns[value.slot].source;
  if (source == Column::Source::kEvent || source == Column::Source::kField) {
    expression->function = FindFunction(kCastToStoredText);
  }
}

// An ordinary value for the subject of a function.
Expression SampleFor(const Expression& subject, char letter) {
  if (subject.kind == Kind::kInterval) return Expression::Constant(Value::Interval(0, 0));
  if (letter == 't') return Expression::Constant(Value::Time(0));
  return Expression::Constant(letter == 's' ? Value::Text("a") : Value::Integer(1));
}

// "date_trunc does not accept 'fortnight'"
std::string WhyRefused(const Expression& call) {
  const std::string_view name = call.function->name;
  if ((name.starts_with("regexp_") || name == "substring") && call.arguments[1].is_constant()) {
    const auto made = Pattern::Make(Pattern::Kind::kSearch, call.arguments[1].constant.text, false);
    if (!made.ok()) return std::string(Message(made.status()));
  }
  std::vector<std::string> constants;
  for (const Expression& argument : call.arguments) {
    if (!argument.is_constant() || argument.constant.is_null()) continue;
    std::string text;
    AppendText(argument.constant, &text);
    constants.push_back(argument.constant.is_number() ? text : fmt::format("'{}'", text));
  }
  return fmt::format("{} does not accept {}",
                     name == "local_to_instant" ? "timezone" : name.substr(0, name.find(" of ")),
                     fmt::join(constants, ", "));
}

std::string WhyUnknown(std::string_view function) {
  const std::string nearest = NearestFunction(function);
  return fmt::format("there is no function {}{}{} (carillon psql has all that PostgreSQL has)",
                     function, nearest.empty() ? "" : "; the nearest is ", nearest);
}

// The end of the refusal of a cast.
std::string_view NearestCast(std::string_view type) {
  if (type == "inet" || type == "cidr") return " except in a test such as x::inet << '10.0.0.0/8'";
  const bool is_number =
      type == "money" || type == "int64" || type == "float64" || type == "double";
  return is_number ? ": write ::numeric" : ": write ::text";
}

// Whether PostgreSQL's interval would also have fewer than 24 hours beside its days.
bool IsDifferenceOfTimes(const Expression& interval) {
  if (interval.time_type == TimeType::kClock || interval.function == FindFunction("age") ||
      interval.function == FindFunction("justify_interval"))
    return true;
  return interval.op == Op::kCall && interval.function->name == "-" &&
         interval.arguments[0].kind != Kind::kInterval;
}

}  // namespace

std::string WhyNoRowsHere(std::string_view function) {
  return fmt::format("{} returns rows: put it in FROM{}", function,
                     function == "regexp_matches" ? ", or write regexp_match for the first match"
                                                  : ", or test its rows with EXISTS");
}

std::string NameOf(const Node& node) {
  if (node.type == "ColumnRef") return NamesOf(node, "fields").back();
  if (node.type == "FuncCall") return NamesOf(node, "funcname").back();
  if (node.type == "TypeCast") return NameOf(node.Get("arg"));
  if (node.type == "A_Indirection" && node.Get("arg").type == "FuncCall")
    return NameOf(node.Get("arg"));
  if (node.type == "A_ArrayExpr" || node.Text("subLinkType") == "ARRAY_SUBLINK") return "array";
  if (node.Text("subLinkType") == "EXISTS_SUBLINK") return "exists";
  if (node.Text("subLinkType") == "EXPR_SUBLINK") {
    const std::vector<Node> targets = node.Get("subselect").List("targetList");
    if (targets.empty()) return "?column?";
    return targets[0].Has("name") ? std::string(targets[0].Text("name"))
                                  : NameOf(targets[0].Get("val"));
  }
  if (node.type == "GroupingFunc") return "grouping";
  if (node.type == "CoalesceExpr") return "coalesce";
  if (node.type == "CaseExpr") return "case";
  if (node.type == "SQLValueFunction") return node.Text("op") == "SVFOP_USER" ? "user" : "now";
  return "?column?";
}

// A time as the string that PostgreSQL prints; anything else as it is.
StatusOr<Expression> ExpressionReader::AsPrinted(Expression value) {
  if (value.element) {
    return ReferToPsql(value.location,
                       "an array cannot be used as a string here: write array_to_string");
  }
  if (value.kind != Kind::kTime) return value;
  const Value suffix = value.time_type == TimeType::kDate    ? Value::Null()
                       : value.time_type == TimeType::kLocal ? Value::Text("")
                                                             : Value::Text("+00");
  const int location = value.location;
  return Call("::text of a time", {std::move(value), Expression::Constant(suffix)}, location);
}

// Computes a call of constants, and refuses constants that a function cannot take.
StatusOr<Expression> ExpressionReader::FoldOrCheck(Expression call) {
  const auto varying = std::ranges::count_if(
      call.arguments, [](const Expression& argument) { return !argument.is_constant(); });
  const int subject = call.op == Op::kCall ? call.function->subject : Function::kNoSubject;
  const auto at = static_cast<std::size_t>(subject);
  const bool has_sample = varying == 1 && subject >= 0 && !call.arguments[at].is_constant();
  if (varying > 0 && !has_sample) return call;
  Expression probe = call;
  if (has_sample) probe.arguments[at] = SampleFor(call.arguments[at], call.function->Takes(at));
  Expression result;
  if (const Warnings raised = Try(probe, &result); raised.values() > 0) {
    if (raised.has_strings_too_long()) {
      return Refuse(call.location, fmt::format("this constant would have more than {} MiB",
                                               kMaxConstantBytes >> 20));
    }
    if (call.op != Op::kCall || (subject < 0 && open_cases_ > 0)) return call;
    if (subject < 0) return Refuse(call.location, WhyRefused(call));
    return Refuse(call.location, WhyRefused(call) + " (carillon psql has all that PostgreSQL has)");
  }
  if (has_sample) return call;
  result.time_type = call.time_type;
  result.element = call.element;
  if (call.kind == Kind::kDouble && result.kind == Kind::kInteger) result.kind = Kind::kDouble;
  return result;
}

StatusOr<Expression> ExpressionReader::Call(std::string_view name,
                                            std::vector<Expression> arguments, int location) {
  if (name == "timezone" && arguments.size() == 2 && arguments[1].kind == Kind::kTime &&
      arguments[1].time_type == TimeType::kLocal) {
    name = "local_to_instant";
  }
  // The stored text exists only beside a value that was just read, so SQL cannot name that cast.
  const bool is_hidden =
      name == kCastToStoredText || name == kBucketFunction || name == kBetweenFunction;
  const Function* const function = is_hidden ? nullptr : FindFunction(name);
  if (function == nullptr) {
    return Refuse(location, WhyUnknown(name));
  }
  if (arguments.size() < function->least || arguments.size() > function->most) {
    return Refuse(location, fmt::format("{} does not take {} arguments", name, arguments.size()));
  }
  RETURN_IF_ERROR(CoerceArguments(*function, &arguments));
  if (name == "to_char" && arguments[0].time_type == TimeType::kLocal &&
      AsciiLowered(arguments[1].constant.text).contains("tz")) {
    query_->warnings.emplace_back("to_char prints the zone UTC for a local time, which has none");
  }
  if (name == "::text" || name == "||" || name.starts_with("concat")) {
    for (Expression& argument : arguments) {
      ASSIGN_OR_RETURN(argument, AsPrinted(std::move(argument)));
    }
  }
  if (SearchesStoredText(name, arguments)) CastToStoredText(*query_, arguments.data());
  const std::size_t time_at = name == "::date" ? 0 : 1;
  if ((name == "::date" || (TakesTime(name) && arguments[0].is_constant())) &&
      arguments[time_at].op == Op::kSlot && NeedsOnlySecond(name, arguments) &&
      query_->columns[arguments[time_at].slot].source == Column::Source::kTime) {
    arguments[time_at] = SecondOf(arguments[time_at]);
  }
  if (name == "extract" && arguments[1].kind == Kind::kInterval &&
      (arguments[0].constant.text == "day" || arguments[0].constant.text == "hour") &&
      !IsDifferenceOfTimes(arguments[1])) {
    query_->warnings.emplace_back(
        "extract counts 24 hours of an interval as a day, which PostgreSQL does not always do; "
        "extract(epoch FROM ...) gives the whole length");
  }
  Expression call = Expression::Of(Op::kCall, function->kind, std::move(arguments));
  call.function = function;
  call.location = location;
  if (name == "greatest" || name == "least") {
    std::vector<Expression*> values;
    for (Expression& value : call.arguments) values.push_back(&value);
    Unify(values, &call);
  } else {
    InferType(&call);
  }
  return FoldOrCheck(std::move(call));
}

StatusOr<Expression> ExpressionReader::ReadMoment(const Node& node) {
  const std::string_view op = node.Text("op");
  Expression now = Expression::Constant(Value::Time(options_.now_us));
  if (op == "SVFOP_CURRENT_DATE") return Call("::date", {std::move(now)}, node.location());
  if (op.contains("LOCALTIMESTAMP")) now.time_type = TimeType::kLocal;
  if (op.contains("TIMESTAMP")) return now;
  // There are no users here: what PostgreSQL takes for one is a field.
  if (op == "SVFOP_USER") return ReadName({.parts = {"user"}}, node.location());
  return ReferToPsql(
      node.location(),
      "this value is not supported: SQL keywords such as CURRENT_ROLE have no meaning here");
}

namespace {

// What `interval '1' day` means: PostgreSQL's numbers of the units, as bits.
std::string_view UnitOfInterval(std::int64_t mask) {
  struct Unit {
    int bit;
    std::string_view name;
  };
  constexpr Unit kUnits[] = {{1, "mon"}, {2, "year"},    {3, "day"},
                             {10, "h"},  {11, "minute"}, {12, "s"}};
  for (const Unit& unit : kUnits) {
    if (mask == std::int64_t{1} << unit.bit) return unit.name;
  }
  return "";
}

std::vector<std::int64_t> SizesOf(const Node& type) {
  std::vector<std::int64_t> sizes;
  for (const Node& size : type.List("typmods")) {
    sizes.push_back(size.Part("ival").Number("ival", 0));
  }
  return sizes;
}

bool IsJsonType(std::string_view type) {
  return type == "json" || type == "jsonb";
}

bool IsArrow(const Node& node) {
  const std::vector<std::string> names = NamesOf(node, "name");
  return !names.empty() && (names.back() == "->" || names.back() == "#>");
}

constexpr std::string_view kTextOfJson =
    "a cast from JSON to text returns a string without its quotes, unlike in PostgreSQL; write ->> "
    "or #>>";

}  // namespace

bool IsWrittenAsJson(const Node& node) {
  const std::vector<std::string> type = NamesOf(node.Part("typeName"), "names");
  return IsArrow(node) || (!type.empty() && IsJsonType(type.back()));
}

// `value` is what `argument` yields. A string that came out of JSON is not read as JSON again.
StatusOr<Expression> ExpressionReader::CastToJson(const Node& argument, Expression value,
                                                  int location) {
  if (!value.is_constant()) {
    const bool may_be_string = value.kind == Kind::kNull || value.kind == Kind::kText;
    if (!may_be_string || IsWrittenAsJson(argument)) return value;
    return Call("::jsonb", {std::move(value)}, location);
  }
  if (value.constant.text == "null") {
    query_->warnings.emplace_back(
        "'null'::jsonb is SQL's null here, which equals nothing; write IS NULL");
  }
  RETURN_IF_ERROR(Coerce(&value, Kind::kJson));
  if (value.kind == Kind::kText) value.kind = Kind::kNull;
  return value;
}

StatusOr<Expression> ExpressionReader::ReadCast(const Node& node) {
  ASSIGN_OR_RETURN(Expression value, Read(node.Get("arg")));
  const std::vector<std::string> names = NamesOf(node.Part("typeName"), "names");
  const std::string type = names.empty() ? "" : names.back();
  std::vector<std::string>& warnings = query_->warnings;
  // In (a->'b')::text::int the quotes cannot be meant.
  if (node.Get("arg").type == "TypeCast" && IsArrow(node.Get("arg").Get("arg")) &&
      !warnings.empty() && warnings.back() == kTextOfJson) {
    warnings.pop_back();
  }
  if (CastOf(type) == "::text" && IsArrow(node.Get("arg"))) warnings.emplace_back(kTextOfJson);
  if (!node.Part("typeName").Has("arrayBounds")) return Cast(node, type, std::move(value));
  if (!HasKnownElements(value)) {
    return ReferToPsql(value.location,
                       "only a constant can be cast to an array: cast each element of unnest, or "
                       "one such as x[1]");
  }
  ASSIGN_OR_RETURN(auto elements, ElementsOf(value));
  for (Expression& element : elements) {
    ASSIGN_OR_RETURN(element, Cast(node, type, std::move(element)));
  }
  return MakeArray(std::move(elements), node.location());
}

StatusOr<Expression> ExpressionReader::Cast(const Node& node, const std::string& type,
                                            Expression value) {
  const int location = std::max(node.location(), node.Part("typeName").location());
  const std::string_view function = CastOf(type);
  if (IsJsonType(type)) return CastToJson(node.Get("arg"), std::move(value), location);
  if (function.empty()) {
    return ReferToPsql(location,
                       fmt::format("casts to {} are not supported{}", type, NearestCast(type)));
  }
  const std::vector<std::int64_t> sizes = SizesOf(node.Part("typeName"));
  const Kind wanted = FindFunction(function)->kind;
  const bool is_literal = value.is_constant() && value.constant.kind == Kind::kText;
  if (type == "time" && sizes.empty()) return Call(function, {std::move(value)}, location);
  if (type == "interval" && sizes.size() == 1 && is_literal && !UnitOfInterval(sizes[0]).empty() &&
      NumberOf(value.constant.text).value_or(Value()).kind == Kind::kInteger) {
    value = Expression::Constant(
        Value::Text(fmt::format("{} {}", value.constant.text, UnitOfInterval(sizes[0]))));
  } else if ((wanted == Kind::kInterval || wanted == Kind::kTime) && !sizes.empty()) {
    return ReferToPsql(location,
                       fmt::format("a precision or a unit for this {} is not supported", type));
  }
  const TimeType time_type = type == "date"        ? TimeType::kDate
                             : type == "timestamp" ? TimeType::kLocal
                                                   : TimeType::kInstant;
  if (is_literal) RETURN_IF_ERROR(Coerce(&value, wanted, time_type));
  if (is_literal && wanted == Kind::kInteger && value.kind != Kind::kInteger) {
    return Refuse(value.location, fmt::format("'{}' is not a valid integer", *value.text));
  }
  ASSIGN_OR_RETURN(Expression cast, Call(function, {std::move(value)}, location));
  cast.time_type = time_type;
  // varchar(3), numeric(10, 2)
  const bool is_text = function == "::text";
  if (sizes.empty() || (!is_text && type != "numeric")) return cast;
  const std::int64_t size = is_text ? sizes[0] : sizes.size() > 1 ? sizes[1] : 0;
  return Call(is_text ? "left" : "round",
              {std::move(cast), Expression::Constant(Value::Integer(size))}, node.location());
}

StatusOr<Expression> ExpressionReader::ReadCoalesce(const Node& node) {
  ++open_coalesces_;
  StatusOr<std::vector<Expression>> arguments = ReadAll(node.List("args"));
  --open_coalesces_;
  RETURN_IF_ERROR(arguments.status());
  return Coalesce(*std::move(arguments));
}

// PostgreSQL refuses such a function within CASE and coalesce, which suggest a default for no rows.
StatusOr<Expression> ExpressionReader::ReadRowFunction(const std::string& name, const Node& node) {
  if (in_aggregate_) return Refuse(node.location(), WhyNoRowsHere(name));
  if (open_cases_ > 0 || open_coalesces_ > 0) {
    query_->warnings.push_back(fmt::format(
        "{} drops each row for which it returns nothing, also within CASE or coalesce; write {}",
        name,
        name == "regexp_matches" ? "regexp_match"
                                 : fmt::format("LEFT JOIN {}(...) ON true", name)));
  }
  return select_->ReadRowsInList(node);
}

// to_char and date_trunc, which are other functions for numbers and for intervals.
StatusOr<Expression> ExpressionReader::CallByType(const std::string& name,
                                                  std::vector<Expression> arguments, int location) {
  if (name == "to_char" && arguments[0].kind != Kind::kTime &&
      IsNumberTemplate(arguments[1].constant.text)) {
    return Call("to_char of a number", std::move(arguments), location);
  }
  if (name != "date_trunc" || arguments[1].kind != Kind::kInterval) {
    return Call(name, std::move(arguments), location);
  }
  const TimeUnitName* const unit = FindUnit(arguments[0].constant.text);
  if ((unit == nullptr || unit->micros == kDayUs) && !IsDifferenceOfTimes(arguments[1])) {
    query_->warnings.emplace_back(
        "date_trunc counts 24 hours of an interval as a day, which PostgreSQL does not always do; "
        "write justify_interval around the interval");
  }
  return Call("date_trunc of an interval", std::move(arguments), location);
}

StatusOr<Expression> ExpressionReader::ReadFunction(const Node& node) {
  const std::string name = NamesOf(node, "funcname").back();
  const int location = node.location();
  if (IsAggregate(name)) return ReadAggregate(name, node);
  if (node.Has("over") || IsWindowFunction(name)) return ReadWindowFunction(name, node);
  if (name == "any_element") return ReadAnyElement(node);
  if (name == "row_to_json") return ReadRowAsJson(node);
  if (SelectReader::ReturnsRows(name)) return ReadRowFunction(name, node);
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadAll(node.List("args")));
  if (name == "now" && arguments.empty()) return Expression::Constant(Value::Time(options_.now_us));
  if (name == "complete_to") {  // a query's own calls are parameters by now
    return Refuse(location,
                  "complete_to takes the name of a table, as in complete_to('events'), and works "
                  "only in a query of a cluster");
  }
  if (name == "random" && arguments.empty()) {
    if (scope_->tables().empty())
      return Refuse(location, "FROM is missing: SELECT ... FROM events");
    if (scope_->tables().size() > 1) {
      query_->warnings.emplace_back(
          "in a join, random() has one value for each row of the first table");
    }
    return ColumnOf({.source = Column::Source::kRandom});
  }
  if (name == "version" && arguments.empty()) {
    return Expression::Constant(Value::Text("Carillon, with the SQL of PostgreSQL 15"));
  }
  if (name == "date" && arguments.size() == 1)
    return Call("::date", std::move(arguments), location);
  if (name == "substring" && arguments.size() == 3) {
    return Call("substr", std::move(arguments), location);
  }
  if (name == "to_timestamp" && arguments.size() == 2) {
    return Call("to_timestamp of a string", std::move(arguments), location);
  }
  if (name == "age" && arguments.size() == 1) {
    arguments.insert(arguments.begin(),
                     Expression::Constant(Value::Time(options_.now_us / kDayUs * kDayUs)));
  }
  for (const std::string json :
       {"build_object", "build_array", "extract_path", "extract_path_text"}) {
    if (name != "json_" + json && name != "jsonb_" + json) continue;
    return MakeJsonCall(json, std::move(arguments), location);
  }
  if ((name == "to_char" || name == "date_trunc") && arguments.size() == 2) {
    return CallByType(name, std::move(arguments), location);
  }
  if (name == "date_part") return Call("extract", std::move(arguments), location);
  // floor(extract(epoch from time) / 300), as Grafana groups, needs no fraction of the second.
  if (name == "floor" && arguments.size() == 1 && arguments[0].op == Op::kCall &&
      arguments[0].function == FindFunction("/")) {
    const std::vector<Expression>& parts = arguments[0].arguments;
    const bool is_epoch =
        parts[0].op == Op::kCall && parts[0].function == FindFunction("extract") &&
        parts[0].arguments[0].constant.text == "epoch" && parts[0].arguments[1].op == Op::kSlot;
    if (is_epoch && ToInteger(parts[1].constant).value_or(0) > 0 &&
        query_->columns[parts[0].arguments[1].slot].source == Column::Source::kTime) {
      arguments[0].arguments[0].arguments[1] = SecondOf(parts[0].arguments[1]);
    }
  }
  return Call(name, std::move(arguments), location);
}

}  // namespace carillon::sql
