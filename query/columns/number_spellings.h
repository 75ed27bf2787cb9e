#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "query/columns/column_values.h"

namespace carillon::sql {

// How the events spell the values of a numeric column, which stores 1.5, 1.50, and 15e-1 alike.
// Most have the *usual* spelling: decimal digits, with the fraction padded to some number of
// places. The *odd* spellings are listed. docs/FORMATS.md, "Column file", has the bytes. Pure.
class NumberSpellings {
 public:
  struct Odd {
    std::uint64_t number = 0;  // as the column stores it
    std::string text;
  };

  // `numbers` has the stored integer of each of `words`.
  static Bytes Encode(std::span<const Word> words, std::span<const std::uint64_t> numbers,
                      const Scaling& scaling);
  // `bytes` is empty for a column that does not record its spellings. DATA_LOSS: malformed.
  static StatusOr<NumberSpellings> Decode(ByteSpan bytes, const Scaling& scaling);

  // Whether each row has either the usual spelling of its number, or one of its odd ones.
  bool are_known() const { return are_known_; }
  // No spelling has more bytes.
  std::uint64_t longest() const { return longest_; }
  // Replaces `text` by the usual spelling. Requires: `number` is not 0 (null).
  void Spell(std::uint64_t number, std::string* text) const;
  std::span<const Odd> OddOf(std::uint64_t number) const;

 private:
  explicit NumberSpellings(const Scaling& scaling) : scaling_(scaling) {}

  Scaling scaling_;
  bool are_known_ = false;
  std::uint64_t longest_ = UINT64_MAX;
  std::size_t places_ = 0;
  std::vector<Odd> odd_;  // by number
};

}  // namespace carillon::sql
