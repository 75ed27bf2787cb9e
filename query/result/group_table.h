#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "query/aggregates/aggregate_column.h"
#include "query/columns/value_vector.h"
#include "query/values/key_table.h"

namespace carillon::sql {

// Returns INVALID_ARGUMENT if `bytes`, the size of a group's encoded GROUP BY values, exceeds
// Scratch::kMaxBytes.
Status CheckGroupKey(std::size_t bytes);

// The groups of a query, numbered from 0: their keys, and a column for each aggregate. A key is the
// encoded values of the GROUP BY expressions. The table has no limit on its memory; the caller
// enforces one in the Checkpoint callback of Add and Merge. Pure; one caller at a time. Not moved.
class GroupTable {
 public:
  // Receives each value that an aggregate skips because it has the wrong type, such as a string in
  // a sum, with the index of that aggregate.
  using Skip = std::function<void(std::size_t, const Value&)>;

  // `aggregates` must outlive this object.
  explicit GroupTable(std::span<const Aggregate> aggregates);
  GroupTable(const GroupTable&) = delete;
  GroupTable& operator=(const GroupTable&) = delete;

  // Returns the number of the group whose encoded GROUP BY values are `key`. Adds the group if it
  // is new.
  std::uint32_t GroupOf(std::string_view key);
  // Adds the rows of `batch` to their groups. Calls `skip` for each value of the wrong type for its
  // aggregate. Calls `checkpoint` as memory grows, and stops with its error if it returns one.
  // INVALID_ARGUMENT: a group's key is too long (CheckGroupKey).
  Status Add(const RowBatch& batch, const Skip& skip, const Checkpoint& checkpoint);
  // Merges the groups of `other` into this table. Calls `checkpoint` as memory grows, and stops
  // with its error if it returns one. Requires: `other` has the same aggregates.
  // `new_keys`, unless it is empty, has the key that each group of `other` gets here.
  Status Merge(const GroupTable& other, const Checkpoint& checkpoint,
               std::span<const std::string_view> new_keys = {});

  std::size_t size() const { return keys_.size(); }
  std::string_view key(std::size_t group) const { return keys_.key(group); }
  AggregateColumn* column(std::size_t aggregate) { return columns_[aggregate].get(); }
  const AggregateColumn& column(std::size_t aggregate) const { return *columns_[aggregate]; }

  std::size_t memory() const { return keys_.memory() + column_bytes_; }

 private:
  // The most keys that are looked up between two calls of the Checkpoint callback.
  static constexpr std::size_t kKeysAtOnce = 256;

  void FindGroups(std::span<const std::string_view> keys, std::uint32_t* groups);
  StatusOr<std::vector<std::uint32_t>> GroupsOf(std::span<const ValueVector> keys,
                                                std::span<const std::uint32_t> rows,
                                                const Checkpoint& checkpoint);
  Status AddWeighted(std::size_t aggregate, const RowBatch::Input& input,
                     std::span<const std::uint32_t> groups, const Skip& skip,
                     const Checkpoint& checkpoint);

  KeyTable keys_;
  std::size_t column_bytes_ = 0;
  std::vector<std::unique_ptr<AggregateColumn>> columns_;
};

}  // namespace carillon::sql
