// Functions over texts: positions and lengths count code points.
#include <algorithm>
#include <memory>
#include <string>

#include <absl/container/flat_hash_map.h>
#include <re2/re2.h>

#include "base/ascii.h"
#include "query/functions.h"
#include "query/json_scanner.h"

namespace carillon::sql {
namespace {

using Arguments = std::span<const Value>;

bool BeginsCodePoint(char c) {
  return (static_cast<unsigned char>(c) & 0xc0) != 0x80;
}

std::int64_t CountOf(std::string_view text) {
  return std::count_if(text.begin(), text.end(), BeginsCodePoint);
}

// Where the code point of this number begins, from 0; the end if there are fewer.
std::size_t OffsetOf(std::string_view text, std::int64_t number) {
  std::size_t offset = 0;
  while (offset < text.size() && (number > 0 || !BeginsCodePoint(text[offset]))) {
    if (BeginsCodePoint(text[offset])) --number;
    ++offset;
    if (number == 0) {
      while (offset < text.size() && !BeginsCodePoint(text[offset])) ++offset;
      break;
    }
  }
  return offset;
}

bool AreTexts(Arguments a) {
  return std::all_of(a.begin(), a.end(), [](const Value& v) { return v.kind == Kind::kText; });
}

template <char (*Of)(char)>
Value MapBytes(Arguments a, Scratch* scratch) {
  if (!AreTexts(a)) return Value::Null();
  std::string* text = scratch->New();
  text->resize(a[0].text.size());
  std::transform(a[0].text.begin(), a[0].text.end(), text->begin(), Of);
  return Value::Text(*text);
}

Value Length(Arguments a, Scratch* /*scratch*/) {
  return AreTexts(a) ? Value::Integer(CountOf(a[0].text)) : Value::Null();
}

Value Substring(Arguments a, Scratch* /*scratch*/) {
  const auto from = ToInteger(a[1]);
  const auto count = a.size() > 2 ? ToInteger(a[2]) : std::optional<std::int64_t>(INT32_MAX);
  if (a[0].kind != Kind::kText || !from || !count || *count < 0) return Value::Null();
  // SQL counts from 1; what lies before the text is a part of the count.
  const std::int64_t first = std::clamp<std::int64_t>(*from, INT32_MIN, INT32_MAX) - 1;
  const std::int64_t limit =
      std::max<std::int64_t>(first + std::min<std::int64_t>(*count, INT32_MAX), 0);
  const std::size_t begin = OffsetOf(a[0].text, std::max<std::int64_t>(first, 0));
  const std::size_t end = std::max(OffsetOf(a[0].text, limit), begin);
  return Value::Text(a[0].text.substr(begin, end - begin));
}

Value Left(Arguments a, Scratch* /*scratch*/) {
  std::optional<std::int64_t> count = ToInteger(a[1]);
  if (a[0].kind != Kind::kText || !count) return Value::Null();
  if (*count < 0) *count = std::max<std::int64_t>(CountOf(a[0].text) + *count, 0);
  return Value::Text(a[0].text.substr(0, OffsetOf(a[0].text, *count)));
}

Value Right(Arguments a, Scratch* /*scratch*/) {
  const std::optional<std::int64_t> count = ToInteger(a[1]);
  if (a[0].kind != Kind::kText || !count) return Value::Null();
  const std::int64_t skipped = *count < 0 ? -*count : CountOf(a[0].text) - *count;
  return Value::Text(a[0].text.substr(OffsetOf(a[0].text, std::max<std::int64_t>(skipped, 0))));
}

template <bool kFront, bool kBack>
Value Trim(Arguments a, Scratch* /*scratch*/) {
  if (!AreTexts(a)) return Value::Null();
  const std::string_view what = a.size() > 1 ? a[1].text : " ";
  std::string_view text = a[0].text;
  if (kFront) text.remove_prefix(std::min(text.find_first_not_of(what), text.size()));
  if (kBack) text = text.substr(0, text.find_last_not_of(what) + 1);
  return Value::Text(text);
}

// Numbers and times become texts, null is nothing.
Value Concatenate(Arguments a, Scratch* scratch) {
  std::string* text = scratch->New();
  for (const Value& value : a) AppendText(value, text);
  return Value::Text(*text);
}

Value Replace(Arguments a, Scratch* scratch) {
  if (!AreTexts(a)) return Value::Null();
  if (a[1].text.empty()) return a[0];
  std::string* text = scratch->New();
  std::string_view rest = a[0].text;
  for (std::size_t at = rest.find(a[1].text); at != std::string_view::npos;
       at = rest.find(a[1].text)) {
    text->append(rest.substr(0, at)).append(a[2].text);
    rest.remove_prefix(at + a[1].text.size());
  }
  return Value::Text(text->append(rest));
}

Value Position(Arguments a, Scratch* /*scratch*/) {
  if (!AreTexts(a)) return Value::Null();
  const std::size_t at = a[0].text.find(a[1].text);
  return Value::Integer(at == std::string_view::npos ? 0 : CountOf(a[0].text.substr(0, at)) + 1);
}

Value StartsWith(Arguments a, Scratch* /*scratch*/) {
  return AreTexts(a) ? Value::Bool(a[0].text.starts_with(a[1].text)) : Value::Null();
}

Value SplitPart(Arguments a, Scratch* /*scratch*/) {
  const std::optional<std::int64_t> wanted = ToInteger(a[2]);
  if (!AreTexts(a.first(2)) || !wanted || *wanted < 1 || a[1].text.empty()) return Value::Null();
  std::string_view rest = a[0].text;
  for (std::int64_t part = 1;; ++part) {
    const std::size_t at = rest.find(a[1].text);
    if (part == *wanted) return Value::Text(rest.substr(0, at));
    if (at == std::string_view::npos) return Value::Text("");
    rest.remove_prefix(at + a[1].text.size());
  }
}

// What an event holds there: the names of jsonb_typeof.
Value TypeOf(Arguments a, Scratch* /*scratch*/) {
  switch (a[0].kind) {
    case Kind::kNull:
      return Value::Null();
    case Kind::kBool:
      return Value::Text("boolean");
    case Kind::kInteger:
    case Kind::kDouble:
      return Value::Text("number");
    case Kind::kJson:
      return Value::Text(a[0].text.starts_with('[') ? "array" : "object");
    case Kind::kInterval:
    case Kind::kTime:
    case Kind::kText:
      return Value::Text("string");
  }
  return Value::Null();
}

// Patterns are few and used for many rows: each thread keeps those that it has met.
const RE2* ExpressionOf(std::string_view pattern, bool ignores_case) {
  constexpr std::size_t kMost = 100;
  thread_local absl::flat_hash_map<std::string, std::unique_ptr<RE2>> known;
  std::string name = (ignores_case ? "i" : "c") + std::string(pattern);
  const auto found = known.find(name);
  if (found != known.end()) return found->second.get();
  if (known.size() >= kMost) known.clear();
  RE2::Options options(RE2::Quiet);
  options.set_case_sensitive(!ignores_case);
  auto made = std::make_unique<RE2>(re2::StringPiece(pattern.data(), pattern.size()), options);
  if (!made->ok()) made.reset();
  return known.emplace(std::move(name), std::move(made)).first->second.get();
}

// The first match, or what stands in its parentheses.
Value Match(Arguments a, Scratch* /*scratch*/) {
  const RE2* const expression = AreTexts(a) ? ExpressionOf(a[1].text, false) : nullptr;
  if (expression == nullptr) return Value::Null();
  re2::StringPiece found[2];
  const int wanted = expression->NumberOfCapturingGroups() > 0 ? 2 : 1;
  const bool matches = expression->Match(re2::StringPiece(a[0].text.data(), a[0].text.size()), 0,
                                         a[0].text.size(), RE2::UNANCHORED, found, wanted);
  const re2::StringPiece& part = found[wanted - 1];
  return matches && part.data() != nullptr ? Value::Text({part.data(), part.size()})
                                           : Value::Null();
}

Value SubstringOrMatch(Arguments a, Scratch* scratch) {
  return a.size() == 2 && a[1].kind == Kind::kText ? Match(a, scratch) : Substring(a, scratch);
}

// The first match; all with the flag g.
Value ReplaceMatches(Arguments a, Scratch* scratch) {
  const std::string_view flags = a.size() > 3 ? a[3].text : "";
  const bool ignores_case = flags.find('i') != std::string_view::npos;
  const RE2* const expression = AreTexts(a) ? ExpressionOf(a[1].text, ignores_case) : nullptr;
  if (expression == nullptr) return Value::Null();
  std::string* text = scratch->New();
  *text = a[0].text;
  const re2::StringPiece with(a[2].text.data(), a[2].text.size());
  if (flags.find('g') != std::string_view::npos) {
    RE2::GlobalReplace(text, *expression, with);
  } else {
    RE2::Replace(text, *expression, with);
  }
  return Value::Text(*text);
}

Value ConcatenateWith(Arguments a, Scratch* scratch) {
  std::string* text = scratch->New();
  bool is_first = true;
  for (const Value& value : a.subspan(1)) {
    if (value.is_null()) continue;
    if (!is_first) AppendText(a[0], text);
    is_first = false;
    AppendText(value, text);
  }
  return Value::Text(*text);
}

Value Capitalize(Arguments a, Scratch* scratch) {
  if (!AreTexts(a)) return Value::Null();
  std::string* text = scratch->New();
  bool begins = true;
  for (const char c : a[0].text) {
    text->push_back(begins ? AsciiUpper(c) : AsciiLower(c));
    const char lower = AsciiLower(c);
    begins = !(lower >= 'a' && lower <= 'z') && !(c >= '0' && c <= '9') &&
             static_cast<unsigned char>(c) < 0x80;
  }
  return Value::Text(*text);
}

template <bool kLeft>
Value Pad(Arguments a, Scratch* scratch) {
  constexpr std::int64_t kMost = 10'000;
  const std::optional<std::int64_t> length = ToInteger(a[1]);
  const std::string_view with = a.size() > 2 ? a[2].text : " ";
  if (a[0].kind != Kind::kText || !length || *length > kMost) return Value::Null();
  const std::int64_t missing = *length - CountOf(a[0].text);
  if (missing <= 0 || with.empty()) return Left(a.subspan(0, 2), scratch);
  std::string* padding = scratch->New();
  while (CountOf(*padding) < missing) padding->append(with);
  padding->resize(OffsetOf(*padding, missing));
  std::string* text = scratch->New();
  *text = kLeft ? *padding + std::string(a[0].text) : std::string(a[0].text) + *padding;
  return Value::Text(*text);
}

// How many values a list has.
Value ListLength(Arguments a, Scratch* /*scratch*/) {
  if (a[0].kind != Kind::kJson || !a[0].text.starts_with('[')) return Value::Null();
  JsonScanner json(a[0].text, a[0].text.size());
  if (!json.Take('[') || json.Take(']')) return Value::Integer(0);
  std::int64_t count = 0;
  do {
    if (!json.Skip()) return Value::Null();
    ++count;
  } while (json.Take(','));
  return Value::Integer(count);
}

constexpr Function kTextFunctions[] = {
    {"||", 2, 2, Kind::kText, Concatenate},
    {"concat", 1, 8, Kind::kText, Concatenate, true},
    {"lower", 1, 1, Kind::kText, MapBytes<AsciiLower>},
    {"upper", 1, 1, Kind::kText, MapBytes<AsciiUpper>},
    {"length", 1, 1, Kind::kInteger, Length},
    {"char_length", 1, 1, Kind::kInteger, Length},
    {"substring", 2, 3, Kind::kText, SubstringOrMatch},
    {"substr", 2, 3, Kind::kText, Substring},
    {"left", 2, 2, Kind::kText, Left},
    {"right", 2, 2, Kind::kText, Right},
    {"btrim", 1, 2, Kind::kText, Trim<true, true>},
    {"ltrim", 1, 2, Kind::kText, Trim<true, false>},
    {"rtrim", 1, 2, Kind::kText, Trim<false, true>},
    {"replace", 3, 3, Kind::kText, Replace},
    {"strpos", 2, 2, Kind::kInteger, Position},
    {"position", 2, 2, Kind::kInteger, Position},
    {"starts_with", 2, 2, Kind::kBool, StartsWith},
    {"split_part", 3, 3, Kind::kText, SplitPart},
    {"regexp_replace", 3, 4, Kind::kText, ReplaceMatches},
    {"concat_ws", 2, 8, Kind::kText, ConcatenateWith, true},
    {"initcap", 1, 1, Kind::kText, Capitalize},
    {"lpad", 2, 3, Kind::kText, Pad<true>},
    {"rpad", 2, 3, Kind::kText, Pad<false>},
    {"jsonb_array_length", 1, 1, Kind::kInteger, ListLength},
    {"json_array_length", 1, 1, Kind::kInteger, ListLength},
    {"jsonb_typeof", 1, 1, Kind::kText, TypeOf},
    {"json_typeof", 1, 1, Kind::kText, TypeOf},
};

}  // namespace

std::span<const Function> TextFunctions() {
  return kTextFunctions;
}

}  // namespace carillon::sql
