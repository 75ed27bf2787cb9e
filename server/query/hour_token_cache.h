#pragma once

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "feed/shared_feed.h"
#include "server/local/chunk_owners.h"
#include "server/query/columns/column_stamp.h"

namespace carillon {

// Collects the seconds of a bucket that the change feed reports as changed while this node reads
// digests or manifests from the cluster. The result of that read may be outdated for these seconds.
struct ChangeWatch {
  EpochSet changed;
  bool has_gap = false;  // any second may have changed
};

// Tells each read from the cluster that is in progress which seconds have changed since it began,
// so that an outdated result is not cached. Pure. One caller at a time.
class ChangeWatches {
 public:
  // Returns a new ChangeWatch, which collects the changes passed to Notify until the caller drops
  // the pointer.
  std::shared_ptr<const ChangeWatch> Start();
  void Notify(const ChangeWatch& change);

 private:
  std::list<std::weak_ptr<ChangeWatch>> watches_;
};

ChangeWatch ChangeOf(const Feed::News& news, const std::string& bucket);

// Caches hour tokens for queries. A token is a digest of an hour's manifests: stored counts, column
// files, and views are valid as long as the tokens of their hours are unchanged.
//
// Computing a digest takes time in proportion to the writes that the store's index has not flushed,
// so reading all tokens could cost more than a query. A token therefore stays in memory until the
// change feed reports a commit to its hour. It also expires after some minutes, because the feed
// does not report repairs. By the same rules it keeps the digests of the spans (column_stamp.h)
// that queries have listed, since the token of a growing hour changes all the time.
//
// Threads: any, at once. Errors are those of BucketStore::ListHours.
class HourTokenCache {
 public:
  // Both outlive it.
  HourTokenCache(BucketStore* store, SharedFeed* feed);
  ~HourTokenCache();
  HourTokenCache(const HourTokenCache&) = delete;
  HourTokenCache& operator=(const HourTokenCache&) = delete;

  // Returns the token (the digest of the manifests) of each hour that `range` overlaps. Unless the
  // answer is partial, the tokens reflect every acknowledged commit. Cost: one Poll of the change
  // feed, and computing the digests of the hours that have changed.
  StatusOr<HoursAnswer> Read(const std::string& bucket, const EpochRange& range);
  // Returns the digest of the manifests (token) of each hour that `range` overlaps. Unlike Read, it
  // bypasses the cache and asks the nodes, so the tokens also reflect repairs and lost data.
  StatusOr<HoursAnswer> Refresh(const std::string& bucket, const EpochRange& range);

  // For each span, the digest of its chunks by their primary. A span without chunks has no digests.
  using Spans = std::map<std::uint64_t, std::map<std::size_t, Digest>>;
  struct KnownSpans {
    Spans spans;
    std::shared_ptr<const ChangeWatch> watch;  // null: the feed may miss commits, so none is kept
  };
  // Returns the spans within `range` that are unchanged as of the last call of Read, and were
  // listed under the ring `shares`.
  KnownSpans FindSpans(const std::string& bucket, const ChunkOwners::Shares& shares,
                       const EpochRange& range);
  // Keeps the spans of a complete list that began after FindSpans returned `watch`. A bucket keeps
  // its newest four hours' worth.
  void KeepSpans(const std::string& bucket, const ChunkOwners::Shares& shares, Spans spans,
                 const ChangeWatch& watch);

  void Forget(const std::string& bucket);

 private:
  struct Bucket {
    HourTokens tokens;  // only those of `known` count
    EpochSet known;     // whole hours without a commit since their tokens were read
    Instant expires_at;
    std::uint64_t ttl = 0;  // the bucket's ttl when the tokens were read; older hours had no token
    Spans spans;
    ChunkOwners::Shares shares;  // of the ring that `spans` belong to
    ChangeWatches watches;
  };
  void HandleNews(const Feed::News& news);
  Bucket& FindUnexpired(const std::string& bucket, std::uint64_t ttl);

  BucketStore* const store_;
  SharedFeed* const feed_;
  std::mutex mutex_;  // guards buckets_; never held during a call to the cluster
  std::map<std::string, Bucket> buckets_;
};

}  // namespace carillon
