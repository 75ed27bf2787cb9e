#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

namespace carillon::sql {

// Finds items by their hash in a list that others append to, such as a query's columns. It indexes
// the new items at each search, and begins anew if the list was replaced. One caller at a time.
template <typename Item>
class ListIndex {
 public:
  // Returns the position of the first item that `matches`, or else `list.size()`. Requires: each
  // item that matches has the hash of `like`, and every call gets the same `hash`.
  std::size_t Find(const std::vector<Item>& list, const Item& like, const auto& hash,
                   const auto& matches) {
    if (indexed_ > list.size() || (indexed_ > 0 && hash(list[indexed_ - 1]) != last_hash_)) {
      *this = {};
    }
    for (; indexed_ < list.size(); ++indexed_) {
      last_hash_ = hash(list[indexed_]);
      positions_[last_hash_].push_back(indexed_);
    }
    const std::vector<std::size_t>& alike = positions_[hash(like)];
    const auto found = std::ranges::find_if(alike, [&](std::size_t i) { return matches(list[i]); });
    return found == alike.end() ? list.size() : *found;
  }

 private:
  std::unordered_map<std::uint64_t, std::vector<std::size_t>> positions_;
  std::size_t indexed_ = 0;
  std::uint64_t last_hash_ = 0;
};

}  // namespace carillon::sql
