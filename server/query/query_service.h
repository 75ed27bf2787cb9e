#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/model/shortfall.h"
#include "base/time/clock.h"
#include "net/frames/frame_links.h"
#include "query/parser/sql.h"
#include "ring/report/problem.h"
#include "server/local/local_store.h"
#include "server/query/compute/chunk_computer.h"
#include "storage/space_guard.h"

namespace carillon {

class ColumnFiles;
class ColumnKeeper;
class CountIndex;
class CountKeeper;
class DefinitionCache;
class HourTokenCache;
class RecentTypes;
class Scheduler;
class SharedFeed;
class ViewChecker;
struct NodeRuntime;

// A query in SQL, as the client sent it.
struct QueryRequest {
  std::string sql;
  std::vector<sql::Value> parameters = {};  // $1, ...; their texts are those of `texts`
  std::shared_ptr<const std::deque<std::string>> texts = {};
  bool all = false;            // allows a query without a lower bound of time
  bool allow_partial = false;  // the rest and the mark, instead of Shortfall::Refusal
  // The same for a caller that acts on the mark, as long as enough replicas of each partition
  // respond.
  bool takes_partial = false;
  bool checks_losses = true;  // false: a loss does not make the result partial
  // Set by the service: the seconds that lack a writer, if the SQL calls complete_to().
  std::vector<Shortfall> missing_writers = {};
  // Checks that the caller may read the query's bucket, or else the view that the SQL names (empty:
  // none). Null allows everything.
  std::function<Status(const std::string& bucket, const std::string& view)> may_read = {};
  // For tracing. Is called when the query begins to wait for a listing of manifests or for a node's
  // result, and again when the wait has `ended`. A wait for chunks is reported only at its end. May
  // be null.
  std::function<void(const std::string& what, Instant began, std::optional<Instant> ended)> waits =
      {};
  sql::NameRules name_rules = {};
  sql::FindTypes find_types = {};  // set by the service
  // The service sets these when it runs one input of a join, a UNION, or a similar statement as a
  // query of its own. `plan` is then executed instead of `sql`, and other nodes receive
  // `shared_sql` as its text (from sql::EncodeSource, or the SELECT of a view).
  std::shared_ptr<const sql::Query> plan = {};
  std::string shared_sql = {};
  // A query warns if it names a field that no event has. If set, only these fields can cause that
  // warning; nullopt: any field of the query.
  std::optional<std::vector<sql::FieldPath>> checked_fields = {};
  // If set, no second before this epoch is read, so the SQL needs no lower time bound.
  std::optional<std::uint64_t> since = {};
  // If set, the query runs as of this epoch: now() is the last microsecond before it, and a time
  // range with only a lower bound ends there, except in a query on a view.
  std::optional<std::uint64_t> as_of = {};
  bool warns_of_expiry = true;  // if the range begins before the ttl
  bool estimates = false;       // as of sql::SqlOptions

  // The query's now(), in microseconds, if it begins at `began`.
  std::int64_t NowMicros(WallTime began) const {
    using std::chrono::microseconds;
    if (as_of) return microseconds(std::chrono::seconds(*as_of)).count() - 1;
    return std::chrono::floor<microseconds>(began.time_since_epoch()).count();
  }
};

struct QueryProgress {
  ComputeCounts read;
  std::uint64_t listed_events = 0;  // in the seconds that were listed so far
};

struct QueryAnswer {
  sql::Result result;
  QueryProgress progress;
  // All seconds up to this epoch were complete when the query listed them; nullopt: none was.
  std::optional<Epoch> complete_to;
  bool partial = false;  // acknowledged events may be missing; a warning has the cause
  // Reasons why the result may not be what the query meant, one sentence each, for the user.
  std::vector<std::string> warnings = {};
  std::vector<std::uint32_t> estimated_columns = {};  // positions from 0
};

struct QueryOptions {
  std::size_t scan_threads = 0;  // 0: one for each core
  std::size_t max_queries = 32;  // at once
  // The limits of a query. The memory budget in them is shared by all queries of the node.
  sql::Limits limits = {.memory = std::size_t{256} << 20, .rows = 1'000'000};
  std::size_t cache_bytes = std::size_t{96} << 20;  // of cached results
  std::size_t count_cache_bytes = std::size_t{128} << 20;
  std::size_t column_cache_bytes = std::size_t{64} << 20;
  FrameSecurity security = {};  // towards other nodes
  // The directories of column files, and the percentage of the disks that they may use.
  std::vector<std::string> column_directories = {};  // none: there are no such files
  std::uint64_t column_percent = 0;
  std::size_t column_threads = 1;     // at most; there is also at most one for each scan thread
  SpaceGuard::Rules disk_limit = {};  // at which events are refused or removed
};

// The parts of a node that a query uses. All outlive the query.
struct NodeContext {
  NodeLoop* node = nullptr;
  LocalStore* store = nullptr;
  ChunkComputer* computer = nullptr;
  FrameLinks* links = nullptr;
  DefinitionCache* views = nullptr;  // their definitions
  SharedFeed* feed = nullptr;
  Scheduler* scheduler = nullptr;
  HourTokenCache* tokens = nullptr;
  ViewChecker* view_checker = nullptr;
  CountIndex* counts = nullptr;
  PartialCache* days = nullptr;  // of views: finished rows of days, groups of hours
  RecentTypes* recent_types = nullptr;
  NodeId self;
  const Clock* clock = nullptr;
  sql::Limits limits;
};

// Derives the limits of one query from those of the node. The query gets its own memory budget
// within that of all queries; exceeding it is INVALID_ARGUMENT. The `poll` callback in the result
// yields the CPU to waiting queries (ComputeTurns), and then calls `is_cancelled`.
sql::Limits LimitsOfQuery(const sql::Limits& of_node, std::function<bool()> is_cancelled);

// Answers queries over the whole cluster: lists the chunks of the time range, has a node that
// stores each chunk run the query on it, and merges the results. A chunk crosses the network only
// if none of its replicas can run the query on it.
//
// Threads: any, at once. Callbacks run on the service's own threads and must not block.
class QueryService {
 public:
  using Done = std::function<void(StatusOr<QueryAnswer>)>;
  using Progress = std::function<void(const QueryProgress&)>;

  // All outlive it.
  QueryService(NodeLoop* node, const Store* store, NodeRuntime* runtime, const NodeId& self,
               const QueryOptions& options = {});
  ~QueryService();  // Stop

  // Starts a query, and calls `done` once with its result. Setting the returned flag cancels it.
  // INVALID_ARGUMENT: invalid SQL, no lower time bound, or too large an answer. NOT_FOUND: no such
  // bucket, view, or event type. RESOURCE_EXHAUSTED: too many queries at once, or they have used up
  // their memory.
  CancelFlag Ask(QueryRequest request, Progress progress, Done done);

  // Computes this node's share of another node's query (ComputeRequest, ComputeReply).
  // `keep_alive`, unless empty, is called every second; the work ends when it returns false.
  void Compute(const SharedBytes& request, std::function<bool()> keep_alive,
               std::function<void(StatusOr<Rope>)> done);
  // Cancels the work that Compute does for another node's query. `id`: ComputeIdOf its request.
  // Returns the reply to that call.
  Bytes CancelCompute(ByteSpan id);

  // Starts building column files and the stored event counts that answer counting queries.
  // Requires: the node has started.
  void StartBackgroundWork();

  void Stop();

  const NodeContext& parts() const { return parts_; }
  CountKeeper* counts() const { return count_keeper_.get(); }
  std::uint64_t column_bytes() const;  // of all column files
  // The age of the oldest change in this node's store that its column files do not reflect yet.
  std::uint64_t ColumnLagSeconds() const;
  // Reports a problem for `node` if ColumnLagSeconds() is too high.
  ClusterProblems ColumnProblems(const std::string& node) const;

 private:
  struct Waiting {
    QueryRequest request;
    CancelFlag cancelled;
    Progress progress;
    Done done;
  };
  bool IsFull() const;
  void Loop();
  StatusOr<QueryAnswer> Answer(const Waiting& query) const;

  const QueryOptions options_;
  const std::unique_ptr<ColumnFiles> columns_;
  ChunkComputer computer_;
  FrameLinks links_;
  const std::unique_ptr<DefinitionCache> views_;
  const std::unique_ptr<HourTokenCache> tokens_;
  const std::unique_ptr<ViewChecker> view_checker_;
  const std::unique_ptr<CountIndex> counts_;
  PartialCache days_;
  const std::unique_ptr<RecentTypes> recent_types_;
  const NodeContext parts_;
  const std::unique_ptr<ColumnKeeper> column_keeper_;
  const std::unique_ptr<CountKeeper> count_keeper_;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Waiting> waiting_;
  std::size_t running_ = 0;
  std::vector<CancelFlag> running_flags_;
  std::multimap<Bytes, CancelFlag, std::less<>> shares_;  // for other nodes, by ComputeIdOf
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace carillon
