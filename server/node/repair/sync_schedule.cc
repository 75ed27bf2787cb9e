#include "server/node/repair/sync_schedule.h"

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "ring/changes/settling.h"

namespace carillon {
namespace {

constexpr Duration kNever = std::chrono::hours(1);
constexpr Duration kOfferForgottenAfter = std::chrono::minutes(2);

// Whether the partition of a pull that began at the version `began` has not changed since.
bool IsCurrent(const PullKey& key, StateVersion began, const ClusterState& state) {
  return key.partition.value() < state.placement.size() &&
         began >= state.placement[key.partition.value()].changed;
}

// Whether a pull leaves out some buckets, and so cannot stand in for a pull of another reason.
bool TakesSomeBuckets(SyncReason reason) {
  return reason == SyncReason::kHandoff || reason == SyncReason::kSettle;
}

}  // namespace

std::string_view ToString(SyncReason reason) {
  switch (reason) {
    case SyncReason::kDeletions:
      return "deletions";
    case SyncReason::kMove:
      return "move";
    case SyncReason::kSettle:
      return "settle";
    case SyncReason::kHandoff:
      return "handoff";
    case SyncReason::kAntiEntropy:
      return "anti-entropy";
  }
  return "?";
}

void SyncSchedule::Want(const PullKey& key, SyncReason reason, Instant not_before) {
  const auto running = running_.find(key);
  if (running != running_.end() &&
      (!TakesSomeBuckets(running->second.reason) || reason == running->second.reason)) {
    return;
  }
  const auto [it, fresh] =
      wanted_.try_emplace(key, Wanted{.reason = reason, .not_before = not_before});
  if (reason == SyncReason::kAntiEntropy) it->second.also_compares = true;
  if (fresh || reason >= it->second.reason) return;
  it->second.reason = reason;
  it->second.not_before = not_before;
}

namespace {

// A home that is gone for good (being removed, and dead) is not waited for. One that only leaves
// is, though it seems dead: it may have what the others have not.
auto Gone(const Scene& scene) {
  return [&scene](MemberIndex home) {
    return IsGoneForGood(scene.state->members[home]) &&
           scene.reachability->IsDead(scene.NodeOf(home));
  };
}

}  // namespace

bool SyncSchedule::HasEnough(const PartitionHomes& partition, const Move& move,
                             const Scene& scene) const {
  if (scene.mutations.one_source) return !move.pulled.empty();
  const auto pulled = [&](MemberIndex home) { return move.pulled.contains(scene.NodeOf(home)); };
  return rules_.HasEnough(partition, scene.self, pulled, Gone(scene));
}

bool SyncSchedule::HasEnoughToSettle(const PartitionHomes& partition, const Move& settle,
                                     const Scene& scene) const {
  const auto pulled = [&](MemberIndex home) { return settle.pulled.contains(scene.NodeOf(home)); };
  if (scene.mutations.settles_unpulled) return true;
  return rules_.HasSettled(partition, scene.self, pulled, Gone(scene));
}

void SyncSchedule::WantMoves(const Scene& scene) {
  for (std::size_t p = 0; p < scene.state->placement.size(); ++p) {
    const PartitionHomes& partition = scene.state->placement[p];
    const PartitionId id(static_cast<std::uint16_t>(p));
    if (!rules_.MustGet(partition, scene.self)) {
      moves_.erase(id);
      continue;
    }
    Move& move = moves_[id];
    if (move.changed != partition.changed) move = {.changed = partition.changed, .pulled = {}};
    if (HasEnough(partition, move, scene)) continue;
    for (const MemberIndex home : partition.homes) {
      const NodeId& source = scene.NodeOf(home);
      if (home != scene.self && !move.pulled.contains(source)) {
        Want({.partition = id, .source = source}, SyncReason::kMove, scene.time.now);
      }
    }
  }
}

// A partition that was had once since the change stays had, whatever its phase comes to: who stays
// a home gets what is written, and who becomes one again pulls.
void SyncSchedule::WantSettling(const Scene& scene) {
  const StateVersion since = scene.state->settling ? scene.state->settling->since : StateVersion();
  if (since != settling_since_) {
    settles_.clear();
    settled_.clear();
    settling_since_ = since;
  }
  if (!scene.state->settling) return;
  for (std::size_t p = 0; p < scene.state->placement.size(); ++p) {
    const PartitionHomes& partition = scene.state->placement[p];
    const PartitionId id(static_cast<std::uint16_t>(p));
    if (!Contains(WriteSetsOf(partition, kMaxReplicas).members, scene.self)) {
      settles_.erase(id);
      settled_.erase(id);
      continue;
    }
    Move& settle = settles_[id];
    if (settle.changed != partition.changed) settle = {.changed = partition.changed, .pulled = {}};
    if (HasEnoughToSettle(partition, settle, scene)) settled_.insert(id);
    if (settled_.contains(id)) continue;
    const bool reads_next = partition.phase == Phase::kReadNew;
    for (const MemberIndex home : reads_next ? partition.next : partition.homes) {
      const NodeId& source = scene.NodeOf(home);
      if (home != scene.self && !settle.pulled.contains(source)) {
        Want({.partition = id, .source = source}, SyncReason::kSettle, scene.time.now);
      }
    }
  }
}

void SyncSchedule::WantAntiEntropy(const Scene& scene, bool thorough) {
  ++rounds_;
  for (std::size_t p = 0; p < scene.state->placement.size(); ++p) {
    const PartitionHomes& partition = scene.state->placement[p];
    const WriteSets sets = WriteSetsOf(partition, kMaxReplicas);
    if (!Contains(sets.members, scene.self)) continue;
    for (const MemberIndex home : sets.members) {
      if (home == scene.self || !scene.IsUp(home)) continue;
      const PullKey key{.partition = PartitionId(static_cast<std::uint16_t>(p)),
                        .source = scene.NodeOf(home)};
      Want(key, SyncReason::kAntiEntropy, scene.time.now);
      // A running pull may have listed the damage before the reason for this request arose.
      if (thorough) wanted_.try_emplace(key, Wanted{.not_before = scene.time.now});
      const auto wanted = wanted_.find(key);
      if (wanted == wanted_.end()) continue;
      if (thorough || (rounds_ + p) % kThoroughEvery == 0) wanted->second.thorough = true;
    }
  }
}

void SyncSchedule::UpdateCatchUps(const Scene& scene) {
  const bool begins = std::exchange(begins_catch_up_, false);
  if (!begins && catch_ups_.empty()) return;
  const std::map<PullKey, CatchUp> before = std::exchange(catch_ups_, {});
  for (std::size_t p = 0; p < scene.state->placement.size(); ++p) {
    const WriteSets sets = WriteSetsOf(scene.state->placement[p], kMaxReplicas);
    if (!Contains(sets.members, scene.self)) continue;
    for (const MemberIndex home : sets.members) {
      const PullKey key{.partition = PartitionId(static_cast<std::uint16_t>(p)),
                        .source = scene.NodeOf(home)};
      if (begins && home != scene.self) catch_ups_.emplace(key, CatchUp());
      if (const auto left = before.find(key); left != before.end()) catch_ups_.insert(*left);
    }
  }
}

void SyncSchedule::WantCatchUps(const Scene& scene) {
  for (const auto& [key, catch_up] : catch_ups_) {
    if (!scene.reachability->IsUp(key.source) || scene.time.now < catch_up.not_before) continue;
    Want(key, catch_up.next, scene.time.now);
    if (const auto wanted = wanted_.find(key); wanted != wanted_.end()) {
      wanted->second.thorough = true;
    }
  }
}

void SyncSchedule::HandleCatchUpEnded(const PullKey& key, SyncReason reason, const Status& status,
                                      const Scene& scene) {
  const auto found = catch_ups_.find(key);
  if (found == catch_ups_.end() || TakesSomeBuckets(reason)) return;
  CatchUp& catch_up = found->second;
  if (!status.ok() && status.code() != StatusCode::kDataLoss) {
    catch_up.not_before = scene.time.now + options_.retry_after;
    if (++catch_up.failures < kMaxCatchUpFailures) return;
  } else if (reason == SyncReason::kDeletions) {
    catch_up.next = SyncReason::kAntiEntropy;
    return;
  }
  catch_ups_.erase(found);
}

std::size_t SyncSchedule::PartitionsToCatchUp(const Reachability& reachability) const {
  std::set<PartitionId> partitions;
  for (const auto& [key, catch_up] : catch_ups_) {
    if (reachability.IsUp(key.source)) partitions.insert(key.partition);
  }
  return partitions.size();
}

bool SyncSchedule::IsCatchingUp(const Reachability& reachability) const {
  return std::ranges::any_of(catch_ups_,
                             [&](const auto& one) { return reachability.IsUp(one.first.source); });
}

void SyncSchedule::WantAntiEntropyNow(const Scene& scene) {
  WantAntiEntropy(scene, /*thorough=*/true);
  wake_at_ = scene.time.now;
}

void SyncSchedule::SetCopiesBack(bool copies_back) {
  if (copies_back == copied_back_.has_value()) return;
  for (auto& [key, pull] : running_) pull.copies_back = false;
  if (copies_back) {
    copied_back_.emplace();
  } else {
    copied_back_.reset();
  }
}

// A failed pull is left to the next round.
void SyncSchedule::HandleCopyBackEnded(const PullKey& key, const Running& pull,
                                       const Status& status, const Scene& scene) {
  if (!copied_back_ || copied_back_->contains(key) || !status.ok()) return;
  if (pull.copies_back && IsCurrent(key, pull.began, *scene.state)) {
    copied_back_->emplace(key, pull.began);
  } else {
    Want(key, SyncReason::kAntiEntropy, scene.time.now);
  }
}

bool SyncSchedule::HasCopiedBack(const ClusterState& state, const NodeId& self) const {
  const std::optional<MemberIndex> member = state.IndexOf(self);
  if (!copied_back_ || !member) return false;
  for (std::size_t p = 0; p < state.placement.size(); ++p) {
    const WriteSets sets = WriteSetsOf(state.placement[p], kMaxReplicas);
    if (!Contains(sets.members, *member)) continue;
    for (const MemberIndex home : sets.members) {
      const PullKey key{.partition = PartitionId(static_cast<std::uint16_t>(p)),
                        .source = state.members[home].node};
      if (home != *member && !copied_back_->contains(key)) return false;
    }
  }
  return true;
}

void SyncSchedule::HandleNewState(const Scene& scene) {
  if (copied_back_) {
    std::erase_if(*copied_back_,
                  [&](const auto& one) { return !IsCurrent(one.first, one.second, *scene.state); });
  }
  rules_ = ReplicaRules(*scene.state);
  // What was pulled before this node gave the partition away says nothing of what it has.
  std::erase_if(offered_, [&](const auto& one) {
    return !IsSensible(one.first, SyncReason::kHandoff, scene);
  });
  UpdateCatchUps(scene);
  WantCatchUps(scene);
  WantMoves(scene);
  WantSettling(scene);
  wake_at_ = scene.time.now;
}

void SyncSchedule::HandleNewNumbers() {
  wanted_.clear();
  running_.clear();
  moves_.clear();
  settles_.clear();
  settled_.clear();
  offered_.clear();
  unreadable_.clear();
  if (copied_back_) copied_back_->clear();
  begins_catch_up_ = begins_catch_up_ || !catch_ups_.empty();
  catch_ups_.clear();
}

OfferReply SyncSchedule::HandleOffer(PartitionId partition, const NodeId& source,
                                     const Scene& scene) {
  const PullKey key{.partition = partition, .source = source};
  Offered& offered = offered_[key];
  offered.asked_at = scene.time.now;
  const bool is_current = offered.began >= scene.state->placement[partition.value()].changed;
  const OfferReply reply{.done = offered.done && is_current, .total = offered.total};
  // Each answer is good once: by the next offer there may be more to pull.
  offered.done = false;
  Want(key, SyncReason::kHandoff, scene.time.now);
  wake_at_ = scene.time.now;
  return reply;
}

bool SyncSchedule::IsSensible(const PullKey& key, SyncReason reason, const Scene& scene) const {
  if (key.partition.value() >= scene.state->placement.size()) return false;
  const PartitionHomes& partition = scene.state->placement[key.partition.value()];
  const auto source = scene.state->IndexOf(key.source);
  if (!source) return false;
  if (reason == SyncReason::kMove) {
    return rules_.MustGet(partition, scene.self) && Contains(partition.homes, *source);
  }
  if (reason == SyncReason::kSettle && settled_.contains(key.partition)) return false;
  return Contains(WriteSetsOf(partition, kMaxReplicas).members, scene.self);
}

// Two sources of a partition at once would both send what is missing: the second one, asked when
// the first is done, has little left to send.
bool SyncSchedule::IsPulling(PartitionId partition) const {
  const auto first = running_.lower_bound({.partition = partition, .source = NodeId()});
  return first != running_.end() && first->first.partition == partition;
}

std::optional<SyncSchedule::Pull> SyncSchedule::Next(const Scene& scene,
                                                     std::optional<PartitionId> dropping) {
  if (running_.size() >= options_.max_running) return std::nullopt;
  std::erase_if(wanted_,
                [&](const auto& one) { return !IsSensible(one.first, one.second.reason, scene); });
  auto best = wanted_.end();
  for (auto it = wanted_.begin(); it != wanted_.end(); ++it) {
    if (it->second.not_before > scene.time.now || IsPulling(it->first.partition)) continue;
    if (it->first.partition == dropping) continue;
    if (best == wanted_.end() || it->second.reason < best->second.reason) best = it;
  }
  if (best == wanted_.end()) return std::nullopt;
  const bool copies_back = copied_back_ && !copied_back_->contains(best->first) &&
                           best->second.reason == SyncReason::kAntiEntropy;
  const Pull pull{.key = best->first,
                  .reason = best->second.reason,
                  .bytes_per_second = options_.bytes_per_second / options_.max_running,
                  .thorough = best->second.thorough || copies_back};
  if (TakesSomeBuckets(pull.reason) && best->second.also_compares) {
    best->second.reason = SyncReason::kAntiEntropy;
  } else {
    wanted_.erase(best);
  }
  running_.emplace(
      pull.key,
      Running{.reason = pull.reason, .began = scene.state->version, .copies_back = copies_back});
  return pull;
}

void SyncSchedule::Ended(const PullKey& key, const Status& status, const DigestLine& total,
                         const Scene& scene) {
  const auto running = running_.find(key);
  if (running == running_.end()) return;
  const SyncReason reason = running->second.reason;
  const StateVersion began = running->second.began;
  const Running ended = running->second;
  running_.erase(running);
  HandleCopyBackEnded(key, ended, status, scene);
  wake_at_ = scene.time.now;
  HandleCatchUpEnded(key, reason, status, scene);
  if (reason == SyncReason::kDeletions) return;
  if (reason != SyncReason::kAntiEntropy) NoteOutcome(key, reason, status);
  if (!status.ok()) {
    // Anti-entropy has its next turn anyway.
    if (reason != SyncReason::kAntiEntropy) {
      Want(key, reason, scene.time.now + options_.retry_after);
    }
    return;
  }
  for (auto* moves : {&moves_, &settles_}) {
    const auto move = moves->find(key.partition);
    // What was pulled before the source knew of the change may miss what it took since; and
    // anti-entropy leaves out claims and expiring hours, and a handoff the shared buckets.
    if (reason == SyncReason::kSettle && moves == &moves_) continue;
    if (move != moves->end() && began >= move->second.changed &&
        reason != SyncReason::kAntiEntropy && reason != SyncReason::kHandoff) {
      move->second.pulled.insert(key.source);
    }
  }
  WantSettling(scene);
  const auto offered = offered_.find(key);
  if (offered != offered_.end() && reason != SyncReason::kAntiEntropy &&
      reason != SyncReason::kSettle) {
    offered->second.done = true;
    offered->second.total = total;
    offered->second.began = began;
  }
}

void SyncSchedule::NoteOutcome(const PullKey& key, SyncReason reason, const Status& status) {
  const bool is_repeated = unreadable_.erase(key) > 0;
  if (status.code() != StatusCode::kDataLoss) return;
  unreadable_[key] = {.error = status, .reason = reason, .is_repeated = is_repeated};
}

// A move or settling is blocked if it would lack sources even after all pulls that can succeed.
bool SyncSchedule::IsBlocked(const PullKey& key, SyncReason reason, const Scene& scene) const {
  if (!IsSensible(key, reason, scene)) return false;
  if (reason == SyncReason::kHandoff) return offered_.contains(key);
  const PartitionHomes& partition = scene.state->placement[key.partition.value()];
  const auto at_best = [&](Move move) {
    for (const MemberIndex home : WriteSetsOf(partition, kMaxReplicas).members) {
      const PullKey other{.partition = key.partition, .source = scene.NodeOf(home)};
      if (scene.IsUp(home) && !unreadable_.contains(other)) move.pulled.insert(other.source);
    }
    return move;
  };
  const auto move = moves_.find(key.partition);
  if (move != moves_.end() && !HasEnough(partition, at_best(move->second), scene)) return true;
  const auto settle = settles_.find(key.partition);
  return settle != settles_.end() && !settled_.contains(key.partition) &&
         !HasEnoughToSettle(partition, at_best(settle->second), scene);
}

std::map<PullKey, Status> SyncSchedule::BlockedPulls(const Scene& scene) const {
  std::map<PullKey, Status> blocked;
  for (const auto& [key, last] : unreadable_) {
    if (last.is_repeated && IsBlocked(key, last.reason, scene)) blocked.emplace(key, last.error);
  }
  return blocked;
}

void SyncSchedule::Tick(const Scene& scene) {
  const Instant now = scene.time.now;
  WantCatchUps(scene);
  WantMoves(scene);
  WantSettling(scene);
  if (now >= anti_entropy_at_) {
    if (anti_entropy_at_ != Instant{}) WantAntiEntropy(scene, /*thorough=*/false);
    const auto jitter = std::chrono::milliseconds(random_->Below(1000));
    anti_entropy_at_ = now + options_.anti_entropy_period + jitter;
  }
  std::erase_if(offered_,
                [&](const auto& one) { return one.second.asked_at + kOfferForgottenAfter < now; });
  std::erase_if(unreadable_, [&](const auto& one) {
    return !wanted_.contains(one.first) && !running_.contains(one.first);
  });
  wake_at_ = std::min(anti_entropy_at_, now + kNever);
  for (const auto& [key, wanted] : wanted_) {
    if (wanted.not_before > now) wake_at_ = std::min(wake_at_, wanted.not_before);
  }
  for (const auto& [key, catch_up] : catch_ups_) {
    if (catch_up.not_before > now) wake_at_ = std::min(wake_at_, catch_up.not_before);
  }
}

bool SyncSchedule::HasSettled(const Scene& scene) const {
  if (!scene.state->settling || scene.state->settling->since != settling_since_) return false;
  const std::vector<MemberIndex> waits = WaitsToSettle(*scene.state);
  return Contains(waits, scene.self) && settled_.size() == settles_.size();
}

std::vector<PartitionId> SyncSchedule::ReadyIn(Phase phase, const Scene& scene) const {
  std::vector<PartitionId> ready;
  for (const auto& [id, move] : moves_) {
    if (id.value() >= scene.state->placement.size()) continue;
    const PartitionHomes& partition = scene.state->placement[id.value()];
    if (partition.phase != phase || move.changed != partition.changed) continue;
    if (!rules_.MustGet(partition, scene.self) || Contains(partition.ready, scene.self)) continue;
    if (HasEnough(partition, move, scene)) ready.push_back(id);
  }
  return ready;
}

}  // namespace carillon
