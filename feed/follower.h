#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "feed/documents.h"
#include "feed/missed_seconds.h"
#include "feed/shared_feed.h"
#include "feed/sink.h"

namespace carillon {

// Switches that each turn on a deliberate bug. Tests set one at a time, to prove that the simulator
// detects the bug. Nothing else sets them.
struct FeedMutations {
  bool ignores_late = false;       // changes of hours that are over are dropped
  bool checkpoints_early = false;  // an hour is recorded although work is left in it
  bool trusts_views = false;       // a query uses stored hours without a check
  bool skips_remainders = false;   // a group forgets the rest of a chunk that a member skipped
  friend bool operator==(const FeedMutations&, const FeedMutations&) = default;
};

// The bucket that a follower follows, and where its checkpoint is stored.
struct FollowerSpec {
  std::string name;    // for messages: "hook alarms"
  std::string bucket;  // empty: it follows none, and has no checkpoint
  std::uint64_t since = 0;
  std::string system_bucket;
  ChunkKey owner_key;       // in the system bucket: its first live replica runs the follower
  ChunkKey checkpoint_key;  // cell and subtype of its checkpoint's documents
  std::string queried_bucket = {};  // for the status of a follower without a `bucket`
};

// Reads Checkpoint::floor: the second before which a follower ignores changes, because version 0.2
// kept no record of what it had delivered. Returns 0 if there is no such limit, or if the events of
// `bucket` before it have expired. `cell` and `name` are the cell and subtype of the checkpoint's
// chunks in `system_bucket`.
StatusOr<std::uint64_t> ReadFloor(BucketStore* store, const std::string& system_bucket,
                                  const std::string& cell, const std::string& name,
                                  const std::string& bucket);

// Runs one sink (the code of a hook, view, or consumer group that handles changes), and keeps its
// checkpoint and the seconds that it has yet to handle.
//
// An hour enters the checkpoint when it is over, has not changed for a while, and the sink is done
// with it. So a node that takes over may repeat work, but skips none.
// Threads: one caller at a time. Cost of a turn without changes: only that of the sink.
class Follower {
 public:
  // Returns the changes of the bucket that have arrived since the current call of RunTurn began.
  using PeekInbox = std::function<Subscription::Inbox()>;

  // `store` and `feed` outlive it.
  Follower(BucketStore* store, SharedFeed* feed, FollowerSpec spec, std::shared_ptr<Sink> sink,
           const FeedMutations& mutations);

  const FollowerSpec& spec() const { return spec_; }

  // Runs one slice of the follower's work (a turn): its Sink handles the changed seconds in
  // `inbox`, which cover all commits acknowledged before the second `known_until`. Returns the
  // pause before the next turn if nothing changes, or kNoTurn if none is needed.
  StatusOr<Duration> RunTurn(const Subscription::Inbox& inbox, std::uint64_t known_until,
                             const PeekInbox& peek);
  // Returns the work that the follower has left. nullopt: its state is not loaded on this node.
  std::optional<Sink::Backlog> backlog() const {
    return state_ ? std::optional(sink_->BacklogOf(state_->pending)) : std::nullopt;
  }
  // The seconds that expired before the sink delivered them, while this node ran the follower.
  MissedSeconds& missed() { return missed_; }
  // The seconds of the bucket's losses that the sink had yet to deliver when it learned of them.
  MissedSeconds& lost() { return lost_; }
  // Stops the follower on this node; no other call may follow. `why` is passed to its Sink. With
  // `is_kept`, the follower continues on another node, so its progress is stored first.
  void Close(const Status& why, bool is_kept);

 private:
  static constexpr Duration kQuietTime = std::chrono::seconds(3);

  Status Load();
  Status Prepare();
  void Unload(const Status& why);
  std::string NoteMissedSeconds();
  Status CompareTokens();
  void AddPending(EpochSet changed);
  StatusOr<Duration> UpdateCheckpoint(const PeekInbox& peek);
  Status Record(const std::map<std::uint64_t, std::uint64_t>& notes, const PeekInbox& peek);
  Status StoreDay(std::uint64_t day);

  BucketStore* const store_;
  SharedFeed* const feed_;
  const FollowerSpec spec_;
  const std::shared_ptr<Sink> sink_;
  const FeedMutations mutations_;
  VersionedDocument versions_;

  struct Loaded {
    Checkpoint checkpoint;
    std::map<std::uint64_t, std::vector<ChunkKey>> stored;  // its documents, by day
    bool has_gap = true;
    EpochSet pending;
    EpochSet unrecorded;  // whole hours that were pending since the checkpoint got them
    EpochSet unquiet;     // those of them that changed since the last look at the checkpoint
    Instant look_at{};
  };
  std::optional<Loaded> state_;
  MissedSeconds missed_;
  MissedSeconds lost_;
};

}  // namespace carillon
