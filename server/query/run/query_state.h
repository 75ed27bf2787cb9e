#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/query/query_service.h"
#include "server/query/run/explanation.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

// Calls `list`, a function that blocks while other nodes list seconds or return summaries of them,
// and returns its result. Records the wait in the request's trace (QueryRequest::waits).
template <typename List>
auto AwaitList(const QueryRequest& request, const Clock& clock, const List& list) {
  constexpr char kWhat[] = "the list of seconds";
  const Instant began = clock.Now();
  if (request.waits) request.waits(kWhat, began, std::nullopt);
  auto result = list();
  if (request.waits) request.waits(kWhat, began, clock.Now());
  return result;
}

// The inputs that are fixed during one attempt to answer a query. The pointers outlive the attempt.
struct QueryInput {
  BucketStore* store = nullptr;
  const QueryRequest* request = nullptr;
  const sql::Query* source = nullptr;  // the SELECT that reads events
  sql::Limits limits = {};
  CancelFlag cancelled = std::make_shared<std::atomic<bool>>(false);
  QueryService::Progress on_progress = {};
  std::uint64_t now = 0;         // seconds since 1970
  bool retries_partial = false;  // fewer than w nodes are down, so a list can be complete

  // The next value of `values`. Reports a noticeable wait when it has ended.
  StatusOr<SharedBytes> AwaitValue(ValueStream* values) const;
};

// The state that the readers of one attempt share: the result so far, and the calls that all of
// them make. One caller at a time, which waits for the cluster.
struct QueryState : QueryInput {
  explicit QueryState(QueryInput input);

  Status CheckCancelled() const;
  void ReportProgress() const;
  void ClearPartial() { partial = std::make_unique<sql::Partial>(source, limits); }

  // The range of the query, without seconds that cannot have events.
  EpochRange SecondsToRead() const;
  // Whether the query has ORDER BY time DESC and a LIMIT.
  bool WantsNewest() const;
  // Whether the result has the rows that LIMIT asks for.
  bool HasEnough() const;

  // Lists one page of the seconds in `range`. `max_chunks`: as ListFilter::max_chunks.
  StatusOr<SecondsAnswer> ListPage(const EpochRange& range, std::uint32_t max_chunks = 0) const;
  // Notes in the answer whether the page is partial, and the watermark of the first page.
  void NoteCompleteness(const SecondsAnswer& page);
  // Reads the bucket's watermark. Call it before reading hour tokens or stored counts, so that they
  // cover every second that the result reports as complete.
  Status ReadWatermark(const EpochRange& range);
  // Fetches chunks from any replica, and computes them on the calling thread.
  Status FetchAndCompute(const std::vector<ChunkInfo>& chunks);

  // As AwaitList, but retries a partial list. While a node is down, a list is partial if a fallback
  // hands a partition over meanwhile (ManifestReads); a list that begins afterwards is complete.
  // Handoffs come in bursts.
  template <typename List>
  auto RetryPartialList(const List& list) const {
    constexpr auto kLongestPause = std::chrono::milliseconds(160);
    for (auto pause = std::chrono::milliseconds(10);; pause *= 2) {
      auto page = AwaitList(*request, store->clock(), list);
      if (!page.ok() || !page->partial || !retries_partial || answer.partial ||
          pause > kLongestPause || cancelled->load()) {
        return page;
      }
      std::this_thread::sleep_for(pause);
    }
  }

  std::unique_ptr<sql::Partial> partial;
  QueryAnswer answer;  // without its result
  Explanation explanation;
  ListedSeconds listed;
  std::map<std::string, ChunkInfo> skipped;  // by type: a chunk that a condition has ruled out
  std::uint64_t undecodable = 0;             // chunks that are intact, and hold no events
  std::string first_undecodable;
  bool met_removal = false;  // a listed chunk is gone, so the attempt must be repeated
  bool met_expiry = false;   // a listed chunk has expired, so `listed` has more than was read
  ChunkOpener opener;
};

// One source of a query's data: stored counts, a view, column files, the newest seconds, or lists.
class SecondsReader {
 public:
  virtual ~SecondsReader() = default;
  // Adds the seconds of `range` that it can answer to its QueryState, and returns the others.
  // Seconds that cannot change the result count as answered.
  virtual StatusOr<EpochSet> Read(const EpochRange& range) = 0;
};

// Gives each reader the seconds that the one before it has returned. Requires: the last one
// answers all seconds.
Status ReadInTurn(const EpochRange& range, std::initializer_list<SecondsReader*> readers);

}  // namespace carillon
