#include "query/functions/warnings.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/contains.h"
#include "query/functions/expression.h"

namespace carillon::sql {
namespace {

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

// The cast that turns `has` into `wants`; empty: there is none.
std::string AdviceFor(const Mismatch& mismatch) {
  const bool is_column = IsNamedColumn(*mismatch.operand);
  const std::string_view name = is_column ? FirstColumnOf(*mismatch.operand) : "(...)";
  const bool is_number = mismatch.has == Kind::kInteger || mismatch.has == Kind::kDouble;
  const Kind wants = mismatch.wants;
  if (wants == Kind::kText) return fmt::format("; write {}::text", name);
  if (wants == Kind::kTime && is_number) return fmt::format("; write to_timestamp({})", name);
  if (wants == Kind::kBool && (is_number || mismatch.has == Kind::kText)) {
    return fmt::format("; write {}::boolean", name);
  }
  if (wants == Kind::kDouble && (mismatch.has == Kind::kText || mismatch.has == Kind::kBool)) {
    return fmt::format("; write {}::numeric", name);
  }
  return "";
}

std::string SentenceOf(const Mismatch& mismatch) {
  const std::string subject = SubjectOf(*mismatch.operand);
  switch (mismatch.problem) {
    case Mismatch::Problem::kWrongType:
      return fmt::format("{} is {}, which {} cannot use and treats as null{}", subject,
                         TypeName(mismatch.has), mismatch.operation, AdviceFor(mismatch));
    case Mismatch::Problem::kComparison:
      return fmt::format("{} is {} and cannot be compared with {}{}", subject,
                         TypeName(mismatch.has), TypeName(mismatch.wants), AdviceFor(mismatch));
    case Mismatch::Problem::kNoResult:
      break;
  }
  return fmt::format("{} has no result for {} and returns null", mismatch.operation, subject);
}

}  // namespace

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
  Warn(fmt::format("functions {} {} MiB for one row, and returned null", kStringsTooLong,
                   max_bytes_ >> 20),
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
}

void Warnings::NoteMissingFields(const std::vector<std::uint32_t>& ids) {
  if (!missing_) missing_ = ids;
  std::erase_if(*missing_, [&](std::uint32_t id) { return !Contains(ids, id); });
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
  // Older versions name no missing fields, so their events may have any.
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
