#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "query/plan/query.h"

// The order of rows, and the first rows in it. Pure; one caller at a time.
namespace carillon::sql {

// The origin of a row. Rows with equal sort keys are ordered by it.
struct Place {
  std::uint64_t epoch = 0;
  std::uint64_t chunk = 0;  // a hash of its key
  std::uint64_t line = 0;
  friend auto operator<=>(const Place&, const Place&) = default;
};

// Below 0 if `a` comes first by this key, above 0 if `b` does.
int CompareBy(const SortKey& key, const Value& a, const Value& b);
// Breaks the tie between two events that are equal in all keys of `order`: returns whether the
// event at `a` comes first. The earlier position wins, or the later if the first key descends.
bool IsPlaceBefore(std::span<const SortKey> order, const Place& a, const Place& b);

// Keeps copies of the `wanted` rows that sort first, in a heap. A row begins with the values of the
// sort keys.
class TopRows {
 public:
  // Orders rows that are equal in all sort keys.
  using TieBreak = std::function<bool(const Place&, const Place&)>;

  // `order` outlives it. Each row has `width` values.
  TopRows(std::span<const SortKey> order, std::size_t width, std::uint64_t wanted,
          TieBreak is_before);

  // Whether a row with these values of the sort keys is among the first so far.
  bool Admits(std::span<const Value> keys, const Place& place) const;
  // Adds a row, and drops the last row if the heap is full. Requires: Admits.
  void Add(std::span<const Value> row, const Place& place);

  // The rows have numbers below size(), in no order. Add invalidates them.
  std::size_t size() const { return entries_.size(); }
  std::span<const Value> row(std::size_t number) const {
    return std::span(values_).subspan(number * width_, width_);
  }
  const Place& place(std::size_t number) const { return entries_[number].place; }
  // The number of the row that the next Add drops. nullopt: there is room for another row.
  std::optional<std::uint32_t> last() const {
    return heap_.empty() ? std::nullopt : std::optional(heap_.front());
  }
  // The numbers of the rows in their order, without the first `offset`.
  std::vector<std::uint32_t> Sorted(std::uint64_t offset) const;

  std::size_t memory() const { return size() * bytes_per_row() + text_bytes_; }
  std::size_t text_bytes() const { return text_bytes_; }  // a part of memory()
  // The most that Add of this row adds to memory().
  std::size_t BytesOf(std::span<const Value> row) const;

 private:
  struct Entry {
    Place place;
    std::unique_ptr<char[]> texts;
  };

  std::size_t bytes_per_row() const {
    return width_ * sizeof(Value) + sizeof(Entry) + sizeof(std::uint32_t);
  }
  bool IsBefore(std::span<const Value> keys, const Place& place, std::uint32_t other) const;
  auto ByOrder() const {
    return [this](std::uint32_t a, std::uint32_t b) { return IsBefore(row(a), place(a), b); };
  }
  void Store(std::size_t number, std::span<const Value> row, const Place& place);

  std::span<const SortKey> order_;
  std::size_t width_;
  std::uint64_t wanted_;
  TieBreak is_before_;
  std::vector<Value> values_;
  std::vector<Entry> entries_;
  std::vector<std::uint32_t> heap_;  // empty until there are enough rows; the last row is on top
  std::size_t text_bytes_ = 0;
};

}  // namespace carillon::sql
