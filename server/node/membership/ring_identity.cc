// Two processes with one identity: what this node makes of it, of itself and of others.
#include <algorithm>

#include "ring/changes/readmission.h"
#include "ring/report/cluster_problems.h"
#include "ring/report/old_copy.h"
#include "ring/state/losses.h"
#include "server/node/membership/old_directory.h"
#include "server/node/membership/ring_control.h"

namespace carillon {
namespace {

constexpr Duration kLookForRuling = std::chrono::seconds(5);
constexpr Duration kPollCountsFor = 3 * kLookForRuling;

// Whether an admin has readmitted the member, and no new node has come to replace it.
bool AwaitsItsReturn(const ClusterState& state, const Member& member) {
  return IsVacant(state, member) &&
         std::ranges::none_of(state.staged, [&](const StagedChange& change) {
           return change.kind == StagedChange::Kind::kReplace && change.node == member.node;
         });
}

}  // namespace

bool RingControl::IsCopy(const PeerSender& sender) const {
  const Peer* peer = swim_.table().Find(sender.node);
  if (peer == nullptr || peer->boot.id == 0 || sender.boot.id == 0) return false;
  return sender.boot.counter < peer->boot.counter || IsOtherLife(sender.boot, peer->boot);
}

void RingControl::HearOfOther(const BootId& other, Outbox* out) {
  const BootId& own = swim_.boot();
  if (other.counter != 0 && other.counter < own.counter) return;  // it is the older one
  const IdentityGuard::Advice advice = guard_.HearOfOther(other);
  SaveWhatIsDue(out);
  switch (advice) {
    case IdentityGuard::Advice::kNothing:
      return;
    case IdentityGuard::Advice::kSilence:
      return ReportRefusal(out);
    case IdentityGuard::Advice::kContend: {
      const std::uint64_t ruled = committed()->FindMember(self_)->life.counter;
      const std::uint64_t counter = std::max({own.counter, ruled + 1, other.counter + 1});
      return AskForRuling(self_, {.counter = counter, .id = own.id}, out);
    }
    case IdentityGuard::Advice::kInsist:
      if (other.counter != 0) swim_.RaiseLife(out->scene().time.now, other.counter + 1);
      return;
  }
}

void RingControl::Do(const IdentityConflict& effect, Outbox* out) {
  if (effect.node == self_) return HearOfOther(effect.seen, out);
  const Instant now = out->scene().time.now;
  const Member* const member = committed()->FindMember(effect.node);
  if (member == nullptr) return;
  Duplicate& duplicate = duplicates_[effect.node];
  const bool is_alone = reachability_.IsDead(effect.node) || duplicate.address == member->address;
  // A refused process goes on asking for the time, once a second.
  const bool is_news =
      !duplicate.seen || now - *duplicate.seen > kPollCountsFor || is_alone != duplicate.was_alone;
  duplicate.seen = now;
  duplicate.was_alone = is_alone;
  if (is_news) {
    out->Do(Alarm{.text = is_alone
                              ? fmt::format("{} runs on an old copy of its data directory: {}",
                                            member->name, RemedyFor(effect.node, now))
                              : fmt::format("two processes run as node {}: {}", effect.node.value(),
                                            AdviceOnCopies(member->address, duplicate.address))});
  }
  // Who takes a readmitted node's place is decided by HearOfPoll.
  if (!IsVacant(*committed(), *member)) AskForRuling(effect.node, effect.known, out);
}

void RingControl::HearOfPoll(const PeerSender& sender, Outbox* out) {
  const Member* const member = committed()->FindMember(sender.node);
  const Peer* const peer = swim_.table().Find(sender.node);
  if (sender.cluster != committed()->cluster || member == nullptr || peer == nullptr) return;
  if (sender.boot.id == 0 || sender.boot.id == member->life.id) return;
  // A refused process does not gossip, and so knows nothing of who is up.
  const bool is_up = !refused() && peer->IsUp();
  // The poll of a copy counts while its node still seems up. An admin runs `force-recover` as soon
  // as the node is listed as dead, and without a poll that command would leave the copy refused.
  if (is_up && !IsCopy(sender)) return;
  const Instant now = out->scene().time.now;
  polls_[sender.node] = {.life = sender.boot, .at = now};
  if (refused() || is_up) return;
  // A node behind a firewall polls too, and is no copy.
  if (sender.boot.id != peer->boot.id && (member->life != BootId{} || IsCopy(sender))) {
    duplicates_[sender.node].seen = now;
    duplicates_[sender.node].was_alone = true;
  }
  if (!AwaitsItsReturn(*committed(), *member)) return;
  AskForRuling(sender.node, LifeAfterAllKnown(*member, sender.boot), out,
               /*only_if_readmitted=*/true);
}

// `life` with a number that supersedes the member's other lives, in a ruling and in gossip.
BootId RingControl::LifeAfterAllKnown(const Member& member, const BootId& life) const {
  const Peer* const peer = swim_.table().Find(member.node);
  const BootId& known = peer == nullptr ? guard_.dispute().other : peer->boot;
  return {.counter = std::max({life.counter, member.life.counter, known.counter}) + 1,
          .id = life.id};
}

// The refused processes that run while their node is down.
std::map<NodeId, BootId> RingControl::OldCopies(Instant now) const {
  std::map<NodeId, BootId> copies;
  if (refused()) copies[self_] = swim_.boot();
  for (const auto& [node, poll] : polls_) {
    const auto answer = answers_.find(node);
    const bool serves = refused()
                            ? answer != answers_.end() && now - answer->second < kPollCountsFor
                            : !reachability_.IsDead(node);
    if (!serves && now - poll.at < kPollCountsFor) copies[node] = poll.life;
  }
  return copies;
}

std::string RingControl::RemedyFor(const NodeId& node, Instant now) const {
  const Member* const member = committed()->FindMember(node);
  if (member == nullptr) return {};
  std::vector<NodeId> nodes = {node};
  for (const auto& [other, life] : OldCopies(now)) nodes.push_back(other);
  return AdviceOnOldCopy(*committed(), *member, nodes).text;
}

// A new generation voids all votes, so it does not matter which of them an old copy has forgotten.
void RingControl::RuleForOldCopies(ClusterState* recovered, const NodeTime& time) const {
  std::size_t copies = 0;
  for (const auto& [node, life] : OldCopies(time.now)) {
    const auto index = recovered->IndexOf(node);
    if (!index) continue;
    Member& member = recovered->members[*index];
    member.life = LifeAfterAllKnown(member, life);
    ++copies;
  }
  for (const std::string& bucket : BucketsOnAtMost(copies, *recovered)) {
    AddLoss(recovered, bucket, {.cause = LossCause::kForcedRecovery});
  }
}

void RingControl::HandleCaughtUp(Outbox* out) {
  guard_.HandleCaughtUp();
  SaveWhatIsDue(out);
}

void RingControl::ReportRefusal(Outbox* out) {
  WaitForRuling(out);
  out->Do(Alarm{.text = guard_.refusal()});
}

// The ring may have said which process is this node.
void RingControl::AdoptRuling(Outbox* out) {
  const bool was_refused = refused();
  const bool changed = guard_.HandleState(*committed());
  if (changed && refused()) return ReportRefusal(out);
  SaveWhatIsDue(out);
  const Member* member = committed()->FindMember(self_);
  if (guard_.IsRuled() && member != nullptr) {
    swim_.RaiseLife(out->scene().time.now, member->life.counter);
  }
  if (!was_refused || refused()) return;
  out->Do(Alarm{.text = "the cluster has chosen this process as the node: it serves again, and "
                        "copies the data that it has missed from the other replicas"});
  wait_until_.reset();
  SwimEffects effects;
  swim_.Start(out->scene().time.now, &effects);
  Carry(std::move(effects), out);
}

// Every member that notices proposes; the first wins, and the others find it done.
void RingControl::AskForRuling(const NodeId& node, const BootId& life, Outbox* out,
                               bool only_if_readmitted) {
  if (asking_for_ruling_ || !WithLife(*committed(), node, life).ok()) return;
  asking_for_ruling_ = true;
  const auto maker = [this, node, life,
                      only_if_readmitted](const ClusterState& state) -> StatusOr<ClusterState> {
    const Member* member = state.FindMember(node);
    const bool is_lost = node == self_ && member != nullptr && !guard_.IsOwn(member->life.id);
    if (is_lost) return FailedPrecondition("the cluster has chosen another process as this node");
    if (only_if_readmitted && member != nullptr && !AwaitsItsReturn(state, *member)) {
      return FailedPrecondition("another process has taken the place of {}", member->name);
    }
    return WithLife(state, node, life);
  };
  Propose(
      std::nullopt, std::nullopt, maker,
      [this](const Outcome& /*outcome*/, Outbox* /*out*/) { asking_for_ruling_ = false; }, out);
}

// One save at a time: of the register, or of the dispute.
void RingControl::SaveWhatIsDue(Outbox* out) {
  if (saving_ || saving_dispute_) return;
  if (save_next_) return Do(*std::exchange(save_next_, std::nullopt), out);
  if (guard_.dispute() == saved_dispute_) return;
  saving_as_ = guard_.dispute();
  saving_dispute_ = out->Begin();
  out->Do(SaveRing{.operation = *saving_dispute_, .what = saving_as_});
}

void RingControl::WaitForRuling(Outbox* out) {
  const bool waits = refused() || guard_.dispute() != saved_dispute_;
  wait_until_ = waits ? std::optional(out->scene().time.now + kLookForRuling) : std::nullopt;
  SaveWhatIsDue(out);
  if (!refused()) return;
  guard_.SetRemedy(RemedyFor(self_, out->scene().time.now));
  AskForNewerState(out);
}

}  // namespace carillon
