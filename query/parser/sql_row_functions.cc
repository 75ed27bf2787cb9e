// Functions that return rows: in FROM, in the SELECT list, and in a subquery on one row.
#include <algorithm>

#include "query/parser/sql_select.h"
#include "query/stages/set_operations.h"

namespace carillon::sql {
namespace {

struct RowFunction {
  std::string_view name;
  std::string_view members;  // the function that yields the array or object
  bool has_keys = false;     // the columns are `key` and `value`
  bool has_value = false;    // the column is `value`
};
constexpr std::string_view kOverArray = "a function over an array";
constexpr std::string_view kOverObject = "a function over an object";
constexpr RowFunction kRowFunctions[] = {
    {"unnest", kOverArray},
    {"array_elements", kOverArray, false, true},
    {"array_elements_text", kOverArray, false, true},
    {"each", kOverObject, true, true},
    {"each_text", kOverObject, true, true},
    {"object_keys", "jsonb_object_keys of an object"},
    {"string_to_table", "string_to_array"},
    {"regexp_matches", "regexp_matches of a string"},
    {"generate_series", "generate_series of values"},
};

const RowFunction* FindRowFunction(std::string_view name) {
  if (name.starts_with("json_") || name.starts_with("jsonb_"))
    name.remove_prefix(name.find('_') + 1);
  const auto* const found = std::ranges::find(kRowFunctions, name, &RowFunction::name);
  return found == std::end(kRowFunctions) ? nullptr : found;
}

bool HasAggregateCall(const Node& expression) {
  return std::ranges::any_of(NodesWithin(expression, "FuncCall"), [](const Node& call) {
    return IsAggregate(NameOf(call)) || HasAggregateCall(call.Part("args"));
  });
}

}  // namespace

bool SelectReader::ReturnsRows(std::string_view function) {
  return FindRowFunction(function) != nullptr;
}

// Start, stop, and step. Other functions have no rules of their own.
StatusOr<std::vector<Expression>> SelectReader::ReadSeriesArguments(const Node& call) {
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, reader_.ReadAll(call.List("args")));
  for (const Expression& argument : arguments) {
    if (HasOp(argument, Op::kAggregate) || HasOp(argument, Op::kWindow)) {
      return Refuse(call,
                    "a function that returns rows cannot take an aggregate or a window "
                    "function: compute that in a subquery");
    }
  }
  if (NameOf(call) != "generate_series") return arguments;
  if (arguments.size() == 2) arguments.push_back(Expression::Constant(Value::Integer(1)));
  if (arguments.size() != 3)
    return Refuse(call, "generate_series takes a start, a stop, and a step");
  const Value& step = arguments[2].constant;
  const bool is_of_times =
      arguments[2].kind == Kind::kInterval || (step.kind == Kind::kText && !NumberOf(step.text));
  RETURN_IF_ERROR(reader_.Coerce(arguments.data(), is_of_times ? Kind::kTime : Kind::kDouble));
  RETURN_IF_ERROR(reader_.Coerce(&arguments[1], is_of_times ? Kind::kTime : Kind::kDouble));
  RETURN_IF_ERROR(reader_.Coerce(&arguments[2], is_of_times ? Kind::kInterval : Kind::kDouble));
  return arguments;
}

// The array or object whose members are the rows of `call`.
StatusOr<Expression> SelectReader::MembersOf(const Node& call, std::vector<Expression> arguments) {
  if (NameOf(call) == "unnest" && arguments.size() == 1) {
    RETURN_IF_ERROR(reader_.CoerceToArray(arguments.data(), Kind::kNull));
  }
  return reader_.Call(FindRowFunction(NameOf(call))->members, std::move(arguments),
                      call.location());
}

// Gives `value`, which is one of `members`, the type that `call` returns.
StatusOr<Expression> SelectReader::AsMemberOf(const Node& call, const Expression& members,
                                              Expression value) {
  const std::string name = NameOf(call);
  ASSIGN_OR_RETURN(value, reader_.AsElementOf(members, std::move(value)));
  if (name == "regexp_matches") {
    value.kind = Kind::kJson;
    value.element = Kind::kText;
  }
  if (!name.ends_with("_text")) return value;
  return reader_.Call("::text", {std::move(value)}, call.location());
}

// The rows are the members of an array or object that is computed from the tables before.
Status SelectReader::AddMembers(const Node& call, std::vector<Expression> arguments) {
  const std::string name = NameOf(call);
  const RowFunction& function = *FindRowFunction(name);
  ASSIGN_OR_RETURN(Expression members, MembersOf(call, std::move(arguments)));
  Table& table = scope_.tables().back();
  if (function.has_keys) {
    table.columns.push_back(
        {"key", AddColumn(kMemberKey, {"key", Expression::Slot(0, Kind::kText)})});
  }
  ASSIGN_OR_RETURN(Expression value,
                   AsMemberOf(call, members, AddColumn(kMemberValue, {name, {}})));
  table.columns.push_back({function.has_value ? "value" : name, std::move(value)});
  table.order = {
      {.value = AddColumn(kRowNumber, {"ordinality", Expression::Slot(0, Kind::kInteger)})}};
  inputs_.back().step.members = std::move(members);
  return OkStatus();
}

bool SelectReader::IsOverArray(const Node& subquery) {
  const Node select = subquery.Get("subselect");
  const std::vector<Node> from = select.List("fromClause");
  const bool is_value = subquery.Text("subLinkType") == "EXPR_SUBLINK";
  if ((!is_value && subquery.Text("subLinkType") != "EXISTS_SUBLINK") || from.size() != 1)
    return false;
  const std::vector<Node> functions = from[0].List("functions");
  if (functions.size() != 1 || from[0].Has("coldeflist") || from[0].Flag("ordinality"))
    return false;
  const Node call = functions[0].List("items")[0];
  const RowFunction* const function = FindRowFunction(NameOf(call));
  if (call.type != "FuncCall" || function == nullptr || function->has_keys ||
      NodesWithin(call, "ColumnRef").empty()) {
    return false;
  }
  // These can change whether there is a row. So can an aggregate in the SELECT list.
  for (const char* clause :
       {"groupClause", "havingClause", "limitOffset", "withClause", "sortClause"}) {
    if (select.Has(clause)) return false;
  }
  const bool keeps_a_row =
      !select.Has("limitCount") || select.Get("limitCount").Part("ival").Number("ival", 0) > 0;
  const Node targets = select.Part("targetList");
  // Another subquery would take the element for a field of its own.
  const auto has_only_such = [](const Node& part) {
    return std::ranges::all_of(NodesWithin(part, "SubLink"), IsOverArray);
  };
  if (!keeps_a_row || !has_only_such(select.Part("whereClause"))) return false;
  if (!is_value) return NodesWithin(targets, "FuncCall").empty();
  return select.List("targetList").size() == 1 && HasAggregateCall(targets) &&
         has_only_such(targets);
}

StatusOr<Expression> SelectReader::ReadOverArray(const Node& subquery) {
  const Node select = subquery.Get("subselect");
  const Node item = select.List("fromClause")[0];
  const Node call = item.List("functions")[0].List("items")[0];
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadSeriesArguments(call));
  ASSIGN_OR_RETURN(Expression array, MembersOf(call, std::move(arguments)));
  NamedElement element;
  element.table = NameOf(call);
  if (item.Has("alias")) element.table = item.Part("alias").Text("aliasname");
  const std::vector<std::string> names = NamesOf(item.Part("alias"), "colnames");
  if (names.size() > 1) {
    return Refuse(item, fmt::format("{} has fewer columns than names in its list of column aliases",
                                    element.table));
  }
  element.column = !names.empty()                             ? names[0]
                   : FindRowFunction(NameOf(call))->has_value ? "value"
                                                              : element.table;
  ASSIGN_OR_RETURN(element.value, AsMemberOf(call, array, reader_.NextElement(element.table)));
  const Node where = select.Get("whereClause");
  if (subquery.Text("subLinkType") == "EXISTS_SUBLINK") {
    return reader_.ReadOverElements(std::move(array), std::move(element), where);
  }
  const bool was_in_list = std::exchange(is_in_list_, false);
  StatusOr<Expression> value = reader_.ReadAggregatesOfElements(
      std::move(array), std::move(element), where, select.List("targetList")[0].Get("val"));
  is_in_list_ = was_in_list;
  return value;
}

Status SelectReader::ReadFunctionTable(const Node& item) {
  RETURN_IF_ERROR(NeedStages(item, "a function in FROM"));
  const std::vector<Node> functions = item.List("functions");
  const Node call = functions[0].List("items")[0];
  const std::string name = NameOf(call);
  if (functions.size() != 1 || item.Has("coldeflist") || call.type != "FuncCall" ||
      !ReturnsRows(name)) {
    return ReferToPsql(item, "this function is not supported in FROM");
  }
  ASSIGN_OR_RETURN(const int sides, SideOf(call));
  if ((sides & kOuterSide) != 0) {
    return ReferToPsql(call,
                       fmt::format("only EXISTS and aggregates with a plain WHERE can expand an "
                                   "array of the outer row: otherwise put {} into the outer FROM",
                                   name));
  }
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadSeriesArguments(call));
  if (name == "generate_series" && std::ranges::all_of(arguments, &Expression::is_constant)) {
    Limits limits = context_.stages->limits();
    limits.rows = std::min(limits.rows, Limits().rows);  // a wrong step must not fill the memory
    StatusOr<Result> series =
        SeriesOf(arguments[0].constant, arguments[1].constant, arguments[2].constant, limits);
    RETURN_IF_ERROR(
        AddRows({{name, TypeOfSeries(arguments)}}, context_.stages->Keep(std::move(series))));
  } else {
    RETURN_IF_ERROR(AddMembers(call, std::move(arguments)));
  }
  // The alias of a function with one column names that column.
  Table& table = scope_.tables().back();
  table.name = item.Has("alias") ? item.Part("alias").Text("aliasname") : name;
  if (table.columns.size() == 1) {
    table.synonyms = {{table.name, table.columns[0].value}};
    if (!FindRowFunction(name)->has_value) table.columns[0].name = table.name;
  }
  if (item.Flag("ordinality")) table.columns.push_back({"ordinality", table.order[0].value});
  return OkStatus();
}

StatusOr<Expression> SelectReader::ReadRowsInList(const Node& call) {
  if (!is_in_list_ || FindRowFunction(NameOf(call))->has_keys) {
    return Refuse(call, WhyNoRowsHere(NameOf(call)));
  }
  RETURN_IF_ERROR(NeedStages(call, NameOf(call) == "regexp_matches"
                                       ? "regexp_matches, unlike regexp_match,"
                                       : "a function that returns rows"));
  is_in_list_ = false;
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadSeriesArguments(call));
  is_in_list_ = true;
  const std::size_t slots = query_.columns.size();
  RETURN_IF_ERROR(AddTable(call, JoinKind::kInner));
  RETURN_IF_ERROR(AddMembers(call, std::move(arguments)));
  Expression value = std::exchange(scope_.tables().back(), {}).columns[0].value;
  if (!rows_in_list_) return *(rows_in_list_ = std::move(value));
  // GROUP BY may repeat the call. PostgreSQL steps through two different ones side by side.
  const bool is_repeat = inputs_.back().step.members == inputs_[inputs_.size() - 2].step.members &&
                         value.function == rows_in_list_->function;
  if (!is_repeat) return ReferToPsql(call, "only one function in the SELECT list can return rows");
  inputs_.pop_back();
  scope_.tables().pop_back();
  query_.columns.resize(slots);
  return *rows_in_list_;
}

}  // namespace carillon::sql
