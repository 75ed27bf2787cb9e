#include "base/model/epoch_set.h"

#include <algorithm>
#include <iterator>

namespace carillon {
namespace {

std::optional<EpochRange> Intersection(Epoch first, Epoch limit, const EpochRange& within) {
  const EpochRange both{.first = std::max(first, within.first),
                        .limit = std::min(limit, within.limit)};
  return both.first < both.limit ? std::optional(both) : std::nullopt;
}

}  // namespace

void EpochSet::Add(const EpochRange& range) {
  if (range.first >= range.limit) return;
  EpochRange joined = range;
  auto at = ranges_.upper_bound(range.first);
  if (at != ranges_.begin() && std::prev(at)->second >= range.first) --at;
  while (at != ranges_.end() && at->first <= range.limit) {
    joined = {.first = std::min(joined.first, at->first),
              .limit = std::max(joined.limit, at->second)};
    at = ranges_.erase(at);
  }
  ranges_.emplace_hint(at, joined.first, joined.limit);
}

void EpochSet::Add(const EpochSet& other) {
  for (const auto& [first, limit] : other.ranges_) Add({.first = first, .limit = limit});
}

void EpochSet::Erase(const EpochRange& range) {
  if (range.first >= range.limit) return;
  auto at = ranges_.upper_bound(range.first);
  if (at != ranges_.begin() && std::prev(at)->second > range.first) --at;
  while (at != ranges_.end() && at->first < range.limit) {
    const auto [first, limit] = *at;
    at = ranges_.erase(at);
    if (first < range.first) ranges_.emplace_hint(at, first, range.first);
    if (range.limit < limit) ranges_.emplace_hint(at, range.limit, limit);
  }
}

std::optional<EpochRange> EpochSet::FirstIn(const EpochRange& within) const {
  auto at = ranges_.upper_bound(within.first);
  if (at != ranges_.begin() && std::prev(at)->second > within.first) --at;
  if (at == ranges_.end()) return std::nullopt;
  return Intersection(at->first, at->second, within);
}

std::optional<EpochRange> EpochSet::LastIn(const EpochRange& within) const {
  auto at = ranges_.lower_bound(within.limit);
  if (at == ranges_.begin()) return std::nullopt;
  --at;
  return Intersection(at->first, at->second, within);
}

std::vector<EpochRange> EpochSet::ranges() const {
  std::vector<EpochRange> all;
  all.reserve(ranges_.size());
  for (const auto& [first, limit] : ranges_) all.push_back({.first = first, .limit = limit});
  return all;
}

}  // namespace carillon
