// Aggregates of SQL, also those over a window.
#include <algorithm>

#include "base/time/event_time.h"
#include "query/functions/functions.h"
#include "query/parser/sql_reader.h"
#include "query/result/key_check.h"
#include "query/values/compound.h"

namespace carillon::sql {

// The parts of `name(DISTINCT arguments ORDER BY order) FILTER (WHERE filter)`.
struct AggregateCall {
  std::string name;
  Node node;
  std::vector<Expression> arguments = {};
  std::vector<SortKey> order = {};  // also of WITHIN GROUP
  Aggregate aggregate = {};         // its kind and filter
};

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
    {"approx_count_distinct", AggregateKind::kSketchedDistinct},
    {"percentile_cont", AggregateKind::kExactQuantiles},
    {"approx_percentile", AggregateKind::kQuantile},
    {"median", AggregateKind::kExactQuantiles},
    {"percentile_disc", AggregateKind::kDiscreteQuantile},
    {"mode", AggregateKind::kMode},
    {"first", AggregateKind::kFirst},
    {"last", AggregateKind::kFirst},
    {"first of array_agg", AggregateKind::kFirst},
    {"array_agg", AggregateKind::kArray},
    {"json_agg", AggregateKind::kArray},
    {"jsonb_agg", AggregateKind::kArray},
    {"json_object_agg", AggregateKind::kArray},
    {"jsonb_object_agg", AggregateKind::kArray},
    {"string_agg", AggregateKind::kJoined},
    {"corr", AggregateKind::kCorrelation},
    {"covar_samp", AggregateKind::kCovariance},
    {"covar_pop", AggregateKind::kPopulationCovariance},
    {"regr_slope", AggregateKind::kSlope},
    {"regr_intercept", AggregateKind::kIntercept},
    {"field_types", AggregateKind::kFieldTypes},
};

const NamedAggregate* FindAggregate(std::string_view name) {
  const auto* const found = std::ranges::find(kAggregates, name, &NamedAggregate::name);
  return found == std::end(kAggregates) ? nullptr : found;
}

bool MayHaveMonths(const Expression& interval) {
  return interval.constant.months != 0 || interval.function == FindFunction("age") ||
         std::ranges::any_of(interval.arguments, [](const Expression& one) {
           return one.kind == Kind::kInterval && MayHaveMonths(one);
         });
}

// Whether the aggregate picks a value of a field that must stay a string even if it has only
// digits.
bool KeepsSpelling(std::string_view name, const Aggregate& aggregate) {
  const bool orders = name == "min" || name == "max" || name == "percentile_disc";
  return aggregate.argument && aggregate.argument->kind == Kind::kNull &&
         (name == "any_value" || (orders && IsNamedAsCode(*aggregate.argument)));
}

std::uint64_t HashOfSlots(const Expression& expression) {
  std::uint64_t hash = expression.slot;
  for (const Expression& one : expression.arguments) hash = (hash * 1'000'003) + HashOfSlots(one);
  return hash;
}

// Equal aggregates share a state, and so do an exact and an approximate count of the same values:
// partial results depend on that. So do all exact percentiles of the same values; the caller adds
// its fraction.
std::uint32_t AddAggregate(Aggregate aggregate, ListIndex<Aggregate>* index, Query* query) {
  const auto are_alike = [](AggregateKind a, AggregateKind b) {
    return (IsDistinct(a) && IsDistinct(b)) || (a == b && a == AggregateKind::kExactQuantiles);
  };
  const auto hash = [](const Aggregate& one) {
    return one.argument ? HashOfSlots(*one.argument) : 0;
  };
  const std::size_t number =
      index->Find(query->aggregates, aggregate, hash, [&](const Aggregate& other) {
        return other == aggregate ||
               (are_alike(other.kind, aggregate.kind) && other.argument == aggregate.argument &&
                other.filter == aggregate.filter);
      });
  const auto found = query->aggregates.begin() + static_cast<std::ptrdiff_t>(number);
  if (found == query->aggregates.end()) {
    query->aggregates.push_back(std::move(aggregate));
  } else if (aggregate.kind == AggregateKind::kDistinct) {
    found->kind = aggregate.kind;
  } else if (aggregate.kind == AggregateKind::kMin && aggregate.argument->kind == Kind::kNull) {
    found->argument->kind = Kind::kNull;  // any_value has come first
  }
  return static_cast<std::uint32_t>(number);
}

}  // namespace

bool IsAggregate(std::string_view name) {
  return FindAggregate(name) != nullptr;
}

Expression PackedRowOf(const std::vector<SortKey>& order, std::vector<Expression> parts) {
  std::string flags;
  std::vector<Expression> values(1);
  for (const SortKey& key : order) {
    flags.push_back(SortFlag(key.descending, key.nulls_first));
    values.push_back(key.value);
  }
  values[0] = Expression::Constant(Value::Text(flags));
  for (Expression& part : parts) values.push_back(std::move(part));
  return Expression::Of(Op::kRow, Kind::kText, std::move(values));
}

Expression PartOf(Expression row, std::size_t part, const Expression& like) {
  Expression call = Expression::Of(
      Op::kCall, Kind::kNull,
      {std::move(row), Expression::Constant(Value::Integer(static_cast<std::int64_t>(part)))});
  call.function = FindFunction("a part");
  call.TakeTypeOf(like);
  return call;
}

Status ExpressionReader::ReadParts(AggregateCall* call) {
  const Node& node = call->node;
  const std::vector<Node> arguments = node.List("args");
  const bool counts_distinct =
      (call->name == "count" && node.Flag("agg_distinct")) || call->name == "approx_count_distinct";
  if (counts_distinct && arguments.size() == 1 && arguments[0].type == "RowExpr") {
    ASSIGN_OR_RETURN(std::vector<Expression> parts, ReadAll(arguments[0].List("args")));
    call->arguments = {PackedRowOf({}, std::move(parts))};
  } else {
    ASSIGN_OR_RETURN(call->arguments, ReadAll(arguments));
  }
  // Other aggregates do not depend on the order of their rows.
  const AggregateKind kind = call->aggregate.kind;
  if (node.Flag("agg_within_group") || kind == AggregateKind::kFirst || NeedsAllValues(kind)) {
    ASSIGN_OR_RETURN(call->order, ReadSortKeys(node.List("agg_order")));
  }
  if (node.Has("agg_filter")) {
    ASSIGN_OR_RETURN(call->aggregate.filter, ReadFilter(node.Get("agg_filter")));
  }
  return OkStatus();
}

// The aggregate's value: of the query's groups, or over the call's window.
StatusOr<Expression> ExpressionReader::Register(const AggregateCall& call, Aggregate aggregate) {
  Expression value;
  if (aggregate.argument) value.TakeTypeOf(*aggregate.argument);
  value.kind = KindOf(aggregate);
  if (value.kind != Kind::kJson) value.element.reset();
  value.text = std::make_shared<const std::string>(call.name + "(...)");
  if ((call.name == "sum" || call.name == "avg") && value.kind == Kind::kInterval &&
      MayHaveMonths(*aggregate.argument)) {
    query_->warnings.push_back(
        call.name + " of intervals turns each month into 30 days, which PostgreSQL does not");
  }
  // With the type of a string, the argument keeps its numbers in quotes (WantsNumbers).
  if (KeepsSpelling(call.name, aggregate)) aggregate.argument->kind = Kind::kText;
  value.is_extreme =
      (aggregate.kind == AggregateKind::kMin || aggregate.kind == AggregateKind::kMax) &&
      aggregate.argument->kind == Kind::kNull;
  if (call.node.Has("over")) {
    Window window;
    window.aggregate = std::move(aggregate);
    return AddWindow(call.node, std::move(window), std::move(value));
  }
  if (folded_) return FoldElements(aggregate, std::move(value), call.node.location());
  value.op = Op::kAggregate;
  value.slot = AddAggregate(std::move(aggregate), &aggregate_index_, query_);
  return value;
}

StatusOr<Expression> ExpressionReader::RegisterPercentile(const AggregateCall& call,
                                                          double fraction) {
  Aggregate aggregate = call.aggregate;
  if (aggregate.kind != AggregateKind::kExactQuantiles) {
    aggregate.fraction = fraction;
    return Register(call, std::move(aggregate));
  }
  aggregate.fractions = {fraction};
  ASSIGN_OR_RETURN(Expression all, Register(call, std::move(aggregate)));
  std::int64_t position = 0;
  if (all.op == Op::kAggregate) {  // not over a window
    std::vector<double>& fractions = query_->aggregates[all.slot].fractions;
    position = std::ranges::find(fractions, fraction) - fractions.begin();
    if (position == std::ssize(fractions)) fractions.push_back(fraction);
  }
  Expression one = Expression::Of(Op::kCall, Kind::kDouble,
                                  {std::move(all), Expression::Constant(Value::Integer(position))});
  one.function = FindFunction("a percentile");
  return one;
}

// Percentiles and the mode. An array of fractions makes an array of percentiles.
StatusOr<Expression> ExpressionReader::MakeOrderedSet(AggregateCall call) {
  const int location = call.node.location();
  std::vector<Expression>& all = call.arguments;
  std::vector<Expression> fractions = {Expression::Constant(Value::Double(0.5))};
  bool is_array = false;
  if (call.name != "median" && call.name != "mode") {
    fractions = {all.empty() ? Expression::Constant(Value::Null()) : all[0]};
    is_array = fractions[0].element || fractions[0].constant.text.starts_with('{');
    if (is_array) {
      ASSIGN_OR_RETURN(fractions, ElementsOf(fractions[0]));
    }
    if (!all.empty()) all.erase(all.begin());
  }
  for (const SortKey& key : call.order) {
    if (key.descending) {
      return IsInterpolated(call.aggregate.kind)
                 ? Refuse(location, "ORDER BY ... DESC is not supported here: use 1 - fraction")
                 : ReferToPsql(location, "ORDER BY ... DESC is not supported here");
    }
    all.push_back(key.value);
  }
  // The state takes numbers: an interval goes through it as seconds.
  const bool is_of_intervals =
      IsInterpolated(call.aggregate.kind) && all.size() == 1 && all[0].kind == Kind::kInterval;
  if (is_of_intervals) {
    ASSIGN_OR_RETURN(
        all[0], Call("extract", {Expression::Constant(Value::Text("epoch")), all[0]}, location));
  }
  std::vector<Expression> values;
  for (Expression& constant : fractions) {
    RETURN_IF_ERROR(Coerce(&constant, Kind::kDouble));
    const double fraction = constant.is_constant() ? ToDouble(constant.constant).value_or(-1) : -1;
    if (fraction < 0 || fraction > 1) {
      return Refuse(location, fmt::format("the first argument of {} must be a fraction from 0 to 1",
                                          call.name));
    }
    if (all.size() != 1) {
      const bool has_clause = call.name.starts_with("percentile") || call.name == "mode";
      return Refuse(location,
                    fmt::format("{} requires {}", call.name,
                                has_clause ? "WITHIN GROUP (ORDER BY value)" : "one argument"));
    }
    RETURN_IF_ERROR(CountCopy(all[0]));
    call.aggregate.argument = all[0];
    ASSIGN_OR_RETURN(values.emplace_back(), RegisterPercentile(call, fraction));
    if (!is_of_intervals) continue;
    const Expression second = Expression::Constant(Value::Interval(0, kSecondUs));
    ASSIGN_OR_RETURN(values.back(), Call("*", {values.back(), second}, location));
  }
  if (is_array) return MakeArray(std::move(values), location);
  return values[0];
}

// Aggregates that depend on the order of their rows.
StatusOr<Expression> ExpressionReader::MakeOrdered(AggregateCall call) {
  const int location = call.node.location();
  std::vector<Expression>& all = call.arguments;
  Aggregate& aggregate = call.aggregate;
  if ((call.name == "first" || call.name == "last") && all.size() == 2 && call.order.empty()) {
    call.order = {{.value = all[1], .descending = false, .nulls_first = call.name == "last"}};
    all.pop_back();
  }
  const bool is_joined = aggregate.kind == AggregateKind::kJoined;
  const bool is_object = call.name.ends_with("_object_agg");
  if (all.size() != (is_joined || is_object ? 2 : 1)) {
    return Refuse(location, fmt::format("{} does not take {} arguments", call.name, all.size()));
  }
  if (is_object) {
    ASSIGN_OR_RETURN(Expression entry, MakeEntry(all[0], all[1], location));
    all = {std::move(entry)};
  }
  aggregate.distinct = call.node.Flag("agg_distinct") && aggregate.kind != AggregateKind::kFirst;
  if (aggregate.distinct &&
      (call.order.size() > 1 || (!call.order.empty() && call.order[0].value != all[0]))) {
    return Refuse(location, "an aggregate with DISTINCT can be ordered only by its argument");
  }
  if (call.order.empty() && !aggregate.distinct) {
    if (call.node.Has("over")) {
      Expression position = Expression::Slot(kPositionInWindow, Kind::kInteger);
      position.op = Op::kWindow;
      call.order.push_back({.value = std::move(position)});
    } else {
      call.order = InputOrder();
    }
  }
  for (SortKey& key : call.order) {
    RETURN_IF_ERROR(CountCopy(key.value));
    if (call.name != "last") continue;
    key.descending = !key.descending;
    key.nulls_first = !key.nulls_first;
  }
  if (is_joined) {
    ASSIGN_OR_RETURN(all[0], Call("::text", {all[0]}, location));
    ASSIGN_OR_RETURN(all[1], Call("::text", {all[1]}, location));
  }
  const Expression type = Expression::SlotLike(0, all[0]);
  if (call.name == "array_agg" && type.element) {
    return ReferToPsql(location, "arrays of arrays are not supported");
  }
  aggregate.argument = PackedRowOf(call.order, std::move(all));
  ASSIGN_OR_RETURN(Expression value, Register(call, aggregate));
  if (aggregate.kind == AggregateKind::kFirst) return PartOf(std::move(value), 0, type);
  if (is_object) return Call(call.name + " of entries", {std::move(value)}, location);
  if (call.name == "array_agg") value.element = type.kind;
  value.time_type = type.time_type;
  return value;
}

StatusOr<Expression> ExpressionReader::MakeAggregate(AggregateCall call) {
  using enum AggregateKind;
  const int location = call.node.location();
  Aggregate& aggregate = call.aggregate;
  const AggregateKind kind = aggregate.kind;
  if (kind == kFirst || kind == kArray || kind == kJoined) return MakeOrdered(std::move(call));
  if (call.node.Flag("agg_distinct")) {
    if (kind == kCount) aggregate.kind = kDistinct;
    if (kind == kSum) aggregate.kind = kDistinctSum;
    if (kind == kAverage) aggregate.kind = kDistinctAverage;
    if (aggregate.kind == kind && kind != kMin && kind != kMax && kind != kSketchedDistinct) {
      return ReferToPsql(location, fmt::format("{}(DISTINCT ...) is not supported", call.name));
    }
  }
  if (options_.estimates && !folded_) {
    if (aggregate.kind == kDistinct) aggregate.kind = kSketchedDistinct;
    if (aggregate.kind == kExactQuantiles) aggregate.kind = kQuantile;
  }
  if (IsInterpolated(kind) || kind == kDiscreteQuantile || kind == kMode) {
    return MakeOrderedSet(std::move(call));
  }
  std::vector<Expression>& all = call.arguments;
  if (kind >= kCorrelation && kind <= kIntercept) {
    if (all.size() != 2)
      return Refuse(location, fmt::format("{} requires two arguments", call.name));
    for (Expression& argument : all) {
      ASSIGN_OR_RETURN(argument, Call("a statistic", {argument}, location));
    }
    all = {PackedRowOf({}, all)};
  }
  const bool counts_rows = call.node.Flag("agg_star") && call.name == "count";
  if (all.size() != (counts_rows ? 0 : 1)) {
    return Refuse(location, fmt::format("{} requires one argument", call.name));
  }
  if (!all.empty()) aggregate.argument = std::move(all[0]);
  if (aggregate.argument && call.node.Flag("agg_distinct")) WarnOfDivision(*aggregate.argument);
  if (kind == kMin || kind == kMax) WarnOfArrayOrder(*aggregate.argument);
  return Register(call, aggregate);
}

StatusOr<Expression> ExpressionReader::ReadAggregate(std::string name, const Node& node) {
  const bool is_window = node.Has("over");
  if (in_aggregate_ || (is_window && in_window_)) {
    return Refuse(node.location(), is_window ? kNestedWindow : "aggregates cannot be nested");
  }
  AggregateCall call{.name = std::move(name), .node = node};
  call.aggregate.kind = FindAggregate(call.name)->kind;
  bool& is_inside = is_window ? in_window_ : in_aggregate_;
  is_inside = true;
  const Status status = ReadParts(&call);
  is_inside = false;
  RETURN_IF_ERROR(status);
  return MakeAggregate(std::move(call));
}

}  // namespace carillon::sql
