#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/status.h"
#include "query/plan/query.h"

// Compares rows for ORDER BY, and keeps the first N of them for LIMIT. Pure; one caller at a time.
namespace carillon::sql {

// The origin of a row. Rows with equal sort keys are ordered by it. For an event, it is the second,
// the chunk, and the line. Rows of subqueries and groups put their own numbers in these members
// (AddRows, GroupReader::NextCandidate).
struct Place {
  std::uint64_t epoch = 0;
  std::uint64_t chunk = 0;  // a hash of its key
  std::uint64_t line = 0;
  friend auto operator<=>(const Place&, const Place&) = default;
};

// Compares two values of the ORDER BY key `key`. Returns a number below 0 if `a` comes first, 0 for
// a tie, and above 0 if `b` comes first.
int CompareBy(const SortKey& key, const Value& a, const Value& b);
// Breaks the tie between two events that are equal in all keys of `order`: returns whether the
// event at `a` comes first. Events ascend by epoch, chunk hash, and line, or descend by them if the
// first sort key is DESC.
bool IsPlaceBefore(std::span<const SortKey> order, const Place& a, const Place& b);

// Keeps copies of the `wanted` rows that sort first, in a heap. A row begins with the values of the
// sort keys.
class TopRows {
 public:
  // Orders rows that are equal in all sort keys.
  using TieBreak = std::function<bool(const Place&, const Place&)>;

  // Keeps the first `wanted` rows by the sort keys `order`, which must outlive this object. Each
  // row has `width` values. `is_before` orders rows whose sort keys are equal.
  TopRows(std::span<const SortKey> order, std::size_t width, std::uint64_t wanted,
          TieBreak is_before);

  // Whether Add would keep a row with the sort key values `keys`: the heap has room, or the row
  // sorts before the last kept row. `place`, the row's origin, breaks ties.
  bool Admits(std::span<const Value> keys, const Place& place) const;
  // Adds a copy of `row`. If the heap is full, drops the row that sorts last. Requires: Admits
  // returns true for `row`.
  void Add(std::span<const Value> row, const Place& place);

  // The kept rows have indexes below size(), which do not follow the sort order. Add invalidates
  // the indexes and the returned rows.
  std::size_t size() const { return entries_.size(); }
  std::span<const Value> row(std::size_t number) const {
    return std::span(values_).subspan(number * width_, width_);
  }
  const Place& place(std::size_t number) const { return entries_[number].place; }
  // The index of the kept row that sorts last, which the next Add drops. nullopt: there is room for
  // another row.
  std::optional<std::uint32_t> last() const {
    return heap_.empty() ? std::nullopt : std::optional(heap_.front());
  }
  // Returns the indexes of the kept rows in sort order, without the first `offset` of them.
  // A long sort calls `poll`, as Limits::poll, and returns its error.
  StatusOr<std::vector<std::uint32_t>> Sorted(std::uint64_t offset,
                                              const std::function<Status()>& poll) const;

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
