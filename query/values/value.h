#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/coding.h"

// The values that queries compute with. Pure.
namespace carillon::sql {

// GCC and clang have it.
__extension__ typedef __int128 Int128;

enum class Kind : std::uint8_t { kNull, kBool, kInteger, kDouble, kInterval, kTime, kText, kJson };

// One value. It owns no text: that belongs to the event, the query, or a Scratch.
struct Value {
  Kind kind = Kind::kNull;
  std::int32_t months = 0;  // of an interval
  union {
    std::int64_t integer = 0;  // kBool (0, 1), kInteger; kTime, kInterval: microseconds
    double number;             // kDouble
  };
  // kText; kJson: an object or a list, as it was written. kDouble: the digits of an integer that
  // has no room in 64 bits, else empty.
  std::string_view text;

  bool is_null() const { return kind == Kind::kNull; }
  bool is_number() const { return kind == Kind::kInteger || kind == Kind::kDouble; }
  bool is_true() const { return kind == Kind::kBool && integer != 0; }

  static Value Null() { return {}; }
  static Value Bool(bool value) { return Of(Kind::kBool, value ? 1 : 0); }
  static Value Integer(std::int64_t value) { return Of(Kind::kInteger, value); }
  static Value Time(std::int64_t micros) { return Of(Kind::kTime, micros); }
  static Value Interval(std::int32_t months, std::int64_t micros) {
    Value value = Of(Kind::kInterval, micros);
    value.months = months;
    return value;
  }
  // What is no finite number is null.
  static Value Double(double number, std::string_view digits = {}) {
    Value value;
    if (!std::isfinite(number)) return value;
    value.kind = Kind::kDouble;
    value.number = number == 0 ? 0 : number;  // no minus zero
    value.text = digits;
    return value;
  }
  static Value Text(std::string_view text) { return OfText(Kind::kText, text); }
  static Value Json(std::string_view text) { return OfText(Kind::kJson, text); }

 private:
  static Value Of(Kind kind, std::int64_t integer) {
    Value value;
    value.kind = kind;
    value.integer = integer;
    return value;
  }
  static Value OfText(Kind kind, std::string_view text) {
    Value value;
    value.kind = kind;
    value.text = text;
    return value;
  }
};

class Warnings;  // query/functions/warnings.h

// Keeps the texts that are made while a row is computed. Not copied, not moved.
class Scratch {
 public:
  // Of the texts that functions make for one row.
  static constexpr std::size_t kMaxBytes = std::size_t{16} << 20;

  Scratch() = default;
  // Values that the computation cannot use are counted in `warnings`, which outlives it.
  explicit Scratch(Warnings* warnings, std::size_t max_bytes = kMaxBytes)
      : warnings_(warnings), max_bytes_(max_bytes) {}
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  // An empty text that stays until Clear.
  std::string* New() {
    if (used_ == texts_.size()) texts_.emplace_back();
    std::string* text = &texts_[used_++];
    text->clear();
    return text;
  }
  void Clear() {
    if (bytes_ > kKeptBytes) texts_.clear();
    used_ = 0;
    bytes_ = 0;
  }

  // The number of texts since Clear.
  std::size_t size() const { return used_; }
  // Counts the bytes of the texts from number `first` on. False: they exceed room(), and are gone;
  // that is a warning.
  bool Admit(std::size_t first);
  std::size_t bytes() const { return bytes_; }  // that were admitted
  // A function whose result can be many times as long as its arguments stops beyond this length.
  std::size_t room() const { return max_bytes_ - bytes_; }

  Warnings* warnings() const { return warnings_; }  // null: nobody counts
  // As Warnings::Add.
  void Warn(std::string_view text, std::uint64_t values = 0) const;

 private:
  static constexpr std::size_t kKeptBytes = 64 << 10;  // for the next row

  Warnings* const warnings_ = nullptr;
  const std::size_t max_bytes_ = kMaxBytes;
  std::deque<std::string> texts_;
  std::size_t used_ = 0;
  std::size_t bytes_ = 0;
};

// As SQL compares: below 0, 0, or above 0. nullopt: one is null, or they are of kinds that do not
// compare, a number and a text.
std::optional<int> Compare(const Value& a, const Value& b);
// A total order, for sorting: kinds after each other, null last, NaN nowhere.
int Order(const Value& a, const Value& b);

// A number as a double; nullopt: it is none.
inline std::optional<double> ToDouble(const Value& value) {
  if (value.kind == Kind::kDouble) return value.number;
  if (value.kind == Kind::kInteger) return static_cast<double>(value.integer);
  return std::nullopt;
}
// An integer, exactly; nullopt: it is none, or has no room.
std::optional<std::int64_t> ToInteger(const Value& value);
// What a JSON number says: an integer if it has a whole value that fits, digits if that does not
// fit, else a double. nullopt: no number. `digits` must outlive the value.
std::optional<Value> NumberOf(std::string_view digits);

// "007", "-07": an id or a code rather than a number.
bool HasLeadingZero(std::string_view digits);

// "2026-12-24T02:42:31.5Z", "1 mon 2 days 03:00:00", "true". Of null: nothing.
void AppendText(const Value& value, std::string* out);
// As JSON: times and intervals as texts. Bytes that are no UTF-8 become U+FFFD.
void AppendJson(const Value& value, std::string* out);

// `text` with every byte that is no UTF-8 replaced by U+FFFD.
std::string WholeText(std::string_view text);

// The bytes of a value: equal values have equal ones, so that they group.
void Encode(const Value& value, Bytes* out);
// What Encode wrote; texts point into the decoder's input.
Value Decode(Decoder* decoder);

}  // namespace carillon::sql
