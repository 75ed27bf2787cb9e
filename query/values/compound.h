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
  // The text of `of` outlives it. Values that are decoded or restyled become texts of `scratch`.
  Members(const Value& of, Scratch* scratch);

  // False: there are no more.
  bool Next();
  std::string_view key() const { return key_; }  // in an object
  const Value& value() const { return value_; }

 private:
  JsonScanner json_;
  Scratch* const scratch_;
  const bool is_object_;
  bool has_more_ = false;
  std::string_view key_;
  Value value_;
};

// Both return a text of `scratch`, which is not admitted yet.
Value ArrayOf(std::span<const Value> elements, Scratch* scratch);
Value PackRow(std::span<const Value> values, Scratch* scratch);

// An array or object as PostgreSQL prints jsonb: the same for all spaces, escapes, and orders of
// keys. Of a repeated key the first counts. Text that is no JSON stays as it is.
std::string CanonicalJson(std::string_view json);
// The operator || of jsonb: of two objects the members, where those of `b` win; else an array of
// the elements of both. Returns a text of `scratch`, which is not admitted yet.
Value MergeJson(const Value& a, const Value& b, Scratch* scratch);
// Likewise, an object of keys and values by turns. Of a repeated key the first counts.
Value ObjectOf(std::span<const Value> pairs, Scratch* scratch);
// Appends the elements of an array, or the keys and values of an object by turns.
void AppendMembers(const Value& of, Scratch* scratch, std::vector<Value>* out);

inline constexpr std::string_view kOrderOfJson =
    "objects and arrays are ordered by their JSON text";

// How a sort key orders its values.
constexpr char SortFlag(bool descending, bool nulls_first) {
  return static_cast<char>('0' + (descending ? 1 : 0) + (nulls_first ? 2 : 0));
}
// Below 0, 0, or above 0.
int CompareBy(char flag, const Value& a, const Value& b);

// By their sort keys, and then by their other values, so that only equal rows tie.
int ComparePacked(std::string_view a, std::string_view b);
// The value number `part` behind the sort keys, from 0; null if there is none.
Value PartOfPacked(std::string_view row, std::size_t part);

}  // namespace carillon::sql
