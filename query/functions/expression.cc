#include "query/functions/expression.h"

#include <algorithm>

#include <absl/container/inlined_vector.h>

#include "base/time/event_time.h"
#include "query/aggregates/aggregate.h"
#include "query/aggregates/aggregate_input.h"
#include "query/functions/comparison.h"
#include "query/functions/functions.h"
#include "query/functions/pattern.h"
#include "query/functions/warnings.h"
#include "query/functions/work_budget.h"
#include "query/values/compound.h"
#include "query/values/lookup_table.h"

namespace carillon::sql {
namespace {

// As Evaluate, within the budget of the enclosing expression.
Value EvaluatePart(const Expression& expression, std::span<const Value> row, Scratch* scratch);

// AND stops at what is false, OR at what is true; otherwise null if any is.
Value EvaluateLogic(const Expression& expression, bool stop, std::span<const Value> row,
                    Scratch* scratch) {
  bool has_null = false;
  for (const Expression& argument : expression.arguments) {
    const Value value = EvaluatePart(argument, row, scratch);
    if (value.kind != Kind::kBool) {
      has_null = true;
    } else if ((value.integer != 0) == stop) {
      return value;
    }
  }
  return has_null ? Value::Null() : Value::Bool(!stop);
}

Value EvaluateIn(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const Value wanted = EvaluatePart(expression.arguments[0], row, scratch);
  if (wanted.is_null()) return Value::Null();
  if (expression.set != nullptr) {
    const std::optional<bool> has = expression.set->Has(wanted);
    if (has) return Value::Bool(*has);
  }
  bool has_null = false;
  Warnings* warnings = scratch->warnings();
  const std::uint64_t counted = warnings == nullptr ? 0 : warnings->values();
  for (std::size_t i = 1; i < expression.arguments.size(); ++i) {
    const Value one = EvaluatePart(expression.arguments[i], row, scratch);
    has_null = has_null || one.is_null();
    const std::optional<int> order = CompareOperands(
        {expression.arguments[0], wanted}, {expression.arguments[i], one}, true, warnings);
    if (warnings != nullptr && warnings->values() > counted) warnings = nullptr;  // once a value
    if (order == 0) return Value::Bool(true);
  }
  return has_null ? Value::Null() : Value::Bool(false);
}

Value EvaluateCase(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const std::vector<Expression>& parts = expression.arguments;
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (EvaluatePart(parts[i], row, scratch).is_true())
      return EvaluatePart(parts[i + 1], row, scratch);
  }
  return EvaluatePart(parts.back(), row, scratch);
}

Value EvaluateComparison(const Expression& expression, std::span<const Value> row,
                         Scratch* scratch) {
  const Value a = EvaluatePart(expression.arguments[0], row, scratch);
  const Value b = EvaluatePart(expression.arguments[1], row, scratch);
  const std::optional<int> order = CompareOperands(
      {expression.arguments[0], a}, {expression.arguments[1], b},
      expression.op != Op::kLess && expression.op != Op::kLessOrEqual, scratch->warnings());
  if (expression.op == Op::kNullIf) return order == 0 ? Value::Null() : a;
  if (expression.op == Op::kDistinct) {
    return Value::Bool(order ? *order != 0 : !(a.is_null() && b.is_null()));
  }
  if (!order) {
    // A number is no text: they differ, and neither comes first.
    return expression.op == Op::kEqual && !a.is_null() && !b.is_null() ? Value::Bool(false)
                                                                       : Value::Null();
  }
  if (expression.op == Op::kEqual) return Value::Bool(*order == 0);
  return Value::Bool(expression.op == Op::kLess ? *order < 0 : *order <= 0);
}

// PostgreSQL prints a time by its type, which a field does not declare.
void WarnOfPrintedTime(const Operand& printed, const Scratch& scratch) {
  if (printed.value.kind != Kind::kTime || printed.of.kind != Kind::kNull) return;
  scratch.Warn(
      "a time that is computed from a field becomes a string of ISO 8601, unlike in "
      "PostgreSQL; write ::date or ::timestamptz first",
      1);
}

// The subject of a pattern. An object or array stays one within a cast to text and within lower().
Value EvaluateSubject(const Expression& subject, std::span<const Value> row, Scratch* scratch) {
  const auto calls = [](const Expression& one, std::string_view name) {
    return one.op == Op::kCall && one.function->name == name;
  };
  if (calls(subject, "::text")) return EvaluateSubject(subject.arguments[0], row, scratch);
  Value value = EvaluatePart(subject, row, scratch);
  WarnOfPrintedTime({subject, value}, *scratch);
  if (!value.is_null() && calls(subject, "lower") && calls(subject.arguments[0], "::text")) {
    const Expression& inner = subject.arguments[0].arguments[0];
    if (inner.op == Op::kSlot && row[inner.slot].kind == Kind::kJson) value.kind = Kind::kJson;
  }
  return value;
}

// A value of any type is matched as its text.
Value EvaluateMatch(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  Value value = EvaluateSubject(expression.arguments[0], row, scratch);
  if (value.is_null()) return value;
  if (value.kind == Kind::kJson) return Value::Bool(expression.pattern->MatchesJson(value.text));
  if (value.kind != Kind::kText) {
    std::string* text = scratch->New();
    AppendText(value, text);
    value.text = *text;
  }
  return Value::Bool(expression.pattern->Matches(value.text));
}

// From the year 1 to the last that the calendar of C++ has.
bool IsInCalendar(std::int64_t time) {
  return time >= -719'162 * kDayUs && time < 11'248'000 * kDayUs;
}

bool IsTaken(char letter, const Value& value) {
  if (letter == 'm') {
    return value.is_number() || value.kind == Kind::kTime || value.kind == Kind::kInterval;
  }
  return letter == 'a' || letter == 'o' ||
         (letter == 'n' ? value.is_number() : value.kind == KindTaken(letter));
}

// Counts the argument that is to blame for the null that a function has returned.
void CountFailure(const Expression& call, std::span<const Value> values, Warnings* warnings) {
  const Function& function = *call.function;
  // Variants have the name of their function, and more words.
  std::string_view name = function.name.substr(0, function.name.find(" of "));
  if (name.starts_with("::")) name = "a cast";
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (values[i].is_null() || IsTaken(function.Takes(i), values[i])) continue;
    return CountMismatch(warnings, {.problem = Mismatch::Problem::kWrongType,
                                    .operand = &call.arguments[i],
                                    .operation = name,
                                    .has = values[i].kind,
                                    .wants = KindTaken(function.Takes(i)),
                                    .shape = ShapeOf(values[i])});
  }
  if (function.nulls != Function::Nulls::kStrict) return;
  const auto varying = std::ranges::find_if_not(call.arguments, &Expression::is_constant);
  CountMismatch(warnings, {.problem = Mismatch::Problem::kNoResult,
                           .operand = varying == call.arguments.end() ? &call : &*varying,
                           .operation = name});
}

Value CallWith(const Expression& call, std::span<const Value> values, Scratch* scratch) {
  const bool is_in_range = std::ranges::all_of(values, [](const Value& value) {
    return value.kind != Kind::kTime || IsInCalendar(value.integer);
  });
  const std::size_t texts = scratch->size();
  Value result = is_in_range ? call.function->call(values, scratch) : Value::Null();
  if (scratch->size() != texts && !scratch->Admit(texts)) {
    result = Value::Null();
    return result;
  }
  if (result.kind == Kind::kTime && !IsInCalendar(result.integer)) result = Value::Null();
  if (result.is_null() && work_budget.state() == WorkBudget::State::kRunning) {
    CountFailure(call, values, scratch->warnings());
  }
  return result;
}

// @> and ? take a string as a whole, so that nothing in its JSON is found.
void CheckJsonInString(const Function& test, const Operand& argument, Warnings* warnings) {
  if (argument.of.is_constant() || test.name == "= of JSON" ||
      ShapeOf(argument.value) != Mismatch::Shape::kJsonInString) {
    return;
  }
  CountMismatch(warnings, {.problem = Mismatch::Problem::kJsonInString,
                           .operand = &argument.of,
                           .operation = test.name});
}

// How #>> spells a value does not matter to a cast that reads the value again.
Value EvaluateArgument(const Function& function, const Expression& argument,
                       std::span<const Value> row, Scratch* scratch) {
  if (argument.op != Op::kCall || argument.function->name != "jsonb_as_text" ||
      !function.name.starts_with("::") || function.kind == Kind::kText) {
    return EvaluatePart(argument, row, scratch);
  }
  const Value value = EvaluatePart(argument.arguments[0], row, scratch);
  return value.is_null() ? value : FindFunction("::text")->call({&value, 1}, scratch);
}

// Of arguments that are compared with each other.
void ReadQuotedBesideNumber(std::span<Value> values) {
  if (std::ranges::none_of(values, &Value::is_number)) return;
  for (Value& value : values) value = NumberInString(value).value_or(value);
}

Value EvaluateCall(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  constexpr std::size_t kMaxArguments = 8;
  const Function& function = *expression.function;
  // The arguments are built in place: to clear and copy them costs more than most functions.
  alignas(Value) std::byte room[kMaxArguments * sizeof(Value)];
  auto* const values = reinterpret_cast<Value*>(room);
  const std::size_t count = std::min(expression.arguments.size(), kMaxArguments);
  bool has_date = false;
  bool compares_string = false;
  std::size_t midnights = 0;
  for (std::size_t i = 0; i < count; ++i) {
    Value& value =
        *new (values + i) Value(EvaluateArgument(function, expression.arguments[i], row, scratch));
    if (value.is_null() && function.nulls != Function::Nulls::kTaken) return Value::Null();
    if (value.kind != Kind::kText && value.kind != Kind::kTime) continue;
    const Operand argument{expression.arguments[i], value};
    const char takes = function.Takes(i);
    if (takes == 'a' && function.kind == Kind::kText) WarnOfPrintedTime(argument, *scratch);
    if (takes == 'a' && function.kind == Kind::kBool) {
      CheckJsonInString(function, argument, scratch->warnings());
    }
    if (value.kind == Kind::kText && expression.quoted_numbers != QuotedNumbers::kNone) {
      compares_string = compares_string || takes == 'o';
      if (takes == 'n' || takes == 'm') value = NumberInString(value).value_or(value);
    }
    if (value.is_number() || (takes != 't' && takes != 'm')) continue;
    const auto time = value.kind == Kind::kTime ? value.integer : TimeOfText(value.text);
    if (!time) continue;
    has_date = has_date || argument.may_be_date();
    midnights += *time % kDayUs == 0 ? 1 : 0;
    value = Value::Time(*time);
  }
  if (compares_string) ReadQuotedBesideNumber({values, count});
  if (has_date && midnights == 2 && function.name == "-") {
    scratch->Warn(
        "the difference of dates from fields is an interval, where PostgreSQL counts "
        "days; write ::date or ::timestamptz on both sides",
        1);
  }
  return CallWith(expression, {values, count}, scratch);
}

using SomeValues = absl::InlinedVector<Value, 8>;

SomeValues EvaluateArguments(const Expression& expression, std::span<const Value> row,
                             Scratch* scratch) {
  SomeValues values;
  for (const Expression& argument : expression.arguments) {
    values.push_back(EvaluatePart(argument, row, scratch));
  }
  return values;
}

Value EvaluateCompound(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const SomeValues values = EvaluateArguments(expression, row, scratch);
  const std::size_t texts = scratch->size();
  const Value made =
      expression.op == Op::kRow ? PackRow(values, scratch) : ArrayOf(values, scratch);
  return scratch->Admit(texts) ? made : Value::Null();
}

Value EvaluateAny(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const SomeValues values = EvaluateArguments(expression, row, scratch);
  if (values[1].is_null()) return Value::Null();
  if (!IsArray(values[1])) {
    CountMismatch(scratch->warnings(), {.problem = Mismatch::Problem::kWrongType,
                                        .operand = &expression.arguments[1],
                                        .operation = "ANY or ALL",
                                        .has = values[1].kind,
                                        .wants = Kind::kJson,
                                        .shape = ShapeOf(values[1])});
    return Value::Null();
  }
  const bool for_equality =
      ((expression.slot & kIfLess) != 0) == ((expression.slot & kIfGreater) != 0);
  bool has_null = false;
  for (Members members(values[1], scratch); members.Next();) {
    const Value& element = members.value();
    // A comparison with another type may convert the first operand each time.
    if (element.kind != values[0].kind && !work_budget.Spend(values[0].text.size())) break;
    std::optional<int> order =
        CompareOperands({expression.arguments[0], values[0]}, {AnyField(), element}, for_equality,
                        scratch->warnings());
    // Values of different types differ.
    if (!order && for_equality && !element.is_null() && !values[0].is_null()) order = 1;
    has_null = has_null || !order;
    if (order && (expression.slot & OrderingOf(*order)) != 0) return Value::Bool(true);
  }
  return has_null ? Value::Null() : Value::Bool(false);
}

// Like OR over the elements.
Value EvaluateAnyElement(const Expression& expression, std::span<const Value> row,
                         Scratch* scratch) {
  const Value value = EvaluatePart(expression.arguments[0], row, scratch);
  const Expression& condition = expression.arguments[1];
  SomeValues bound = {value};
  for (const Expression& argument : std::span(expression.arguments).subspan(2)) {
    bound.push_back(EvaluatePart(argument, row, scratch));
  }
  if (!IsArray(value)) return EvaluatePart(condition, bound, scratch);
  bool has_null = false;
  Scratch texts(scratch->warnings(), scratch->room());  // of one element
  for (Members members(value, &texts); work_budget.Spend(kWorkOfStep) && members.Next();
       texts.Clear()) {
    bound[0] = members.value();
    const Value holds = EvaluatePart(condition, bound, &texts);
    if (holds.is_true()) return holds;
    has_null = has_null || holds.is_null();
  }
  return has_null ? Value::Null() : Value::Bool(false);
}

Value EvaluateFold(const Expression& fold, std::span<const Value> row, Scratch* scratch) {
  const Value array = EvaluatePart(fold.arguments[0], row, scratch);
  const Expression& argument = fold.arguments[2];
  SomeValues bound = {Value::Null(), Value::Integer(0)};
  for (const Expression& extra : std::span(fold.arguments).subspan(3)) {
    bound.push_back(EvaluatePart(extra, row, scratch));
  }
  Aggregate aggregate;
  aggregate.kind = static_cast<AggregateKind>(fold.slot % kFoldsDistinct);
  aggregate.distinct = fold.slot >= kFoldsDistinct;
  AggregateState state;
  if (WantsNumbers(aggregate.kind, argument)) state.OrderAsNumbers();
  IgnoredStrings ignored;
  Scratch texts(scratch->warnings(), scratch->room());  // of one element
  for (Members members(array, &texts); members.Next(); texts.Clear()) {
    if (!work_budget.Spend(state.memory() > Scratch::kMaxBytes ? kMaxWork : kWorkOfStep)) break;
    bound[0] = members.value();
    ++bound[1].integer;
    if (!EvaluatePart(fold.arguments[1], bound, &texts).is_true()) continue;
    Value value = EvaluatePart(argument, bound, &texts);
    if (value.kind == Kind::kText) value = InputOfString(aggregate.kind, argument, value);
    ignored.NoteInput(value);
    if (state.Add(aggregate.kind, value)) continue;
    CountMismatch(scratch->warnings(), {.problem = Mismatch::Problem::kWrongType,
                                        .operand = &argument,
                                        .operation = "an aggregate",
                                        .has = value.kind,
                                        .wants = Kind::kDouble});
  }
  texts.Clear();
  Value result = state.Result(aggregate, &texts);
  ignored.Check(aggregate.kind, argument, result, scratch->warnings());
  if (result.text.empty()) return result;
  const std::size_t first = scratch->size();
  result.text = scratch->New()->assign(result.text);
  return scratch->Admit(first) ? result : Value::Null();
}

// The index misses keys of a wrong type, such as times among numbers. One row stands for all.
void WarnOfKeyTypes(const Expression& lookup, std::span<const Value> keys, Warnings* warnings) {
  Decoder decoder(lookup.table->bytes());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Value other = Decode(&decoder);
    if (other.kind == keys[i].kind) continue;
    CompareOperands({lookup.arguments[i], keys[i]}, {AnyField(), other}, true, warnings);
  }
}

Value EvaluateLookup(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const SomeValues keys = EvaluateArguments(expression, row, scratch);
  if (std::ranges::any_of(keys, &Value::is_null)) return Value::Null();
  const KeyIndex& index = expression.table->index();
  const std::uint32_t first = index.First(HashOfKeys(keys));
  if (first == KeyIndex::kEnd) WarnOfKeyTypes(expression, keys, scratch->warnings());
  for (std::uint32_t at = first; at != KeyIndex::kEnd; at = index.Next(at)) {
    Decoder decoder(expression.table->RowAt(at));
    Value wanted;
    bool matches = true;
    for (std::size_t i = 0; matches && (i < keys.size() || i <= expression.slot); ++i) {
      const Value value = Decode(&decoder);
      if (i == expression.slot) wanted = value;
      matches =
          i >= keys.size() || CompareOperands({expression.arguments[i], keys[i]},
                                              {AnyField(), value}, true, scratch->warnings()) == 0;
    }
    if (matches) return wanted;
  }
  return Value::Null();
}

Bytes EncodedValue(const Value& value) {
  Bytes bytes;
  Encode(value, &bytes);
  return bytes;
}

}  // namespace

ValueSet::ValueSet(const std::vector<Expression>& constants) {
  for (const Expression& one : constants) {
    const Value& value = one.constant;
    values_.insert(EncodedValue(value));
    if (value.is_number()) numbers_.insert(EncodedValue(value));
    has_spelled_times_ = has_spelled_times_ || one.as_time;
    has_times_ = has_times_ || one.as_time || value.kind == Kind::kTime;
    if (value.kind != Kind::kText) {
      std::string text;
      AppendText(value, &text);
      lookalikes_.insert(EncodedValue(Value::Text(text)));
    } else if (const auto number = NumberOf(value.text)) {
      (OwnNumberOf(value) ? values_ : lookalikes_).insert(EncodedValue(*number));
    }
  }
}

std::optional<bool> ValueSet::Has(const Value& value) const {
  thread_local Bytes bytes;
  bytes.clear();
  Encode(value, &bytes);
  if (values_.contains(bytes)) return true;
  if (value.kind == Kind::kText && !numbers_.empty()) {
    const std::optional<Value> number = NumberInString(value);
    if (number && numbers_.contains(EncodedValue(*number))) {
      return OwnNumberOf(value) ? std::optional(true) : std::nullopt;
    }
  }
  const bool is_plain = value.is_number() || (value.kind == Kind::kTime && !has_spelled_times_) ||
                        (value.kind == Kind::kText && !has_times_);
  return is_plain && !lookalikes_.contains(bytes) ? std::optional(false) : std::nullopt;
}

Expression Expression::Constant(const Value& value) {
  Expression expression;
  expression.kind = value.kind;
  expression.constant = value;
  if (!value.text.empty()) {
    expression.text = std::make_shared<const std::string>(value.text);
    expression.constant.text = *expression.text;
  }
  return expression;
}

Expression Expression::Slot(std::uint32_t slot, Kind kind) {
  Expression expression;
  expression.op = Op::kSlot;
  expression.kind = kind;
  expression.slot = slot;
  return expression;
}

Expression Expression::SlotLike(std::uint32_t slot, const Expression& like) {
  Expression expression = Slot(slot, like.kind);
  expression.TakeTypeOf(like);
  if (like.op == Op::kSlot) expression.text = like.text;
  return expression;
}

Expression Expression::ConstantLike(const Value& value, const Expression& like) {
  Expression expression = Constant(value);
  expression.time_type = like.time_type;
  expression.element = like.element;
  // A number that is whole by chance must not make a division one of integers.
  if (value.is_number() && like.kind != Kind::kInteger) expression.kind = Kind::kDouble;
  if (value.is_null()) expression.kind = like.kind;
  // The string of a field still counts as the time that it spells.
  if (value.kind == Kind::kText && like.kind == Kind::kNull) {
    expression.as_time = TimeOfText(value.text);
    if (expression.as_time) expression.kind = Kind::kNull;  // unlike a literal
  }
  return expression;
}

Expression Opaque(Expression expression, std::uint32_t identity) {
  Expression opaque = Expression::SlotLike(identity, expression);
  opaque.op = Op::kCoalesce;
  opaque.arguments.push_back(std::move(expression));
  return opaque;
}

bool HasOp(const Expression& expression, Op op) {
  return expression.op == op ||
         std::ranges::any_of(expression.arguments,
                             [op](const Expression& one) { return HasOp(one, op); });
}

Expression Expression::Of(Op op, Kind kind, std::vector<Expression> arguments) {
  Expression expression;
  expression.op = op;
  expression.kind = kind;
  expression.arguments = std::move(arguments);
  return expression;
}

bool operator==(const Expression& a, const Expression& b) {
  const bool same_pattern =
      a.pattern == b.pattern || (a.pattern && b.pattern && *a.pattern == *b.pattern);
  const bool same_table =
      a.table == b.table || (a.table && b.table && a.table->digest() == b.table->digest());
  // Aggregates that differ only in an ignored time of day have separate states in stored views.
  if (a.constant.kind == Kind::kTime && a.as_time != b.as_time) return false;
  return a.op == b.op && a.slot == b.slot && a.function == b.function && same_pattern &&
         same_table && a.constant.kind == b.constant.kind && Order(a.constant, b.constant) == 0 &&
         a.constant.months == b.constant.months && a.arguments == b.arguments;
}

namespace {

Value EvaluateOp(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  const auto first = [&] { return EvaluatePart(expression.arguments[0], row, scratch); };
  switch (expression.op) {
    case Op::kConstant:
      return expression.constant;
    case Op::kSlot:
    case Op::kAggregate:
    case Op::kWindow:
      return row[expression.slot];
    case Op::kAnd:
      return EvaluateLogic(expression, false, row, scratch);
    case Op::kOr:
      return EvaluateLogic(expression, true, row, scratch);
    case Op::kNot: {
      const Value value = first();
      return value.kind == Kind::kBool ? Value::Bool(value.integer == 0) : Value::Null();
    }
    case Op::kIsNull:
      return Value::Bool(first().is_null());
    case Op::kIsTrue:
      return Value::Bool(first().is_true());
    case Op::kIsFalse: {
      const Value value = first();
      return Value::Bool(value.kind == Kind::kBool && value.integer == 0);
    }
    case Op::kEqual:
    case Op::kLess:
    case Op::kLessOrEqual:
    case Op::kDistinct:
    case Op::kNullIf:
      return EvaluateComparison(expression, row, scratch);
    case Op::kIn:
      return EvaluateIn(expression, row, scratch);
    case Op::kMatches:
      return EvaluateMatch(expression, row, scratch);
    case Op::kCase:
      return EvaluateCase(expression, row, scratch);
    case Op::kCoalesce:
      for (const Expression& argument : expression.arguments) {
        if (const Value value = EvaluatePart(argument, row, scratch); !value.is_null())
          return value;
      }
      return Value::Null();
    case Op::kCall:
      return EvaluateCall(expression, row, scratch);
    case Op::kRow:
    case Op::kArray:
      return EvaluateCompound(expression, row, scratch);
    case Op::kAny:
      return EvaluateAny(expression, row, scratch);
    case Op::kAnyElement:
      return EvaluateAnyElement(expression, row, scratch);
    case Op::kFoldElements:
      return EvaluateFold(expression, row, scratch);
    case Op::kElement:
      return expression.slot < row.size() ? row[expression.slot] : Value::Null();
    case Op::kLookup:
      return EvaluateLookup(expression, row, scratch);
  }
  return Value::Null();
}

// The result is the input of another step, so its length stands for the work of that step.
Value EvaluatePart(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  Value value = EvaluateOp(expression, row, scratch);
  if (!work_budget.Spend(kWorkOfStep + value.text.size())) value = Value::Null();
  return value;
}

}  // namespace

Value Evaluate(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  work_budget.Reset();
  Value value = EvaluateOp(expression, row, scratch);
  if (work_budget.state() == WorkBudget::State::kRunning) return value;
  if (work_budget.state() == WorkBudget::State::kExceeded) {
    scratch->Warn("an expression needs too much work for one row, and returned null", 1);
  }
  value = Value::Null();
  return value;
}

}  // namespace carillon::sql
