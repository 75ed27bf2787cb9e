#include "query/functions/warnings.h"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>

#include "query/functions/expression.h"

namespace carillon::sql {
namespace {

using Shape = Mismatch::Shape;

std::string_view TypeName(Kind kind) {
  switch (kind) {
    case Kind::kNull:
      return "null";
    case Kind::kBool:
      return "a boolean";
    case Kind::kInteger:
    case Kind::kDouble:
      return "a number";
    case Kind::kInterval:
      return "an interval";
    case Kind::kTime:
      return "a time";
    case Kind::kText:
      return "a string";
    case Kind::kJson:
      break;
  }
  return "an object or array";
}

bool IsNamedColumn(const Expression& expression) {
  return (expression.op == Op::kSlot || expression.op == Op::kElement) &&
         expression.text != nullptr;
}

// The first column that the expression reads; empty: none with a name.
std::string_view FirstColumnOf(const Expression& expression) {
  if (IsNamedColumn(expression)) return *expression.text;
  for (const Expression& argument : expression.arguments) {
    if (const std::string_view name = FirstColumnOf(argument); !name.empty()) return name;
  }
  return {};
}

std::string SubjectOf(const Expression& operand) {
  const std::string_view column = FirstColumnOf(operand);
  if (column.empty()) return "a value";
  return IsNamedColumn(operand) ? std::string(column) : fmt::format("an expression of {}", column);
}

std::string_view TypeNameOfValue(const Mismatch& mismatch) {
  if (mismatch.shape == Shape::kArray) return "an array";
  return mismatch.shape == Shape::kObject ? "an object" : TypeName(mismatch.has);
}

// The operand as advice spells it.
std::string NameOfOperand(const Expression& operand) {
  if (!operand.is_constant()) return operand.text != nullptr ? *operand.text : "(...)";
  std::string digits;
  AppendText(operand.constant, &digits);
  return digits;
}

std::string_view DivisorToSeconds(Shape shape) {
  if (shape == Shape::kMilliseconds) return " / 1e3";
  if (shape == Shape::kMicroseconds) return " / 1e6";
  return shape == Shape::kNanoseconds ? " / 1e9" : "";
}

// A cast to text would end the warning, but the JSON equals none of the values in it.
std::string AdviceForCompound(const Mismatch& mismatch, std::string_view name) {
  const bool is_array = mismatch.shape == Shape::kArray;
  if (mismatch.wants == Kind::kJson || (!is_array && mismatch.shape != Shape::kObject)) return "";
  if (is_array && mismatch.literal != nullptr && mismatch.is_equality) {
    std::string literal;
    for (const char c : mismatch.literal->constant.text) literal.append(c == '\'' ? 2 : 1, c);
    return fmt::format("; write {} ? '{}'", name, literal);
  }
  if (is_array && mismatch.operation == "length")
    return fmt::format("; write cardinality({})", name);
  std::string advice = is_array
                           ? fmt::format("; write any_element({}, ...) to test its elements", name)
                           : fmt::format("; write {}.NAME for one of its fields", name);
  if (mismatch.problem == Mismatch::Problem::kWrongType && mismatch.wants == Kind::kText) {
    advice += fmt::format(", or {}::text for its JSON", name);
  }
  return advice;
}

// Of a number or a boolean beside a string constant, which its text would not match either.
std::string AdviceForLiteral(const Mismatch& mismatch, std::string_view name) {
  if (mismatch.has == Kind::kBool) return "; write true or false without quotes";
  if (mismatch.has != Kind::kDouble) return "";
  if (!mismatch.is_equality) return "; write a number without quotes or a unit";
  return fmt::format("; write the number without quotes, or {}::text for the string", name);
}

// What to write instead; empty: nothing is known to work.
std::string AdviceFor(const Mismatch& mismatch, std::string_view name) {
  const Kind has = mismatch.has;
  const Kind wants = mismatch.wants;
  const bool is_number = has == Kind::kInteger || has == Kind::kDouble;
  if (has == Kind::kJson) return AdviceForCompound(mismatch, name);
  if (wants == Kind::kText) {
    return mismatch.literal != nullptr ? AdviceForLiteral(mismatch, name)
                                       : fmt::format("; write {}::text", name);
  }
  if (wants == Kind::kJson && mismatch.shape == Shape::kJsonInString) {
    return fmt::format("; write {}::jsonb", name);
  }
  if (wants == Kind::kTime && is_number) {
    return fmt::format("; write to_timestamp({}{})", name, DivisorToSeconds(mismatch.shape));
  }
  if (wants == Kind::kBool && (is_number || has == Kind::kText)) {
    return fmt::format("; write {}::boolean", name);
  }
  if (wants != Kind::kDouble || is_number) return "";
  if (has == Kind::kText || has == Kind::kBool) return fmt::format("; write {}::numeric", name);
  return fmt::format("; write extract(epoch FROM {}) for its seconds", name);
}

}  // namespace

Mismatch::Shape ShapeOf(const Value& value) {
  const std::string_view text = value.text;
  if (value.kind == Kind::kJson) return text.starts_with('[') ? Shape::kArray : Shape::kObject;
  if (value.kind == Kind::kText) {
    const bool is_json = text.starts_with('{') || (text.starts_with('[') && text.ends_with(']'));
    return is_json ? Shape::kJsonInString : Shape::kOther;
  }
  const double size = std::abs(ToDouble(value).value_or(0));
  if (size < 1e11) return Shape::kOther;  // seconds, until the year 5138
  return size < 1e14   ? Shape::kMilliseconds
         : size < 1e17 ? Shape::kMicroseconds
                       : Shape::kNanoseconds;
}

std::string SentenceOf(const Mismatch& mismatch) {
  const std::string subject = SubjectOf(*mismatch.operand);
  const std::string_view name =
      IsNamedColumn(*mismatch.operand) ? FirstColumnOf(*mismatch.operand) : "(...)";
  switch (mismatch.problem) {
    case Mismatch::Problem::kWrongType:
      return fmt::format("{} is {}, which {} cannot use and treats as null{}", subject,
                         TypeNameOfValue(mismatch), mismatch.operation, AdviceFor(mismatch, name));
    case Mismatch::Problem::kComparison:
      // A string such as "7" equals its number. These may be other ids, and the query a deletion.
      if (mismatch.is_equality && mismatch.has == Kind::kText && mismatch.wants == Kind::kDouble) {
        return fmt::format(
            "{} has strings that equal the number only after a cast, as '007' and 7 do; write "
            "{}::numeric only if they should match",
            subject, name);
      }
      return fmt::format("{} is {} and cannot be compared with {}{}", subject,
                         TypeNameOfValue(mismatch), TypeName(mismatch.wants),
                         AdviceFor(mismatch, name));
    case Mismatch::Problem::kJsonInString:
      return fmt::format("{} is a string, and {} does not look into its JSON; write {}::jsonb",
                         subject, mismatch.operation, name);
    case Mismatch::Problem::kNumberOrder:
      return fmt::format(
          "{0} has numbers in strings, which are ordered as strings; write {1}::numeric, "
          "or {1}::text to keep that order",
          subject, name);
    case Mismatch::Problem::kNoResult:
      break;
  }
  return fmt::format("{} has no result for {} and returns null", mismatch.operation, subject);
}

std::string DivisionWarning(const Expression& quotient) {
  const Expression& divisor = quotient.arguments[1];
  return fmt::format(
      "{0} / {1} keeps its fraction, which PostgreSQL drops for integers; write trunc({0} / {1}) "
      "to "
      "drop it, or {0} / {1}{2} to keep it",
      NameOfOperand(quotient.arguments[0]), NameOfOperand(divisor),
      divisor.is_constant() ? ".0" : "::float");
}

void Scratch::Warn(std::string_view text, std::uint64_t values) const {
  if (warnings_ != nullptr) warnings_->Add(text, values);
}

bool Scratch::Admit(std::size_t first) {
  std::size_t bytes = 0;
  for (std::size_t i = first; i < used_; ++i) bytes += texts_[i].size();
  if (bytes <= room()) {
    bytes_ += bytes;
    return true;
  }
  texts_.resize(first);
  used_ = first;
  if (warnings_ != nullptr) warnings_->NoteStringsTooLong();
  Warn(fmt::format(
           "functions would build strings of more than {} MiB for one row, and returned null",
           (max_bytes_ + (1 << 20) - 1) >> 20),
       1);
  return false;
}

void Warnings::Count(const Mismatch& mismatch) {
  ++values_;
  for (auto& [known, count] : mismatches_) {
    if (known != mismatch) continue;
    ++count;
    return;
  }
  if (mismatches_.size() < kMaxWarnings) mismatches_.emplace_back(mismatch, 1);
}

void Warnings::Add(std::string_view text, std::uint64_t values) {
  constexpr std::size_t kMaxBytes = 400;
  values_ += values;
  text = text.substr(0, kMaxBytes);
  if (const auto found = texts_.find(text); found != texts_.end()) {
    found->second += values;
  } else if (texts_.size() < kMaxWarnings) {
    texts_.emplace(text, values);
  }
}

Warnings::Counts Warnings::All() const {
  Counts all = texts_;
  for (const auto& [mismatch, count] : mismatches_) all[SentenceOf(mismatch)] += count;
  return all;
}

void Warnings::Merge(const Warnings& other) {
  for (const auto& [text, count] : other.All()) Add(text, count);
  if (other.missing_) NoteMissingFields(*other.missing_);
  if (other.has_strings_too_long_) NoteStringsTooLong();
}

void Warnings::NoteMissingFields(const std::vector<std::uint32_t>& ids) {
  if (!missing_) missing_ = ids;
  const std::set<std::uint32_t> noted(ids.begin(), ids.end());
  std::erase_if(*missing_, [&](std::uint32_t id) { return !noted.contains(id); });
}

std::vector<std::string> Warnings::Texts() const {
  std::vector<std::string> texts;
  for (const auto& [text, count] : All()) {
    texts.push_back(
        count == 0 ? text : fmt::format("{} ({} value{})", text, count, count == 1 ? "" : "s"));
  }
  return texts;
}

void Warnings::Encode(Bytes* out) const {
  const Counts all = All();
  PutVarint(out, all.size() + (has_all_fields() ? 0 : 1));
  if (!has_all_fields()) {
    PutString(out, "");  // no warning is empty
    PutVarint(out, missing_ ? missing_->size() : 0);
    for (std::size_t i = 0; missing_ && i < missing_->size(); ++i) PutFixed(out, (*missing_)[i]);
  }
  for (const auto& [text, count] : all) {
    PutString(out, text);
    PutVarint(out, count);
  }
}

void Warnings::Decode(Decoder* decoder) {
  // The stored rows of older views name no missing fields, so their events may have any.
  std::vector<std::uint32_t> missing;
  bool has_events = true;
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    const std::string_view text = decoder->String();
    std::uint64_t count = decoder->Varint();
    if (!text.empty()) {
      Add(text, count);
      continue;
    }
    has_events = count > 0;
    for (; count > 0 && !decoder->failed(); --count)
      missing.push_back(decoder->Fixed<std::uint32_t>());
  }
  if (has_events) NoteMissingFields(missing);
}

}  // namespace carillon::sql
