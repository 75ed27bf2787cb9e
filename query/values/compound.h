#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "query/values/json_scanner.h"
#include "query/values/value.h"

// Values that hold other values. Pure; one caller at a time.
//
// An array of SQL is a JSON array (Kind::kJson). A *packed row* is a string of encoded values,
// which lets an aggregate take several values as one argument; no result shows one. Its first
// value is a string with a SortFlag for each sort key. The keys follow, then the other values.
namespace carillon::sql {

inline bool IsArray(const Value& value) {
  return value.kind == Kind::kJson && value.text.starts_with('[');
}
inline bool IsObject(const Value& value) {
  return value.kind == Kind::kJson && value.text.starts_with('{');
}

// Steps through the elements of an array, or the members of an object. Other values have none.
class Members {
 public:
  // `of` is the array or object; its string must outlive this object. Unescaped strings, and nested
  // JSON that is rewritten in compact form, are stored in `scratch`.
  Members(const Value& of, Scratch* scratch);

  // Advances to the next array element or object member. False: there are no more.
  bool Next();
  std::string_view key() const { return key_; }  // in an object
  const Value& value() const { return value_; }
  std::string_view text() const { return text_; }  // the JSON of value(), as it was written

 private:
  JsonScanner json_;
  Scratch* const scratch_;
  const bool is_object_;
  bool has_more_ = false;
  std::string_view key_;
  Value value_;
  std::string_view text_;
};

// ArrayOf builds a JSON array, and PackRow one string of encoded values. Both store the result's
// string in `scratch`, without charging it to the size limit there (Scratch::Admit).
Value ArrayOf(std::span<const Value> elements, Scratch* scratch);
Value PackRow(std::span<const Value> values, Scratch* scratch);

// Formats an array or object as PostgreSQL prints jsonb, so the result does not depend on spaces,
// escapes, or key order. The first of repeated keys counts. Invalid JSON is returned unchanged.
std::string CanonicalJson(std::string_view json);
// The operator || of jsonb. Merges two objects, and the members of `b` win. Otherwise returns an
// array of the elements of both. Stores the string in `scratch`, without calling Scratch::Admit.
Value MergeJson(const Value& a, const Value& b, Scratch* scratch);
// Builds a JSON object from alternating keys and values. The first of repeated keys counts. Stores
// the string in `scratch`, without charging it to the size limit there (Scratch::Admit).
Value ObjectOf(std::span<const Value> pairs, Scratch* scratch);
// Appends the elements of an array, or the keys and values of an object by turns.
void AppendMembers(const Value& of, Scratch* scratch, std::vector<Value>* out);

inline constexpr std::string_view kOrderOfJson =
    "objects and arrays are ordered by their JSON text";

// Encodes the direction (ASC or DESC) and the NULLS FIRST setting of a sort key as one character,
// from '0' to '3'.
constexpr char SortFlag(bool descending, bool nulls_first) {
  return static_cast<char>('0' + (descending ? 1 : 0) + (nulls_first ? 2 : 0));
}
// Compares two values in the order that `flag`, a SortFlag, describes. Returns a number below 0 if
// `a` comes first, 0 for a tie, and above 0 if `b` comes first.
int CompareBy(char flag, const Value& a, const Value& b);

// Compares packed rows by their sort keys, and then by their other values, so only equal rows tie.
int ComparePacked(std::string_view a, std::string_view b);
// `row` is a string from PackRow: sort flags, sort keys, and then other values. Returns the value
// with index `part` among those other values; null if there is none.
Value PartOfPacked(std::string_view row, std::size_t part);

}  // namespace carillon::sql
