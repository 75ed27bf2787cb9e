#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "query/columns/gram_filter.h"
#include "query/columns/word_page.h"
#include "query/functions/expression.h"

// Finds the pages of a column, and the words (dictionary entries) in a page, that can satisfy a
// condition. A filter never hides a match. docs/FORMATS.md, "Column file", has the bytes. Pure;
// threads: any, at once.
namespace carillon::sql {

// The filters that let a search skip one page of a column's dictionary, or a run of rows if the
// column stores only filters. An empty filter rules out nothing.
struct PageFilter {
  ByteSpan values;    // a Bloom filter of whole values
  ByteSpan trigrams;  // a bitmap of the three-byte substrings, without case
  ByteSpan grams;     // see gram_filter.h; it is read only on demand
};
// Builds a Bloom filter of the dictionary entries `words`. Returns an empty filter, which rules out
// nothing, if some entry is neither a string nor a number.
Bytes EncodeValueFilter(std::span<const Word> words, std::size_t bits_per_word);
// Builds a bitmap of the three-byte substrings of the dictionary entries `words`. Returns an empty
// filter, which rules out nothing, if a useful one needs more than `max_bytes`, or if the entries
// are not all strings.
Bytes EncodeTrigramFilter(std::span<const Word> words, std::size_t max_bytes);
// Whether the sizes of the page's Bloom filter and trigram bitmap are valid: a whole number of
// Bloom filter blocks, and 0 or a power of two.
bool IsWellFormed(const PageFilter& filter);

// Returns `expression` without the casts to text around it.
const Expression& WithoutTextCast(const Expression& expression);

// The values or substrings that a condition on one field searches for. Supports =, IN, LIKE, ILIKE,
// and regular expressions, also over a cast to text; patterns over lower() and upper(); and OR and
// any_element of all these.
class WordSearch {
 public:
  // Returns the values or substrings that `condition` searches one field for. nullopt: it does not
  // compare one field with constants by =, IN, a pattern match, or an OR of these; or it has
  // nothing to search for, as with a time or boolean constant, or a pattern without a fixed
  // substring.
  static std::optional<WordSearch> Of(const Expression& condition);

  // Searches the strings for `part`. Any other word may match if its JSON has `part`, with decoded
  // strings, or if it is an irregular array. Requires: `part` is not empty.
  static WordSearch OfSubstring(std::string_view part, bool ignores_case);

  std::uint32_t slot() const { return slot_; }  // of the field

  // A word *may match* if it can make the condition true or raise a warning. Returns false if the
  // filter shows that no word of the page may match.
  bool MayMatch(const PageFilter& filter) const;
  // Whether `filter.grams` can change the result of MayMatch.
  bool UsesGrams(const PageFilter& filter) const {
    return !patterns_.empty() || (filter.values.empty() && texts_.size() == hashes_.size());
  }
  // Appends to `codes` the code of each dictionary entry in `page` that may make the condition true
  // or raise a warning, unordered and perhaps repeated. `first` is the code of the page's first
  // entry.
  void AppendMatches(const WordPage& page, std::uint32_t first,
                     std::vector<std::uint32_t>* codes) const;
  // The only numbers that may match, as doubles, ascending. nullopt: not known.
  std::optional<std::span<const double>> numbers() const;

 private:
  // Substrings that a value must all contain.
  struct Substrings {
    Substrings(const std::vector<std::string>& parts, bool any_case);
    bool MayMatch(const PageFilter& filter) const;

    std::vector<std::string> all;  // the longest first; only ASCII if the case is ignored
    std::vector<GramProbe> probes;
    bool ignores_case = false;
    bool needs_non_ascii = false;
    // Words other than strings can raise a warning, or match in a spelling that grams do not cover.
    bool needs_strings = false;
  };
  bool Add(const Expression& condition);
  bool AddField(const Expression& operand);
  bool AddConstant(const Expression& constant, bool is_cast);
  bool MayHaveValue(const PageFilter& filter) const;
  bool AddPattern(const Expression& match);
  static void AppendMatches(const Substrings& pattern, const WordPage& page, std::uint32_t first,
                            std::vector<std::uint32_t>* codes);

  std::uint32_t slot_ = 0;
  bool has_slot_ = false;
  bool is_in_elements_ = false;  // while the condition of any_element is added
  // The values and patterns that are searched for. A dictionary entry needs to match only one.
  std::vector<std::uint64_t> hashes_;  // of whole values; sorted
  std::vector<double> numbers_;  // the values searched for that are numbers or numeric strings
  std::uint64_t sizes_ = 0;      // a bit for the length, modulo 64, of each other value
  // The values as substrings, for a page without a Bloom filter. Of use only if it has all values.
  std::vector<GramProbe> texts_;
  bool are_all_cast_ = true;  // each value is compared with the field as a string
  std::vector<Substrings> patterns_;
};

}  // namespace carillon::sql
