#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/process/mailbox_thread.h"
#include "feed/scheduler.h"
#include "server/query/counts/count_index.h"
#include "server/query/query_service.h"

namespace carillon {

// Builds or fetches the event counts of a CountIndex in the background, before a query needs them,
// and saves them in one file for each bucket and day. A lost or damaged file is rebuilt by listing
// the manifests of its day. Threads: any, at once.
class CountKeeper {
 public:
  using SizesDone = std::function<void(const BucketSizes&)>;

  // `parts` and `store` must outlive this object. The counts are saved under `directory`, the
  // node's first data directory; if it is empty, nothing is saved.
  CountKeeper(const NodeContext& parts, const Store* store, const std::string& directory);
  ~CountKeeper();  // Stop
  CountKeeper(const CountKeeper&) = delete;
  CountKeeper& operator=(const CountKeeper&) = delete;

  // Starts building event counts in the background. Requires: the node has started.
  void Start();
  // Sums up the committed chunks of each bucket. `done` is called once, and must not block.
  void AskSizes(SizesDone done);
  // Answers another node's CallMethod::kFetchCounts from memory. INVALID_ARGUMENT: malformed.
  StatusOr<Bytes> AnswerFetch(ByteSpan request) const;
  void Stop();

 private:
  Duration Step();
  Duration AnswerSizes();
  void LoadOnce();
  void Load();
  bool IsDue();
  CountIndex::Progress KeepAll();
  StatusOr<CountCache::Hours> Fetch(const std::string& bucket, std::uint64_t day) const;
  void Save(const std::string& bucket);
  BucketSizes CountSizes();

  const NodeContext& parts_;
  const Store* const store_;
  const std::string folder_;
  std::set<std::string> buckets_;  // that have had blocks
  std::optional<std::uint64_t> written_;
  Instant kept_at_;
  CountIndex::Progress progress_ = CountIndex::Progress::kComplete;
  std::once_flag loaded_;
  Mailbox<SizesDone> size_requests_;
  TaskGroup::TaskId sizes_task_;
  TaskGroup tasks_;
};

}  // namespace carillon
