// Functions, aggregates, and casts of SQL.
#include <algorithm>

#include "base/event_time.h"
#include "query/functions.h"
#include "query/sql_reader.h"

namespace carillon::sql {
namespace {

struct NamedAggregate {
  std::string_view name;
  AggregateKind kind;
};
constexpr NamedAggregate kAggregates[] = {
    {"count", AggregateKind::kCount},
    {"sum", AggregateKind::kSum},
    {"avg", AggregateKind::kAverage},
    {"min", AggregateKind::kMin},
    {"max", AggregateKind::kMax},
    {"bool_and", AggregateKind::kMin},
    {"every", AggregateKind::kMin},
    {"bool_or", AggregateKind::kMax},
    {"any_value", AggregateKind::kMin},
    {"stddev", AggregateKind::kDeviation},
    {"stddev_samp", AggregateKind::kDeviation},
    {"stddev_pop", AggregateKind::kPopulationDeviation},
    {"variance", AggregateKind::kVariance},
    {"var_samp", AggregateKind::kVariance},
    {"var_pop", AggregateKind::kPopulationVariance},
    {"approx_count_distinct", AggregateKind::kDistinct},
    {"percentile_cont", AggregateKind::kQuantile},
    {"approx_percentile", AggregateKind::kQuantile},
    {"median", AggregateKind::kQuantile},
};

const NamedAggregate* FindAggregate(std::string_view name) {
  const auto* const found =
      std::find_if(std::begin(kAggregates), std::end(kAggregates),
                   [&](const NamedAggregate& aggregate) { return aggregate.name == name; });
  return found == std::end(kAggregates) ? nullptr : found;
}

// What other engines have, and PostgreSQL too, but not this one.
constexpr std::string_view kOtherAggregates[] = {
    "array_agg", "string_agg",      "json_agg", "jsonb_agg", "json_object_agg", "jsonb_object_agg",
    "mode",      "percentile_disc", "corr",     "rank",      "row_number"};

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
      {"interval", "::interval"}, {"date", "::date"},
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
  return function == "date_trunc" || function == "date_bin" || function == "extract" ||
         function == "date_part" || function == "timezone";
}

}  // namespace

std::string NameOf(const Node& node) {
  if (node.type == "ColumnRef") return NamesOf(node, "fields").back();
  if (node.type == "FuncCall") return NamesOf(node, "funcname").back();
  if (node.type == "TypeCast") return NameOf(node.Get("arg"));
  if (node.type == "CoalesceExpr") return "coalesce";
  if (node.type == "CaseExpr") return "case";
  if (node.type == "SQLValueFunction") return "now";
  return "?column?";
}

StatusOr<Expression> ExpressionReader::Call(std::string_view name,
                                            std::vector<Expression> arguments, int location) {
  const Function* const function = FindFunction(name);
  if (function == nullptr) return Refuse(location, fmt::format("there is no function {}", name));
  if (arguments.size() < function->least || arguments.size() > function->most) {
    return Refuse(location, fmt::format("{} does not take {} arguments", name, arguments.size()));
  }
  if (TakesTime(name)) {
    const bool is_bin = name == "date_bin";
    RETURN_IF_ERROR(Coerce(&arguments.front(), is_bin ? Kind::kInterval : Kind::kNull));
    RETURN_IF_ERROR(Coerce(&arguments[1], Kind::kTime));
    if (is_bin && arguments.size() > 2) RETURN_IF_ERROR(Coerce(&arguments[2], Kind::kTime));
    // What does not do for one time does for none.
    std::vector<Value> probe;
    probe.reserve(arguments.size());
    for (const Expression& argument : arguments) probe.push_back(argument.constant);
    probe[1] = Value::Time(0);
    Scratch scratch;
    if (arguments[0].is_constant() && function->call(probe, &scratch).is_null()) {
      std::string text;
      AppendText(arguments[0].constant, &text);
      return Refuse(location, fmt::format("{} does not accept '{}'", name, text));
    }
  }
  const std::size_t time_at = name == "::date" ? 0 : 1;
  if ((name == "::date" || (TakesTime(name) && arguments[0].is_constant())) &&
      arguments[time_at].op == Op::kSlot && NeedsOnlySecond(name, arguments) &&
      query_->columns[arguments[time_at].slot].source == Column::Source::kTime) {
    arguments[time_at] = ColumnOf({.source = Column::Source::kSecond});
  }
  const bool is_known = std::all_of(arguments.begin(), arguments.end(),
                                    [](const Expression& a) { return a.is_constant(); });
  Kind kind = function->kind;
  if (kind == Kind::kNull && !arguments.empty()) {
    // + and its like: of integers an integer, of a time and an interval a time.
    const bool is_same = std::all_of(arguments.begin(), arguments.end(), [&](const Expression& a) {
      return a.kind == arguments[0].kind;
    });
    if (is_same) kind = arguments[0].kind;
    const bool shifts_time = arguments[0].kind == Kind::kTime && arguments.size() == 2 &&
                             arguments[1].kind == Kind::kInterval;
    if (shifts_time) kind = Kind::kTime;
    if (is_same && kind == Kind::kTime && name == "-") kind = Kind::kInterval;
  }
  Expression call = Expression::Of(Op::kCall, kind, std::move(arguments));
  call.function = function;
  call.location = location;
  if (!is_known) return call;
  Scratch scratch;
  return Expression::Constant(Evaluate(call, {}, &scratch));
}

StatusOr<Expression> ExpressionReader::ReadMoment(const Node& node) {
  const std::string_view op = node.Text("op");
  if (op == "SVFOP_CURRENT_DATE") {
    return Call("::date", {Expression::Constant(Value::Time(options_.now_us))}, node.location());
  }
  if (op.find("TIMESTAMP") != std::string_view::npos) {
    return Expression::Constant(Value::Time(options_.now_us));
  }
  // There are no users here: what PostgreSQL takes for one is a field.
  if (op == "SVFOP_USER") return Field({.parts = {"user"}});
  return Refuse(node.location(), "this value is not supported");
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

}  // namespace

StatusOr<Expression> ExpressionReader::ReadCast(const Node& node) {
  ASSIGN_OR_RETURN(Expression value, Read(node.Get("arg")));
  const std::vector<std::string> names = NamesOf(node.Part("typeName"), "names");
  const std::string type = names.empty() ? "" : names.back();
  if (type == "json" || type == "jsonb") return value;
  const std::string_view function = CastOf(type);
  if (function.empty())
    return Refuse(node.location(), fmt::format("casts to {} are not supported", type));
  const std::vector<std::int64_t> sizes = SizesOf(node.Part("typeName"));
  if (type == "interval" && !sizes.empty() && value.is_constant()) {
    const std::string_view unit = UnitOfInterval(sizes[0]);
    const bool is_bare = NumberOf(value.constant.text).has_value();
    if (is_bare)
      value = Expression::Constant(Value::Text(fmt::format("{} {}", value.constant.text, unit)));
  }
  if (value.is_constant() && value.constant.kind == Kind::kText && function != "::text") {
    const Kind wanted = function == "::date" ? Kind::kTime : FindFunction(function)->kind;
    RETURN_IF_ERROR(Coerce(&value, wanted));
  }
  ASSIGN_OR_RETURN(Expression cast, Call(function, {std::move(value)}, node.location()));
  // varchar(3), numeric(10, 2)
  const bool is_text = function == "::text";
  if (sizes.empty() || (!is_text && type != "numeric")) return cast;
  const std::int64_t size = is_text ? sizes[0] : sizes.size() > 1 ? sizes[1] : 0;
  return Call(is_text ? "left" : "round",
              {std::move(cast), Expression::Constant(Value::Integer(size))}, node.location());
}

StatusOr<Expression> ExpressionReader::ReadFunction(const Node& node) {
  const std::string name = NamesOf(node, "funcname").back();
  const int location = node.location();
  if (node.Has("over")) return Refuse(location, "window functions are not supported");
  if (FindAggregate(name) != nullptr) return ReadAggregate(name, node);
  if (std::find(std::begin(kOtherAggregates), std::end(kOtherAggregates), name) !=
      std::end(kOtherAggregates)) {
    return Refuse(location, fmt::format("the aggregate {} is not supported", name));
  }
  ASSIGN_OR_RETURN(std::vector<Expression> arguments, ReadAll(node.List("args")));
  if (name == "now" && arguments.empty()) return Expression::Constant(Value::Time(options_.now_us));
  if (name == "random" && arguments.empty()) {
    return ColumnOf({.source = Column::Source::kRandom});
  }
  if (name == "version" && arguments.empty()) {
    return Expression::Constant(Value::Text("Carillon, with the SQL of PostgreSQL 15"));
  }
  if (name == "date" && arguments.size() == 1)
    return Call("::date", std::move(arguments), location);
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
      arguments[0].arguments[0].arguments[1] = ColumnOf({.source = Column::Source::kSecond});
    }
  }
  return Call(name, std::move(arguments), location);
}

StatusOr<Expression> ExpressionReader::ReadAggregate(std::string name, const Node& node) {
  const int location = node.location();
  if (in_aggregate_) return Refuse(location, "aggregates cannot be nested");
  in_aggregate_ = true;
  auto arguments = ReadAll(node.List("args"));
  std::vector<Expression> sorted;
  if (arguments.ok() && node.Flag("agg_within_group")) {
    for (const Node& order : node.List("agg_order")) {
      StatusOr<Expression> by = Read(order.Get("node"));
      if (!by.ok()) arguments = by.status();
      if (by.ok()) sorted.push_back(*std::move(by));
      if (order.Text("sortby_dir") == "SORTBY_DESC") {
        arguments = Refuse(location, "ORDER BY ... DESC is not supported here: use 1 - fraction");
      }
    }
  }
  StatusOr<Expression> filter = Expression();
  if (node.Has("agg_filter")) filter = Read(node.Get("agg_filter"));
  in_aggregate_ = false;
  RETURN_IF_ERROR(arguments.status());
  RETURN_IF_ERROR(filter.status());

  Aggregate aggregate{.kind = FindAggregate(name)->kind};
  if (node.Has("agg_filter")) aggregate.filter = *std::move(filter);
  std::vector<Expression>& all = *arguments;
  if (aggregate.kind == AggregateKind::kQuantile) {
    aggregate.fraction = 0.5;
    if (name != "median") {
      const std::optional<double> fraction =
          all.empty() || !all[0].is_constant() ? std::nullopt : ToDouble(all[0].constant);
      if (!fraction || *fraction < 0 || *fraction > 1) {
        return Refuse(location,
                      fmt::format("the first argument of {} must be a fraction from 0 to 1", name));
      }
      aggregate.fraction = *fraction;
      all.erase(all.begin());
    }
    all.insert(all.end(), sorted.begin(), sorted.end());
  }
  const bool counts_rows = node.Flag("agg_star");
  if (all.size() != (counts_rows ? 0 : 1)) {
    const std::string_view wanted =
        name == "percentile_cont" ? "WITHIN GROUP (ORDER BY value)" : "one argument";
    return Refuse(location, fmt::format("{} requires {}", name, wanted));
  }
  if (!all.empty()) aggregate.argument = std::move(all[0]);
  if (node.Flag("agg_distinct") && name == "count") aggregate.kind = AggregateKind::kDistinct;
  if (node.Flag("agg_distinct") && (name == "sum" || name == "avg")) {
    return Refuse(location, fmt::format("{}(DISTINCT ...) is not supported", name));
  }
  const auto found = std::find(query_->aggregates.begin(), query_->aggregates.end(), aggregate);
  Expression expression;
  expression.op = Op::kAggregate;
  expression.kind = KindOf(aggregate);
  expression.slot = static_cast<std::uint32_t>(found - query_->aggregates.begin());
  if (found == query_->aggregates.end()) query_->aggregates.push_back(std::move(aggregate));
  return expression;
}

}  // namespace carillon::sql
