// Each sort key becomes a column of ranks, which are integers in the same order.
#include "query/stages/row_sort.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numeric>
#include <optional>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "query/functions/functions.h"
#include "query/result/key_check.h"

namespace carillon::sql {
namespace {

using Ranks = std::vector<std::uint64_t>;  // 0 for null, and never the greatest number
constexpr std::uint64_t kSignOfRank = std::uint64_t{1} << 63;

// After an error all items tie, which ends the sort soon.
template <typename Item, typename IsBefore>
Status SortWithPolls(std::vector<Item>* items, const Limits& limits, const IsBefore& is_before) {
  constexpr std::uint32_t kComparisonsPerPoll = 1 << 16;
  Status status;
  std::uint32_t left = kComparisonsPerPoll;
  const auto is_before_with_polls = [&](const Item& a, const Item& b) {
    if (--left == 0) {
      if (status.ok() && limits.poll) status = limits.poll();
      left = status.ok() ? kComparisonsPerPoll : 1;
      if (!status.ok()) return false;
    }
    return is_before(a, b);
  };
  // Events often arrive in the order of their times.
  if (!std::is_sorted(items->begin(), items->end(), is_before_with_polls)) {
    std::stable_sort(items->begin(), items->end(), is_before_with_polls);
  }
  return status;
}

// nullopt: the value is no number, or a double cannot hold it.
std::optional<std::uint64_t> RankOfNumber(const Value& value) {
  const std::optional<double> number = ToDouble(value);
  if (!number || std::abs(*number) >= kMaxExactBound) return std::nullopt;
  const auto bits = std::bit_cast<std::uint64_t>(*number);
  return *number < 0 ? ~bits : bits | kSignOfRank;
}

// False: the column has other values than numbers alone, or times alone.
bool RankByBits(const FlatRows& rows, std::uint32_t column, Ranks* ranks) {
  bool has_time = false;
  bool has_number = false;
  for (std::size_t row = 0; row < rows.size(); ++row) {
    const Value& value = rows[row][column];
    if (value.is_null()) continue;
    (value.kind == Kind::kTime ? has_time : has_number) = true;
    const std::uint64_t rank = value.kind == Kind::kTime
                                   ? static_cast<std::uint64_t>(value.integer) ^ kSignOfRank
                                   : RankOfNumber(value).value_or(0);
    if (rank == 0 || rank == UINT64_MAX || (has_time && has_number)) return false;
    (*ranks)[row] = rank;
  }
  return true;
}

// Sorts the values of the column; each string only once.
Status RankBySorting(const FlatRows& rows, std::uint32_t column, const Limits& limits,
                     Ranks* ranks) {
  absl::flat_hash_map<std::string_view, std::uint32_t> first_rows;
  std::vector<std::uint32_t> like(rows.size());  // of each row: the first one with its string
  std::vector<std::uint32_t> firsts;
  Poller poller(&limits);
  for (std::uint32_t row = 0; row < rows.size(); ++row) {
    RETURN_IF_ERROR(poller.Step());
    const Value& value = rows[row][column];
    like[row] =
        value.kind == Kind::kText ? first_rows.try_emplace(value.text, row).first->second : row;
    if (like[row] == row && !value.is_null()) firsts.push_back(row);
  }
  const auto compare = [&](std::uint32_t a, std::uint32_t b) {
    return Order(rows[a][column], rows[b][column]);
  };
  RETURN_IF_ERROR(SortWithPolls(
      &firsts, limits, [&](std::uint32_t a, std::uint32_t b) { return compare(a, b) < 0; }));
  std::uint64_t rank = 0;
  for (std::size_t i = 0; i < firsts.size(); ++i) {
    if (i == 0 || compare(firsts[i - 1], firsts[i]) != 0) ++rank;
    (*ranks)[firsts[i]] = rank;
  }
  for (std::size_t row = 0; row < rows.size(); ++row) (*ranks)[row] = (*ranks)[like[row]];
  return OkStatus();
}

StatusOr<Ranks> RanksOfKey(const FlatRows& rows, const SortKey& key, const Limits& limits) {
  Ranks ranks(rows.size());
  if (!RankByBits(rows, key.value.slot, &ranks)) {
    RETURN_IF_ERROR(RankBySorting(rows, key.value.slot, limits, &ranks));
  }
  const std::uint64_t of_null = key.nulls_first ? 0 : UINT64_MAX;
  for (std::uint64_t& rank : ranks) rank = rank == 0 ? of_null : key.descending ? ~rank : rank;
  return ranks;
}

}  // namespace

StatusOr<std::vector<std::uint32_t>> SortRows(const FlatRows& rows, std::span<const SortKey> keys,
                                              bool reverses_ties, const Limits& limits) {
  struct Entry {
    std::uint64_t rank = 0;  // of the first key
    std::uint32_t row = 0;
  };
  Lease lease(limits.budget);
  RETURN_IF_ERROR(
      lease.Resize(rows.size() * (2 * sizeof(Entry) + keys.size() * sizeof(std::uint64_t))));
  std::vector<Ranks> ranks;
  std::vector<std::uint32_t> columns;
  for (const SortKey& key : keys) {
    if (key.value.op != Op::kSlot || std::ranges::count(columns, key.value.slot) > 0) continue;
    columns.push_back(key.value.slot);
    ASSIGN_OR_RETURN(ranks.emplace_back(), RanksOfKey(rows, key, limits));
  }
  std::vector<std::uint32_t> sorted(rows.size());
  std::iota(sorted.begin(), sorted.end(), 0);
  if (reverses_ties) std::ranges::reverse(sorted);
  if (ranks.empty()) return sorted;
  std::vector<Entry> entries(rows.size());
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    entries[i] = {.rank = ranks[0][sorted[i]], .row = sorted[i]};
  }
  RETURN_IF_ERROR(SortWithPolls(&entries, limits, [&](const Entry& a, const Entry& b) {
    if (a.rank != b.rank) return a.rank < b.rank;
    for (const Ranks& of_key : std::span(ranks).subspan(1)) {
      if (of_key[a.row] != of_key[b.row]) return of_key[a.row] < of_key[b.row];
    }
    return false;
  }));
  std::ranges::transform(entries, sorted.begin(), &Entry::row);
  return sorted;
}

void CheckOrderOfRows(const FlatRows& rows, std::span<const SortKey> keys,
                      std::span<const std::uint32_t> sorted, Warnings* warnings) {
  if (std::ranges::none_of(keys, NeedsKeyCheck, &SortKey::value)) return;
  std::vector<std::vector<Value>> values(std::min(sorted.size(), kMaxCheckedKeys));
  for (std::size_t i = 0; i < values.size(); ++i) {
    for (const SortKey& key : keys) {
      values[i].push_back(key.value.op == Op::kSlot ? rows[sorted[i]][key.value.slot]
                                                    : key.value.constant);
    }
  }
  const std::vector<std::span<const Value>> first_rows(values.begin(), values.end());
  CheckSortedRows(keys, first_rows, sorted.size() > kMaxCheckedKeys, warnings);
}

}  // namespace carillon::sql
