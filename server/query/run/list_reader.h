#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "server/query/run/query_state.h"

namespace carillon {

// Lists the manifests of a range, and passes the chunks that the query must read to the `compute`
// callback. It can answer any second, so Read returns no unread seconds.
class ListReader final : public SecondsReader {
 public:
  using Chunks = std::vector<ChunkInfo>;
  // Adds the events of the chunks, which are sorted by epoch, to the QueryState.
  using Compute = std::function<Status(Chunks)>;
  // Is called with each page of listed seconds before the page is used, and may remove chunks.
  using PageFilter = std::function<void(SecondsAnswer*)>;

  ListReader(QueryState* state, Compute compute, PageFilter filter = {})
      : state_(state), compute_(std::move(compute)), filter_(std::move(filter)) {}

  StatusOr<EpochSet> Read(const EpochRange& range) override;
  // `page` is the first page of a listing of manifests that ends at `limit`. Lists the remaining
  // pages, and then runs the query on the chunks of all pages, newest first, until it has the rows
  // that LIMIT asks for.
  Status ReadFromEnd(SecondsAnswer page, Epoch limit);

 private:
  Status AddPage(SecondsAnswer* page, Chunks* to_compute);
  Status ComputeInOrder(const Chunks& chunks);

  QueryState* const state_;
  const Compute compute_;
  const PageFilter filter_;
};

// For ORDER BY time DESC with a LIMIT: reads windows of time backwards from the end of the range,
// until the query has enough rows. Requires: the result so far has no row older than the range,
// because such rows would count towards the LIMIT.
class NewestReader final : public SecondsReader {
 public:
  // Once the query has listed `max_chunks` chunks, Read stops, and returns the seconds that another
  // reader must still read. With such a limit, it also stops at a past hour without a match.
  NewestReader(QueryState* state, ListReader* lists, std::uint64_t max_chunks = UINT64_MAX)
      : state_(state), lists_(lists), max_chunks_(max_chunks) {}

  // Returns the seconds of `range` that another reader must still read. If it has listed
  // `max_chunks` chunks and stops in an hour that has ended, starting over from column files is
  // cheaper: it clears the query's result and returns all of `range`. So a reader with `max_chunks`
  // must run before all other readers.
  StatusOr<EpochSet> Read(const EpochRange& range) override;

 private:
  Status ReadWindows(EpochRange* left);

  QueryState* const state_;
  ListReader* const lists_;
  const std::uint64_t max_chunks_;
};

}  // namespace carillon
