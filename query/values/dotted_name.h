#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace carillon::sql {

// The rule for names with dots: a name stands for each value whose keys and array indexes, joined
// by dots, spell that name. So a.b.c is in {"a":{"b.c":1}}, {"a.b":{"c":1}}, and the like.
// Pure; threads: any, at once.
class DottedName {
 public:
  // The name is `parts` joined by dots. If `folds`, it matches JSON keys regardless of the case of
  // the letters A to Z.
  DottedName(std::span<const std::string> parts, bool folds);

  const std::string& text() const { return text_; }

  // Whether this dotted name contains the JSON key `key` at byte `at`, followed by a dot or by the
  // end of the name.
  bool HasKeyAt(std::size_t at, std::string_view key) const;
  // Whether `keys`, a path of nested JSON keys, spell this whole name when joined by dots.
  bool Names(std::span<const std::string> keys) const;
  // Whether this dotted name may refer to an element of an array at the JSON path `keys`: the name
  // begins with those keys, and a digit follows. For example, a.b.0 does for the keys a, b.
  bool NamesElementOf(std::span<const std::string> keys) const;

  // Returns the JSON of the named value in an object or array; empty: there is none. If several
  // non-null values match, the shorter key wins at each level, whatever the order of the members.
  std::string_view FindIn(std::string_view json) const { return Find(json, 0, 0); }

 private:
  static constexpr int kMaxDepth = 256;  // deeper values are found only by their exact paths

  // The length of the prefix of this name that `keys` spell, counting a dot after each key. 0: the
  // name does not begin with these keys.
  std::size_t SizeOf(std::span<const std::string> keys) const;
  // Looks up the rest of the dotted name, from its byte `at` on, in the JSON value that `json`
  // begins with. Returns the JSON of the value found; empty: there is none.
  std::string_view Find(std::string_view json, std::size_t at, int depth) const;
  std::string_view FindInObject(std::string_view json, std::size_t at, int depth) const;

  std::string text_;
  bool folds_;
};

}  // namespace carillon::sql
