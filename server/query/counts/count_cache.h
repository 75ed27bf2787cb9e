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

// The blocks of counts in a node's memory, and the seconds for which each is valid.
//
// An hour's block is validated once against the hour's token, a digest of its manifests. From then
// on the change feed names the outdated seconds, so a late event costs one listing of its minute.
//
// Threads: any, at once; no call waits. Memory: 3 bytes for each series and minute, up to
// kMaxBytes; beyond that the oldest hours are evicted.
class CountCache {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{128} << 20;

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
  };
  using Entries = std::map<std::uint64_t, Entry>;  // by their first seconds
  // The moment at which a caller began, and the bucket's ttl at that moment.
  struct Moment {
    Instant at;
    std::uint64_t epoch = 0;
    std::uint64_t ttl = 0;
  };

  void HandleNews(const Feed::News& news);
  // Starts recording the bucket's changes. Call it before the request to the cluster whose result
  // goes to Compare or Add, so that concurrent commits are not missed.
  std::shared_ptr<const ChangeWatch> StartWatch(const std::string& bucket);

  // The time since Compare last validated the bucket's blocks against the hour tokens. nullopt: no
  // block is valid until the next Compare.
  std::optional<Duration> AgeOfTokens(const std::string& bucket, const Moment& now);
  // Whether a query has called Find since the last Compare.
  bool WasRead(const std::string& bucket);
  // Drops the cached blocks that do not match `tokens`, the current digests of all hours of the
  // bucket. False: the change feed missed changes in the meantime.
  bool Compare(const std::string& bucket, const HourTokens& tokens, const ChangeWatch& watch,
               const Moment& now);
  // All seconds that may have chunks. Requires: a Compare has succeeded.
  EpochSet Occupied(const std::string& bucket);

  // The blocks that overlap `range` and are worth using.
  Entries Find(const std::string& bucket, std::uint64_t step, const EpochRange& range);
  // Erases from `hours` those that need no new block: they have a valid or recent one, or do not
  // fit in the cache.
  void EraseCached(const std::string& bucket, Instant now, EpochSet* hours);
  // Caches the newly built blocks `made`. An hour's block inherits the ttl of the block that it
  // replaces, if that is shorter.
  void Add(const std::string& bucket, std::uint64_t step, const ChangeWatch& watch, Entries* made);

  // The hours of a day for which the feed has reported no change since they were made.
  Hours CurrentHours(const std::string& bucket, std::uint64_t day);

  // Adds hours that an earlier process has saved. They become valid once their tokens are compared.
  void Restore(const std::string& bucket, Hours hours);
  // The days whose hours have changed since the last call, with the hours that they have now.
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

  std::mutex mutex_;  // guards what follows
  std::map<std::string, Bucket> buckets_;
  std::size_t bytes_ = 0;         // of the hours
  std::uint64_t first_kept_ = 0;  // earlier hours have no room
};

}  // namespace carillon
