#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "query/values/value.h"

// Finds rows by their keys, for joins and subqueries. Pure.
namespace carillon::sql {

// Hashes the key columns of a row. Equal keys have equal hashes, and so have keys that a cast would
// make equal, such as 7 and '7'. A lookup thus finds such a row, and can warn that the types differ
// when it compares the keys.
std::uint64_t HashOfKeys(std::span<const Value> keys);

// The range of HashOfKeys is cut into so many *buckets*, by which large stages are divided.
inline constexpr std::uint32_t kKeyBuckets = 512;
inline constexpr std::size_t kMaxBucketKeys = 7;  // further keys do not choose the bucket
// Nodes filter rows by the bucket for each other, so this function must never change.
inline std::uint32_t BucketOfKeys(std::span<const Value> keys) {
  return static_cast<std::uint32_t>(HashOfKeys(keys) >> 32) % kKeyBuckets;
}

// A hash index: maps the hash of a row's keys to the numbers of the rows with that hash.
// Threads: any may read it at once.
class KeyIndex {
 public:
  static constexpr std::uint32_t kEnd = UINT32_MAX;
  static constexpr std::size_t kBytesPerRow = 40;  // at most

  // Records that the keys of row number `row` have `hash`. Requires: the row was not added before.
  void Add(std::uint64_t hash, std::uint32_t row);
  // First and Next iterate over the numbers of the rows whose keys have `hash`, from the last added
  // to the first, and then return kEnd.
  std::uint32_t First(std::uint64_t hash) const;
  std::uint32_t Next(std::uint32_t row) const { return next_[row]; }
  bool is_unique() const { return is_unique_; }  // no hash has two rows

 private:
  absl::flat_hash_map<std::uint64_t, std::uint32_t> first_;
  std::vector<std::uint32_t> next_;
  bool is_unique_ = true;
};

// A small table, such as the result of a subquery, that is sent to the nodes as a part of a query,
// which looks up its rows by key (Op::kLookup). The index is built on first use, so the constructor
// only hashes the bytes. Threads: any, at once.
class LookupTable {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{5} << 20;

  // `rows` holds the rows one after another. Each has `width` values in the form of Encode
  // (value.h), of which the first `keys` are its key columns. The table ends at the first malformed
  // bytes. Requires: 0 < width, keys <= width.
  LookupTable(std::size_t keys, std::size_t width, Bytes rows);

  std::size_t keys() const { return keys_; }
  std::size_t width() const { return width_; }
  const Bytes& bytes() const { return rows_; }
  const Bytes& digest() const { return digest_; }  // equal only for equal tables

  const KeyIndex& index() const;
  // The table's bytes from the start of `row` on. Requires: `row` comes from index().
  ByteSpan RowAt(std::uint32_t row) const { return ByteSpan(rows_).substr(starts_[row]); }

 private:
  const std::size_t keys_;
  const std::size_t width_;
  const Bytes rows_;
  Bytes digest_;
  mutable std::once_flag indexed_;
  mutable KeyIndex index_;
  mutable std::vector<std::uint32_t> starts_;
};

}  // namespace carillon::sql
