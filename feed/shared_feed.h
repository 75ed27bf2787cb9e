#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "feed/bucket_store.h"
#include "feed/feed.h"

namespace carillon {

// A node's Feed, with the calls that keep it up to date. It reads only when it is asked to.
// Threads: any, at once. Errors are those of the store.
class SharedFeed {
 public:
  // Receives the changes of each Poll before the Poll returns, one call at a time. `asked_at`: the
  // second in which the logs were requested. It must not block, and must not call this feed.
  using Listener = std::function<void(const Feed::News& news, std::uint64_t asked_at)>;

  // `store` outlives it.
  explicit SharedFeed(BucketStore* store) : store_(store) {}

  // Sets the listener of `owner`. Null removes it.
  void SetListener(const void* owner, Listener listener);

  // Reads the members' change logs. It reports a gap if a bucket whose tokens or lists were asked
  // for has got a longer ttl, since that shows seconds again that no log mentions.
  // Cost: one small request to each member.
  Status Poll();
  // For callers that only watch for rare changes: a Poll, unless one began within `max_age`. In a
  // larger cluster that time grows, up to kLongestIdlePause, so that these polls cost a node at
  // most kIdleRequestsPerSecond.
  static constexpr int kIdleRequestsPerSecond = 8;
  static constexpr Duration kLongestIdlePause = std::chrono::seconds(30);
  Status PollUnlessRecent(Duration max_age);

  // Whether the last Poll had every acknowledged commit to a bucket.
  bool SeesAll(const std::string& bucket);

  // The tokens of the hours that `range` overlaps, as of now. If SeesAll holds afterwards, the
  // listener has been told every change that they contain. Cost: a Poll, and the digests of the
  // hours that have changed since they were last asked for. FAILED_PRECONDITION: the cluster's
  // upgrade is not finished.
  StatusOr<HoursAnswer> Tokens(const std::string& bucket, const EpochRange& range);

  // One page of all chunks, which has every change that the listener was told of. Followers that
  // ask for the same range share it, so its watermarks and marks of completeness may be old.
  StatusOr<Feed::Page> List(const std::string& bucket, const EpochRange& range);

 private:
  // Both require `mutex_`.
  void NoteTtl(const std::string& bucket);
  bool TakeLongerTtls();

  BucketStore* const store_;
  std::mutex mutex_;  // guards what follows
  Feed feed_;
  std::map<std::string, std::uint64_t> ttls_;  // by bucket: its shortest ttl since the last Poll
  Instant polled_at_ = Instant::min();         // the start of the latest successful Poll
  std::vector<std::pair<const void*, Listener>> listeners_;
};

}  // namespace carillon
