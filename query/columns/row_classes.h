#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace carillon::sql {

// A partition of rows into classes. The rows of a class are equal in some columns, so an expression
// over these columns is computed once for each class. Equal rows may be in different classes.
struct RowClasses {
  std::vector<std::uint32_t> of_rows;
  std::vector<std::uint32_t> examples;  // of each class, the position of one of its rows
};

// Builds RowClasses from one column after another, by table lookups and without hashing. If the
// table would be too large, every row becomes a class of its own. Pure; one caller at a time.
class RowClassifier {
 public:
  explicit RowClassifier(std::size_t rows)
      : max_range_(std::min(kMaxRange, kRangePerRow * rows)), codes_(rows) {}

  // Separates the rows whose `code_at(position)` differs. Requires: all codes are below `range`.
  template <typename CodeAt>
  void Split(std::uint64_t range, const CodeAt& code_at) {
    if (!MakeRoom(range)) return;
    const auto factor = static_cast<std::uint32_t>(range);
    for (std::size_t i = 0; i < codes_.size(); ++i) {
      codes_[i] = codes_[i] * factor + static_cast<std::uint32_t>(code_at(i));
    }
    range_ *= range;
  }
  // Separates the rows whose `number_at(position)` differs. Unlike Split, it needs no upper bound
  // for the numbers: it finds their maximum first.
  template <typename NumberAt>
  void SplitByNumbers(const NumberAt& number_at) {
    if (is_split_up_) return;
    std::uint64_t greatest = 0;
    for (std::size_t i = 0; i < codes_.size(); ++i) {
      greatest = std::max<std::uint64_t>(greatest, number_at(i));
    }
    Split(std::min<std::uint64_t>(greatest, kMaxRange) + 1, number_at);
  }
  void SplitAll() { is_split_up_ = true; }

  // Returns the classes. Call it after the last Split.
  RowClasses Finish();

 private:
  // Limits on the size of the lookup table, since clearing it takes time.
  static constexpr std::size_t kMaxRange = 1 << 21;
  static constexpr std::size_t kRangePerRow = 256;

  // Renumbers the rows' codes if a split by codes below `range` would exceed the table's limit.
  // Returns false if there is nothing to split: `range` is at most 1, or every row has become a
  // class of its own because the table would still be too large.
  bool MakeRoom(std::uint64_t range);
  // Numbers the distinct codes consecutively, so that each row's code becomes the number of its
  // class of equal rows. Returns the position of one row of each class.
  std::vector<std::uint32_t> Renumber();

  const std::size_t max_range_;
  std::vector<std::uint32_t> codes_;
  std::uint64_t range_ = 1;  // of codes_
  bool is_split_up_ = false;
};

}  // namespace carillon::sql
