#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "feed/shared_feed.h"
#include "server/query/counts/block_counter.h"

namespace carillon {

// A node's blocks of counts for the whole cluster: one for each hour that is over, and one for each
// recent minute that a query has asked for. Blocks are made from lists.
//
// A block is used only for seconds of which it is known to be right. The token of an hour tells
// that once, and from then on the change feed names the seconds that are outdated. So a late event
// costs the list of its minute. Design: docs/design/0016-questions.md.
//
// Threads: any, at once. Memory: 3 bytes for each series and minute, up to kMaxBytes; beyond that
// the oldest hours have no block.
class CountIndex {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{128} << 20;

  struct Hour {
    std::shared_ptr<const Bytes> block;
    Hash128Value token;     // read before the list
    std::uint64_t ttl = 0;  // the shortest that the bucket was seen with; 0: none
  };
  using Hours = std::map<std::uint64_t, Hour>;
  // Is called between the pages of a list. Its error ends the call.
  using Check = std::function<Status()>;

  // Both outlive it.
  CountIndex(BucketStore* store, SharedFeed* feed);
  ~CountIndex();
  CountIndex(const CountIndex&) = delete;
  CountIndex& operator=(const CountIndex&) = delete;

  // Gives `reader` the blocks of `range`, as of now, and makes those that are missing. Returns the
  // seconds that the caller must list: all, if the cluster has no tokens or too few nodes respond.
  // Errors: those of `reader` and `check`.
  StatusOr<EpochSet> Read(const std::string& bucket, const EpochRange& range, BlockReader* reader,
                          const Check& check);

  // The tokens of the hours that `range` overlaps. They have every acknowledged commit, and may be
  // some minutes behind other changes, such as repairs. nullopt: the cluster has no tokens, or too
  // few nodes respond. Cost: a Poll, and the digests of the hours that have changed.
  std::optional<HourTokens> Tokens(const std::string& bucket, const EpochRange& range);

  // Makes the newest blocks that a bucket lacks, of one day at most. False: it has made none.
  bool MakeSome(const std::string& bucket, const Check& check);

  // Hours that an earlier process has made. They count once their tokens are compared.
  void Restore(const std::string& bucket, Hours hours);
  // The days whose hours have changed since the last call, with the hours that they have now.
  std::map<std::uint64_t, Hours> TakeChangedDays(const std::string& bucket);
  void Forget(const std::string& bucket);

 private:
  struct Entry : Hour {
    EpochSet outdated;
    bool is_compared = true;  // with its token, since the feed's last gap
    Instant made_at;
  };
  using Entries = std::map<std::uint64_t, Entry>;  // by their first seconds
  // Collects the changes that happen during a call to the cluster.
  struct Watch {
    EpochSet changed;
    bool has_gap = false;
  };
  struct Bucket {
    Entries hours;
    Entries minutes;
    EpochSet occupied;  // all seconds that may have chunks
    std::optional<Instant> compared_at;
    std::uint64_t ttl = 0;  // at that time: the tokens end there
    HourTokens tokens;      // only those of `with_tokens` count
    EpochSet with_tokens;   // whole hours that no commit has changed since their tokens were read
    Instant tokens_until;
    std::set<std::uint64_t> changed_days;
    std::list<std::weak_ptr<Watch>> watches;
  };
  struct Call;

  void HandleNews(const Feed::News& news);
  std::shared_ptr<Watch> StartWatch(const std::string& bucket);
  std::optional<Call> Begin(const std::string& bucket, Duration max_age, const Check& check);
  bool CompareTokens(const Call& call);
  static void KeepTokens(const EpochRange& hours, const HourTokens& tokens, const Watch& watch,
                         Bucket* bucket);
  Entries Find(const Call& call, std::uint64_t step, const EpochRange& range);
  Status ReadLevel(const Call& call, std::uint64_t step, const EpochSet& wanted,
                   BlockReader* reader, EpochSet* left);
  StatusOr<Entries> Make(const Call& call, std::uint64_t step, const EpochRange& range);
  void Keep(const Call& call, std::uint64_t step, const Watch& watch, Entries* made);
  Entries::iterator EraseHour(Bucket* bucket, Entries::iterator hour);

  BucketStore* const store_;
  SharedFeed* const feed_;
  std::mutex mutex_;  // guards what follows; never held during a call to the cluster
  std::map<std::string, Bucket> buckets_;
  std::size_t bytes_ = 0;         // of the hours
  std::uint64_t first_kept_ = 0;  // earlier hours have no room
};

}  // namespace carillon
