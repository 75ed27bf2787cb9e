#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "query/values/value.h"

namespace carillon::sql {

struct Expression;  // query/functions/expression.h

// Describes a value that an SQL operator or function could not use, such as a string in a sum. The
// query reports it in a warning.
struct Mismatch {
  enum class Problem : std::uint8_t {
    kWrongType,     // `operation` needs a value of the type `wants`
    kComparison,    // it was compared with a value of the type `wants`
    kNoResult,      // the types were right, as in a division by zero or a cast of 'abc'
    kJsonInString,  // `operation` takes the JSON in a string for a plain string
    kNumberOrder,   // a string that spells a number was ordered as a string
  };
  // What the unusable value looks like. Together with the value's type, this selects the advice in
  // the warning.
  enum class Shape : std::uint8_t {
    kOther,
    kArray,
    kObject,
    kJsonInString,
    kMilliseconds,  // this and the next two: a number that looks like a Unix time in this unit
    kMicroseconds,
    kNanoseconds,
  };
  Problem problem = Problem::kWrongType;
  const Expression* operand = nullptr;
  std::string_view operation = {};  // a name that lives as long as the program
  Kind has = Kind::kNull;
  Kind wants = Kind::kNull;  // kNull: several types would do
  Shape shape = Shape::kOther;
  const Expression* literal = nullptr;  // the string constant that it was compared with, if any
  bool is_equality = false;
  friend bool operator==(const Mismatch&, const Mismatch&) = default;
};

Mismatch::Shape ShapeOf(const Value& value);
// Returns the text of the warning about `mismatch`, with advice on how to fix the query if there is
// any.
std::string SentenceOf(const Mismatch& mismatch);
// Returns the warning that the division `quotient` keeps its fraction, whereas PostgreSQL would
// truncate it if both operands are integers.
std::string DivisionWarning(const Expression& quotient);

// Reasons why a result may not be what its query meant, each with the number of values concerned.
// Keeps at most kMaxWarnings different ones. Pure; one caller at a time.
class Warnings {
 public:
  static constexpr std::size_t kMaxWarnings = 16;

  // Counts one unusable value, without building the warning's text yet. The expression
  // `mismatch.operand` must outlive this object. It need not outlive a Warnings that this object is
  // merged into, because Merge builds the text.
  void Count(const Mismatch& mismatch);
  // Adds the warning `text`. `values` is the number of input values that raised it, or 0 for a
  // warning that counts no values, such as one from the parser.
  void Add(std::string_view text, std::uint64_t values = 0);
  // Removes the warning `text`. Use it only for a warning that counts no values, such as one from
  // the parser, because values() is not reduced.
  void Remove(const std::string& text) { texts_.erase(text); }
  void Merge(const Warnings& other);

  // Notes that events were read, and that none of them has these fields of the query (FieldIdOf).
  void NoteMissingFields(const std::vector<std::uint32_t>& ids);
  // The ids (FieldIdOf) of the query's fields that no event has had: the intersection of the lists
  // passed to NoteMissingFields, here and in merged objects. nullopt: no event was read.
  const std::optional<std::vector<std::uint32_t>>& missing_fields() const { return missing_; }
  // Whether events were read, and each field that the query reads occurred in at least one of them.
  bool has_all_fields() const { return missing_ && missing_->empty(); }

  // Notes that functions built too many bytes of strings for one row (Scratch::Admit). Merge keeps
  // the note, but Encode does not.
  void NoteStringsTooLong() { has_strings_too_long_ = true; }
  bool has_strings_too_long() const { return has_strings_too_long_; }

  // The number of values that raised a warning, summed over all warnings.
  std::uint64_t values() const { return values_; }
  // Returns one sentence for each warning, in alphabetical order. A warning that counts values ends
  // with their number: "(3 values)".
  std::vector<std::string> Texts() const;

  void Encode(Bytes* out) const;
  // Reads warnings that Encode serialized, and merges them into this object.
  void Decode(Decoder* decoder);

 private:
  using Counts = std::map<std::string, std::uint64_t, std::less<>>;
  Counts All() const;

  std::vector<std::pair<Mismatch, std::uint64_t>> mismatches_;
  Counts texts_;
  std::uint64_t values_ = 0;
  bool has_strings_too_long_ = false;
  std::optional<std::vector<std::uint32_t>> missing_;
};

}  // namespace carillon::sql
