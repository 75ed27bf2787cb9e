#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/query/counts/block_counter.h"
#include "server/query/counts/count_cache.h"

namespace carillon {

// Reads a node's blocks of counts for the whole cluster, and makes the missing ones from lists: one
// for each hour that is over, and one for each recent minute that a query has asked for.
//
// Threads: any, at once. Design: docs/design/0016-queries.md.
class CountIndex {
 public:
  // Is called between the pages of a list. Its error ends the call.
  using Check = std::function<Status()>;

  // All outlive it.
  CountIndex(BucketStore* store, SharedFeed* feed, HourTokenCache* tokens);
  ~CountIndex();
  CountIndex(const CountIndex&) = delete;
  CountIndex& operator=(const CountIndex&) = delete;

  // Gives `reader` the blocks of `range`, as of now, and makes those that are missing. Returns the
  // seconds that the caller must list: all, if the cluster has no tokens or too few nodes respond.
  // Errors: those of `reader` and `check`.
  StatusOr<EpochSet> Read(const std::string& bucket, const EpochRange& range, BlockReader* reader,
                          const Check& check);

  // The chunk key that assigns a day to a node: its first live replica builds that day's event
  // counts, and the other nodes fetch them.
  static ChunkKey OwnerKeyOf(std::uint64_t day);
  // Returns CountCache::CurrentHours of the node that counts a day.
  using Fetch =
      std::function<StatusOr<CountCache::Hours>(const std::string& bucket, std::uint64_t day)>;
  enum class Progress : std::uint8_t {
    kComplete,  // nothing more can be done now
    kWaiting,   // for blocks that another node has not made yet
    kAdded,     // blocks were added, and more may be missing
  };
  // Builds or fetches the missing blocks of counts for one day of a bucket, the newest day
  // possible, as of the change feed's last Poll. Without `fetch`, this node counts every day.
  // Between its new blocks, a bucket that no query reads here costs one request for its tokens each
  // hour.
  Progress AddSome(const std::string& bucket, const Fetch& fetch, const Check& check);

  CountCache* cache() { return &cache_; }

 private:
  using Entries = CountCache::Entries;
  struct Call;

  std::optional<Call> Begin(const std::string& bucket, Duration max_age, const Check& check);
  Status ReadLevel(const Call& call, std::uint64_t step, const EpochSet& wanted,
                   BlockReader* reader, EpochSet* left);
  StatusOr<Entries> Make(const Call& call, std::uint64_t step, const EpochRange& range);
  bool Adopt(const Call& call, const Fetch& fetch, const EpochSet& missing, std::uint64_t day);

  BucketStore* const store_;
  SharedFeed* const feed_;
  HourTokenCache* const tokens_;
  CountCache cache_;
};

}  // namespace carillon
