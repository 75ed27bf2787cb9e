#include "query/aggregates/tally.h"

#include <algorithm>

#include "query/values/compound.h"

namespace carillon::sql {

void Tally::Count(const Bytes& encoded, std::uint64_t count) {
  const auto [place, is_new] = counts_.try_emplace(encoded, 0);
  place->second += count;
  if (is_new) bytes_ += encoded.size();
}

void Tally::Add(const Value& value) {
  thread_local Bytes encoded;
  encoded.clear();
  sql::Encode(value, &encoded);
  Count(encoded, 1);
}

void Tally::Merge(const Tally& other) {
  for (const auto& [encoded, count] : other.counts_) Count(encoded, count);
}

std::vector<Tally::Entry> Tally::Entries() const {
  std::vector<Entry> entries;
  entries.reserve(counts_.size());
  for (const auto& [encoded, count] : counts_) {
    Decoder decoder(encoded);
    entries.emplace_back(sql::Decode(&decoder), count);
  }
  return entries;
}

std::vector<Tally::Entry> Tally::Sorted() const {
  std::vector<Entry> entries = Entries();
  std::ranges::sort(entries,
                    [](const Entry& a, const Entry& b) { return Order(a.first, b.first) < 0; });
  return entries;
}

std::vector<Tally::Entry> Tally::SortedRows() const {
  std::vector<Entry> entries = Entries();
  // A merge sort stays within bounds even if malformed rows of another node have no order.
  std::ranges::stable_sort(entries, [](const Entry& a, const Entry& b) {
    return ComparePacked(a.first.text, b.first.text) < 0;
  });
  return entries;
}

void Tally::Encode(Bytes* out) const {
  // In the order of their bytes, so that equal tallies have equal bytes.
  std::vector<std::pair<std::string_view, std::uint64_t>> sorted(counts_.begin(), counts_.end());
  std::ranges::sort(sorted);
  PutVarint(out, sorted.size());
  for (const auto& [encoded, count] : sorted) {
    PutString(out, encoded);
    PutVarint(out, count);
  }
}

void Tally::Decode(Decoder* decoder) {
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    const Bytes encoded(decoder->String());
    Count(encoded, decoder->Varint());
  }
}

std::size_t Tally::memory() const {
  return counts_.capacity() * (sizeof(decltype(counts_)::value_type) + 1) + bytes_;
}

}  // namespace carillon::sql
