#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace re2 {
class RE2;
}

namespace carillon::sql {

// What a text is matched against: LIKE's % and _, or a regular expression, anywhere in the text.
// RE2 runs the expressions, with PostgreSQL's meaning: a dot matches a line break, and classes
// such as \w have the letters of all languages. Threads: any, at once.
class Pattern {
 public:
  // kSearch: a regular expression for Find, where it matters which of several matches is returned.
  enum class Kind { kLike, kExpression, kSearch };
  static constexpr std::size_t kMaxGroups = 10;  // with the whole match

  // INVALID_ARGUMENT: an invalid pattern, one that RE2 lacks, or one that takes too much memory.
  static StatusOr<std::shared_ptr<const Pattern>> Make(Kind kind, std::string_view pattern,
                                                       bool ignores_case);
  ~Pattern();

  bool Matches(std::string_view text) const;
  // Matches the pattern against a JSON object or array, rewritten without spaces and with decoded
  // strings, so the event's own formatting does not matter. If the pattern has a space after a JSON
  // colon or comma, or searches for a backslash, it is also tried on JSON with such spaces or with
  // escapes. Only a pattern that searches for \u or \/ is also tried on the stored bytes.
  bool MatchesJson(std::string_view json) const;
  // The first match at or after the byte `from`: all of it, then its groups, as far as `groups` has
  // room. A group that took no part has a null pointer. Requires: Kind::kSearch.
  bool Find(std::string_view text, std::size_t from, std::span<std::string_view> groups) const;
  int groups() const;  // pairs of parentheses. Requires: Kind::kSearch.
  // Literal substrings that a match needs, as an OR of ANDs: a matching text contains all
  // substrings of at least one inner list, in any case if ignores_case(). There is at least one
  // inner list; it may be empty.
  const std::vector<std::vector<std::string>>& substrings() const { return substrings_; }
  bool ignores_case() const { return ignores_case_; }
  // True only if the pattern matches every text that has a matching part.
  bool is_unanchored() const { return is_unanchored_; }
  // Whether MatchesJson also tries JSON with escapes, because the pattern searches for a backslash.
  bool spells_escapes() const { return spells_escapes_; }
  // About the bytes that the compiled pattern takes.
  std::size_t memory() const;
  // A warning, if PostgreSQL may read the pattern in another way; otherwise empty.
  std::string_view caveat() const { return caveat_; }
  // The kind and the text of the pattern. Patterns with equal names match the same strings.
  const std::string& name() const { return name_; }
  bool operator==(const Pattern& other) const { return name_ == other.name_; }

 private:
  explicit Pattern(std::string name);
  void PrepareForSearch(std::string_view pattern);
  void SplitLike(std::string_view like);
  bool MatchesPieces(std::string_view text) const;
  void PrepareForJson(std::string_view pattern);
  bool CanCompareBytes(std::string_view text) const;
  bool MayHaveAny(const std::vector<std::vector<std::string>>& alternatives,
                  std::string_view text) const;

  std::string name_;
  std::string_view caveat_;
  bool ignores_case_ = false;
  bool is_ascii_ = false;
  bool is_unanchored_ = false;
  std::vector<std::vector<std::string>> substrings_;
  std::vector<std::string> pieces_;  // for a LIKE without _: the literal parts around each %
  std::unique_ptr<re2::RE2> expression_;
  // The next two members make Find faster.
  std::unique_ptr<re2::RE2> head_;  // the expression without its trailing .* or .*$
  std::uint64_t serial_ = 0;        // in the cache of groups; 0: its groups are not cached
  // With the following members, MatchesJson decides which spellings of the JSON it must try.
  std::vector<std::vector<std::string>> words_;  // the parts of substrings_ that only \u can hide
  bool sees_spaces_ = true;                      // spaces between tokens may change the result
  bool spells_spaces_ = false;
  bool spells_escapes_ = false;
  bool spells_optional_escapes_ = false;
};

}  // namespace carillon::sql
