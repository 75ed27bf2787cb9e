#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "feed/follower.h"

namespace carillon {

// The lag and the error of a follower, as of the last time that it finished a slice of work.
struct FollowerStatus {
  std::string name;  // of its spec
  std::string bucket;
  std::uint64_t lag_seconds = 0;  // the age of its oldest work; 0: it has none
  Duration lagging_for{0};        // with a lag above kFollowerLagSeconds
  std::string trouble = {};       // why it fails; empty: it does not
  Duration failing_for{0};
  std::optional<std::uint64_t> firing = {};  // as of Sink::Backlog
  std::optional<EpochRange> missed = {};     // as of MissedSeconds::Recent
  Duration waiting_for{0};                   // the end of its running turn, or of its oldest batch
  std::string consumer = {};                 // that has this batch
  std::string loss = {};                     // as of Sink::Turn
};
inline constexpr std::uint64_t kFollowerLagSeconds = 15 * 60;

// Runs all followers of a node. It passes the changes of buckets from the change feed to each
// follower's Subscription, and schedules the followers' slices of work (turns) on the executor. It
// owns no thread and no timer.
//
// Threads: any, at once. No call waits for the cluster.
class FollowerSet {
 public:
  // Runs a task soon, on any thread. It is called with a lock held, so never on the caller's stack.
  using Executor = std::function<void(std::function<void()>)>;

  // `store` and `feed` outlive it, and it outlives its tasks.
  FollowerSet(BucketStore* store, SharedFeed* feed, Executor executor,
              const FeedMutations& mutations);

  // Adds a follower, and replaces any follower with the same name. The node does not count as the
  // follower's owner, the node that runs it, until FindOwners has checked the ring.
  void Add(FollowerSpec spec, std::shared_ptr<Sink> sink);
  // Removes a follower. Once its running slice of work has ended, its Sink is told to drop its
  // state, with UNAVAILABLE as the reason.
  void Remove(const std::string& name);
  // Removes all followers, each after it has stored its progress.
  void Close();

  // Looks up in the ring which followers this node owns. Returns whether one of them follows a
  // bucket, and so needs the feed. Cost: a hash for each follower.
  bool FindOwners();
  // Passes the changes that the feed has read to the followers. See SharedFeed::Listener.
  void HandleNews(const Feed::News& news, std::uint64_t asked_at);
  // Schedules a turn of the follower at once, because a request is waiting for it. If another node
  // owns the follower, the turn only unloads its Sink, so the request fails with UNAVAILABLE.
  void Wake(const std::string& name);
  // Starts a turn, which is one slice of work, for each follower that is due.
  void Dispatch();

  // The statuses of the followers that this node runs, by name.
  std::vector<FollowerStatus> Statuses();

 private:
  struct Entry {
    std::unique_ptr<Follower> follower;  // used by the thread that runs its turn
    Subscription subscription;
    Status closed;         // why it is removed; OK: it is not
    bool is_kept = false;  // as of Follower::Close
    bool is_failing = false;
    Sink::Backlog backlog;
    MissedSeconds missed;  // a copy of the follower's, as of its last turn
    MissedSeconds lost = {};
    std::optional<Instant> turn_since;
    std::optional<Instant> trouble_since;
    std::optional<Instant> lagging_since;
  };
  using SharedEntry = std::shared_ptr<Entry>;

  // Requires `mutex_`.
  void Retire(const SharedEntry& entry, Status why, bool is_kept);
  void BeginIfDue(const SharedEntry& entry, Instant now);

  void RunTurn(const SharedEntry& entry);

  BucketStore* const store_;
  SharedFeed* const feed_;
  const Executor executor_;
  const FeedMutations mutations_;
  std::mutex mutex_;  // guards what follows, and the entries except their followers
  std::map<std::string, SharedEntry> entries_;
  std::uint64_t known_until_ = 0;
  std::uint64_t dispatched_second_ = 0;
};

}  // namespace carillon
