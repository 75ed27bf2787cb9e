#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/budget.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/status.h"
#include "query/query.h"
#include "query/warnings.h"

namespace carillon::sql {

// What a query may hold in memory, on each node and where all comes together.
struct Limits {
  std::size_t memory = std::size_t{512} << 20;  // bytes of one partial result
  std::size_t rows = 1'000'000;                 // of an answer
  // Is charged for all partial and final results of the query. Null: there is no such limit.
  std::shared_ptr<Budget> budget = {};
  // Is called between rows, every few milliseconds at least. Its error ends the computation.
  std::function<Status()> poll = {};
};

// Where a row comes from: rows that sort alike come in this order.
struct Place {
  std::uint64_t epoch = 0;
  std::uint64_t chunk = 0;  // a hash of its key
  std::uint64_t line = 0;
  friend auto operator<=>(const Place&, const Place&) = default;
};

// An answer: rows of values, in their order.
struct Result {
  std::vector<std::string> names;
  std::vector<std::vector<Value>> rows;
  std::shared_ptr<const std::deque<std::string>> texts;  // of the rows
  Warnings warnings = {};
  std::vector<std::uint32_t> estimated = {};  // the columns that contain estimates, ascending
  std::shared_ptr<const Lease> memory = {};   // of Limits::budget, for the rows and their texts
};

// All warnings of a final result, with those that name its estimates.
std::vector<std::string> WarningsOf(const Result& result);

// What is known of a query's answer from a part of the rows: groups with their aggregates, or the
// rows that can still be among the first. Parts of different rows merge, in any order, to the same.
//
// One caller at a time. `query` outlives it. Bytes: docs/FORMATS.md, "Partial results".
class Partial {
 public:
  explicit Partial(const Query* query, const Limits& limits = {});

  // The rows that follow are of one chunk, until the next call.
  void BeginChunk() {
    chunk_group_.reset();
    chunk_keys_.clear();
    ++chunk_;
  }
  // Adds a row of the query's columns, if it meets the conditions; those that a chunk's key tells
  // are not looked at again (MayCount). INVALID_ARGUMENT: a limit is reached; the message names a
  // way out. Other errors are those of Limits::budget and Limits::poll.
  Status Add(std::span<const Value> row, const Place& place);
  // The same of a row that is known to meet the conditions.
  Status AddPassed(std::span<const Value> row, const Place& place) {
    RETURN_IF_ERROR(CountWork(scratch_.bytes()));
    scratch_.Clear();
    return query_->groups ? AddToGroup(row, 1) : AddRow(row, place);
  }
  // `count` rows like this one, of a query that CountsOnly.
  Status AddMany(std::span<const Value> row, std::uint64_t count);

  // For whoever sums up many rows by himself: the group of a row, and its aggregates, which stay
  // where they are. AddMemory: what they have grown by. Errors as of Add.
  StatusOr<std::size_t> GroupOfRow(std::span<const Value> row);
  AggregateState* StateOf(std::size_t group, std::size_t aggregate) {
    return &states_[group * query_->aggregates.size() + aggregate];
  }
  Status AddMemory(std::size_t bytes) {
    memory_ += bytes;
    return CheckMemory();
  }
  // Counts a row whose texts took `bytes`, and calls Limits::poll when that is due.
  Status CountWork(std::size_t bytes) const {
    work_ += kWorkOfRow + bytes;
    return work_ < kWorkPerPoll ? OkStatus() : Poll();
  }
  // What AggregateState::Add is to be called with. It changes when memory runs out.
  AggregateKind KindOfAggregate(std::size_t aggregate) const;
  // Counts a value that AggregateState::Add has skipped.
  void CountSkipped(std::size_t aggregate, const Value& value);
  Warnings* warnings() { return &warnings_; }
  // Of a query over an inner one: takes over what is known about the inner rows.
  void Inherit(const Warnings& warnings, std::span<const std::uint32_t> estimated);

  Status Merge(const Partial& other);
  // DATA_LOSS: not what Encode of a partial result of this query wrote.
  Status Merge(ByteSpan encoded);
  // `wanted`: as of Finish; aggregates that only other outputs need are written as of no rows.
  Bytes Encode(const std::vector<bool>& wanted = {}) const {
    return Encode(Encoding::kFull, wanted);
  }
  Bytes Encode(Encoding encoding, const std::vector<bool>& wanted = {}) const;

  // Computes what follows the grouping: HAVING, ORDER BY, LIMIT, and the output. `wanted`: a bit an
  // output, or nothing for all; others may be NULL. With `wanted`, the groups are rows for another
  // SELECT, and Limits::rows does not apply.
  StatusOr<Result> Finish(const std::vector<bool>& wanted = {}) const;

  std::size_t groups() const { return keys_.size(); }
  std::size_t rows() const { return rows_.size(); }
  std::size_t memory() const { return memory_; }

 private:
  static constexpr std::size_t kWorkOfRow = 1 << 10;
  static constexpr std::size_t kWorkPerPoll = 64 * kWorkOfRow;

  struct Row {
    std::vector<Value> values;  // what it is sorted by, then the outputs
    std::unique_ptr<std::string> texts;
    Place place;
  };
  // The group of the rows of a chunk in which a column has this text.
  struct RecentGroup {
    std::uint64_t chunk = 0;
    std::string text;
    std::size_t group = 0;
  };
  bool Passes(std::span<const Value> row, std::size_t conditions);
  StatusOr<std::size_t> GroupOf(std::string_view key);
  Status EncodeKeys(std::span<const Value> row);
  RecentGroup* RecentOf(std::span<const Value> row);
  Status AddToGroup(std::span<const Value> row, std::uint64_t count);
  Status AddRow(std::span<const Value> row, const Place& place);
  Status Keep(std::vector<Value> values, const Place& place);
  bool IsBefore(std::span<const Value> a, const Place& a_place, const Row& b) const;
  void Prune();
  Status CheckMemory();
  Status Reserve();
  Status Poll() const;
  Status MergeState(std::size_t group, std::size_t aggregate, const AggregateState& other);
  StatusOr<Result> FinishGroups(const std::vector<bool>& wanted) const;
  std::vector<bool> AggregatesFor(const std::vector<bool>& wanted) const;
  StatusOr<Result> FinishRows() const;
  std::vector<bool> EstimatedSlots() const;
  void MarkEstimates(const std::vector<bool>& wanted, Result* result) const;

  const Query* const query_;
  const Limits limits_;
  Warnings warnings_;
  Scratch scratch_{&warnings_};
  std::size_t memory_ = 0;
  Lease lease_;                   // covers memory_
  mutable std::size_t work_ = 0;  // since the last poll
  bool is_shrunk_ = false;        // count(DISTINCT) did not fit the memory, and uses sketches
  std::vector<bool> estimated_;   // of the query's columns

  struct KeyHash {
    std::size_t operator()(std::string_view key) const { return Hash64(key); }
  };
  absl::flat_hash_map<std::string_view, std::size_t, KeyHash> groups_;  // of keys_
  std::deque<std::string> keys_;                                        // encoded
  std::deque<AggregateState> states_;  // of the first group, of the second, ...
  std::string key_;                    // of the row at hand
  std::string last_key_;
  std::size_t last_group_ = 0;
  bool groups_by_chunk_ = false;  // all events of a chunk are of one group
  std::optional<std::size_t> chunk_group_;
  std::uint64_t chunk_ = 1;
  std::vector<bool> is_of_chunk_;  // of each of the query's keys: the same for all of a chunk
  std::vector<Bytes> chunk_keys_;  // those, encoded, once one was wanted

  std::optional<std::uint32_t> differing_;  // the column, if no other key differs within a chunk
  std::vector<RecentGroup> recent_;         // at a hash of their text

  std::vector<Row> rows_;
  std::size_t bound_ = 0;  // no row behind this one is wanted; 0: not known yet
};

}  // namespace carillon::sql
