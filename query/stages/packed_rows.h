#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "query/stages/row_stream.h"
#include "query/values/lookup_table.h"

// The two forms of rows in the last stage: packed while they wait, and flat while they are
// computed. Both are charged to Limits::budget, whose refusal is their only error besides that of
// Limits::poll. Pure; one caller at a time, but any may read them at once.
namespace carillon::sql {

// The buckets (BucketOfKeys) from `first` up to `limit`.
struct Buckets {
  std::uint32_t first = 0;
  std::uint32_t limit = kKeyBuckets;

  std::uint32_t count() const { return limit - first; }
};

// Rows at a few bytes for each value. The bytes never leave the process.
class PackedRows {
 public:
  // Some rows, one after another.
  struct Range {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::size_t rows = 0;
  };

  // `limits` outlives it.
  PackedRows(std::size_t width, const Limits* limits);

  // Adds the first `width` values of `row`.
  Status Add(std::span<const Value> row);
  // Follows the last Add, and frees what only Add needs.
  void End(std::span<const std::uint32_t> estimated);
  // Orders the rows by the bucket of the columns `keys`, and drops those outside of `kept`. Rows of
  // one bucket keep their order. Requires: End was called.
  Status SortByBucket(std::span<const std::uint32_t> keys, Buckets kept);
  // Drops the rows of `bucket` and of all later ones. Requires: is_sorted().
  void DropFrom(std::uint32_t bucket);

  bool is_sorted() const { return !starts_.empty(); }
  // Returns all rows unless is_sorted().
  Range RangeOf(Buckets buckets = {}) const;
  std::size_t UnpackedBytesOf(Buckets buckets = {}) const;
  // Reads the row at `*at`, and moves `*at` behind it. Its strings point into this object, also
  // after a move.
  void Unpack(std::size_t* at, Value* row) const;
  Status ForEachRow(const VisitRow& visit) const;

  const std::vector<std::uint32_t>& estimated() const { return estimated_; }
  std::size_t memory() const { return lease_.size(); }

 private:
  struct Start {
    std::uint32_t offset = 0;
    std::uint32_t row = 0;
  };

  char* Pack(const Value& value, std::size_t column, char* to);
  char* PackText(std::string_view text, std::size_t column, char* to);
  void ShrinkLease();

  std::size_t width_;
  const Limits* limits_;
  Lease lease_;
  std::vector<char> bytes_;
  std::size_t size_ = 0;  // of the used part of `bytes_`
  std::size_t rows_ = 0;
  std::int64_t base_time_ = 0;  // times are stored as distances from the first one
  std::vector<char> words_;     // short strings that may repeat, each after its length
  absl::flat_hash_map<std::string, std::uint32_t> offsets_of_words_;
  std::vector<std::int32_t> credits_;  // of each column: its strings are sought while it has some
  std::vector<Start> starts_;          // of each bucket, and the end
  std::vector<std::uint32_t> estimated_;
};

// Rows as an array of values.
class FlatRows {
 public:
  FlatRows() = default;
  // Unpacks the rows of `buckets` in `runs`, which must outlive the result. `width` is at least
  // that of the runs; the further columns are null.
  static StatusOr<FlatRows> Of(std::span<const PackedRows> runs, Buckets buckets, std::size_t width,
                               const Limits& limits);

  std::size_t size() const { return size_; }
  std::span<Value> operator[](std::size_t row) { return {values_.data() + row * width_, width_}; }
  std::span<const Value> operator[](std::size_t row) const {
    return {values_.data() + row * width_, width_};
  }
  const std::vector<std::uint32_t>& estimated() const { return estimated_; }

 private:
  std::size_t width_ = 0;
  std::size_t size_ = 0;
  std::vector<Value> values_;
  std::vector<std::uint32_t> estimated_;
  Lease lease_;
};

// Adds `more` to the ascending list `columns`.
void AddEstimated(std::span<const std::uint32_t> more, std::vector<std::uint32_t>* columns);

// Returns a sink that packs the rows of a part. `end` and `commit` get them at the steps of these
// names; either may be empty.
using TakePacked = std::function<Status(PackedRows* rows)>;
std::unique_ptr<PartSink> PackingSink(std::size_t width, const Limits* limits, TakePacked end,
                                      TakePacked commit);

}  // namespace carillon::sql
