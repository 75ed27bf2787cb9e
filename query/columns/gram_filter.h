#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "query/columns/word_page.h"

// A filter that shows which substrings a dictionary page lacks, in any case. It has the page's set
// of bytes, the size of its longest word, and a Bloom filter of three kinds of *grams*: every four
// consecutive letters, every eight consecutive digits, and a sample of every eight consecutive
// bytes of an id. Only its own bytes decide whether a gram is in the sample, so a substring has no
// gram that its word lacks. A page with too many grams of letters or digits leaves that kind out.
//
// The filter covers a string by its decoded bytes, a number both as it is spelled and as SQL prints
// it, and an array by its JSON with decoded strings. docs/FORMATS.md, "Column file", has the bytes.
// Pure; threads: any, at once.
namespace carillon::sql {

// Returns an empty filter, which rules out nothing, if the words are very long, or if one is an
// irregular array (IsRegularArray).
Bytes EncodeGramFilter(std::span<const Word> words);
bool IsGramFilter(ByteSpan filter);  // or empty

// These two require a filter that is not empty.
bool CoversOnlyStrings(ByteSpan filter);
bool CoversOnlyAscii(ByteSpan filter);

// A substring, prepared for tests against many filters.
class GramProbe {
 public:
  explicit GramProbe(std::string_view part);
  // False: no word of the filter's page has the substring.
  bool MayBeIn(ByteSpan filter) const;

 private:
  std::string part_;                   // its start, if it is long
  std::vector<std::uint64_t> of_ids_;  // the hashes of its grams
  std::vector<std::uint64_t> of_digits_;
  std::vector<std::uint64_t> of_letters_;
};

}  // namespace carillon::sql
