// What other nodes ask, and how this node's requests at others ended.
#include <algorithm>
#include <limits>

#include "ring/changes/readmission.h"
#include "ring/changes/ring_upgrade.h"
#include "ring/changes/staging.h"
#include "ring/changes/unfinished_join.h"
#include "ring/gossip/address_probe.h"
#include "server/node/node.h"
#include "server/node/node_run.h"
#include "server/node/node_view.h"
#include "server/node/protocol/fence.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxBehind = 10'000;
constexpr Duration kBehindAtMost = std::chrono::seconds(2);

// Nothing came back from the other node: it is down, stopped, or cut off.
bool IsUnanswered(const PeerReply& reply) {
  return reply.version == StateVersion(0);
}

WriteDone ToWriteDone(const PeerReplied& replied) {
  const auto* value = std::get_if<WriteReply>(&replied.reply.value);
  return {.operation = replied.operation,
          .status = replied.reply.status,
          .already_stored = value != nullptr && value->already_stored,
          .stale_ring = replied.reply.stale_sender,
          .before = value == nullptr ? std::nullopt : value->before};
}

ClaimsDone ToClaimsDone(PeerReplied replied) {
  ClaimsDone done{.operation = replied.operation,
                  .status = std::move(replied.reply.status),
                  .others = {},
                  .stale_ring = replied.reply.stale_sender};
  auto* value = std::get_if<ClaimsReply>(&replied.reply.value);
  if (value != nullptr) {
    done.others = std::move(value->others);
  } else if (done.status.ok()) {
    done.status = Internal(
        "another node answered a check for duplicate events with a reply of the wrong type");
  }
  return done;
}

StatDone ToStatDone(PeerReplied replied) {
  StatDone done{.operation = replied.operation,
                .status = std::move(replied.reply.status),
                .found = {},
                .stale_ring = replied.reply.stale_sender};
  if (auto* value = std::get_if<StatReply>(&replied.reply.value)) {
    done.found = std::move(value->found);
  }
  return done;
}

ReadDone ToReadDone(PeerReplied replied) {
  ReadDone done{.operation = replied.operation,
                .status = std::move(replied.reply.status),
                .value = {},
                .value_crc = 0,
                .stale_ring = replied.reply.stale_sender};
  auto* value = std::get_if<ReadReply>(&replied.reply.value);
  if (!done.status.ok()) return done;
  if (value == nullptr || value->values.size() != 1) {
    done.status = Internal("another node answered a chunk read with a reply of the wrong type");
    return done;
  }
  done.status = std::move(value->values.front().status);
  done.value = std::move(value->values.front().value);
  done.value_crc = value->values.front().value_crc;
  return done;
}

ScanDone ToScanDone(PeerReplied replied) {
  ScanDone done{.operation = replied.operation,
                .status = std::move(replied.reply.status),
                .seconds = {},
                .next_from = {},
                .stale_ring = replied.reply.stale_sender};
  if (auto* value = std::get_if<ScanReply>(&replied.reply.value)) {
    done.seconds = std::move(value->seconds);
    done.next_from = value->next_from;
    done.writers = std::move(value->writers);
    done.gaps = std::move(value->gaps);
  } else if (done.status.ok()) {
    done.status = Internal("another node answered a manifest scan with a reply of the wrong type");
  }
  return done;
}

// Hands a reply over in the shape in which the coordinator takes what its own store says.
template <typename C>
void HandOver(C& coordinator, PeerReplied replied, AskedFor asked, Outbox* out) {
  if constexpr (requires { coordinator.Handle(std::move(replied), out); }) {
    return coordinator.Handle(std::move(replied), out);
  }
  switch (asked) {
    case AskedFor::kWrite:
      if constexpr (requires { coordinator.Handle(ToWriteDone(replied), out); }) {
        coordinator.Handle(ToWriteDone(replied), out);
      }
      return;
    case AskedFor::kStat:
      if constexpr (requires { coordinator.Handle(ToStatDone(replied), out); }) {
        coordinator.Handle(ToStatDone(std::move(replied)), out);
      }
      return;
    case AskedFor::kRead:
      if constexpr (requires { coordinator.Handle(ToReadDone(replied), out); }) {
        coordinator.Handle(ToReadDone(std::move(replied)), out);
      }
      return;
    case AskedFor::kScan:
      if constexpr (requires { coordinator.Handle(ToScanDone(replied), out); }) {
        coordinator.Handle(ToScanDone(std::move(replied)), out);
      }
      return;
    case AskedFor::kClaims:
      if constexpr (requires { coordinator.Handle(ToClaimsDone(replied), out); }) {
        coordinator.Handle(ToClaimsDone(std::move(replied)), out);
      }
      return;
    case AskedFor::kOther:
      return;
  }
}

bool AsksForState(const PeerMessage& message) {
  const auto* of_register = std::get_if<RegisterMessage>(&message);
  return of_register != nullptr && std::holds_alternative<FetchStateRequest>(*of_register);
}

// Whether the sender is behind, and a state that is sent to its address may not reach it. A
// readmitted member has no address, and an old copy of a dead one may run at another.
bool NeedsStateInReply(const PeerRequest& input, const ClusterState& state,
                       const Reachability& reachability) {
  if (input.sender.version >= state.version) return false;
  const Member* const member = state.FindMember(input.sender.node);
  return member != nullptr && (IsVacant(state, *member) ||
                               (AsksForState(input.message) && reachability.IsDead(member->node)));
}

// One that has been in the cluster is of a version that can follow it.
RingLevel LevelOfNewcomer(const PeerSender& sender) {
  if (!sender.cluster.IsNil()) return kNewestLevel;
  constexpr std::uint64_t kMost = std::numeric_limits<RingLevel>::max();
  return static_cast<RingLevel>(std::min(sender.version.value(), kMost));
}

}  // namespace

// A sender that is a copy hears so, but may look for a ruling; a node that is refused itself
// answers nobody.
bool Node::RefusedAsACopy(const PeerRequest& input) {
  if (AsksForState(input.message)) {
    Outbox out = OutboxOf(kRing);
    ring_.HearOfPoll(input.sender, &out);
  } else if (ring_.IsCopy(input.sender)) {
    // A request is as good a word of a life as a packet: it may be the only one that a copy at
    // another address says before it hears what it is.
    const auto* const join = std::get_if<JoinCluster>(&input.message);
    Outbox out = OutboxOf(kRing);
    ring_.HandleGossip({.kind = GossipKind::kGossip,
                        .from = input.sender.node,
                        .to = options_.self,
                        .boot = input.sender.boot,
                        .state = {},
                        .target = {},
                        .rumors = {}},
                       &out, join == nullptr ? std::string() : join->member.address);
    effects_->push_back(AnswerPeer{
        .request = input.request,
        .reply = {.status = Unavailable("another process runs as node {}: its data directory was "
                                        "copied",
                                        input.sender.node.value()),
                  .stale_sender = false,
                  .copied_sender = true,
                  .version = state_->version,
                  .newer = {},
                  .value = {}}});
    return true;
  }
  if (!ring_.refused() || RingControl::TellsOfState(input.message)) return false;
  Reply(input.request, Unavailable("{}", ring_.guard().refusal()), {});
  return true;
}

void Node::Handle(PeerReplied replied) {
  const auto owner = operations_.End(replied.operation, scene_.time.now);
  if (!owner || !owner->peer) return;
  Outbox ring = OutboxOf(kRing);
  if (replied.reply.copied_sender) ring_.HearOfOther({}, &ring);
  const bool answered = !IsUnanswered(replied.reply);
  if (answered) inbound_.HandleReply(scene_.time.now);
  // An address is told to whoever is there.
  if (telling_address_ != replied.operation) {
    ring_.HandleRequestOutcome(*owner->peer, answered, scene_.time.now - owner->began, &ring);
  }
  if (replied.reply.newer) {
    const SharedState newer = replied.reply.newer;
    ring_.HandleMessage(*owner->peer, StateNotice{.header = HeaderAfter(newer), .state = newer},
                        &ring);
  }
  if (telling_address_ == replied.operation) {
    return HandleAddressTold(*owner->peer, replied.reply, &ring);
  }
  if (owner->request == kRing) return ring_.Handle(replied, &ring);
  if (owner->request == kDisks) {
    disks_.Handle(replied, scene_);
    return AbandonDiskOperations();
  }
  if (owner->request == kClocks) {
    Outbox out = OutboxOf(kClocks);
    return clocks_.Handle(replied, &out);
  }
  Run(owner->request, [&](auto& coordinator, Outbox* out) {
    HandOver(coordinator, std::move(replied), owner->asked, out);
  });
}

void Node::Handle(GossipReceived input) {
  inbound_.HandleInbound();
  auto answer = AnswerToProbe(input.message, options_.self, ring_.swim().boot());
  if (answer) {
    // A copy that knows what it is must not keep the node from coming back.
    if (ring_.refused() || input.address.empty()) return;
    effects_->push_back(
        SendGossip{.address = std::move(input.address), .message = *std::move(answer)});
    return;
  }
  Outbox out = OutboxOf(kRing);
  ring_.HandleGossip(input.message, &out, input.address);
}

void Node::Reply(RequestId request, Status status, PeerValue value) {
  effects_->push_back(AnswerPeer{.request = request,
                                 .reply = {.status = std::move(status),
                                           .stale_sender = false,
                                           .copied_sender = false,
                                           .version = state_->version,
                                           .newer = {},
                                           .value = std::move(value)}});
}

void Node::ReplyStale(RequestId request) {
  ++counters_.stale_requests;
  effects_->push_back(
      AnswerPeer{.request = request,
                 .reply = {.status = FailedPrecondition("the ring has changed: it is at version {}",
                                                        state_->version),
                           .stale_sender = true,
                           .copied_sender = false,
                           .version = state_->version,
                           .newer = ring_.committed(),
                           .value = {}}});
}

FenceVerdict Node::VerdictOn(const PeerRequest& input) const {
  const FenceVerdict verdict = Fence(*state_, input.sender, input.message);
  const bool pulls = std::holds_alternative<SyncDigests>(input.message) ||
                     std::holds_alternative<SyncEntries>(input.message) ||
                     std::holds_alternative<SyncClaims>(input.message) ||
                     std::holds_alternative<SyncFetch>(input.message);
  const NodeMutations& mutations = options_.mutations;
  if ((verdict == FenceVerdict::kStaleSender && mutations.no_fence) ||
      (verdict == FenceVerdict::kBehind && mutations.snapshot_before_fence && pulls)) {
    return FenceVerdict::kPass;
  }
  return verdict;
}

void Node::Handle(PeerRequest input) {
  inbound_.HandleInbound();
  if (RefusedAsACopy(input) || AnsweredForDisks(input)) return;
  switch (VerdictOn(input)) {
    case FenceVerdict::kStranger:
      return Reply(input.request,
                   Unavailable("node {} is not in this cluster", input.sender.node.value()), {});
    case FenceVerdict::kStaleSender:
      return ReplyStale(input.request);
    case FenceVerdict::kBehind: {
      if (behind_.size() >= kMaxBehind) {
        return Reply(input.request, Unavailable("this node has an outdated cluster state"), {});
      }
      if (behind_.empty()) behind_until_ = scene_.time.now + kBehindAtMost;
      Outbox out = OutboxOf(kRing);
      ring_.AskForState(input.sender, &out);
      behind_.push_back(std::move(input));
      return;
    }
    case FenceVerdict::kPass:
      break;
  }
  const bool needs_state = NeedsStateInReply(input, *state_, ring_.reachability());
  if (auto* message = std::get_if<RegisterMessage>(&input.message)) {
    if (needs_state) {
      ReplyStale(input.request);
    } else {
      Reply(input.request, OkStatus(), {});
    }
    Outbox out = OutboxOf(kRing);
    return ring_.HandleMessage(input.sender.node, std::move(*message), &out);
  }
  if (std::holds_alternative<JoinCluster>(input.message)) return HandleJoin(std::move(input));
  if (needs_state) return ReplyStale(input.request);
  if (scene_.self == kNoMember) {
    return Reply(input.request, Unavailable("this node does not belong to the cluster"), {});
  }
  if (AwaitsMigration(*state_) && IsAboutStore(input.message)) {
    return Reply(input.request, CheckMigrated(*this), {});
  }
  if (std::holds_alternative<SyncOffer>(input.message)) return HandleOffer(input);
  if (IsForeignToLeaver(input.message)) {
    return Reply(
        input.request,
        Unavailable(
            "this node is leaving the ring, and accepts no writes as a fallback for other nodes"),
        {});
  }
  if (coordinators_.size() >= 2 * options_.max_requests) {
    return Reply(input.request, ResourceExhausted("too many requests are running; retry later"),
                 {});
  }
  const RequestId request = input.request;
  Begin(request, ReplicaRequest(std::move(input)));
}

// Whether it is a write that this node would have to hand off, and it is about to go.
bool Node::IsForeignToLeaver(const PeerMessage& message) const {
  const bool writes =
      std::holds_alternative<ReplicaPut>(message) || std::holds_alternative<ReplicaCommit>(message);
  if (!writes || state_->members[scene_.self].role != MemberRole::kLeaving) return false;
  const PartitionHomes& partition =
      state_->placement[PartitionsOf(message, state_->partition_bits).front().value()];
  const std::vector<MemberIndex> homes = WriteSetsOf(partition, kMaxReplicas).members;
  return std::find(homes.begin(), homes.end(), scene_.self) == homes.end();
}

void Node::HandleOffer(const PeerRequest& input) {
  const auto& offer = std::get<SyncOffer>(input.message);
  Reply(input.request, OkStatus(),
        schedule_.HandleOffer(offer.partition, input.sender.node, scene_));
}

void Node::HandleJoin(PeerRequest input) {
  const Member member = std::get<JoinCluster>(input.message).member;
  const Member* known = state_->FindMember(member.node);
  const RequestId request = input.request;
  const bool is_own_word = known != nullptr && input.sender.node == member.node;
  if (is_own_word && known->address != member.address) HearOfAddress(member.node, member.address);
  // The sender cannot vote until it knows where the members are that have moved before it.
  if (is_own_word && !input.sender.cluster.IsNil() && input.sender.version < state_->version) {
    OutboxOf(kRing).Ask(
        member.node, RegisterMessage(StateNotice{.header = HeaderAfter(state_), .state = state_}));
  }
  if (known != nullptr && known->address == member.address) {
    return Reply(request, OkStatus(), StateReply{.state = state_});
  }
  if (known == nullptr && AwaitsMigration(*state_)) return Reply(request, CheckMigrated(*this), {});
  const Member* unfinished = FindUnfinished(*state_, member);
  const Peer* peer = unfinished == nullptr ? nullptr : ring_.swim().table().Find(unfinished->node);
  if (peer != nullptr && peer->boot.counter != 0 && peer->IsUp()) {
    return Reply(request,
                 Unavailable("cannot join: {} at {} is node {}, which was alive a moment ago",
                             member.name, member.address, unfinished->node),
                 {});
  }
  const RingLevel newest = LevelOfNewcomer(input.sender);
  Outbox out = OutboxOf(kRing);
  const auto maker = [member, newest,
                      told = ToldAddresses()](const ClusterState& state) -> StatusOr<ClusterState> {
    if (state.FindMember(member.node) != nullptr) {
      return WithAddress(state, member.node, member.address, told);
    }
    RETURN_IF_ERROR(CheckNewcomer(state, newest));
    return WithJoining(state, member);
  };
  ring_.Propose(
      std::nullopt, std::nullopt, maker,
      [this, request, member](const RingControl::Outcome& outcome, Outbox* /*out*/) {
        // Another member may have proposed the same address first.
        const Member* const listed = ring_.committed()->FindMember(member.node);
        if (!outcome.status.ok() && listed != nullptr && listed->address == member.address) {
          return Reply(request, OkStatus(), StateReply{.state = ring_.committed()});
        }
        Reply(request, outcome.status, StateReply{.state = outcome.state});
      },
      &out);
}

}  // namespace carillon
