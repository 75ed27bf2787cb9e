#include "query/columns/row_classes.h"

#include <numeric>
#include <utility>

namespace carillon::sql {

bool RowClassifier::MakeRoom(std::uint64_t range) {
  if (range <= 1) return false;
  if (range > max_range_) is_split_up_ = true;
  if (!is_split_up_ && range_ * range > max_range_) {
    range_ = Renumber().size();
    is_split_up_ = range_ * range > max_range_;
  }
  return !is_split_up_;
}

std::vector<std::uint32_t> RowClassifier::Renumber() {
  std::vector<std::uint32_t> entries(range_);
  std::vector<std::uint32_t> examples;
  if (range_ > 4 * codes_.size()) {
    // Too sparse to walk through. An entry is a class plus 1.
    for (std::size_t i = 0; i < codes_.size(); ++i) {
      std::uint32_t& entry = entries[codes_[i]];
      if (entry == 0) {
        examples.push_back(static_cast<std::uint32_t>(i));
        entry = static_cast<std::uint32_t>(examples.size());
      }
      codes_[i] = entry - 1;
    }
    return examples;
  }
  // Three passes without a branch. An entry is first a position plus 1, and then a class.
  std::uint32_t position = 0;
  for (const std::uint32_t code : codes_) entries[code] = ++position;
  examples.resize(std::min(entries.size(), codes_.size()) + 1);
  std::uint32_t classes = 0;
  for (std::uint32_t& entry : entries) {
    examples[classes] = entry - 1;
    classes += std::exchange(entry, classes) != 0 ? 1 : 0;
  }
  examples.resize(classes);
  if (classes == range_) return examples;
  for (std::uint32_t& code : codes_) code = entries[code];
  return examples;
}

RowClasses RowClassifier::Finish() {
  if (is_split_up_) {
    std::iota(codes_.begin(), codes_.end(), 0);
    return {.of_rows = codes_, .examples = std::move(codes_)};
  }
  if (range_ == 1 && !codes_.empty()) return {.of_rows = std::move(codes_), .examples = {0}};
  std::vector<std::uint32_t> examples = Renumber();
  return {.of_rows = std::move(codes_), .examples = std::move(examples)};
}

}  // namespace carillon::sql
