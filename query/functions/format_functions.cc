// Functions that prepare values for people to read.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <re2/re2.h>

#include "base/ingest/event_level.h"
#include "base/ingest/line_request.h"
#include "base/time/event_time.h"
#include "query/functions/functions.h"
#include "query/values/compound.h"
#include "query/values/time_text.h"

namespace carillon::sql {
namespace {

using Arguments = std::span<const Value>;

// A template of to_char such as 'FM$9,990.00'.
struct NumberTemplate {
  std::string fill_mode;  // not empty: FM, which leaves out the padding
  std::string prefix;
  std::string whole;  // 9, 0, and the separators of groups
  std::string fraction;
  std::string suffix;
};

// nullopt: it has other patterns.
std::optional<NumberTemplate> ParseNumberTemplate(std::string_view text) {
  static const auto* const form =
      new re2::RE2(R"re((FM|fm)?((?:[^A-Za-z0-9.,"\\]|"[^"\\]*")*)([90](?:[,G]?[90])*))re"
                   R"re((?:[.D]([90]+))?((?:[^A-Za-z0-9.,"\\]|"[^"\\]*")*))re");
  NumberTemplate parts;
  if (!re2::RE2::FullMatch({text.data(), text.size()}, *form, &parts.fill_mode, &parts.prefix,
                           &parts.whole, &parts.fraction, &parts.suffix)) {
    return std::nullopt;
  }
  std::erase(parts.prefix, '"');
  std::erase(parts.suffix, '"');
  return parts;
}

struct DecimalDigits {
  bool is_negative = false;
  std::string whole;  // without leading zeros, so empty for 0
  std::string fraction;
};

// Rounds the shortest decimal spelling of `number`, with halves away from zero.
DecimalDigits RoundedDigits(const Value& number, std::size_t places) {
  std::string digits;
  if (number.kind == Kind::kInteger || !number.text.empty()) {
    AppendText(number, &digits);
  } else {
    std::array<char, 400> buffer = {};  // the longest double has 327 characters
    digits.assign(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(),
                                               number.number, std::chars_format::fixed)
                                     .ptr);
  }
  const bool has_minus = std::erase(digits, '-') > 0;
  digits.insert(0, "0");  // for a carry
  const std::size_t point = std::min(digits.find('.'), digits.size());
  std::erase(digits, '.');
  digits.resize(point + places + 1, '0');
  bool carries = digits.back() >= '5';
  digits.pop_back();
  for (std::size_t i = digits.size(); carries && i-- > 0;) {
    carries = digits[i] == '9';
    digits[i] = carries ? '0' : static_cast<char>(digits[i] + 1);
  }
  const std::size_t first = digits.find_first_not_of('0');
  const std::size_t begin = std::min(first, point);
  return {.is_negative = has_minus && first != std::string::npos,
          .whole = digits.substr(begin, point - begin),
          .fraction = digits.substr(point)};
}

Value NumberByTemplate(Arguments a, Scratch* scratch) {
  const std::optional<NumberTemplate> form = ParseNumberTemplate(a[1].text);
  if (!a[0].is_number() || !form) return Value::Null();
  const bool pads = form->fill_mode.empty();
  const auto is_digit = [](char c) { return c == '9' || c == '0'; };
  const auto width = static_cast<std::size_t>(std::ranges::count_if(form->whole, is_digit));
  DecimalDigits number = RoundedDigits(a[0], form->fraction.size());
  if (number.whole.size() > width) {
    number.whole.assign(width, '#');
    number.fraction.assign(form->fraction.size(), '#');
  }
  if (!pads) {  // trailing zeros stay only where the template has a 0; npos + 1 is 0
    number.fraction.resize(
        std::max(number.fraction.find_last_not_of('0') + 1, form->fraction.rfind('0') + 1));
  }
  if (number.whole.empty() && number.fraction.empty()) number.whole = "0";
  std::string digits;
  std::size_t left = width;  // places, with the one at hand
  for (const char c : form->whole) {
    if (!is_digit(c)) {
      if (!digits.empty()) digits.push_back(',');
      continue;
    }
    if (left <= number.whole.size()) {
      digits.push_back(number.whole[number.whole.size() - left]);
    } else if (c == '0' || !digits.empty()) {
      digits.push_back('0');
    }
    --left;
  }
  std::string* text = scratch->New();
  text->append(form->prefix);
  if (pads) text->append(form->whole.size() - digits.size() + (number.is_negative ? 0 : 1), ' ');
  if (number.is_negative) text->push_back('-');
  text->append(digits).append(form->fraction.empty() ? "" : ".").append(number.fraction);
  return Value::Text(text->append(form->suffix));
}

Value RepeatText(Arguments a, Scratch* scratch) {
  const std::optional<std::int64_t> times = ToInteger(a[1]);
  if (a[0].kind != Kind::kText || !times) return Value::Null();
  std::string* text = scratch->New();
  for (std::int64_t i = 0; i < *times && !a[0].text.empty() && text->size() <= scratch->room();
       ++i) {
    text->append(a[0].text);
  }
  return Value::Text(*text);
}

// The next unit begins at 10,240 of the one before.
Value PrettySize(Arguments a, Scratch* scratch) {
  constexpr double kNextUnitFrom = 10240;
  const std::optional<double> bytes = ToDouble(a[0]);
  if (!bytes) return Value::Null();
  std::string* text = scratch->New();
  if (std::abs(*bytes) < kNextUnitFrom) {
    AppendText(a[0], text);
    return Value::Text(text->append(" bytes"));
  }
  double size = *bytes;
  for (const char* unit : {"kB", "MB", "GB", "TB", "PB"}) {
    size /= 1024;
    *text = fmt::format("{:.0f} {}", std::round(size), unit);
    if (std::abs(std::round(size)) < kNextUnitFrom) break;
  }
  return Value::Text(*text);
}

Value JustifyInterval(Arguments a, Scratch* /*scratch*/) {
  constexpr std::int64_t kMonthUs = 30 * kDayUs;
  if (a[0].kind != Kind::kInterval) return Value::Null();
  const Int128 micros = Int128{a[0].months} * kMonthUs + a[0].integer;
  const Int128 months = micros / kMonthUs;
  if (months < INT32_MIN || months > INT32_MAX) return Value::Null();
  return Value::Interval(static_cast<std::int32_t>(months),
                         static_cast<std::int64_t>(micros % kMonthUs));
}

// Towards zero. Months have no whole number of weeks.
Value TruncateInterval(Arguments a, Scratch* /*scratch*/) {
  const TimeUnitName* const unit = FindUnit(a[0].text);
  if (unit == nullptr || unit->micros > kDayUs || a[1].kind != Kind::kInterval)
    return Value::Null();
  if (unit->months != 0) return Value::Interval(a[1].months / unit->months * unit->months, 0);
  return Value::Interval(a[1].months, a[1].integer / unit->micros * unit->micros);
}

// From an array of [key, value]. As json, the object keeps all of them in their order. As jsonb,
// its keys are sorted, and the last of a repeated key counts.
template <bool kIsJsonb>
Value ObjectOfEntries(Arguments a, Scratch* scratch) {
  Scratch texts(scratch->warnings());
  std::vector<Value> entries;
  AppendMembers(a[0], &texts, &entries);
  if (kIsJsonb) std::ranges::reverse(entries);
  std::vector<Value> pairs;
  for (const Value& entry : entries) {
    const std::size_t key = pairs.size();
    AppendMembers(entry, &texts, &pairs);
    if (pairs.size() != key + 2 || pairs[key].kind != Kind::kText) return Value::Null();
  }
  if (kIsJsonb) return ObjectOf(pairs, scratch);
  std::string* json = scratch->New();
  json->push_back('{');
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    if (i > 0) json->push_back(i % 2 == 0 ? ',' : ':');
    AppendJson(pairs[i], json);
  }
  return Value::Json(json->append("}"));
}

// The name of a log column, the event's own field of that name, and the value of a definition.
Value AsLogColumn(Arguments a, Scratch* scratch) {
  if (!a[1].is_null()) return a[1];
  const std::string_view name = a[0].kind == Kind::kText ? a[0].text : "";
  std::string* const text = scratch->New();
  AppendText(a[2], text);
  if (text->find_first_not_of(" \t\r\n") == std::string::npos) return Value::Null();
  if (name == "_level") {
    const std::optional<EventLevel> level = LevelOfName(*text);
    return level ? Value::Text(NameOfLevel(*level)) : Value::Null();
  }
  if (name == "_http_status") {
    const std::optional<int> status = HttpStatusOfText(*text);
    return status ? Value::Integer(*status) : Value::Null();
  }
  if (name != "_duration_ms") return Value::Text(*text);
  const std::optional<double> milliseconds = MillisecondsOfValue(*text, 1);
  if (!milliseconds) return Value::Null();
  const Value duration = Value::Double(std::round(*milliseconds * 1e6) / 1e6);
  const std::optional<std::int64_t> whole = ToInteger(duration);
  return whole ? Value::Integer(*whole) : duration;
}

constexpr Function kFormatFunctions[] = {
    {"log_column", 3, 3, "a", Kind::kNull, AsLogColumn, Function::kNoSubject,
     Function::Nulls::kTaken},
    {"to_char of a number", 2, 2, "ns", Kind::kText, NumberByTemplate, 0},
    {"repeat", 2, 2, "sn", Kind::kText, RepeatText},
    {"pg_size_pretty", 1, 1, "n", Kind::kText, PrettySize},
    {"justify_interval", 1, 1, "v", Kind::kInterval, JustifyInterval},
    {"date_trunc of an interval", 2, 2, "sv", Kind::kInterval, TruncateInterval, 1},
    {"json_object_agg of entries", 1, 1, "j", Kind::kJson, ObjectOfEntries<false>},
    {"jsonb_object_agg of entries", 1, 1, "j", Kind::kJson, ObjectOfEntries<true>},
};

}  // namespace

std::span<const Function> FormatFunctions() {
  return kFormatFunctions;
}

bool IsNumberTemplate(std::string_view text) {
  return ParseNumberTemplate(text).has_value();
}

}  // namespace carillon::sql
