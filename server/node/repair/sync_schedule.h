#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "ring/placement/replica_rules.h"
#include "server/node/protocol/outbox.h"
#include "server/node/repair/sync_target.h"

namespace carillon {

struct SyncScheduleOptions {
  std::size_t max_running = 4;                               // pulls at once
  std::uint64_t bytes_per_second = std::uint64_t{64} << 20;  // of all pulls together; 0: no limit
  Duration anti_entropy_period = std::chrono::seconds(60);   // every home asks every other
  Duration retry_after = std::chrono::seconds(2);            // a pull that failed
  bool catches_up = true;  // after the start; tests turn it off to see what works without it
};

// Why a pull is made, the most urgent first.
enum class SyncReason : std::uint8_t { kDeletions, kMove, kSettle, kHandoff, kAntiEntropy };
std::string_view ToString(SyncReason reason);

struct PullKey {
  PartitionId partition;
  NodeId source;
  friend auto operator<=>(const PullKey&, const PullKey&) = default;
};

// Which partitions this node pulls from whom, and when: for a change of homes (mover), because the
// rule of a bucket has changed and it may lack what counts by the new one (settle), because
// somebody who holds foreign data asks for it (handoff), and to stay equal with the other homes
// (anti-entropy). Says which partitions are ready for their next phase.
//
// A node that starts *catches up*: it pulls each of its partitions twice from each other home, as
// soon as that home is up. The first pull takes only the removals of chunks that this node would
// still serve. The second is a thorough one of anti-entropy. After kMaxCatchUpFailures, or if the
// source has lost data, a pull is left to the regular rounds.
//
// The owner runs the pulls (SyncTarget): Next() says which, Ended() how it went.
//
// Pure. One owner at a time. Memory: a word a partition and peer.
class SyncSchedule {
 public:
  // `random` outlives it.
  SyncSchedule(const SyncScheduleOptions& options, Random* random)
      : options_(options), random_(random) {}

  struct Pull {
    PullKey key;
    SyncReason reason = SyncReason::kAntiEntropy;
    std::uint64_t bytes_per_second = 0;
    bool thorough = false;  // as of SyncTarget: in one of kThoroughEvery rounds, and on request
  };
  static constexpr std::uint64_t kThoroughEvery = 16;
  static constexpr int kMaxCatchUpFailures = 10;
  // The pull to begin now, if one is wanted and there is room. Counts as running until Ended. It is
  // not of the partition `dropping`: such a pull would count on data that is about to go.
  std::optional<Pull> Next(const Scene& scene, std::optional<PartitionId> dropping = {});
  void Ended(const PullKey& key, const Status& status, const DigestLine& total, const Scene& scene);

  // The cluster state is another one. To be called before anything else.
  void HandleNewState(const Scene& scene);
  // Partitions have other numbers: forgets all that is running, wanted, or offered. The owner ends
  // the pulls and says nothing of them; a HandleNewState follows.
  void HandleNewNumbers();
  // `source` holds data of a partition that is not its own. Says how far the pull has come.
  OfferReply HandleOffer(PartitionId partition, const NodeId& source, const Scene& scene);
  // Compares with every other home of this node's partitions, now.
  void WantAntiEntropyNow(const Scene& scene);
  // Says whether pulls disregard this node's edges of early removal from now on.
  void SetCopiesBack(bool copies_back);
  bool copies_back() const { return copied_back_.has_value(); }
  // Whether they do, and `self` has since then compared each of its partitions with all other
  // homes.
  bool HasCopiedBack(const ClusterState& state, const NodeId& self) const;
  void Tick(const Scene& scene);
  // When Tick or Next must be called again.
  Instant Deadline() const { return wake_at_; }

  // Partitions of which this node must get data and has pulled from enough of the homes, for every
  // bucket, by the phase they are in: to be told to the register until the state says so.
  std::vector<PartitionId> ReadyIn(Phase phase, const Scene& scene) const;

  // Whether rules of buckets settle, this node is waited for, and it has pulled what it must: to be
  // told to the register until the state says so.
  bool HasSettled(const Scene& scene) const;

  // The number of partitions that this node has yet to pull since its start, from homes that are
  // up.
  std::size_t PartitionsToCatchUp(const Reachability& reachability) const;
  // Whether there is any such partition. Cheap enough for each scan.
  bool IsCatchingUp(const Reachability& reachability) const;

  // The pulls that keep failing because their source cannot read its data, and without which a
  // move, the settling of a rule, or a handoff cannot end. Each comes with its last error.
  std::map<PullKey, Status> BlockedPulls(const Scene& scene) const;

  const SyncScheduleOptions& options() const { return options_; }
  std::size_t running() const { return running_.size(); }
  std::size_t waiting() const { return wanted_.size(); }

 private:
  struct Move {  // of a partition that this node becomes a home of, for some bucket at least
    StateVersion changed;
    std::set<NodeId> pulled;  // sources
  };
  struct Offered {
    bool done = false;
    DigestLine total;
    Instant asked_at;
    StateVersion began;  // of the pull, which took the buckets that this node kept then
  };
  struct Running {
    SyncReason reason = SyncReason::kAntiEntropy;
    StateVersion began;  // the source is fenced from this version on
    bool copies_back = false;
  };
  struct Wanted {
    SyncReason reason = SyncReason::kAntiEntropy;
    Instant not_before;
    bool thorough = false;
    bool also_compares = false;  // anti-entropy follows, as handoffs and settling leave out buckets
  };

  struct Unreadable {  // the last pulls from a source have ended with DATA_LOSS
    Status error;
    SyncReason reason = SyncReason::kMove;
    bool is_repeated = false;  // a single failure may be a chunk that has just expired or moved
  };

  struct CatchUp {
    SyncReason next = SyncReason::kDeletions;  // and then kAntiEntropy
    int failures = 0;
    Instant not_before = {};
  };

  void Want(const PullKey& key, SyncReason reason, Instant not_before);
  bool IsSensible(const PullKey& key, SyncReason reason, const Scene& scene) const;
  bool IsPulling(PartitionId partition) const;
  void UpdateCatchUps(const Scene& scene);
  void WantCatchUps(const Scene& scene);
  void HandleCatchUpEnded(const PullKey& key, SyncReason reason, const Status& status,
                          const Scene& scene);
  void HandleCopyBackEnded(const PullKey& key, const Running& pull, const Status& status,
                           const Scene& scene);
  void NoteOutcome(const PullKey& key, SyncReason reason, const Status& status);
  bool IsBlocked(const PullKey& key, SyncReason reason, const Scene& scene) const;
  void WantMoves(const Scene& scene);
  void WantSettling(const Scene& scene);
  void WantAntiEntropy(const Scene& scene, bool thorough);
  bool HasEnough(const PartitionHomes& partition, const Move& move, const Scene& scene) const;
  bool HasEnoughToSettle(const PartitionHomes& partition, const Move& settle,
                         const Scene& scene) const;

  const SyncScheduleOptions options_;
  Random* const random_;
  std::map<PullKey, Wanted> wanted_;
  std::map<PullKey, Running> running_;
  std::map<PartitionId, Move> moves_;
  std::map<PartitionId, Move> settles_;  // of all partitions of this node, while rules settle
  std::set<PartitionId> settled_;        // of them: enough was pulled
  StateVersion settling_since_;
  std::map<PullKey, Offered> offered_;
  std::map<PullKey, CatchUp> catch_ups_;
  std::map<PullKey, Unreadable> unreadable_;
  // Set while this node copies back: the version at the beginning of each successful pull.
  std::optional<std::map<PullKey, StateVersion>> copied_back_;
  bool begins_catch_up_ = options_.catches_up;  // with the next state
  ReplicaRules rules_;                          // of the state in force
  Instant anti_entropy_at_{};
  std::uint64_t rounds_ = 0;  // of anti-entropy
  Instant wake_at_{};
};

}  // namespace carillon
