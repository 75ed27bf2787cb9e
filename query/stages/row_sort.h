#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "query/stages/packed_rows.h"

namespace carillon::sql {

// Some positions in the order of sorted rows.
struct SortedSpan {
  std::size_t first = 0;
  std::size_t limit = 0;

  std::size_t size() const { return limit - first; }
  friend bool operator==(const SortedSpan&, const SortedSpan&) = default;
};

// Returns the numbers of `rows` in the order of `keys`, whose slots are columns; other keys count
// as constants. Rows that tie keep their order, or get the opposite one with `reverses_ties`.
// Errors: those of Limits::budget and Limits::poll. Pure.
StatusOr<std::vector<std::uint32_t>> SortRows(const FlatRows& rows, std::span<const SortKey> keys,
                                              bool reverses_ties, const Limits& limits);

// Warns as ORDER BY does (CheckSortedRows). `sorted` is the result of SortRows for `keys`.
void CheckOrderOfRows(const FlatRows& rows, std::span<const SortKey> keys,
                      std::span<const std::uint32_t> sorted, Warnings* warnings);

}  // namespace carillon::sql
