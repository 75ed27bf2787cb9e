#include "query/events/condition_check.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/time/event_time.h"
#include "base/time/moment.h"
#include "query/events/event_filter.h"
#include "query/functions/pattern.h"
#include "query/parser/sql.h"
#include "query/parser/sql_tokens.h"

namespace carillon {
namespace sql {
namespace {

// The values that a condition can take.
struct Truths {
  bool is_true = false;
  bool is_false = false;
  bool is_null = false;
};
constexpr Truths kAnyTruth = {true, true, true};

bool IsComparison(const Expression& expression) {
  const Op op = expression.op;
  return op == Op::kEqual || op == Op::kLess || op == Op::kLessOrEqual || op == Op::kDistinct ||
         op == Op::kIn;
}

bool ReadsColumns(const Expression& expression) {
  bool reads = false;
  ForEachSlot(expression, [&](std::uint32_t) { reads = true; });
  return reads;
}

// The column of a test that compares one column with constants, or with itself.
std::optional<std::uint32_t> TestedColumn(const Expression& test) {
  if (!IsComparison(test) && test.op != Op::kIsNull) return std::nullopt;
  std::optional<std::uint32_t> slot;
  for (const Expression& argument : test.arguments) {
    if (argument.op == Op::kSlot && slot.value_or(argument.slot) == argument.slot) {
      slot = argument.slot;
    } else if (ReadsColumns(argument)) {
      return std::nullopt;
    }
  }
  return slot;
}

bool MatchesAnyString(const Pattern& pattern) {
  std::string all = "\u00e9";
  for (char c = ' '; c <= '~'; ++c) all += c;
  const std::string probes[] = {"", "a", "0", all, std::string(2000, 'Z')};
  return std::ranges::all_of(probes, [&](const std::string& one) { return pattern.Matches(one); });
}

// Evaluates a condition for a value of each column on every side of every constant.
class ConditionProbe {
 public:
  explicit ConditionProbe(const Query& query)
      : columns_(query.columns), samples_(columns_.size()), row_(columns_.size()) {}

  // Finds the values to try, and the comparisons that are mistakes.
  Status Learn(const Expression& expression) {
    if (expression.op == Op::kSlot && columns_[expression.slot].source == Column::Source::kRandom) {
      return InvalidArgument("random() cannot choose events for deletion");
    }
    if (IsComparison(expression)) RETURN_IF_ERROR(CheckComparison(expression));
    if (const auto slot = TestedColumn(expression)) {
      for (const Expression& argument : expression.arguments) {
        if (argument.op == Op::kSlot) {
          AddUsualSamples(argument);
        } else {
          AddSamplesAround(Evaluate(argument, {}, &texts_), &samples_[*slot]);
          if (argument.as_time) AddSamplesAround(Value::Time(*argument.as_time), &samples_[*slot]);
        }
      }
    }
    for (const Expression& argument : expression.arguments) RETURN_IF_ERROR(Learn(argument));
    return OkStatus();
  }

  Truths Try(const Expression& condition) {
    constexpr int kMaxRows = 20'000;
    std::vector<std::size_t> chosen(columns_.size());
    Truths all;
    for (int rows = 0; rows < kMaxRows && !(all.is_true && all.is_false); ++rows) {
      for (std::size_t i = 0; i < row_.size(); ++i) {
        if (!samples_[i].empty()) row_[i] = samples_[i][chosen[i]];
      }
      const Truths one = TruthsOf(condition);
      all.is_true |= one.is_true;
      all.is_false |= one.is_false;
      std::size_t column = 0;
      while (column < chosen.size() && ++chosen[column] >= samples_[column].size()) {
        chosen[column++] = 0;
      }
      if (column == chosen.size()) return all;
    }
    return kAnyTruth;
  }

 private:
  bool Is(const Expression& expression, Column::Source source) const {
    return expression.op == Op::kSlot && columns_[expression.slot].source == source;
  }

  Status CheckComparison(const Expression& comparison) const {
    const auto has = [&](Column::Source source) {
      return std::ranges::any_of(comparison.arguments,
                                 [&](const Expression& one) { return Is(one, source); });
    };
    for (const Expression& argument : comparison.arguments) {
      if (!argument.is_constant()) continue;
      const Value& value = argument.constant;
      if (value.is_null() && comparison.op != Op::kDistinct) {
        return InvalidArgument("a comparison with NULL never holds: use IS NULL or IS NOT NULL");
      }
      // A query guesses that the field is meant; a deletion does not guess.
      const bool names_event = std::ranges::any_of(comparison.arguments, [](const Expression& one) {
        return one.op == Op::kSlot && one.text != nullptr && *one.text == "event";
      });
      if (names_event && !value.text.starts_with('{')) {
        return InvalidArgument(
            "`event` is the whole event, which never equals a string or a number: write "
            "event.event for a field with that name");
      }
      const bool is_second = value.kind == Kind::kInteger && has(Column::Source::kEpoch);
      if (value.kind != Kind::kTime && !is_second) continue;
      std::string digits = std::to_string(is_second ? value.integer : value.integer / kSecondUs);
      if (argument.text != nullptr) digits = *argument.text;
      if (IsDateWithoutDashes(digits)) return AmbiguousTime("the time", digits);
    }
    return OkStatus();
  }

  void AddUsualSamples(const Expression& column) {
    std::vector<Value>& samples = samples_[column.slot];
    if (!typed_.insert(column.slot).second) return;
    // Only a field can be missing, or have any type.
    if (column.kind == Kind::kNull) samples.push_back(Value::Null());
    if (column.kind == Kind::kNull || column.kind == Kind::kText) {
      samples.push_back(Value::Text("\x7f"));
    } else if (column.kind == Kind::kJson) {
      samples.push_back(Value::Json("{}"));
    } else {
      samples.push_back(column.kind == Kind::kTime ? Value::Time(1) : Value::Integer(1));
    }
  }

  void AddSamplesAround(const Value& value, std::vector<Value>* samples) {
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    if (value.is_null()) return;
    samples->push_back(value);
    if (value.kind == Kind::kBool) samples->push_back(Value::Bool(value.integer == 0));
    if (value.kind == Kind::kText) {
      samples->push_back(Value::Text(""));
      samples->push_back(Value::Text(texts_.New()->assign(value.text).append("\x01")));
      if (const std::optional<Value> number = NumberOf(value.text)) samples->push_back(*number);
    }
    const bool has_neighbours = (value.kind == Kind::kInteger || value.kind == Kind::kTime) &&
                                value.integer != std::numeric_limits<std::int64_t>::min() &&
                                value.integer != std::numeric_limits<std::int64_t>::max();
    for (const int step : {-1, 1}) {
      if (has_neighbours) samples->emplace_back(value).integer += step;
      if (const std::optional<double> number = ToDouble(value)) {
        samples->push_back(Value::Double(std::nextafter(*number, step * kInfinity)));
      }
    }
  }

  Truths TruthsOfLogic(const Expression& logic) {
    // OR is AND with true and false exchanged.
    const bool is_or = logic.op == Op::kOr;
    Truths all = {.is_true = true};
    for (const Expression& argument : logic.arguments) {
      Truths one = TruthsOf(argument);
      if (is_or) std::swap(one.is_true, one.is_false);
      all = {
          .is_true = all.is_true && one.is_true,
          .is_false = all.is_false || one.is_false,
          .is_null = (all.is_null && (one.is_true || one.is_null)) || (all.is_true && one.is_null)};
    }
    if (is_or) std::swap(all.is_true, all.is_false);
    return all;
  }

  Truths TruthsOf(const Expression& test) {
    const Op op = test.op;
    if (TestedColumn(test) || !ReadsColumns(test)) {
      Scratch scratch;
      const Value value = Evaluate(test, row_, &scratch);
      const bool is_bool = value.kind == Kind::kBool;
      return {value.is_true(), is_bool && !value.is_true(), !is_bool};
    }
    if (op == Op::kAnd || op == Op::kOr) return TruthsOfLogic(test);
    if (op == Op::kNot || op == Op::kIsTrue || op == Op::kIsFalse) {
      const Truths inner = TruthsOf(test.arguments[0]);
      if (op == Op::kNot) return {inner.is_false, inner.is_true, inner.is_null};
      if (op == Op::kIsTrue) return {inner.is_true, inner.is_false || inner.is_null, false};
      return {inner.is_false, inner.is_true || inner.is_null, false};
    }
    if (op == Op::kMatches && MatchesAnyString(*test.pattern)) return {true, false, true};
    if (IsComparison(test) && test.arguments.size() == 2 &&
        test.arguments[0] == test.arguments[1]) {
      const bool holds = op != Op::kLess && op != Op::kDistinct;
      return {holds, !holds, true};
    }
    return kAnyTruth;
  }

  const std::vector<Column>& columns_;
  std::vector<std::vector<Value>> samples_;  // by column
  std::set<std::uint32_t> typed_;            // columns that have their usual samples
  std::vector<Value> row_;
  Scratch texts_;  // of the samples
};

}  // namespace
}  // namespace sql

Status CheckDeletionCondition(const std::string& condition, WallTime now) {
  RETURN_IF_ERROR(EventFilter::Make(condition, now).status());
  for (const sql::SqlToken& token : sql::TokensOf(condition)) {
    const std::string text = condition.substr(token.begin, token.end - token.begin);
    if (sql::HasLeadingZero(text)) {
      return InvalidArgument(
          "the number {0} has a leading zero: write '{0}' for that string, or leave the zero out",
          text);
    }
  }
  const auto now_us = std::chrono::floor<std::chrono::microseconds>(now.time_since_epoch()).count();
  // Under IS TRUE the planner leaves the condition in one piece.
  ASSIGN_OR_RETURN(
      const auto query,
      sql::ParseSql(fmt::format("SELECT 1 FROM events WHERE ({}\n) IS TRUE", condition), {now_us}));
  if (query->conditions.size() != 1 || query->conditions[0].op != sql::Op::kIsTrue) {
    return InvalidArgument("expected one condition, as it stands after WHERE");
  }
  const sql::Expression& test = query->conditions[0].arguments[0];
  sql::ConditionProbe probe(*query);
  RETURN_IF_ERROR(probe.Learn(test));
  const sql::Truths truths = probe.Try(test);
  if (!truths.is_true) return InvalidArgument("the condition never holds: {}", condition);
  if (!truths.is_false) {
    return InvalidArgument(
        "the condition always holds: {}. To delete all events of the range, give no condition",
        condition);
  }
  return OkStatus();
}

}  // namespace carillon
