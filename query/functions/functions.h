#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "query/values/value.h"

// The functions and operators of SQL over single values. Pure; threads: any, at once.
namespace carillon::sql {

struct Function {
  enum class Nulls : std::uint8_t {
    kStrict,    // a null argument yields null; any other null result raises a warning
    kTaken,     // it is called with null arguments too
    kReturned,  // as kStrict, but null is an ordinary result
  };
  static constexpr int kNoSubject = -1;

  std::string_view name;  // operators by their sign, casts as "::integer"
  std::size_t least = 1;  // arguments
  std::size_t most = 1;
  // A letter for each argument; the last one repeats. n: number, s: string, t: time, v: interval,
  // b: boolean, j: array or object, m: number, time, or interval, a: any, o: any, and ordered with
  // the others. For t and m, a string that spells a time arrives as that time. A number in quotes
  // arrives as that number for n and m, and for o beside a number.
  std::string_view takes;
  Kind kind = Kind::kNull;  // the result's type; kNull: it depends on the arguments
  // Computes the SQL function. Returns null if it cannot use the arguments.
  Value (*call)(std::span<const Value> arguments, Scratch* scratch) = nullptr;
  // The index of the main argument, such as the time of date_trunc; the other arguments are
  // options. Options that fail for one value of the main argument fail for all, so the parser tries
  // constant options on a sample value, and refuses invalid ones.
  int subject = kNoSubject;
  Nulls nulls = Nulls::kStrict;

  char Takes(std::size_t argument) const {
    return takes[argument < takes.size() ? argument : takes.size() - 1];
  }
};

// The type that a letter of Function::takes asks for; kNull: any.
Kind KindTaken(char letter);

// nullptr: there is none of this name.
const Function* FindFunction(std::string_view name);

std::span<const Function> TimeFunctions();      // query/functions/time_functions.cc
std::span<const Function> TextFunctions();      // query/functions/text_functions.cc
std::span<const Function> CompoundFunctions();  // query/functions/compound_functions.cc
std::span<const Function> FormatFunctions();    // query/functions/format_functions.cc
std::span<const Function> StageFunctions();     // query/functions/stage_functions.cc

// The names of the functions in StageFunctions, which docs/FORMATS.md describes.
inline constexpr std::string_view kBucketFunction = "the bucket of keys";
inline constexpr std::string_view kBetweenFunction = "a value between bounds";
inline constexpr std::string_view kQuotedAsNumberFunction = "a number in quotes as that number";
// A double holds all integers and times below it.
inline constexpr double kMaxExactBound = 0x1p53;

// Whether `text` is a template that to_char takes for numbers, such as '990.0'.
bool IsNumberTemplate(std::string_view text);

// Parses a boolean such as "true", "F", "yes", "off", or "1". nullopt: `text` is no boolean.
std::optional<Value> ParseBool(std::string_view text);

// The number in quotes, such as 12 for "12", which counts as that number where a number is wanted.
// nullopt: `value` is no such string, or has a leading zero. The result may point into `value`.
std::optional<Value> NumberInString(const Value& value);
// The number that the string `value` equals, because it is that number's shortest text without an
// exponent. "7" and "1.5" are such strings. "007", "1.10", and "1e3" are not: they may be an id or
// a version. Whatever compares values for equality asks this function.
std::optional<Value> OwnNumberOf(const Value& value);
// Appends bytes that are the same exactly for equal values, such as 7 and "7".
void EncodeAsKey(const Value& value, Bytes* out);
// Whether `value` is "" or "-", which logs such as nginx's write for a missing number.
bool StandsForNoNumber(const Value& value);
// Whether `a` and `b` are strings that spell numbers, and sort differently as strings and as
// numbers, as '10' and '9' do.
bool AreMisorderedNumbers(const Value& a, const Value& b);

// The length of `interval` in microseconds. nullopt: it has months, or is not positive.
std::optional<std::int64_t> BinOf(const Value& interval);

}  // namespace carillon::sql
