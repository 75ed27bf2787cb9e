#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "ring/changes/migration.h"
#include "server/node/membership/disk_health.h"
#include "server/node/membership/inbound_watch.h"
#include "server/node/membership/member_clocks.h"
#include "server/node/membership/old_directory.h"
#include "server/node/membership/plan_sizes.h"
#include "server/node/membership/removed_members.h"
#include "server/node/membership/ring_control.h"
#include "server/node/node_mutations.h"
#include "server/node/node_options.h"
#include "server/node/protocol/fence.h"
#include "server/node/protocol/replica_request.h"
#include "server/node/read/change_coordinators.h"
#include "server/node/read/get_coordinator.h"
#include "server/node/read/range_coordinator.h"
#include "server/node/read/stored_chunks.h"
#include "server/node/repair/bucket_sweep.h"
#include "server/node/repair/conflict_repair.h"
#include "server/node/repair/handoff.h"
#include "server/node/repair/losses.h"
#include "server/node/repair/removal_upkeep.h"
#include "server/node/repair/sync_schedule.h"
#include "server/node/repair/sync_target.h"
#include "server/node/write/admission.h"
#include "server/node/write/bucket_quota.h"
#include "server/node/write/claim_coordinator.h"
#include "server/node/write/commit_coordinator.h"
#include "server/node/write/put_coordinator.h"
#include "server/node/write/watermarks.h"

namespace carillon {

struct NodeCounters {
  std::uint64_t requests = 0;
  std::uint64_t refused_busy = 0;  // too many at once, or over a bucket's quota
  std::size_t in_flight = 0;       // of clients and of other nodes
  std::size_t value_bytes_in_flight = 0;
  std::uint64_t stale_requests = 0;  // of other nodes, refused by the fence
  std::uint64_t syncs = 0;           // pulls that ended
  std::uint64_t sync_chunks = 0;     // and what they brought
  std::uint64_t sync_bytes = 0;
  std::uint64_t sync_claims = 0;
  std::uint64_t handoffs = 0;  // foreign partitions given away
  std::uint64_t alarms = 0;
  VerdictCounts claims;  // ids of requests that were answered here
};

// A pull under way, for `ring transfers`.
struct Transfer {
  PartitionId partition;
  NodeId source;
  SyncReason reason = SyncReason::kAntiEntropy;
  SyncProgress progress;
  Instant began;
};

// A node: every decision it makes, and nothing else. It routes inputs to the machines that decide
// (one coordinator a request) and owns what they share: the ring, who lives, the watermarks.
//
// Pure: no clock, no I/O, no threads; chance comes from `random_seed`. One caller at a time. Every
// request is answered exactly once (a cancelled one: at most once); a completion of an unknown
// operation changes nothing.
class Node {
 public:
  // `saved` is what was saved last; `seals`: what the store has heard so far.
  Node(NodeOptions options, SavedRing saved, std::vector<HeardSeal> seals, const NodeTime& time);

  // Takes one input and appends what is to be done to `effects`.
  void Step(const NodeTime& time, Input input, Effects* effects);

  // When a TickInput must be stepped next; nullopt: not until something else happens.
  std::optional<Instant> Deadline() const;

  const ClusterState& state() const { return *state_; }
  const SharedState& shared_state() const { return state_; }
  const RingControl& ring() const { return ring_; }
  const NodeId& self() const { return options_.self; }
  const SyncSchedule& schedule() const { return schedule_; }
  const MemberClocks& clocks() const { return clocks_; }
  const DiskHealth& disks() const { return disks_; }
  const InboundWatch& inbound() const { return inbound_; }
  const BucketQuota& quota() const { return quota_; }
  const Losses& losses() const { return losses_; }
  const RemovedMembers& removed() const { return removed_; }
  const Watermarks& watermarks() const { return watermarks_; }
  const Handoff& handoff() const;
  // nullptr: not before StartInput, and not while the state awaits its migration.
  const Handoff* FindHandoff() const;
  NodeCounters counters() const;
  std::vector<Transfer> transfers() const;
  // As SyncSchedule::BlockedPulls.
  std::map<PullKey, Status> BlockedPulls() const {
    return scene_.self == kNoMember ? std::map<PullKey, Status>() : schedule_.BlockedPulls(scene_);
  }
  // As Operations::LongWaitsOf.
  std::vector<LongWait> LongWaitsOf(RequestId first, RequestId last, Instant now) const {
    return operations_.LongWaitsOf(first, last, now);
  }
  // Why the ring does not know where this node is. OK: it does, or it is being told.
  const Status& untold_address() const { return untold_address_; }
  // By dc: all seconds up to the epoch are complete.
  std::vector<std::pair<std::string, Epoch>> WatermarksOf(const std::string& bucket) const;

 private:
  using Coordinator =
      std::variant<PutCoordinator, CommitCoordinator, ClaimCoordinator, ListCoordinator,
                   GetCoordinator, RangeCoordinator, ReplicaRequest, SyncTarget, Handoff, PlanSizes,
                   ConflictRepair, RemovalUpkeep, HoursCoordinator, ChangesCoordinator, BucketSweep,
                   StoredChunksCoordinator>;
  struct Running {  // a pull, by its request
    PullKey key;
    SyncReason reason = SyncReason::kAntiEntropy;
    Instant began;
    std::uint64_t losses = 0;  // that it makes good (Losses::newest); 0: none
  };

  // node.cc: requests of clients.
  void Handle(PutChunkInput input);
  void Handle(CommitInput input);
  void Handle(WriterAttemptInput input);
  void Handle(ClaimInput input);
  void Handle(ListSecondsInput input);
  void Handle(ListHoursInput input);
  void Handle(ListChangesInput input);
  void Handle(ListStoredInput input);
  void Handle(GetChunksInput input);
  void Handle(ReadRangeInput input);
  void Handle(CreditInput input);
  void Handle(CancelInput input);
  template <typename Completion>
  void Handle(Completion completion);
  void LookForLosses(ScanDone* done);
  void LookForLosses(ReadDone* done);
  void LookForLosses(HeldDone* done);
  void LookForLosses(DigestsDone* done);
  // Whether the store may have gone by other numbers of partitions than who asked it.
  bool IsOfOtherNumbers(const Operations::Owner& owner) const {
    return renumbering_.has_value() || owner.numbering != operations_.numbering();
  }
  Status Admit(std::size_t value_bytes);
  // Refuses a change of the cluster state while that awaits its migration. False: go on.
  bool RefusedBeforeMigration(RequestId request);
  void Refuse(RequestId request, Status why);
  void RefuseStream(RequestId request, Status why);

  // node_peers.cc: other nodes.
  void Handle(PeerReplied replied);
  void Handle(PeerRequest input);
  void Handle(GossipReceived input);
  FenceVerdict VerdictOn(const PeerRequest& input) const;
  bool IsForeignToLeaver(const PeerMessage& message) const;
  bool RefusedAsACopy(const PeerRequest& input);
  void HandleOffer(const PeerRequest& input);
  void HandleJoin(PeerRequest input);
  void Reply(RequestId request, Status status, PeerValue value);
  void ReplyStale(RequestId request);

  // node_rivals.cc: data that another process or another writer has acknowledged.
  void FollowOldDirectory();
  void SayCaughtUp();
  Status RecordRivalCommits(const SyncTarget& pull);

  // node_disks.cc: disks that hang.
  void Handle(DiskStallInput input);
  void AbandonDiskOperations();
  void ScreenDiskEffects(std::size_t first);
  void DelayBehindSweeps(std::size_t first);
  bool AnsweredForDisks(const PeerRequest& input);

  // node_ring.cc: the ring and its upkeep.
  void Handle(CreateBucketInput input);
  void Handle(SetBucketInput input);
  void Handle(RingChangeInput input);
  void Handle(PlanInput input);
  void MakePlanOf(PlanInput input);
  void Handle(SavedDone done);
  void Handle(RenumberDone done);
  void Handle(StartInput input);
  void Handle(TickInput input);
  void Handle(RecoverInput input);
  void Handle(RepairInput input);
  void AnswerRing(RequestId request, const RingControl::Outcome& outcome,
                  std::shared_ptr<const ChangePlan> plan, std::vector<PartitionId> lost = {});
  void AnswerBucket(RequestId request, const std::string& name,
                    const RingControl::Outcome& outcome);
  void AfterStep();
  void FollowClocks();
  void AdoptState();
  void Renumber(std::uint32_t partition_bits);
  void ForgetNumbers();
  void RefuseOvertaken(const std::vector<std::uint64_t>& requests);
  void BeginUpkeep();
  void DriveRing();
  StateMaker NextStepOfRing();
  void SayReady();
  void SaySettled();
  void SayHandedOff();
  void Say(StateMaker report);
  void TellAddress();
  void ProposeAddress(Outbox* out);
  void HandleAddressTold(const NodeId& member, const PeerReply& reply, Outbox* out);
  void HandleUntold(const Status& why, Outbox* out);
  std::optional<NodeId> NextToTellAddress();
  NewAddresses ToldAddresses() const;
  void HearOfAddress(const NodeId& node, const std::string& address);
  void ForgetKnownAddresses(const ClusterState& before);
  void RunPulls();
  void Release();
  bool Holds(const Input& input) const;
  // Whether this process has a part in the ring: it is a member, and no copy of one.
  bool IsActive() const { return scene_.self != kNoMember && !ring_.refused(); }
  // Also, it knows what has expired: else it would pull nothing, and take that for all there is.
  bool MayPull() const { return IsActive() && clocks_.is_known() && !AwaitsMigration(*state_); }

  // Runs `act(coordinator, outbox)` of a request, and forgets the coordinator when it is done.
  template <typename Act>
  void Run(RequestId request, Act act);
  template <typename C>
  void Begin(RequestId request, C coordinator);
  template <typename Completion>
  void Deliver(RequestId request, Completion completion);
  void HandleAnswered(PutCoordinator* put);
  void Finish(RequestId request, const Coordinator& coordinator);
  void HearOfConflict(const std::string& bucket, const ChunkKey& key);
  Status StatusOf(const PullKey& key, const SyncTarget& pull);
  Outbox OutboxOf(RequestId request);
  RequestId NewInternal() { return RequestId(kInternal | next_internal_++); }
  std::uint64_t SetBackSeconds(const NodeTime& time) const;
  void RefreshScene(const NodeTime& time);
  void HearStoredSeals();
  // Tells the watermarks if this node could not hear writers since its last step.
  void NoteOutage(const NodeTime& before);

  static constexpr std::uint64_t kInternal = std::uint64_t{1} << 63;
  static constexpr RequestId kRing{kInternal};
  static constexpr RequestId kHandoff{kInternal | 1};
  static constexpr RequestId kConflicts{kInternal | 2};
  static constexpr RequestId kClocks{kInternal | 3};
  static constexpr RequestId kRemovals{kInternal | 4};
  static constexpr RequestId kDisks{kInternal | 5};
  static constexpr int kMaxConflictingPulls = 20;  // in a row, two seconds apart

  const NodeOptions options_;
  Random random_;
  RingControl ring_;
  SharedState state_;  // in force
  Watermarks watermarks_;
  ForeignPartitions foreign_;
  RemovedMembers removed_;
  ChangeLog changes_;
  Losses losses_;
  OldDirectory old_directory_;
  MemberClocks clocks_;
  InboundWatch inbound_;
  DiskHealth disks_;
  std::vector<Input> refused_;        // the failures of disk operations that were not started
  std::multiset<std::string> swept_;  // the buckets of the running BucketSweeps
  Effects delayed_;                   // accesses to their chunks
  BucketQuota quota_;
  AdmissionControl puts_;  // that have no answer yet
  SyncSchedule schedule_;
  UnevenHours uneven_hours_;
  Operations operations_;
  Scene scene_;
  Wakes wakes_;                                                  // made in this step
  Effects* effects_ = nullptr;                                   // of this step
  std::set<std::pair<Instant, RequestId>> alarms_;               // who is to be woken when
  std::unordered_map<std::uint64_t, Coordinator> coordinators_;  // by request; lookup only
  std::map<RequestId, Running> pulls_;
  std::map<PullKey, int> conflicting_pulls_;  // how many in a row
  std::deque<PeerRequest> behind_;            // wait for a newer state
  std::deque<Input> held_;  // wait until the time is known, or the ring again after a pause
  std::optional<Instant> hold_until_;
  Instant behind_until_{};  // of those that wait
  const NodeTime started_;
  std::vector<HeardSeal> seals_;  // of the store, until the time is known
  bool has_heard_stored_seals_ = false;
  bool has_started_ = false;         // StartInput has come
  Instant state_since_{};            // the state is in force
  std::optional<Instant> drive_at_;  // when to look for a step of the ring to propose
  std::optional<Instant> ready_at_;  // when to say again which partitions are ready
  std::optional<Instant> leaving_since_;
  bool driving_ = false;  // a step of the ring is being proposed
  bool saying_ready_ = false;
  std::optional<Instant> tell_address_at_;
  std::optional<OperationId> telling_address_;
  std::size_t address_told_ = 0;              // so often
  Status untold_address_;                     // why the ring does not know this node's
  NewAddresses told_addresses_;               // what members say
  NewAddresses new_addresses_;                // of that, where they are asked
  std::optional<std::uint32_t> store_bits_;   // what the store goes by; nullopt: not known
  std::optional<RenumberStore> renumbering_;  // under way
  std::optional<Instant> renumber_at_;        // it failed: when to try again
  std::uint64_t next_internal_ = 6;
  NodeCounters counters_;
};

}  // namespace carillon
