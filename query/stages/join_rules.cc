#include "query/stages/join_rules.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/time/event_time.h"
#include "query/functions/functions.h"

namespace carillon::sql {
namespace {

bool IsCallNamed(const Expression& expression, std::string_view name) {
  return expression.op == Op::kCall && expression.function->name == name;
}

bool SubtractsTimeColumns(const Expression& value) {
  return IsCallNamed(value, "-") && std::ranges::all_of(value.arguments, [](const Expression& one) {
           return one.kind == Kind::kTime && !one.is_constant();
         });
}

// For the `difference` a - b, builds `a op b + micros`, or the reverse if it is on `side` 1.
Expression CompareShifted(Op op, const Expression& difference, std::size_t side,
                          std::int64_t micros) {
  Expression shifted =
      Expression::Of(Op::kCall, Kind::kTime,
                     {difference.arguments[1], Expression::Constant(Value::Interval(0, micros))});
  shifted.function = FindFunction("+");
  Expression comparison =
      Expression::Of(op, Kind::kBool, {difference.arguments[0], std::move(shifted)});
  if (side == 1) std::swap(comparison.arguments[0], comparison.arguments[1]);
  return comparison;
}

void BoundDifference(Expression* condition, std::vector<Expression>* implied) {
  constexpr std::int64_t kMaxShiftUs = 3650 * kDayUs;  // a double has its microseconds
  const std::size_t side = condition->arguments[0].is_constant() ? 1 : 0;
  if (!condition->arguments[1 - side].is_constant()) return;
  const Value bound = condition->arguments[1 - side].constant;
  const Expression* value = &condition->arguments[side];
  if (SubtractsTimeColumns(*value) && bound.kind == Kind::kInterval && bound.months == 0 &&
      bound.integer > -kMaxShiftUs && bound.integer < kMaxShiftUs) {
    *condition = CompareShifted(condition->op, *value, side, bound.integer);
    return;
  }
  const bool is_absolute = side == 0 && IsCallNamed(*value, "abs");
  if (is_absolute) value = value->arguments.data();
  if (!bound.is_number() || !IsCallNamed(*value, "extract") ||
      value->arguments[0].constant.text != "epoch" || !SubtractsTimeColumns(value->arguments[1])) {
    return;
  }
  const double micros = *ToDouble(bound) * kSecondUs;
  if (std::abs(micros) >= kMaxShiftUs) return;
  const std::int64_t widened = std::llround(micros) + (side == 0 ? 1 : -1);
  implied->push_back(CompareShifted(Op::kLessOrEqual, value->arguments[1], side, widened));
  if (is_absolute)
    implied->push_back(CompareShifted(Op::kLessOrEqual, value->arguments[1], 1, -widened));
}

}  // namespace

bool IsStartOfBin(const Query& query, const Expression& bin) {
  if (bin.op != Op::kCall) return false;
  const std::string_view name = bin.function->name;
  if (name != "::date" && name != "date_trunc" && name != "date_bin") return false;
  const Expression& time = bin.arguments[name == "::date" ? 0 : 1];
  if (time.op != Op::kSlot) return false;
  const Column::Source source = query.columns[time.slot].source;
  return source == Column::Source::kTime || source == Column::Source::kSecond;
}

std::size_t CountNodes(std::span<const Expression> expressions) {
  std::size_t nodes = expressions.size();
  for (const Expression& one : expressions) nodes += CountNodes(one.arguments);
  return nodes;
}

bool DiffersForEachEvent(const Query& query) {
  return std::ranges::any_of(query.outputs, [&](const Output& output) {
    if (output.value.op != Op::kSlot) return false;
    const Column::Source source = query.columns[output.value.slot].source;
    return source == Column::Source::kTime || source == Column::Source::kEvent ||
           source == Column::Source::kRandom;
  });
}

void CountEqualRows(Query* query) {
  query->groups = true;
  for (Output& output : query->outputs) {
    const auto slot = static_cast<std::uint32_t>(query->keys.size());
    // The join compares the groups, so a time in several spellings needs no warning, as in strings.
    Expression& key = query->keys.emplace_back(output.value);
    if (key.kind == Kind::kNull) key.kind = Kind::kText;
    output.value = Expression::SlotLike(slot, output.value);
  }
  query->aggregates.emplace_back();
  const auto count = static_cast<std::uint32_t>(query->keys.size());
  query->outputs.push_back({.name = {}, .value = Expression::Slot(count, Kind::kInteger)});
  // Without keys there is one group, also of no events.
  query->having.push_back(
      Expression::Of(Op::kLess, Kind::kBool,
                     {Expression::Constant(Value::Integer(0)), query->outputs.back().value}));
}

TopOfGroups TopOfLinked(const JoinStep& step, std::span<const Column> columns,
                        std::uint32_t table) {
  constexpr std::uint64_t kMaxRows = 10'000;
  if (step.limit > kMaxRows || step.offset > kMaxRows) return {};
  const auto is_own = [&](const Expression& one) {
    return one.op == Op::kSlot && columns[one.slot].table == table;
  };
  TopOfGroups top{.rows = step.limit + step.offset};
  for (const Expression& link : step.links) {
    if (link.op != Op::kEqual) return {};
    ForEachSlot(link, [&](std::uint32_t slot) {
      if (columns[slot].table == table) top.keys.push_back(columns[slot].number);
    });
  }
  for (SortKey key : step.order) {
    if (!HasOp(key.value, Op::kSlot)) continue;
    if (!is_own(key.value)) return {};
    key.value.slot = columns[key.value.slot].number;
    top.order.push_back(std::move(key));
  }
  return top;
}

void BoundDifferencesOfTimes(JoinStep* step) {
  std::vector<Expression>& conditions = step->links.empty() ? step->on : step->links;
  std::vector<Expression> implied;
  for (Expression& condition : conditions) {
    if (IsInequality(condition)) BoundDifference(&condition, &implied);
  }
  conditions.insert(conditions.end(), implied.begin(), implied.end());
}

}  // namespace carillon::sql
