#include "query/result/top_rows.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "query/values/compound.h"

namespace carillon::sql {
namespace {

std::size_t TextBytesOf(std::span<const Value> row) {
  std::size_t bytes = 0;
  for (const Value& value : row) bytes += value.text.size();
  return bytes;
}

}  // namespace

int CompareBy(const SortKey& key, const Value& a, const Value& b) {
  return CompareBy(SortFlag(key.descending, key.nulls_first), a, b);
}

bool IsPlaceBefore(std::span<const SortKey> order, const Place& a, const Place& b) {
  // With the newest event first, the last line of a chunk comes first too.
  return !order.empty() && order[0].descending ? b < a : a < b;
}

TopRows::TopRows(std::span<const SortKey> order, std::size_t width, std::uint64_t wanted,
                 TieBreak is_before)
    : order_(order), width_(width), wanted_(wanted), is_before_(std::move(is_before)) {}

bool TopRows::IsBefore(std::span<const Value> keys, const Place& place, std::uint32_t other) const {
  const std::span<const Value> others = row(other);
  for (std::size_t i = 0; i < order_.size(); ++i) {
    if (const int order = CompareBy(order_[i], keys[i], others[i]); order != 0) return order < 0;
  }
  return is_before_(place, entries_[other].place);
}

bool TopRows::Admits(std::span<const Value> keys, const Place& place) const {
  return heap_.empty() ? wanted_ > 0 : IsBefore(keys, place, heap_.front());
}

std::size_t TopRows::BytesOf(std::span<const Value> row) const {
  return bytes_per_row() + TextBytesOf(row);
}

void TopRows::Add(std::span<const Value> row, const Place& place) {
  if (!heap_.empty()) {
    std::ranges::pop_heap(heap_, ByOrder());
    text_bytes_ -= TextBytesOf(this->row(heap_.back()));
    Store(heap_.back(), row, place);
    std::ranges::push_heap(heap_, ByOrder());
    return;
  }
  values_.resize(values_.size() + width_);
  entries_.emplace_back();
  Store(size() - 1, row, place);
  if (size() < wanted_) return;
  heap_.resize(size());
  std::iota(heap_.begin(), heap_.end(), 0);
  std::ranges::make_heap(heap_, ByOrder());
}

void TopRows::Store(std::size_t number, std::span<const Value> row, const Place& place) {
  const std::size_t bytes = TextBytesOf(row);
  text_bytes_ += bytes;
  Entry& entry = entries_[number];
  entry.place = place;
  entry.texts = bytes == 0 ? nullptr : std::make_unique_for_overwrite<char[]>(bytes);
  char* text = entry.texts.get();
  for (std::size_t i = 0; i < width_; ++i) {
    Value& value = values_[number * width_ + i];
    value = row[i];
    value.text = value.text.empty() ? "" : std::string_view(text, value.text.size());
    text = std::copy(row[i].text.begin(), row[i].text.end(), text);
  }
}

StatusOr<std::vector<std::uint32_t>> TopRows::Sorted(std::uint64_t offset,
                                                     const std::function<Status()>& poll) const {
  constexpr std::uint64_t kComparisonsPerPoll = 16384;
  std::vector<std::uint32_t> numbers(size());
  std::iota(numbers.begin(), numbers.end(), 0);
  Status status;  // after an error all rows tie, which ends the sort soon
  std::uint64_t comparisons = 0;
  std::ranges::stable_sort(numbers, [&](std::uint32_t a, std::uint32_t b) {
    if (++comparisons % kComparisonsPerPoll == 0 && poll && status.ok()) status = poll();
    return status.ok() && IsBefore(row(a), place(a), b);
  });
  RETURN_IF_ERROR(status);
  const auto skipped = static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(offset, size()));
  numbers.erase(numbers.begin(), numbers.begin() + skipped);
  return numbers;
}

}  // namespace carillon::sql
