#include "server/node/repair/handoff.h"

#include <algorithm>

#include "base/invariant.h"
#include "ring/placement/replica_rules.h"
#include "server/node/repair/digest_sums.h"

namespace carillon {

void Handoff::Start(Outbox* out) {
  if (state_ == State::kNew) Rest(Duration(0), out);  // what it holds from an earlier life
}

void Handoff::Rest(Duration pause, Outbox* out) {
  state_ = State::kIdle;
  look_at_ = out->scene().time.now + pause;
  out->WakeAt(look_at_);
}

void Handoff::HandleNewState(Outbox* out) {
  has_looked_ = false;
  if (state_ == State::kIdle) Rest(kRoundPause, out);
}

void Handoff::HandleNewNumbers(Outbox* out) {
  if (state_ == State::kNew) return;
  has_looked_ = false;
  holds_.clear();
  out->scene().foreign->Forget();
  left_.clear();
  offers_.clear();
  have_.clear();
  Rest(kRoundPause, out);
}

void Handoff::HandleTime(Outbox* out) {
  if (state_ != State::kIdle || out->scene().time.now < look_at_) return;
  state_ = State::kLooking;
  looked_under_ = out->scene().state->version;
  out->scene().foreign->BeginLook();
  out->Do(ListHeld{.operation = out->Begin(), .buckets = NarrowBuckets(*out->scene().state)});
}

bool Handoff::IsForeign(PartitionId partition, const Scene& scene) const {
  if (partition.value() >= scene.state->placement.size()) return false;
  const WriteSets sets = WriteSetsOf(scene.state->placement[partition.value()], kMaxReplicas);
  return std::find(sets.members.begin(), sets.members.end(), scene.self) == sets.members.end();
}

void Handoff::Handle(HeldDone done, Outbox* out) {
  if (state_ != State::kLooking) return;
  if (!done.status.ok()) {  // what is held is not known: no less than before
    has_looked_ = false;
    return Rest(kRoundPause, out);
  }
  holds_.clear();
  for (const PartitionId partition : done.partitions) {
    if (IsForeign(partition, out->scene())) holds_.insert(partition);
  }
  out->scene().foreign->EndLook(holds_);                  // scans show it from here on
  for (const auto& [partition, bucket] : done.buckets) {  // scans always show these (LentOf)
    if (!IsReplica(*out->scene().state, partition, bucket, out->scene().node)) {
      holds_.insert(partition);
    }
  }
  has_looked_ = looked_under_ == out->scene().state->version;
  left_.assign(holds_.begin(), holds_.end());
  Next(out);
}

void Handoff::Next(Outbox* out) {
  if (holds_.empty()) handed_off_since_ = looked_under_;
  if (left_.empty()) return Rest(holds_.empty() ? kIdlePause : kRoundPause, out);
  state_ = State::kSumming;
  out->Do(ListDigests{.operation = out->Begin(), .partition = left_.front(), .only_total = true});
}

void Handoff::Skip(Outbox* out) {
  left_.pop_front();
  Next(out);
}

// Whether the replicas of a surplus bucket could confirm it now. Otherwise anti-entropy brings them
// what they lack.
bool Handoff::MayDrop(const std::string& bucket, const Scene& scene) const {
  if (scene.state->settling && scene.state->settling->before.contains(bucket)) return false;
  return std::ranges::none_of(
      ReplicasOf(*scene.state, left_.front(), bucket),
      [&](MemberIndex one) { return scene.reachability->IsDead(scene.NodeOf(one)); });
}

void Handoff::Handle(DigestsDone done, Outbox* out) {
  if (state_ != State::kSumming) return;
  const Scene& scene = out->scene();
  summed_under_ = scene.state->version;
  total_ = {};
  surplus_.clear();
  for (const DigestLine& line : done.lines) {
    if (IsReplica(*scene.state, left_.front(), line.bucket, scene.node)) continue;
    AddDigest(line, &total_);
    AddDigest(line, &surplus_[line.bucket]);
  }
  const auto may_drop = [&](const auto& one) { return MayDrop(one.first, scene); };
  if (!done.status.ok() ||
      (!IsForeign(left_.front(), scene) && std::ranges::none_of(surplus_, may_drop))) {
    return Skip(out);
  }
  Offer(out);
}

void Handoff::Offer(Outbox* out) {
  const Scene& scene = out->scene();
  state_ = State::kOffering;
  have_.clear();
  offers_.clear();
  const WriteSets sets = WriteSetsOf(scene.state->placement[left_.front().value()], kMaxReplicas);
  for (const MemberIndex home : sets.members) {
    const NodeId& node = scene.NodeOf(home);
    if (home == scene.self || scene.reachability->IsDead(node)) continue;
    offers_.emplace(out->Ask(node, SyncOffer{.partition = left_.front()}), node);
  }
  if (offers_.empty()) Judge(out);
}

void Handoff::Handle(PeerReplied replied, Outbox* out) {
  const auto offer = offers_.find(replied.operation);
  if (offer == offers_.end()) return;
  const auto* reply = std::get_if<OfferReply>(&replied.reply.value);
  if (replied.reply.status.ok() && reply != nullptr && reply->done && reply->total == total_) {
    have_.insert(offer->second);
  }
  offers_.erase(offer);
  if (offers_.empty() && state_ == State::kOffering) Judge(out);
}

void Handoff::Judge(Outbox* out) {
  INVARIANT(state_ == State::kOffering && offers_.empty() && !left_.empty());
  const Scene& scene = out->scene();
  const PartitionId partition = left_.front();
  // A node confirms only the buckets that it keeps, which a change of the partition alters.
  if (summed_under_ < scene.state->placement[partition.value()].changed) return Skip(out);
  if (!IsForeign(partition, scene)) return JudgeBuckets(out);
  const ReplicaRules rules(*scene.state);
  const auto enough = [&](const std::vector<MemberIndex>& set) {
    const auto has = [&](MemberIndex home) { return have_.contains(scene.NodeOf(home)); };
    if (scene.mutations.drop_hint_early && std::any_of(set.begin(), set.end(), has)) return true;
    return rules.AreDurable(set, has);
  };
  const WriteSets sets = WriteSetsOf(scene.state->placement[partition.value()], kMaxReplicas);
  if (!enough(sets.homes) || !enough(sets.next)) return Skip(out);
  state_ = State::kDropping;
  drops_ = 1;
  keeps_some_ = false;
  // From now on, and once more when it is over: scans may end in between.
  scene.foreign->HandleGivenAway(partition, scene.time.now);
  out->Do(DropPartition{.operation = out->Begin(), .partition = partition, .total = total_});
}

void Handoff::JudgeBuckets(Outbox* out) {
  const Scene& scene = out->scene();
  const PartitionId partition = left_.front();
  const auto has = [&](MemberIndex replica) {
    return have_.contains(scene.NodeOf(replica)) || scene.mutations.drops_surplus_early;
  };
  drops_ = 0;
  for (const auto& [bucket, sum] : surplus_) {
    if (!MayDrop(bucket, scene)) continue;
    if (!std::ranges::all_of(ReplicasOf(*scene.state, partition, bucket), has)) continue;
    ++drops_;
    out->Do(DropPartition{
        .operation = out->Begin(), .partition = partition, .total = sum, .bucket = bucket});
  }
  if (drops_ == 0) return Skip(out);
  state_ = State::kDropping;
  keeps_some_ = drops_ < surplus_.size();
  scene.foreign->Take(partition);  // any surplus bucket may have lines, so its drop leaves a gap
  scene.foreign->HandleGivenAway(partition, scene.time.now);
}

void Handoff::Handle(const DropDone& done, Outbox* out) {
  if (state_ != State::kDropping) return;
  if (done.status.ok() && done.dropped) {
    out->scene().foreign->HandleGivenAway(left_.front(), out->scene().time.now);
    ++dropped_;
  } else {
    keeps_some_ = true;
  }
  if (--drops_ > 0) return;
  if (!keeps_some_) holds_.erase(left_.front());
  Skip(out);
}

std::optional<PartitionId> Handoff::dropping() const {
  return state_ == State::kDropping ? std::optional(left_.front()) : std::nullopt;
}

}  // namespace carillon
