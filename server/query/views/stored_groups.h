#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "feed/bucket_store.h"
#include "query/compute.h"
#include "server/query/run/query_state.h"

namespace carillon {

// Reads a view's stored results, one chunk for each hour or day, for one query. Merging and
// finalizing the aggregates of months is slow. So if no group of the view spans two days, the node
// caches these for the next query:
//
//   * for each day, the view's final rows;
//   * for all whole days of the query, those rows aggregated by the query's own GROUP BY;
//   * for the remaining hours, their merged groups, with only the aggregates that the query reads.
//
// A cache key is made from the keys of the chunks, and a chunk never changes under its key. Errors:
// NOT_FOUND, an hour or day was rebuilt since it was listed; INVALID_ARGUMENT, too many groups;
// CANCELLED. Threads: one caller at a time; calls wait for other nodes.
class StoredGroups {
 public:
  // All pointers must outlive this object. The innermost SELECT of `query` is that of the view.
  StoredGroups(const QueryInput* input, PartialCache* cache, std::string view,
               const sql::Query* query);

  // Fetches `pieces`, the chunks with the view's results of hours or days, and merges their groups
  // into `source`. Caches nothing.
  Status Merge(const std::vector<ChunkInfo>& pieces, sql::Partial* source) const;

  // Reads `pieces`, the chunks with the view's results of hours or days, for a query FROM the view.
  // If no group of the view spans two days, the days are returned by finished(). Everything else is
  // merged into `source`. Requires: this is the only call, `source` is empty, and the pieces do not
  // overlap in time.
  Status Read(const std::vector<ChunkInfo>& pieces, sql::Partial* source);
  // The view's results for whole days that Read kept in this object, instead of merging them into
  // its argument `source`. Pass them to sql::Finish. They are valid as long as this object lives.
  sql::Finished finished() const;

 private:
  using Pieces = std::vector<ChunkInfo>;
  using SharedPart = std::shared_ptr<const PartialCache::Part>;
  using RowsVisitor = std::function<Status(SharedPart rows)>;

  Status ReadHours(const Pieces& hours, sql::Partial* source) const;
  Status GroupDays(const Pieces& days);
  Status ReadRows(const Pieces& days);
  Status ForEachDay(const Pieces& days, const RowsVisitor& visit) const;
  Status MergeNext(const ChunkInfo& piece, ValueStream* values, sql::Partial* source) const;
  PartialCache::Key KeyOf(Bytes what, std::span<const ChunkInfo> pieces) const;
  SharedPart Keep(const PartialCache::Key& key, Bytes bytes) const;

  const QueryInput* const input_;
  PartialCache* const cache_;
  const std::string view_;
  const sql::Query* const query_;
  const sql::Query& source_;
  std::vector<SharedPart> rows_;
  SharedPart grouped_;
};

}  // namespace carillon
