#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "server/query/run/query_state.h"

namespace carillon {

// Lists the seconds, and has their chunks computed. It leaves no seconds for a later reader.
class ListReader final : public SecondsReader {
 public:
  using Chunks = std::vector<ChunkInfo>;
  // Adds the events of the chunks, which are sorted by epoch, to the QueryState.
  using Compute = std::function<Status(Chunks)>;
  // Sees each page first, and may remove chunks from it.
  using PageFilter = std::function<void(SecondsAnswer*)>;

  ListReader(QueryState* state, Compute compute, PageFilter filter = {})
      : state_(state), compute_(std::move(compute)), filter_(std::move(filter)) {}

  StatusOr<EpochSet> Read(const EpochRange& range) override;
  // Reads `page` and the pages after it up to `limit`, and computes their chunks from the newest
  // one on until the query has enough rows.
  Status ReadFromEnd(SecondsAnswer page, Epoch limit);

 private:
  Status AddPage(SecondsAnswer* page, Chunks* to_compute);
  Status ComputeInOrder(const Chunks& chunks);

  QueryState* const state_;
  const Compute compute_;
  const PageFilter filter_;
};

// For a query that wants the newest rows: lists windows of time from the end of the range, until
// the query has enough rows. Requires: the result has no row from before the range.
class NewestReader final : public SecondsReader {
 public:
  // Gives up once the query has listed `max_chunks`.
  NewestReader(QueryState* state, ListReader* lists, std::uint64_t max_chunks = UINT64_MAX)
      : state_(state), lists_(lists), max_chunks_(max_chunks) {}

  // If it reaches `max_chunks` in an hour that has ended, it clears the query's result and returns
  // all of `range` as unread. So a reader with `max_chunks` must run before all other readers.
  StatusOr<EpochSet> Read(const EpochRange& range) override;

 private:
  Status ReadWindows(EpochRange* left);

  QueryState* const state_;
  ListReader* const lists_;
  const std::uint64_t max_chunks_;
};

}  // namespace carillon
