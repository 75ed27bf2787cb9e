#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "query/values/value.h"

namespace carillon::sql {

// Counts how often each value occurred. It is the state of aggregates that need all values, such as
// mode(). Its memory grows with the number of distinct values. Pure; one caller at a time.
// Encoding: docs/FORMATS.md, "Partial results".
class Tally {
 public:
  using Entry = std::pair<Value, std::uint64_t>;

  void Add(const Value& value);
  void Merge(const Tally& other);
  // The values and their counts, in ascending order. Strings are valid until the tally changes.
  std::vector<Entry> Sorted() const;
  // Returns the values and their counts, if each value is a packed row (query/values/compound.h).
  // They are ordered by the sort keys that the rows contain.
  std::vector<Entry> SortedRows() const;

  void Encode(Bytes* out) const;
  void Decode(Decoder* decoder);  // adds what Encode wrote; malformed: the decoder fails
  std::size_t memory() const;

 private:
  void Count(const Bytes& encoded, std::uint64_t count);
  std::vector<Entry> Entries() const;

  absl::flat_hash_map<Bytes, std::uint64_t> counts_;
  std::size_t bytes_ = 0;  // of the keys
};

}  // namespace carillon::sql
