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

// A 128-bit integer. It is not standard C++, but GCC and Clang both have it.
__extension__ typedef __int128 Int128;

enum class Kind : std::uint8_t { kNull, kBool, kInteger, kDouble, kInterval, kTime, kText, kJson };

// One value. It does not own its string, which belongs to the event, the query, or a Scratch.
struct Value {
  Kind kind = Kind::kNull;
  std::int32_t months = 0;  // of an interval
  union {
    std::int64_t integer = 0;  // kBool (0, 1), kInteger; kTime, kInterval: microseconds
    double number;             // kDouble
  };
  // kText: the string. kJson: an object or an array. kDouble: the digits of an integer that does
  // not fit into 64 bits, else empty.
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
  // NaN and infinity become null.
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

// Owns the strings that are built while a row is computed. Not copied, not moved.
class Scratch {
 public:
  // The default limit on the strings that functions build for one row.
  static constexpr std::size_t kMaxBytes = std::size_t{16} << 20;

  Scratch() = default;
  // `warnings` collects the query's warnings, such as those about values that a function cannot
  // use. It must outlive this object.
  explicit Scratch(Warnings* warnings, std::size_t max_bytes = kMaxBytes)
      : warnings_(warnings), max_bytes_(max_bytes) {}
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;

  // Returns a new empty string, which this object owns. It is valid until Clear.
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

  // The number of strings that New has returned since the last Clear.
  std::size_t size() const { return used_; }
  // Charges the strings that New has made, from index `first` on, to the size limit for one row. If
  // they exceed room(), drops them, adds a warning, and returns false.
  bool Admit(std::size_t first);
  std::size_t bytes() const { return bytes_; }  // that were admitted
  // The bytes that remain for the strings of this row. A function whose result can be many times as
  // long as its arguments stops when the result exceeds this length.
  std::size_t room() const { return max_bytes_ - bytes_; }

  Warnings* warnings() const { return warnings_; }  // null: warnings are not counted
  // Adds a warning to the query's result, if this object collects warnings. `values` is the number
  // of data values that caused the warning; 0 for a warning about how the query is written.
  void Warn(std::string_view text, std::uint64_t values = 0) const;

 private:
  static constexpr std::size_t kKeptBytes = 64 << 10;  // for the next row

  Warnings* const warnings_ = nullptr;
  const std::size_t max_bytes_ = kMaxBytes;
  std::deque<std::string> texts_;
  std::size_t used_ = 0;
  std::size_t bytes_ = 0;
};

// Compares as SQL does, and returns a number below 0, 0, or above 0. nullopt: a value is null, or
// the types are not comparable, such as a number and a string.
std::optional<int> Compare(const Value& a, const Value& b);
// A total order for sorting: by type, then by value, with null last. No value is NaN.
int Order(const Value& a, const Value& b);

// A number as a double; nullopt: it is none.
inline std::optional<double> ToDouble(const Value& value) {
  if (value.kind == Kind::kDouble) return value.number;
  if (value.kind == Kind::kInteger) return static_cast<double>(value.integer);
  return std::nullopt;
}
// The value as an exact integer. nullopt: it is not an integer, or does not fit into 64 bits.
std::optional<std::int64_t> ToInteger(const Value& value);
// Parses a JSON number as an integer or a double. An integer beyond 64 bits becomes a double that
// keeps `digits`, which must outlive the value. nullopt: not a number.
std::optional<Value> NumberOf(std::string_view digits);

// Whether the digits have a leading zero, as "007" and "-07" do. That suggests an id or a code.
bool HasLeadingZero(std::string_view digits);

// Appends the value as text: "2026-12-24T02:42:31.5Z", "1 mon 2 days 03:00:00", "true". Appends
// nothing for null.
void AppendText(const Value& value, std::string* out);
// Appends the value as JSON. Times and intervals become JSON strings. Bytes that are not valid
// UTF-8 become U+FFFD.
void AppendJson(const Value& value, std::string* out);

// `text` with every byte that is no UTF-8 replaced by U+FFFD.
std::string WholeText(std::string_view text);

// Appends the value's binary form. Equal values have equal bytes, which serve as group keys.
void Encode(const Value& value, Bytes* out);
// Decodes what Encode wrote. Strings point into the decoder's input.
Value Decode(Decoder* decoder);

}  // namespace carillon::sql
