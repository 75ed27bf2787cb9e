#include "query/events/known_fields.h"

#include <algorithm>
#include <ranges>

namespace carillon::sql {
namespace {

// Whether `expression` is true. False and null are alike, so NOT is decided only of IS TRUE.
Match JudgeExpression(const Expression& expression, const KnownFields& known, Scratch* scratch) {
  bool is_known = true;
  ForEachSlot(expression, [&](std::uint32_t slot) { is_known = is_known && known.is_known[slot]; });
  if (is_known) {
    return Evaluate(expression, known.values, scratch).is_true() ? Match::kYes : Match::kNo;
  }
  const auto parts = expression.arguments | std::views::transform([&](const Expression& one) {
                       return JudgeExpression(one, known, scratch);
                     });
  const Op op = expression.op;
  if (op == Op::kAnd || op == Op::kIsTrue) return std::ranges::min(parts);
  if (op == Op::kOr) return std::ranges::max(parts);
  if (op != Op::kNot || expression.arguments[0].op != Op::kIsTrue) return Match::kUndecided;
  const Match negated = parts[0];
  if (negated == Match::kUndecided) return negated;
  return negated == Match::kYes ? Match::kNo : Match::kYes;
}

}  // namespace

Match JudgeConditions(const Query& query, const KnownFields& known) {
  Scratch scratch;
  // The plan keeps bounds of the time apart from the other conditions.
  const bool has_times = query.times.has_first() || query.times.limit != TimeRange().limit;
  Match match = has_times ? Match::kUndecided : Match::kYes;
  for (const Expression& one : query.conditions) {
    match = std::min(match, JudgeExpression(one, known, &scratch));
  }
  return match;
}

}  // namespace carillon::sql
