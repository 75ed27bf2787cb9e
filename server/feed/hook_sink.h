#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "feed/follower.h"
#include "feed/hooks/backoff.h"
#include "feed/hooks/delivered.h"
#include "feed/hooks/hook.h"
#include "feed/hooks/hook_results.h"
#include "server/feed/hook_pace.h"
#include "server/feed/hook_post.h"
#include "server/feed/hook_shares.h"

namespace carillon {

// Delivers one hook's seconds: the new ones in their order when they are complete (HookPace), and
// others again when they change. What was delivered is written to kHooksBucket every few seconds,
// so that another node goes on from there: each second is delivered at least once. Design:
// docs/design/0018-hooks.md.
//
// A hook on one node calls its program during a turn. A hook on all nodes only starts seconds in a
// turn (HookShares), several at a time, and a later turn stores and records their results.
class HookSink final : public Sink {
 public:
  // `store` and `feed` outlive it. A hook on one node uses `post`, and one on all nodes `peers`.
  HookSink(BucketStore* store, SharedFeed* feed, Hook hook, HookPost post, HookPeers peers);

  static FollowerSpec SpecOf(const Hook& hook);
  const Hook& hook() const { return hook_; }

  // Sets the time ranges that users have asked to deliver again. Each such request is stored as a
  // chunk, whose key is the key in `replays`. Any thread may call it. It takes effect in the next
  // call of Follow.
  void SetReplays(std::map<ChunkKey, EpochRange> replays);
  // Passes MaySealResults. Any thread may call it.
  void AllowSeals(bool may_seal) { may_seal_ = may_seal; }

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  Status Flush() override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const override;
  Backlog BacklogOf(const EpochSet& pending) const override;
  void End() override { pace_.Leave(); }
  void Unload(const Status& why) override;

 private:
  struct Hour {
    Delivered delivered;
    std::vector<ChunkKey> stored;  // usually one
    bool is_changed = false;
    std::uint64_t retry_at = 0;                      // of its postponed seconds
    std::map<std::uint64_t, std::uint64_t> refused;  // the revisions in which they were postponed
  };
  enum class Reason : std::uint8_t { kChange, kPostponed, kReplay };
  struct Work {
    EpochRange range;
    Reason reason = Reason::kChange;
  };
  // A second that a hook on all nodes has started, until it is delivered or postponed.
  struct Started {
    Reason reason = Reason::kChange;
    HookMark mark = HookMark::kNew;
    std::uint64_t revision = 0;
    std::uint64_t failures = 0;  // of the hook's backoff, when its last try began
    bool has_failed = false;     // in any try
    bool is_running = true;      // false: it waits for its next try
  };
  // The state that a node drops when it stops running this hook.
  struct State {
    std::map<std::uint64_t, Hour> hours;  // by their first second
    std::uint64_t end = 0;                // all before it is delivered, postponed, or started
    std::uint64_t noted_end = 0;          // DoneEnd as it is stored, or is about to be stored
    std::uint64_t saved_at = 0;
    bool is_first_owner = false;  // false: more may have been delivered than the records show
    HookBackoff backoff;
    std::string trouble;       // of the last request; empty: it succeeded
    bool was_failing = false;  // when the record of `end` was stored; until the first turn
    Instant paused_until{};
    std::optional<Work> failed;  // the second to retry before any other work
    EpochSet retries;            // postponed seconds that are due
    std::optional<ChunkKey> replay;
    EpochSet replay_left;
    std::set<ChunkKey> replayed;    // finished replays that replays_ still lists
    std::uint32_t used_chunks = 0;  // of the last page, which sizes the next one
    // These are of a hook on all nodes.
    std::unique_ptr<HookShares> shares;
    std::map<std::uint64_t, Started> started;
    std::string noted_nodes;  // HookShares::DescribeNodes, as it is in the record
  };

  ChunkKey RecordKey(std::uint64_t hour) const;
  StatusOr<Hour*> HourOf(std::uint64_t epoch);
  // All seconds before this one are delivered or postponed.
  std::uint64_t DoneEnd() const;
  Status NoteEnd(const std::optional<std::string>& trouble);
  StatusOr<Duration> SaveIfDue();
  std::uint64_t QueueRetries();
  Status ChangeReplay();
  std::optional<EpochRange> FirstNotStarted(const EpochSet& seconds, EpochRange within) const;
  StatusOr<std::optional<Work>> NextWork(const EpochSet& pending, std::uint64_t limit);
  StatusOr<Duration> DeliverSome(const Turn& turn);
  // Delivers the seconds of `work.range` in order. It stops after one page of the list, at a
  // failure or a backoff, or at the time `until`. Returns the first second that it has not handled.
  StatusOr<Epoch> Deliver(const Work& work, Instant until);
  // Sends a second to the hook unless it was delivered already. False: it must be retried.
  StatusOr<bool> DeliverIfNeeded(std::uint64_t epoch, const HookSecond& listed, Reason reason);
  HookMark MarkOf(std::uint64_t epoch, Reason reason) const;
  StatusOr<HookAnswer> PostSecond(std::uint64_t epoch, const HookSecond& listed, Reason reason);
  // Records the outcome of a delivery. False: the second must be retried.
  StatusOr<bool> NoteAnswer(std::uint64_t epoch, std::uint64_t revision, const HookAnswer& answer);

  // These are of a hook on all nodes.
  bool HasRoomFor(std::uint64_t epoch, Reason reason, bool needs_list) const;
  void StartSecond(std::uint64_t epoch, const HookSecond& listed, Reason reason);
  Status CollectResults(EpochSet* pending);
  Status FinishSecond(std::uint64_t epoch, HookAnswer answer, EpochSet* pending);
  StatusOr<bool> IsCurrent(std::uint64_t epoch, std::uint64_t revision) const;

  BucketStore* const store_;
  SharedFeed* const feed_;
  const Hook hook_;
  const HookPost post_;
  const HookPeers peers_;
  ChunkOpener opener_;
  VersionedDocument versions_;
  HookPace pace_;
  State state_;
  std::atomic<bool> may_seal_ = false;

  std::mutex mutex_;  // guards what follows
  std::map<ChunkKey, EpochRange> replays_;
};

}  // namespace carillon
