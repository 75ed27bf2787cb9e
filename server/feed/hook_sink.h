#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "feed/follower.h"
#include "feed/hooks/backoff.h"
#include "feed/hooks/delivered.h"
#include "feed/hooks/hook.h"
#include "server/feed/hook_post.h"

namespace carillon {

// Delivers one hook's seconds: the new ones in their order, and others again when they change. What
// was delivered is written to kHooksBucket every few seconds, so that another node goes on from
// there: each second is delivered at least once. Design: docs/design/0018-hooks.md.
class HookSink final : public Sink {
 public:
  // Sends one request to the hook's program, as PostToHook.
  using Post = std::function<HookAnswer(const Hook&, std::string_view query, ByteSpan body)>;

  // `store` and `feed` outlive it.
  HookSink(BucketStore* store, SharedFeed* feed, Hook hook, Post post);

  static FollowerSpec SpecOf(const Hook& hook);

  // Sets the time ranges that users have asked to deliver again. Each such request is stored as a
  // chunk, whose key is the key in `replays`. Any thread may call it. It takes effect in the next
  // call of Follow.
  void SetReplays(std::map<ChunkKey, EpochRange> replays);

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  Status Flush() override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const override;
  Backlog BacklogOf(const EpochSet& pending) const override;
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
  struct Listed {  // the hook's chunks of one second, from all dcs
    std::vector<ChunkInfo> chunks;
    std::vector<ChunkInfo> removals;
    std::vector<ChunkInfo> lost;
  };
  // The state that a node drops when it stops running this hook.
  struct State {
    std::map<std::uint64_t, Hour> hours;  // by their first second
    std::uint64_t end = 0;                // all before it is delivered or postponed
    std::uint64_t noted_end = 0;          // `end` as it is stored, or is about to be stored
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
    std::set<ChunkKey> replayed;  // finished replays that replays_ still lists
  };

  ChunkKey RecordKey(std::uint64_t hour) const;
  StatusOr<Hour*> HourOf(std::uint64_t epoch);
  Status NoteEnd(const std::optional<std::string>& trouble);
  StatusOr<Duration> SaveIfDue();
  std::uint64_t QueueRetries();
  Status ChangeReplay();
  StatusOr<std::optional<Work>> NextWork(const EpochSet& pending, std::uint64_t limit);
  StatusOr<Duration> DeliverSome(const Turn& turn);
  // Delivers the seconds of `work.range` in order. It stops after one page of the list, at a
  // failure or a backoff, or at the time `until`. Returns the first second that it has not handled.
  StatusOr<Epoch> Deliver(const Work& work, Instant until);
  // Sends a second to the hook unless it was delivered already. False: it must be retried.
  StatusOr<bool> DeliverIfNeeded(std::uint64_t epoch, const Listed& listed, Reason reason);
  StatusOr<HookAnswer> PostSecond(std::uint64_t epoch, const Listed& listed, Reason reason);
  StatusOr<Bytes> BodyOf(const std::vector<ChunkInfo>& chunks);

  BucketStore* const store_;
  SharedFeed* const feed_;
  const Hook hook_;
  const Post post_;
  ChunkOpener opener_;
  VersionedDocument versions_;
  State state_;

  std::mutex mutex_;  // guards what follows
  std::map<ChunkKey, EpochRange> replays_;
};

}  // namespace carillon
