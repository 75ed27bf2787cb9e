#pragma once

#include <initializer_list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/model/shortfall.h"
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

  // Waits for the next chunk of `values`, and returns it. If the wait took 10 ms or more, it is
  // then reported to the callback QueryRequest::waits, for the request's trace.
  StatusOr<SharedBytes> AwaitValue(ValueStream* values) const;
};

// The state of one attempt to answer a query: the result so far, and helper functions. All data
// sources of the attempt (SecondsReader) share it. One caller at a time; calls block while they
// wait for the cluster.
struct QueryState : QueryInput {
  explicit QueryState(QueryInput input);

  Status CheckCancelled() const;
  void ReportProgress() const;
  void ClearPartial() { partial = std::make_unique<sql::Partial>(source, limits); }

  // The seconds that the query's time conditions select, cut off at one day after `now`. The
  // request's `since` and `as_of` can narrow the range further.
  EpochRange SecondsToRead() const;
  // Whether the query has ORDER BY time DESC and a LIMIT.
  bool WantsNewest() const;
  // Whether the result has the rows that LIMIT asks for.
  bool HasEnough() const;

  // Lists one page of the seconds in `range`. `max_chunks` limits the size of the page
  // (ListFilter::max_chunks); 0: the largest size. `types` is ListFilter::type.
  StatusOr<SecondsAnswer> ListPage(const EpochRange& range, std::uint32_t max_chunks = 0,
                                   const std::string& types = {}) const;
  // Marks the query's answer as partial if `page` is partial. Also sets the answer's `complete_to`,
  // the newest complete second, from the page's watermarks, unless it is set already.
  void NoteCompleteness(const SecondsAnswer& page);
  // Sets the answer's `complete_to` from the bucket's watermark (see NoteCompleteness). Call it
  // before reading hourly digests of manifests or stored event counts: read afterwards, they
  // include every second that the answer reports as complete.
  Status ReadWatermark(const EpochRange& range);
  // Fetches chunks from any replica, and runs the query on their events on the calling thread.
  Status FetchAndCompute(const std::vector<ChunkInfo>& chunks);
  // The same for chunks of which only the keys are known. It lists them first, for their checksums.
  Status ListAndCompute(std::set<ChunkKey> keys);
  // Call it when all is read. Refuses an answer that may lack events, or, if the request allows
  // that, marks it and adds the causes to its warnings.
  Status CheckWhole();
  // The part of CheckWhole that needs no read, so that a query in a loss fails at once.
  Status CheckLossAhead() const;

  // Calls `list`, a function that lists seconds, through AwaitList, and retries while its result is
  // partial. While a node is down, the result is partial if a fallback hands off a partition during
  // the call (ManifestReads); a call that begins after the handoff gets a complete result. Handoffs
  // come in bursts, so there are several retries.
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
  std::uint64_t unreadable_chunks = 0;       // that were left out
  Shortfall first_unreadable;
  std::optional<Shortfall> view_gap;
  EpochSet summarized;       // the seconds whose groups came from a view's stored rows
  bool met_removal = false;  // a listed chunk is gone, so the attempt must be repeated
  bool met_expiry = false;   // a listed chunk has expired, so `listed` has more than was read
  ChunkOpener opener;
};

// One way to read a query's data: from stored event counts, from a view's stored results, from
// column files (an hour's events, stored by field), or from the chunks that the manifests list,
// optionally newest first.
class SecondsReader {
 public:
  virtual ~SecondsReader() = default;
  // Runs the query on the seconds of `range` that this source can answer, and adds the result to
  // the QueryState. Returns the remaining seconds, for another source to read. Seconds that cannot
  // change the result count as answered.
  virtual StatusOr<EpochSet> Read(const EpochRange& range) = 0;
};

// Calls the readers in order: the first reads `range`, and each later one reads the seconds that
// the one before it left unread. Requires: the last reader leaves no seconds unread.
Status ReadInTurn(const EpochRange& range, std::initializer_list<SecondsReader*> readers);

}  // namespace carillon
