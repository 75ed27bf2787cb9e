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

#include "base/bytes.h"
#include "base/hash.h"
#include "base/process/budget.h"
#include "base/status.h"
#include "query/functions/warnings.h"
#include "query/plan/query.h"
#include "query/result/row_list.h"
#include "query/result/top_rows.h"

namespace carillon::sql {

class GroupTable;  // query/result/group_table.h
struct RowBatch;   // query/columns/value_vector.h

// The limits of a query, on each node and on the coordinator.
struct Limits {
  std::size_t memory = std::size_t{512} << 20;  // bytes of one partial result
  std::size_t rows = 1'000'000;                 // of an answer
  // The memory budget that all partial and final results of the query reserve their bytes from.
  // Null: there is no budget.
  std::shared_ptr<Budget> budget = {};
  // Is called between rows, every few milliseconds at least. Its error ends the computation.
  std::function<Status()> poll = {};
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

// The warnings of a final result, one sentence each.
std::vector<std::string> WarningsOf(const Result& result);

// The state of a query over some of its rows: groups with their aggregates, or the rows that can
// still be among the first. Partial results of different rows merge to the same result in any
// order.
//
// One caller at a time. `query` outlives it. Bytes: docs/FORMATS.md, "Partial results".
class Partial {
 public:
  explicit Partial(const Query* query, const Limits& limits = {});
  ~Partial();

  // Call it before adding the rows of each chunk. It clears the group and the group keys that are
  // cached for the previous chunk.
  void BeginChunk() {
    chunk_group_.reset();
    for (Bytes& key : chunk_keys_) key.clear();
  }
  // Adds an input row if it meets the query's conditions. Conditions that need only the chunk's key
  // are skipped: the caller must have checked them with MayCount. INVALID_ARGUMENT: a limit is
  // reached; the message suggests a remedy. Other errors come from Limits::budget and Limits::poll.
  Status Add(std::span<const Value> row, const Place& place);
  // As Add, for a row that is known to meet the conditions.
  Status AddPassed(std::span<const Value> row, const Place& place);
  // Adds `count` copies of `row`, for a query that groups. count(*) takes constant time.
  Status AddMany(std::span<const Value> row, std::uint64_t count);
  // Adds many rows at once, for a query that groups. Errors: those of Add.
  Status AddBatch(const RowBatch& batch);
  // Adds the final rows of the subquery's result `inner` as input rows. It equals AddRows
  // (query/events/scan.h) on inner.Finish(wanted), but is cheaper: the inner groups are not copied,
  // and they are sorted only if their order can matter. `wanted` flags the needed outputs of the
  // subquery. `part` numbers `inner` among several results, which orders rows that otherwise tie.
  Status AddResultOf(const Partial& inner, const std::vector<bool>& wanted, std::uint64_t part);

  // For a query that groups: visits a row for each of the groups from `first` up to `limit`. The
  // row has the group's keys, and then the state of each aggregate: an integer for a count, else a
  // string. Several threads may call it at once.
  Status ForEachState(std::size_t first, std::size_t limit, const VisitRow& visit) const;
  // Merges such a row of a query with the same keys and aggregates. Errors: those of Add.
  Status AddStates(std::span<const Value> row);

  // For a query that does not group: whether a row with the ORDER BY values `keys` sorts early
  // enough to be kept under LIMIT. `place`, the row's origin, breaks ties.
  bool Admits(std::span<const Value> keys, const Place& place) const {
    return rows_.Admits(keys, place);
  }
  const TopRows& top_rows() const { return rows_; }
  const RowList& row_list() const { return list_; }  // with Query::lists_rows
  // Counts the work for one row, for which `bytes` of strings were built. Calls Limits::poll, which
  // may cancel the query, whenever enough work has accumulated.
  Status CountWork(std::size_t bytes) const {
    work_ += kWorkOfRow + bytes;
    return work_ < kWorkPerPoll ? OkStatus() : Poll();
  }
  // Calls Limits::poll.
  Status Poll() const;
  Warnings* warnings() { return &warnings_; }
  // For a query with a subquery in FROM: adds the subquery's `warnings` to this result. `estimated`
  // lists the subquery's output columns that hold approximate values; the input columns that read
  // them are marked as approximate too.
  void Inherit(const Warnings& warnings, std::span<const std::uint32_t> estimated);
  // The slots of the input columns that are marked so.
  std::vector<std::uint32_t> EstimatedColumns() const;

  Status Merge(const Partial& other);
  // Merges `other` into this result. If both have the same Query object, it copies only the smaller
  // of the two. Afterwards `other` can only be destroyed.
  Status Merge(Partial&& other);
  // Merges a serialized partial result into this one. DATA_LOSS: `encoded` is not what Encode wrote
  // for this query.
  Status Merge(ByteSpan encoded);
  // Serializes this partial result. `wanted` has a flag for each output of the query, or is empty
  // for all. Aggregates that only unwanted outputs need are written as empty.
  Bytes Encode(const std::vector<bool>& wanted = {}) const;

  // Computes HAVING, ORDER BY, LIMIT, and the outputs. `wanted` has a flag for each output, or is
  // empty for all; unwanted outputs may be NULL. A non-empty `wanted` means that the result is the
  // input of an outer SELECT, so Limits::rows does not limit its number of groups.
  // If `visit` is set, it gets the rows, of any number, and the result has none.
  StatusOr<Result> Finish(const std::vector<bool>& wanted = {}, const VisitRow& visit = {}) const;

  std::size_t groups() const;
  std::size_t rows() const { return rows_.size() + list_.size(); }
  std::size_t memory() const { return memory_; }

 private:
  static constexpr std::size_t kWorkOfRow = 1 << 10;
  static constexpr std::size_t kWorkPerPoll = 64 * kWorkOfRow;

  bool Passes(std::span<const Value> row, std::size_t conditions);
  StatusOr<std::uint32_t> GroupOfRow(std::span<const Value> row);
  Status AddToGroup(std::span<const Value> row, std::uint64_t count);
  void CountSkipped(std::size_t aggregate, const Value& value);
  void AddState(std::uint32_t group, std::size_t aggregate, const Value& state);
  Status AddRow(std::span<const Value> row, const Place& place);
  Status Keep(std::span<const Value> values, const Place& place);
  Status CheckRows();
  // Checks the memory limit. `more`: bytes that are about to be added.
  Status CheckMemory(std::size_t more = 0);
  Status CheckMemoryAndPoll();
  Status MergeGroups(Encoding encoding, Decoder* decoder);
  Status MergeRows(Decoder* decoder);

  // These are in partial_finish.cc.
  Status UniteEqualGroups() const;
  StatusOr<Result> FinishGroups(const std::vector<bool>& wanted, const VisitRow& visit) const;
  StatusOr<Result> FinishRows(const VisitRow& visit) const;
  std::vector<bool> EstimatedSlots() const;
  void AddMarks(const std::vector<bool>& wanted, Result* result) const;

  const Query* const query_;
  const Limits limits_;
  Warnings warnings_;
  Scratch scratch_{&warnings_};
  std::size_t memory_ = 0;
  Lease lease_;                   // covers memory_
  mutable std::size_t work_ = 0;  // since the last poll
  std::vector<bool> estimated_;   // of the query's columns

  mutable std::unique_ptr<GroupTable> groups_;  // UniteEqualGroups replaces it
  Bytes key_;                                   // of the row at hand
  std::vector<bool> is_of_chunk_;               // for each group key: constant within a chunk
  std::vector<Bytes> chunk_keys_;               // the constant keys, encoded; empty: not known yet
  std::optional<std::uint32_t> chunk_group_;    // if all events of the chunk are of one group

  TopRows rows_;               // the sort keys, then the outputs
  RowList list_;               // instead, with Query::lists_rows
  std::vector<Value> values_;  // of the row at hand
};

}  // namespace carillon::sql
