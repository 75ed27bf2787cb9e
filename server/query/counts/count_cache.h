#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "server/query/counts/block_ranges.h"
#include "server/query/hour_token_cache.h"

namespace carillon {

// Caches blocks of counts in a node's memory, and tracks the seconds for which each is valid. A
// block has the event counts of one hour or minute for each series (dc, type, and subtype).
//
// An hour's block is validated once against the hour's token, a digest of its manifests. From then
// on the change feed names the outdated seconds, so a late event costs one listing of its minute.
//
// Threads: any, at once; no call waits. Memory: 3 bytes for each series and minute, up to
// `max_bytes`; beyond that the oldest hours are evicted.
class CountCache {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{128} << 20;  // of any node

  struct Hour {
    std::shared_ptr<const Bytes> block;
    Hash128Value token;     // read before the list
    std::uint64_t ttl = 0;  // the shortest ttl that the bucket was seen with; 0: none
  };
  using Hours = std::map<std::uint64_t, Hour>;
  struct Entry : Hour {
    EpochSet outdated;
    bool is_compared = true;  // validated against its token since the change feed's last gap
    Instant made_at;
    // When EraseCached first saw the block after its last change; nullopt: it has not seen it yet.
    std::optional<Instant> unchanged_since;
  };
  using Entries = std::map<std::uint64_t, Entry>;  // by their first seconds
  // The time at which a read or a build of event counts began, on the monotonic clock and as Unix
  // time, and the bucket's ttl at that time.
  struct Moment {
    Instant at;
    std::uint64_t epoch = 0;
    std::uint64_t ttl = 0;
  };

  explicit CountCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  void HandleNews(const Feed::News& news);
  // Starts recording which seconds of the bucket change. Call it before reading the hour digests
  // for Compare, or listing the manifests for Add, so that commits during that read are not missed.
  std::shared_ptr<const ChangeWatch> StartWatch(const std::string& bucket);

  // The time since Compare last validated the bucket's cached counts against the digests of the
  // hours' manifests (tokens). nullopt: no cached count is valid until the next Compare.
  std::optional<Duration> AgeOfTokens(const std::string& bucket, const Moment& now);
  // Whether a query has read the bucket's cached counts (Find) since they were last validated
  // against the digests of the manifests (Compare).
  bool WasRead(const std::string& bucket);
  // Validates the bucket's cached event counts against `tokens`, the current digest of each hour's
  // manifests. Drops the hours that do not match, unless known late changes or expiry explain it.
  // False: nothing was validated, because `watch` shows that changes may have been missed while
  // `tokens` were read.
  bool Compare(const std::string& bucket, const HourTokens& tokens, const ChangeWatch& watch,
               const Moment& now);
  // All seconds of the bucket that may have chunks: the hours that had a digest at the last
  // Compare, and the seconds that have changed since. Requires: a Compare has succeeded.
  EpochSet Occupied(const std::string& bucket);

  // Returns the validated blocks of counts that overlap `range`, except those of which more than
  // half is outdated. `step`, the resolution in seconds, selects the blocks of hours or of minutes.
  Entries Find(const std::string& bucket, std::uint64_t step, const EpochRange& range);
  // Erases from `hours` those whose counts need not be built: the cached block is up to date or was
  // built recently, or the hour is too old to fit in the cache. A block with many outdated minutes,
  // as after a load, is built again as soon as its writes have stopped. True: such a block waits.
  bool EraseCached(const std::string& bucket, Instant now, EpochSet* hours);
  // Caches `made`, newly built blocks of event counts. Each block records the ttl by which its
  // events expire. An hour's block inherits the ttl of the block that it replaces, if that is
  // shorter, because the stored events may still expire by the shorter ttl.
  void Add(const std::string& bucket, std::uint64_t step, const ChangeWatch& watch, Entries* made);

  // Returns the cached counts of the hours of `day`, except the hours in which the change feed has
  // reported a change since they were counted.
  Hours CurrentHours(const std::string& bucket, std::uint64_t day);

  // Adds the counts that the node saved before its restart. They are not used until Compare has
  // validated them against the current digests of their hours' manifests.
  void Restore(const std::string& bucket, Hours hours);
  // Returns the days in which an hour's counts were cached or dropped since the last call, each
  // with all of its cached hours, so that the caller can save them.
  std::map<std::uint64_t, Hours> TakeChangedDays(const std::string& bucket);
  void Forget(const std::string& bucket);

 private:
  struct Bucket {
    Entries hours;
    Entries minutes;
    EpochSet occupied;
    std::optional<Moment> compared;
    bool was_read = false;
    std::set<std::uint64_t> changed_days;
    ChangeWatches watches;
  };
  void Evict(Bucket* bucket);
  Entries::iterator EraseHour(Bucket* bucket, Entries::iterator hour);

  const std::size_t max_bytes_;
  std::mutex mutex_;  // guards what follows
  std::map<std::string, Bucket> buckets_;
  std::size_t bytes_ = 0;         // of the hours
  std::uint64_t first_kept_ = 0;  // earlier hours have no room
};

}  // namespace carillon
