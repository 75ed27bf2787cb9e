// The ring: changes that admins and members ask for, and what a change sets in motion.
#include <algorithm>

#include "base/contains.h"
#include "ring/changes/bucket_change.h"
#include "ring/changes/change_plan.h"
#include "ring/changes/ownership.h"
#include "ring/changes/rack_spread.h"
#include "ring/changes/readmission.h"
#include "ring/changes/settling.h"
#include "ring/changes/staging.h"
#include "ring/consensus/force_recover.h"
#include "server/node/node.h"
#include "server/node/node_run.h"
#include "server/node/node_view.h"

namespace carillon {
namespace {

constexpr Duration kDriveTurn = std::chrono::seconds(3);
constexpr Duration kDriveSoon = std::chrono::milliseconds(50);
constexpr Duration kLookForMigration = std::chrono::milliseconds(100);
constexpr Duration kRetry = std::chrono::seconds(1);
constexpr Duration kRenumberAgain = std::chrono::seconds(5);
constexpr Duration kHoldAtMost = std::chrono::seconds(1);

bool IsLeavingByPlan(const ClusterState& state, const NodeId& node) {
  const Member* member = state.FindMember(node);
  return member != nullptr && member->role == MemberRole::kLeaving && !IsGoneForGood(*member);
}

// A vote that nobody can cast may be the one that a majority lacks. Whoever answered the question
// for its sizes has been heard.
Status CheckHeard(const ClusterState& state, const MemberTable& table) {
  for (const Member& member : MembersWhenCommitted(state)) {
    const Peer* peer = table.Find(member.node);
    const bool joins = state.FindMember(member.node)->role == MemberRole::kJoining &&
                       member.role != MemberRole::kJoining;
    const bool is_unheard =
        peer != nullptr && peer->boot.counter == 0 && peer->latency == Duration::zero();
    if (!joins || !is_unheard) continue;
    return FailedPrecondition(
        "{} is staged to join, but has never responded: start it, or remove it with `carillon ring "
        "remove {}`",
        member.name, member.name);
  }
  return OkStatus();
}

// The joining members that have been heard, and still respond.
std::set<NodeId> RunningNewcomers(const ClusterState& state, const MemberTable& table) {
  std::set<NodeId> running;
  for (const Member& member : state.members) {
    const Peer* peer = member.role == MemberRole::kJoining ? table.Find(member.node) : nullptr;
    if (peer != nullptr && peer->boot.counter != 0 && peer->liveness == Liveness::kAlive) {
      running.insert(member.node);
    }
  }
  return running;
}

// A node that is to be replaced, and has not reported its sizes, is planned for as a dead one. So
// it makes no difference whether gossip has already noticed its death.
void DoubtSilentReplaced(const ClusterState& state, PlanFacts* facts) {
  if (!facts->alive || facts->free_bytes.empty()) return;
  for (const StagedChange& change : state.staged) {
    if (change.kind == StagedChange::Kind::kReplace && !facts->free_bytes.contains(change.node)) {
      std::erase(*facts->alive, change.node);
    }
  }
}

}  // namespace

void Node::Handle(CreateBucketInput input) {
  if (RefusedBeforeMigration(input.request)) return;
  Outbox out = OutboxOf(kRing);
  const RequestId request = input.request;
  ring_.Propose(
      std::nullopt, input.deadline,
      [name = input.name, properties = input.properties](const ClusterState& state) {
        return WithNewBucket(state, name, properties);
      },
      [this, request, name = input.name](const RingControl::Outcome& outcome, Outbox*) {
        AnswerBucket(request, name, outcome);
      },
      &out);
}

void Node::Handle(SetBucketInput input) {
  if (RefusedBeforeMigration(input.request)) return;
  Outbox out = OutboxOf(kRing);
  const RequestId request = input.request;
  ring_.Propose(
      std::nullopt, input.deadline,
      [name = input.name, change = input.change, now = out.scene().now_seconds()](
          const ClusterState& state) { return WithBucketChanged(state, name, change, now); },
      [this, request, name = input.name](const RingControl::Outcome& outcome, Outbox*) {
        AnswerBucket(request, name, outcome);
      },
      &out);
}

void Node::AnswerBucket(RequestId request, const std::string& name,
                        const RingControl::Outcome& outcome) {
  if (!outcome.status.ok()) return Refuse(request, outcome.status);
  const BucketProperties* bucket = outcome.state->FindBucket(name);
  if (bucket == nullptr)
    return Refuse(request, NotFound("bucket {} was removed during the request", name));
  effects_->push_back(Answer{.request = request,
                             .status = OkStatus(),
                             .value = BucketAnswer{.name = name, .properties = *bucket},
                             .version = outcome.state->version});
}

void Node::AnswerRing(RequestId request, const RingControl::Outcome& outcome,
                      std::shared_ptr<const ChangePlan> plan, std::vector<PartitionId> lost) {
  if (!outcome.status.ok()) return Refuse(request, outcome.status);
  effects_->push_back(Answer{
      .request = request,
      .status = OkStatus(),
      .value = RingAnswer{.state = outcome.state, .plan = std::move(plan), .lost = std::move(lost)},
      .version = outcome.state->version});
}

void Node::Handle(RingChangeInput input) {
  if (RefusedBeforeMigration(input.request)) return;
  Outbox out = OutboxOf(kRing);
  const RequestId request = input.request;
  ring_.Propose(
      input.expected, input.deadline, std::move(input.change),
      [this, request](const RingControl::Outcome& outcome, Outbox*) {
        AnswerRing(request, outcome, nullptr);
      },
      &out);
}

void Node::Handle(PlanInput input) {
  if (RefusedBeforeMigration(input.request)) return;
  const RequestId request = input.request;
  Begin(request, PlanSizes(std::move(input)));
}

// With what was heard of sizes.
void Node::MakePlanOf(PlanInput input) {
  const RequestId request = input.request;
  if (Status heard = CheckHeard(*state_, ring_.swim().table()); !heard.ok()) {
    return Refuse(request, std::move(heard));
  }
  DoubtSilentReplaced(*state_, &input.facts);
  auto made = MakePlan(*state_, input.facts);
  if (!made.ok()) return Refuse(request, made.status());
  const auto plan = std::make_shared<const ChangePlan>(*std::move(made));
  if (!input.save) return AnswerRing(request, {.status = OkStatus(), .state = state_}, plan);
  Outbox out = OutboxOf(kRing);
  ring_.Propose(
      std::nullopt, input.deadline,
      [plan, id = input.id, base = state_](const ClusterState& state) {
        ChangePlan current = *plan;
        if (DiffersOnlyInHandoffs(*base, state)) current.made_from = state.version;
        return WithPlanSaved(state, current, id);
      },
      [this, request, plan](const RingControl::Outcome& outcome, Outbox*) {
        AnswerRing(request, outcome, plan);
      },
      &out);
}

void Node::Handle(RecoverInput input) {
  Outbox out = OutboxOf(kRing);
  const RequestId request = input.request;
  auto recovered = ForceRecover(*state_, input.survivors, input.change, scene_.now_seconds());
  if (!recovered.ok()) return Refuse(request, recovered.status());
  ring_.Recover(
      std::move(recovered->state),
      [this, request, lost = recovered->lost](const RingControl::Outcome& outcome, Outbox*) {
        AnswerRing(request, outcome, nullptr, lost);
      },
      &out);
}

void Node::Handle(RepairInput input) {
  uneven_hours_.set_copies_back(input.copies_back);
  schedule_.SetCopiesBack(input.copies_back);
  schedule_.WantAntiEntropyNow(scene_);
  AnswerRing(input.request, {.status = OkStatus(), .state = state_}, nullptr);
}

void Node::Handle(SavedDone done) {
  const auto owner = operations_.End(done.operation, scene_.time.now);
  if (!owner) return;
  Outbox out = OutboxOf(kRing);
  ring_.Handle(done, &out);
}

void Node::Handle(StartInput /*input*/) {
  Outbox out = OutboxOf(kRing);
  ring_.Start(&out);
  Outbox clocks = OutboxOf(kClocks);
  clocks_.Start(&clocks);
  if (scene_.self == kNoMember) effects_->push_back(Alarm{.text = kNoMemberText});
  drive_at_ = ready_at_ = scene_.time.now;
  if (scene_.self != kNoMember) schedule_.HandleNewState(scene_);
  has_started_ = true;
  if (!AwaitsMigration(*state_)) BeginUpkeep();
  if (!options_.address.empty()) tell_address_at_ = scene_.time.now;
}

void Node::BeginUpkeep() {
  Begin(kHandoff, Handoff());
  Begin(kConflicts, ConflictRepair());
  Begin(kRemovals, RemovalUpkeep());
}

void Node::Handle(TickInput /*input*/) {
  const Instant now = scene_.time.now;
  Outbox out = OutboxOf(kRing);
  ring_.Tick(&out);
  if (IsActive()) schedule_.Tick(scene_);
  std::vector<RequestId> due;
  while (!alarms_.empty() && alarms_.begin()->first <= now) {
    due.push_back(alarms_.begin()->second);
    alarms_.erase(alarms_.begin());
  }
  for (const RequestId request : due) {
    Run(request, [](auto& coordinator, Outbox* to) {
      if constexpr (requires { coordinator.HandleTime(to); }) coordinator.HandleTime(to);
    });
  }
  if (!behind_.empty() && now >= behind_until_) {
    for (const PeerRequest& request : std::exchange(behind_, {})) {
      Reply(request.request, Unavailable("this node has not received the newest cluster state yet"),
            {});
    }
  }
}

std::optional<Instant> Node::Deadline() const {
  std::optional<Instant> first = ring_.Deadline();
  const auto consider = [&first](Instant at) { first = first ? std::min(*first, at) : at; };
  if (!alarms_.empty()) consider(alarms_.begin()->first);
  if (MayPull()) {
    consider(schedule_.Deadline());
    if (ready_at_ && !saying_ready_) consider(*ready_at_);
  }
  if (IsActive()) {
    if (drive_at_ && !driving_) consider(*drive_at_);
    if (tell_address_at_) consider(*tell_address_at_);
  }
  if (const auto due = clocks_.Deadline()) consider(*due);
  if (hold_until_) consider(*hold_until_);
  if (renumber_at_) consider(*renumber_at_);
  if (!behind_.empty()) consider(behind_until_);
  return first;
}

// What every step ends with.
void Node::AfterStep() {
  while (ring_.TakeNewState()) AdoptState();
  if (renumber_at_ && scene_.time.now >= *renumber_at_) AdoptState();
  if (ring_.TakePaused() && VotersOf(*state_).size() > 1) {
    hold_until_ = scene_.time.now + kHoldAtMost;
    Outbox out = OutboxOf(kRing);
    (void)ring_.TakeHeardState();  // from before the pause was noticed
    ring_.AskForNewerState(&out);
  }
  if (hold_until_ && (ring_.TakeHeardState() || scene_.time.now >= *hold_until_)) {
    hold_until_.reset();
  }
  FollowClocks();
  FollowOldDirectory();
  if (!hold_until_ && clocks_.is_known()) Release();
  if (MayPull()) {
    RunPulls();
    SayReady();
  }
  if (IsActive()) {
    DriveRing();
    TellAddress();
  }
  for (const auto& [when, request] : wakes_) alarms_.emplace(when, request);
  wakes_.clear();
}

// What is released in this step goes by the time that was found in it.
void Node::FollowClocks() {
  const auto adopt = [this] {
    const Duration change = clocks_.TakeChange();
    if (change == Duration::zero()) return;
    const NodeTime& time = scene_.time;
    RefreshScene({.now = time.now, .wall = time.wall - change, .ahead = time.ahead + change});
  };
  adopt();  // after an answer
  if (clocks_.IsDue(scene_.time)) {
    Outbox out = OutboxOf(kClocks);
    clocks_.HandleTime(&out);
    adopt();
  }
  if (clocks_.is_known()) HearStoredSeals();
}

// A state with other partitions is in force here when the store has them: until then this node goes
// on under the older one, by which the others refuse what it asks.
void Node::AdoptState() {
  if (renumbering_) return;
  const std::uint32_t bits = ring_.committed()->partition_bits;
  if (bits != store_bits_) return Renumber(bits);
  renumber_at_.reset();
  if (bits != state_->partition_bits) ForgetNumbers();
  const SharedState before = std::exchange(state_, ring_.committed());
  ForgetKnownAddresses(*before);
  foreign_.TakeMovedAway(*before, *state_, options_.self);
  // A change that was decided late may say where this node was once.
  if (!options_.address.empty() && !telling_address_) tell_address_at_ = scene_.time.now;
  state_since_ = scene_.time.now;
  drive_at_ = scene_.time.now + kDriveSoon;
  ready_at_ = scene_.time.now;
  // A node that has left by a plan raises no alarm.
  const bool expects_to_stay = scene_.self != kNoMember && !IsLeavingByPlan(*before, options_.self);
  const bool has_removed = removed_.HandleNewState(*before, *state_, scene_.time.now);
  RefreshScene(NodeTime(scene_.time));
  if (expects_to_stay && scene_.self == kNoMember) {
    effects_->push_back(Alarm{.text = kNoMemberText});
  }
  if (scene_.self != kNoMember) schedule_.HandleNewState(scene_);
  if (scene_.self != kNoMember && has_removed) schedule_.WantAntiEntropyNow(scene_);
  std::vector<std::uint64_t> requests;
  for (const auto& [request, coordinator] : coordinators_) requests.push_back(request);
  std::sort(requests.begin(), requests.end());
  if (!options_.mutations.ack_after_fence && !options_.mutations.no_fence) {
    RefuseOvertaken(requests);
  }
  for (const std::uint64_t request : requests) {
    Run(RequestId(request), [](auto& coordinator, Outbox* out) {
      if constexpr (requires { coordinator.HandleNewState(out); }) coordinator.HandleNewState(out);
    });
  }
  if (has_started_ && AwaitsMigration(*before) && !AwaitsMigration(*state_)) BeginUpkeep();
  for (const std::string& bucket : RemovedBuckets(*before, *state_)) {
    swept_.insert(bucket);
    Begin(NewInternal(), BucketSweep(bucket));
  }
  for (PeerRequest& request : std::exchange(behind_, {})) Handle(std::move(request));
}

void Node::Renumber(std::uint32_t partition_bits) {
  renumber_at_.reset();
  Outbox out = OutboxOf(kRing);
  renumbering_ = RenumberStore{.operation = out.Begin(), .partition_bits = partition_bits};
  out.Do(*renumbering_);
}

void Node::Handle(RenumberDone done) {
  if (!operations_.End(done.operation, scene_.time.now) || !renumbering_ ||
      renumbering_->operation != done.operation) {
    return;
  }
  const std::uint32_t bits = renumbering_->partition_bits;
  renumbering_.reset();
  if (done.status.ok()) {
    store_bits_ = bits;
    return AdoptState();
  }
  store_bits_.reset();  // it may be half done
  renumber_at_ = scene_.time.now + kRenumberAgain;
  effects_->push_back(
      Alarm{.text = fmt::format("cannot split this node's data into 2^{} partitions from 2^{}: {}",
                                bits, state_->partition_bits, ToString(done.status))});
}

// Ends what goes by the numbers of partitions that are no more.
void Node::ForgetNumbers() {
  operations_.BeginNumbering();
  for (const auto& [request, pull] : pulls_) {
    const auto& progress = std::get<SyncTarget>(coordinators_.at(request.value())).progress();
    counters_.sync_chunks += progress.chunks;
    counters_.sync_bytes += progress.bytes;
    counters_.sync_claims += progress.claims;
    coordinators_.erase(request.value());
  }
  pulls_.clear();
  schedule_.HandleNewNumbers();
  losses_.Forget();
  old_directory_.ForgetPulls();
  Run(kHandoff, [](auto& coordinator, Outbox* out) {
    if constexpr (requires { coordinator.HandleNewNumbers(out); }) {
      coordinator.HandleNewNumbers(out);
    }
  });
}

void Node::RefuseOvertaken(const std::vector<std::uint64_t>& requests) {
  for (const std::uint64_t request : requests) {
    auto* replica = std::get_if<ReplicaRequest>(&coordinators_.at(request));
    if (replica == nullptr || !replica->IsOvertakenIn(*state_)) continue;
    replica->Abandon();
    ReplyStale(RequestId(request));
  }
}

// Whether an input must wait until the ring is known again: a node that stood still may have
// missed changes, and would serve under a ring that is no more. A node that does not know the time
// yet could take everything for expired, whoever asks.
bool Node::Holds(const Input& input) const {
  if (held_.size() >= options_.max_requests) return false;
  if (const auto* peer = std::get_if<PeerRequest>(&input)) {
    return !clocks_.is_known() && IsAboutStore(peer->message);
  }
  if (!hold_until_ && clocks_.is_known()) return false;
  return std::holds_alternative<PutChunkInput>(input) ||
         std::holds_alternative<CommitInput>(input) || std::holds_alternative<ClaimInput>(input) ||
         std::holds_alternative<ListSecondsInput>(input) ||
         std::holds_alternative<ListHoursInput>(input) ||
         std::holds_alternative<ListChangesInput>(input) ||
         std::holds_alternative<ListStoredInput>(input) ||
         std::holds_alternative<GetChunksInput>(input) ||
         std::holds_alternative<CreditInput>(input) ||
         std::holds_alternative<ReadRangeInput>(input);
}

void Node::Release() {
  for (Input& input : std::exchange(held_, {})) {
    std::visit([&](auto&& one) { Handle(std::move(one)); }, std::move(input));
  }
}

void Node::RunPulls() {
  const Handoff* const handoff = FindHandoff();
  const auto dropping = handoff == nullptr ? std::nullopt : handoff->dropping();
  while (const auto pull = schedule_.Next(scene_, dropping)) {
    const RequestId request = NewInternal();
    pulls_.emplace(request, Running{.key = pull->key,
                                    .reason = pull->reason,
                                    .began = scene_.time.now,
                                    .losses = losses_.newest()});
    Begin(request, SyncTarget(pull->key.partition, pull->key.source, pull->bytes_per_second,
                              {.settled_only = pull->reason == SyncReason::kAntiEntropy,
                               .thorough = pull->thorough,
                               .only_removals = pull->reason == SyncReason::kDeletions,
                               .only_surplus = pull->reason == SyncReason::kHandoff,
                               .only_settling = pull->reason == SyncReason::kSettle,
                               .has_surplus = handoff != nullptr && !handoff->holds().empty()},
                              &uneven_hours_));
  }
}

// Tells the register which partitions this node has pulled; asks again until the state says so.
void Node::SayReady() {
  if (saying_ready_ || !ready_at_ || scene_.time.now < *ready_at_) return;
  ready_at_.reset();
  for (const Phase phase : {Phase::kDual, Phase::kReadNew}) {
    const std::vector<PartitionId> ready = schedule_.ReadyIn(phase, scene_);
    if (ready.empty()) continue;
    return Say([self = options_.self, ready, phase, bits = state_->partition_bits](
                   const ClusterState& state) -> StatusOr<ClusterState> {
      if (state.partition_bits != bits) {
        return FailedPrecondition(
            "the ring's partitions were split and renumbered in the meantime");
      }
      return WithReady(state, self, ready, phase);
    });
  }
  SaySettled();
  if (!saying_ready_) SayHandedOff();
  if (!saying_ready_) SayCaughtUp();
}

// The same of the rules of buckets that settle.
void Node::SaySettled() {
  if (!schedule_.HasSettled(scene_)) return;
  Say([self = options_.self, since = state_->settling->since](const ClusterState& state) {
    return WithSettled(state, self, since);
  });
}

// The same of what this node held for others when the racks began to count.
void Node::SayHandedOff() {
  if (!Contains(state_->racks.waiting, options_.self)) return;
  const StateVersion since = state_->racks.since;
  if (handoff().handed_off_since() < since && !options_.mutations.says_handed_off_at_once) {
    ready_at_ = scene_.time.now + kRetry;
    return;
  }
  Say([self = options_.self, since](const ClusterState& state) {
    return WithHandedOff(state, self, since);
  });
}

void Node::Say(StateMaker report) {
  saying_ready_ = true;
  Outbox out = OutboxOf(kRing);
  ring_.Propose(
      std::nullopt, std::nullopt, std::move(report),
      [this](const RingControl::Outcome&, Outbox* done) {
        saying_ready_ = false;
        ready_at_ = done->scene().time.now + kRetry;
      },
      &out);
}

// Returns what makes the ring's next step: the migration, or one of partitions on the move. Null:
// there is none now, and drive_at_ says when to look again.
StateMaker Node::NextStepOfRing() {
  if (AwaitsMigration(*state_)) {
    if (!clocks_.is_known() ||
        !CheckMayMigrate(*state_, HealthOfMembers(*this, scene_.time.now)).ok()) {
      drive_at_ = scene_.time.now + kLookForMigration;
      return nullptr;
    }
    return [now = scene_.now_seconds()](const ClusterState& state) { return Migrated(state, now); };
  }
  // Who leaves goes by itself, when it has handed off what it held for others.
  const bool leaves = state_->members[scene_.self].role == MemberRole::kLeaving;
  leaving_since_ = leaves ? std::optional(leaving_since_.value_or(scene_.time.now)) : std::nullopt;
  const bool is_done = leaving_since_ && handoff().is_empty() &&
                       scene_.time.now >= *leaving_since_ + options_.leave_notice;
  const MayGo may_go = [self = options_.self, is_done](const Member& member) {
    return IsGoneForGood(member) || (is_done && member.node == self);
  };
  StateMaker step = [max_moving = options_.max_moving, may_go,
                     running = RunningNewcomers(*state_, ring_.swim().table())](
                        const ClusterState& state) -> StatusOr<ClusterState> {
    std::optional<ClusterState> next = WithSuccessorCommitted(state, running);
    if (!next) next = NextStep(state, max_moving, may_go);
    if (!next) return FailedPrecondition("the ring has no partition move to start or finish");
    return *std::move(next);
  };
  if (step(*state_).ok()) return step;
  if (leaves || AwaitsSuccessor(*state_)) drive_at_ = scene_.time.now + kRetry;
  return nullptr;
}

// Proposes the ring's next step. The first voter that lives does so at once, the others in turn if
// it does not.
void Node::DriveRing() {
  if (driving_ || !drive_at_ || scene_.time.now < *drive_at_) return;
  drive_at_.reset();
  if (ring_.committed()->partition_bits != state_->partition_bits) {
    drive_at_ = scene_.time.now + kRetry;  // what this node holds is of the old numbers
    return;
  }
  StateMaker step = NextStepOfRing();
  if (!step) return;
  // The node serves nothing until the migration, and voters that run 0.10.0 never propose it.
  const Duration each = AwaitsMigration(*state_) ? kLookForMigration : kDriveTurn;
  Duration turn{};
  for (const NodeId& voter : VotersOf(*state_)) {
    if (voter == options_.self) break;
    if (!ring_.reachability().IsDead(voter)) turn += each;
  }
  if (scene_.time.now < state_since_ + turn) {
    drive_at_ = state_since_ + turn;
    return;
  }
  driving_ = true;
  Outbox out = OutboxOf(kRing);
  ring_.Propose(
      std::nullopt, std::nullopt, std::move(step),
      [this](const RingControl::Outcome&, Outbox* done) {
        driving_ = false;
        drive_at_ = done->scene().time.now + kRetry;
      },
      &out);
}

std::vector<Transfer> Node::transfers() const {
  std::vector<Transfer> transfers;
  for (const auto& [request, pull] : pulls_) {
    const auto& target = std::get<SyncTarget>(coordinators_.at(request.value()));
    transfers.push_back({.partition = pull.key.partition,
                         .source = pull.key.source,
                         .reason = pull.reason,
                         .progress = target.progress(),
                         .began = pull.began});
  }
  return transfers;
}

}  // namespace carillon
