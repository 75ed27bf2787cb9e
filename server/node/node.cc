#include "server/node/node.h"

#include <algorithm>

#include "base/check.h"
#include "base/invariant.h"
#include "base/model/expiry.h"
#include "base/model/retry_hint.h"
#include "ring/changes/bucket_change.h"
#include "ring/placement/bucket_replicas.h"
#include "server/node/node_run.h"
#include "server/node/node_view.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

Node::Node(NodeOptions options, SavedRing saved, std::vector<HeardSeal> seals, const NodeTime& time)
    : options_(std::move(options)),
      random_(options_.random_seed),
      ring_(options_.self, options_.boot, std::move(saved), time, options_.ring, options_.swim,
            &random_),
      state_(ring_.committed()),
      puts_(options_.puts),
      schedule_(options_.sync, &random_),
      started_(time),
      seals_(std::move(seals)),
      state_since_(time.now),
      store_bits_(state_->partition_bits) {
  CHECK(Validate(*state_).ok());
}

// The clock may have been ahead in an earlier life: no writer lives longer for it.
// The newest seal tells until when this node has run, at least.
void Node::HearStoredSeals() {
  if (std::exchange(has_heard_stored_seals_, true)) return;
  std::uint64_t stopped_at = 0;
  for (HeardSeal& seal : seals_) {
    seal.heard_at = std::min(seal.heard_at, scene_.now_seconds());
    stopped_at = std::max(stopped_at, seal.heard_at);
  }
  watermarks_.HandleOutage(EpochsFrom(stopped_at, scene_.now_seconds()));
  for (const HeardSeal& heard : std::exchange(seals_, {})) {
    // A seal without a stamp is not of a bucket that was created when seals had stamps.
    const bool is_of_earlier_bucket =
        !AwaitsMigration(*state_) && heard.seal.stamp == 0 && !heard.seal.of_all_buckets() &&
        GenerationOfBucket(*state_, heard.bucket) > state_->seals_stamped_since;
    if (!is_of_earlier_bucket) watermarks_.Hear(heard);
  }
}

// Gossip steps a running node at least once a second.
void Node::NoteOutage(const NodeTime& before) {
  constexpr Duration kSuspendedAfter = std::chrono::seconds(5);
  const std::uint64_t now = scene_.now_seconds();
  if (now == WallSeconds(before.wall)) return;
  const std::vector<NodeId> voters = VotersOf(*state_);
  const auto up = std::ranges::count_if(voters, [this](const NodeId& voter) {
    return voter == options_.self || ring_.reachability().IsUp(voter);
  });
  const Duration passed = scene_.time.now - before.now;
  if (passed < kSuspendedAfter && 2 * up > std::ssize(voters)) return;
  const auto seconds =
      static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(passed).count());
  watermarks_.HandleOutage(EpochsFrom(now - std::min(now, seconds), now));
}

std::uint64_t Node::SetBackSeconds(const NodeTime& time) const {
  const Duration behind = started_.wall + (time.now - started_.now) - time.wall;
  return behind <= Duration() ? 0 : std::chrono::ceil<std::chrono::seconds>(behind).count();
}

void Node::RefreshScene(const NodeTime& time) {
  scene_ = {.state = state_.state.get(),
            .new_addresses = &new_addresses_,
            .node = options_.self,
            .self = state_->IndexOf(options_.self).value_or(kNoMember),
            .boot = ring_.swim().boot(),
            .reachability = &ring_.reachability(),
            .watermarks = &watermarks_,
            .foreign = &foreign_,
            .changes = &changes_,
            .time = time,
            .set_back_seconds = SetBackSeconds(time),
            .removed_racks = removed_.RacksAt(time.now),
            .state_since = state_since_,
            .disk_stalls = disks_.HasStalled(time.now),
            .mutations = options_.mutations};
  watermarks_.HandleState(*state_);
  watermarks_.HandleTime(scene_.now_seconds(), options_.max_future_seconds);
}

void Node::Step(const NodeTime& time, Input input, Effects* effects) {
  effects_ = effects;
  const NodeTime before = scene_.state == nullptr ? time : scene_.time;
  RefreshScene(time);
  NoteOutage(before);
  const std::size_t first_effect = effects->size();
  const auto handle = [this](auto&& one) { Handle(std::move(one)); };
  for (Input& failure : std::exchange(refused_, {})) std::visit(handle, std::move(failure));
  if (Holds(input)) {
    held_.push_back(std::move(input));
  } else {
    std::visit(handle, std::move(input));
  }
  AfterStep();
  ScreenDiskEffects(first_effect);
  DelayBehindSweeps(first_effect);
  INVARIANT(puts_.bytes() <= counters_.value_bytes_in_flight);  // a put is answered before it ends
}

Outbox Node::OutboxOf(RequestId request) {
  return Outbox(request, &scene_, &operations_, &wakes_, effects_);
}

const Handoff& Node::handoff() const {
  return std::get<Handoff>(coordinators_.at(kHandoff.value()));
}

const Handoff* Node::FindHandoff() const {
  const auto found = coordinators_.find(kHandoff.value());
  return found == coordinators_.end() ? nullptr : &std::get<Handoff>(found->second);
}

NodeCounters Node::counters() const {
  NodeCounters counters = counters_;
  counters.in_flight =
      coordinators_.size() - pulls_.size() - coordinators_.count(kHandoff.value()) -
      coordinators_.count(kConflicts.value()) - coordinators_.count(kRemovals.value());
  const auto handoff = coordinators_.find(kHandoff.value());
  if (handoff != coordinators_.end()) {
    counters.handoffs = std::get<Handoff>(handoff->second).dropped();
  }
  return counters;
}

std::vector<std::pair<std::string, Epoch>> Node::WatermarksOf(const std::string& bucket) const {
  const Watermarks::Marks marks = watermarks_.MarksOf(bucket);
  return {marks.begin(), marks.end()};
}

Status Node::Admit(std::size_t value_bytes) {
  ++counters_.requests;
  if (ring_.refused()) return Unavailable("{}", ring_.guard().refusal());
  if (scene_.self == kNoMember) return Unavailable("this node does not belong to the cluster");
  RETURN_IF_ERROR(CheckMigrated(*this));
  // Two of them are ConflictRepair and RemovalUpkeep.
  if (coordinators_.size() > options_.max_requests + 1) {
    ++counters_.refused_busy;
    return ResourceExhausted("too many requests: {} are running; retry later",
                             options_.max_requests);
  }
  if (counters_.value_bytes_in_flight + value_bytes > options_.max_value_bytes) {
    ++counters_.refused_busy;
    return WithRetryHint(ResourceExhausted("too many puts: {} bytes are being written; retry later",
                                           counters_.value_bytes_in_flight),
                         std::chrono::milliseconds(200));
  }
  return OkStatus();
}

bool Node::RefusedBeforeMigration(RequestId request) {
  if (!AwaitsMigration(*state_)) return false;
  Refuse(request, CheckMigrated(*this));
  return true;
}

void Node::Refuse(RequestId request, Status why) {
  effects_->push_back(Answer{
      .request = request, .status = std::move(why), .value = {}, .version = state_->version});
}

void Node::RefuseStream(RequestId request, Status why) {
  effects_->push_back(StreamEnd{.request = request, .status = std::move(why)});
}

void Node::HandleAnswered(PutCoordinator* put) {
  if (put->TakeAnswered()) puts_.End(put->value_bytes(), put->met(), scene_.time.now);
}

// What is left to do when a request's coordinator is done.
void Node::Finish(RequestId request, const Coordinator& coordinator) {
  if (const auto* put = std::get_if<PutCoordinator>(&coordinator)) {
    INVARIANT(counters_.value_bytes_in_flight >= put->value_bytes());
    counters_.value_bytes_in_flight -= put->value_bytes();
    if (!put->left_other_bytes()) return;
    const auto key = ParseChunkKey(put->key());
    if (key.ok()) HearOfConflict(put->bucket(), *key);
  } else if (const auto* claim = std::get_if<ClaimCoordinator>(&coordinator)) {
    counters_.claims.Add(claim->counts());
  } else if (const auto* sweep = std::get_if<BucketSweep>(&coordinator)) {
    swept_.erase(swept_.find(sweep->bucket()));
  } else if (const auto* sizes = std::get_if<PlanSizes>(&coordinator)) {
    MakePlanOf(sizes->input());
  } else if (const auto* pull = std::get_if<SyncTarget>(&coordinator)) {
    ++counters_.syncs;
    counters_.sync_chunks += pull->progress().chunks;
    counters_.sync_bytes += pull->progress().bytes;
    counters_.sync_claims += pull->progress().claims;
    const PullKey key{.partition = pull->partition(), .source = pull->source()};
    const SyncReason reason = pulls_.at(request).reason;
    if (pull->status().ok() &&
        (reason == SyncReason::kMove || reason == SyncReason::kAntiEntropy)) {
      losses_.HandlePulled(pull->partition(), pull->source(), pulls_.at(request).losses);
      old_directory_.HandlePulled(pull->partition(), pull->source(), pulls_.at(request).began);
    }
    schedule_.Ended(key, StatusOf(key, *pull), pull->total(), scene_);
    pulls_.erase(request);
    ready_at_ = scene_.time.now;
    for (const auto& [bucket, key] : pull->conflicts()) HearOfConflict(bucket, key);
  }
}

// Whoever gives a partition away must not forget bytes that this node may need in the place of its
// own: pulls that meet such do not count until ConflictRepair has had the time to decide.
Status Node::StatusOf(const PullKey& key, const SyncTarget& pull) {
  RETURN_IF_ERROR(RecordRivalCommits(pull));
  RETURN_IF_ERROR(pull.source_status());
  RETURN_IF_ERROR(pull.status());
  if (pull.conflicts().empty()) {
    conflicting_pulls_.erase(key);
    return OkStatus();
  }
  int& pulls = conflicting_pulls_[key];
  if (pulls == kMaxConflictingPulls) return OkStatus();
  ++pulls;
  return Unavailable(
      "{} chunks have different content on this node and on the replica that it copies from",
      pull.conflicts().size());
}

void Node::HearOfConflict(const std::string& bucket, const ChunkKey& key) {
  Run(kConflicts, [&](auto& coordinator, Outbox* out) {
    if constexpr (requires { coordinator.Hear(bucket, key, out); }) {
      coordinator.Hear(bucket, key, out);
    }
  });
}

void Node::Handle(PutChunkInput input) {
  const RequestId request = input.request;
  const std::size_t bytes = input.value.size();
  Status admitted = Admit(bytes);
  if (!admitted.ok()) return Refuse(request, std::move(admitted));
  admitted = puts_.Take(bytes, scene_.time.now);
  const BucketProperties* bucket = state_->FindBucket(input.bucket);
  if (admitted.ok() && bucket != nullptr) {
    admitted = quota_.Take(input.bucket, *bucket, bytes, scene_.time.now);
    if (!admitted.ok()) puts_.End(bytes, /*done=*/false, scene_.time.now);
  }
  if (!admitted.ok()) {
    ++counters_.refused_busy;
    return Refuse(request, std::move(admitted));
  }
  counters_.value_bytes_in_flight += bytes;
  Begin(request, PutCoordinator(std::move(input), options_.max_future_seconds));
}

void Node::Handle(CommitInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, CommitCoordinator(std::move(input), options_.max_future_seconds));
}

void Node::Handle(WriterAttemptInput input) {
  watermarks_.HearAttempt(input.bucket, input.dc, input.seal);
}

void Node::Handle(ClaimInput input) {
  const RequestId request = input.request;
  Status admitted = Admit(0);
  const BucketProperties* bucket = state_->FindBucket(input.order.bucket);
  if (admitted.ok() && bucket != nullptr) {
    admitted =
        quota_.Take(input.order.bucket, *bucket,
                    input.order.ids.size() * ClaimCoordinator::kBytesOfAClaim, scene_.time.now);
    if (!admitted.ok()) ++counters_.refused_busy;
  }
  if (!admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, ClaimCoordinator(std::move(input)));
}

void Node::Handle(ListSecondsInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, ListCoordinator(std::move(input)));
}

void Node::Handle(ListHoursInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, HoursCoordinator(std::move(input)));
}

void Node::Handle(ListChangesInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, ChangesCoordinator(std::move(input)));
}

void Node::Handle(ListStoredInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) return Refuse(request, std::move(admitted));
  Begin(request, StoredChunksCoordinator(std::move(input)));
}

void Node::Handle(GetChunksInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) {
    return RefuseStream(request, std::move(admitted));
  }
  Begin(request, GetCoordinator(std::move(input)));
}

void Node::Handle(ReadRangeInput input) {
  const RequestId request = input.request;
  if (Status admitted = Admit(0); !admitted.ok()) {
    return RefuseStream(request, std::move(admitted));
  }
  Begin(request, RangeCoordinator(std::move(input)));
}

void Node::Handle(CreditInput input) {
  Run(input.request, [&](auto& coordinator, Outbox* out) {
    if constexpr (requires { coordinator.Handle(input, out); }) coordinator.Handle(input, out);
  });
}

void Node::Handle(CancelInput input) {
  const auto found = coordinators_.find(input.request.value());
  if (found == coordinators_.end()) {
    std::erase_if(held_, [&](const Input& held) {
      const auto* get = std::get_if<GetChunksInput>(&held);
      const auto* range = std::get_if<ReadRangeInput>(&held);
      return (get != nullptr && get->request == input.request) ||
             (range != nullptr && range->request == input.request);
    });
    return;
  }
  // A write goes on: its outcome counts, though nobody hears of it.
  const bool reads = std::holds_alternative<ListCoordinator>(found->second) ||
                     std::holds_alternative<GetCoordinator>(found->second) ||
                     std::holds_alternative<RangeCoordinator>(found->second);
  if (reads) coordinators_.erase(found);
}

namespace {

// Of requests that name partitions by their numbers.
template <typename Completion>
constexpr bool kGoesByNumbers =
    std::is_same_v<Completion, ScanDone> || std::is_same_v<Completion, DigestsDone> ||
    std::is_same_v<Completion, EntriesDone> || std::is_same_v<Completion, ClaimsListed> ||
    std::is_same_v<Completion, HeldDone> || std::is_same_v<Completion, DropDone> ||
    std::is_same_v<Completion, MeasuredDone> || std::is_same_v<Completion, HoursDone>;

template <typename T>
void AddSorted(const std::vector<T>& more, std::vector<T>* sorted) {
  if (more.empty()) return;
  sorted->insert(sorted->end(), more.begin(), more.end());
  std::sort(sorted->begin(), sorted->end());
  sorted->erase(std::unique(sorted->begin(), sorted->end()), sorted->end());
}

}  // namespace

// What the store has lost, in what it says: as far as this node has not got it back.
void Node::LookForLosses(ScanDone* done) {
  done->gaps = foreign_.GapsAt(scene_.time.now);
  if (foreign_.WasBlind(done->operation)) done->gaps.hints_unknown = true;
  done->gaps.is_catching_up = schedule_.IsCatchingUp(*scene_.reachability);
  done->gaps.lost = losses_.StillLost(done->lost, *state_, options_.self);
  AddSorted(old_directory_.PartitionsLacking(done->lost.bucket, *state_, options_.self),
            &done->gaps.lost);
}

void Node::LookForLosses(ReadDone* done) {
  if (done->status.code() != StatusCode::kNotFound || SaysExpired(done->status)) return;
  std::vector<PartitionId> lost = losses_.StillLost(done->lost, *state_, options_.self);
  std::erase_if(lost, [&](PartitionId partition) {  // its homes know whether there was any
    return !IsReplica(*state_, partition, done->lost.bucket, options_.self);
  });
  if (lost.empty()) return;
  done->status = DataLoss("{}, and this node has lost some of its stored data for that second",
                          Message(done->status));
}

void Node::LookForLosses(DigestsDone* done) {
  // Damage that cannot be listed is as unknown to another node as lost data.
  if (done->more_damaged) done->losses.push_back({.number = Losses::kNeverRecovered});
  done->lacking = losses_.BucketsLacking(done->losses, done->partition, *state_, options_.self,
                                         scene_.now_seconds());
  AddSorted(
      old_directory_.BucketsLacking(done->partition, *state_, options_.self, scene_.now_seconds()),
      &done->lacking);
}

void Node::LookForLosses(HeldDone* done) {
  if (losses_.Hear(done->losses)) schedule_.WantAntiEntropyNow(scene_);
}

template <typename Completion>
void Node::Handle(Completion completion) {
  const OperationId operation = completion.operation;
  const auto owner = operations_.End(operation, scene_.time.now);
  if (!owner) return;
  if constexpr (std::is_same_v<Completion, WriteDone>) changes_.End(completion);
  if constexpr (requires { LookForLosses(&completion); }) LookForLosses(&completion);
  if constexpr (std::is_same_v<Completion, DigestsDone>) {
    const auto pull = pulls_.find(owner->request);
    if (pull != pulls_.end() && completion.more_damaged) pull->second.losses = 0;
  }
  if constexpr (std::is_same_v<Completion, MeasuredDone>) DivideSizes(*state_, &completion);
  if (owner->foreign && owner->numbering == operations_.numbering()) foreign_.Take(*owner->foreign);
  if (owner->is_abandoned) return;
  if constexpr (kGoesByNumbers<Completion>) {
    if (IsOfOtherNumbers(*owner)) {
      // The hand-off has begun anew.
      if (owner->request == kHandoff && owner->numbering != operations_.numbering()) return;
      completion = Completion();
      completion.operation = operation;
      completion.status = Unavailable("the partitions are being split; retry later");
      if constexpr (requires { completion.stale_ring; }) completion.stale_ring = true;
      const auto asked = coordinators_.find(owner->request.value());
      if (asked == coordinators_.end()) return;
      if (auto* replica = std::get_if<ReplicaRequest>(&asked->second)) {
        replica->Abandon();
        ReplyStale(owner->request);
      }
    }
  }
  Deliver(owner->request, std::move(completion));
}

template void Node::Handle(WriteDone);
template void Node::Handle(ClaimsDone);
template void Node::Handle(ClaimsListed);
template void Node::Handle(StatDone);
template void Node::Handle(ReadDone);
template void Node::Handle(ScanDone);
template void Node::Handle(DigestsDone);
template void Node::Handle(EntriesDone);
template void Node::Handle(HeldDone);
template void Node::Handle(DropDone);
template void Node::Handle(MeasuredDone);
template void Node::Handle(HoursDone);

}  // namespace carillon
