#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "query/parser/log_definitions.h"
#include "query/stages/select_stream.h"
#include "server/query/query_service.h"
#include "server/query/run/time_slices.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

class StoredGroups;
struct QueryState;

// Returns the first live replica of `key`. All nodes choose the same way, so they can assign a
// task, such as counting a day's events, to one node by deriving a key from the task. nullopt: no
// such bucket, or no replica is up.
std::optional<Member> FirstReplicaOf(const NodeContext& parts, const std::string& bucket,
                                     const ChunkKey& key);

// Returns the current view definitions for a new query. Blocks while they are listed.
StatusOr<sql::Views> ReadViewsFor(const NodeContext& parts, const QueryRequest& request);

// Looks up the definitions of log columns in the node's state. `parts.store` outlives the result.
sql::StatementDefinitions DefinitionsOfBuckets(const NodeContext& parts);

// Runs one query from its SQL to its answer: plans it, chooses its data sources (SecondsReader),
// and starts over if a listed chunk is deleted before it is read. It runs on one thread, which
// waits for the cluster.
class QueryRun {
 public:
  QueryRun(const NodeContext& parts, QueryRequest request, CancelFlag cancelled,
           QueryService::Progress progress);
  ~QueryRun();

  StatusOr<QueryAnswer> Answer();
  // Gives `take` a partial result for one slice of the time range after another (sql::SourceScan).
  // The answer has only the warnings, and no rows. Requires: QueryRequest::plan reads a bucket.
  StatusOr<QueryAnswer> AnswerInSlices(std::size_t slice_bytes, TimeSlices::Count count,
                                       const sql::TakePartial& take);

  // A view's result for one time range, as MakePart computes it for storing: the aggregation state
  // of the range's events (sql::Partial::Encode), and a digest and count of the seconds it covers.
  struct Part {
    Bytes partial;
    ListedSeconds listed;
  };
  StatusOr<Part> MakePart(const EpochRange& range);
  // Fetches `pieces`, chunks that hold stored aggregation states of `view`, and merges them into
  // one encoded state.
  StatusOr<Bytes> MergeParts(const std::string& view, const std::vector<ChunkInfo>& pieces);

 private:
  template <typename Attempt>
  auto RetryAfterDeletion(const Attempt& attempt);
  StatusOr<QueryAnswer> AnswerOnce();
  Status ReadSlice(TimeSlices* slices);
  Status Plan();
  Status Read(const EpochRange& range);

  const NodeContext parts_;
  const sql::Limits limits_;  // of this query
  const WallTime began_;
  const std::int64_t now_us_;
  const QueryRequest request_;
  const CancelFlag cancelled_;
  const QueryService::Progress progress_;
  bool maintains_view_ = false;  // the SQL is that of a stored view
  sql::StatementDefinitions definitions_ = DefinitionsOfBuckets(parts_);
  sql::Views views_;
  std::shared_ptr<const sql::Query> query_;
  // The SQL that the nodes execute: the query's own, or the SELECT of the view that it reads.
  std::string shared_sql_;
  std::shared_ptr<const sql::Query> shared_query_;
  std::optional<ChunkOwners> owners_;
  std::unique_ptr<QueryState> state_;          // of the running attempt
  std::unique_ptr<StoredGroups> view_groups_;  // null unless the query reads a view
};

}  // namespace carillon
