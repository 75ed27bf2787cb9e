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

// Reads the change logs, in which the nodes record recent commits, once for all consumers on this
// node, such as followers and HourTokenCache. It also caches, in a Feed, the hours' tokens and the
// listings of seconds that they request. It reads only when it is asked to.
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

  // Reads the change logs of all nodes, and passes the changes to the listeners. If the ttl was
  // raised for a bucket that Tokens or List has read, the listeners are told that changes may be
  // missing (a gap): seconds that a shorter ttl hid are visible again, and no log mentions them.
  // Cost: one small request to each node.
  Status Poll();
  // For callers that only watch for rare changes: calls Poll, unless a Poll began within `max_age`.
  // A Poll asks every node, so in a larger cluster the pause can exceed `max_age`, up to
  // kLongestIdlePause, to keep a node's requests to at most kIdleRequestsPerSecond.
  static constexpr int kIdleRequestsPerSecond = 8;
  static constexpr Duration kLongestIdlePause = std::chrono::seconds(30);
  Status PollUnlessRecent(Duration max_age);

  // Whether enough nodes responded to the last Poll that it cannot have missed an acknowledged
  // commit to `bucket`.
  bool SeesAll(const std::string& bucket);

  // Returns a token, a digest that changes with every commit, for each hour that `range` overlaps.
  // If SeesAll is true afterwards, the listeners have received every commit that is in the tokens.
  // Cost: a Poll, and reading the tokens of the hours that have changed since they were last asked
  // for.
  StatusOr<HoursAnswer> Tokens(const std::string& bucket, const EpochRange& range);

  // Lists one page of the seconds of `range`, unfiltered. It reflects every change that the
  // listeners have received. The page is cached for other followers that ask for the same range, so
  // its watermarks and marks of completeness may be old. `max_chunks`: as of ListFilter, for a new
  // page; a caller that uses only the start of a page keeps it small.
  StatusOr<Feed::Page> List(const std::string& bucket, const EpochRange& range,
                            std::uint32_t max_chunks = 0);

 private:
  // NoteTtl remembers the bucket's ttl. TakeLongerTtls returns whether any remembered ttl has been
  // raised since, and remembers the current ones. Both require `mutex_`.
  void NoteTtl(const std::string& bucket);
  bool TakeLongerTtls();

  BucketStore* const store_;
  std::mutex mutex_;  // guards what follows
  Feed feed_;
  std::map<std::string, std::uint64_t> ttls_;  // by bucket: its shortest ttl since the last Poll
  Instant polled_at_ = Instant::min();         // the start of the latest successful Poll
  std::uint64_t polled_second_ = 0;
  std::vector<std::pair<const void*, Listener>> listeners_;
};

}  // namespace carillon
