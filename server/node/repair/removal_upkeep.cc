#include "server/node/repair/removal_upkeep.h"

#include <utility>

namespace carillon {

void RemovalUpkeep::Rest(Outbox* out) {
  state_ = State::kIdle;
  open_.clear();
  stats_ = StatRounds();  // frees the last batch
  look_at_ = out->scene().time.now + kPause;
  out->WakeAt(look_at_);
}

void RemovalUpkeep::Ask(std::vector<OpenRemoval> closed, Outbox* out) {
  state_ = State::kAskingStore;
  asked_ = out->Begin();
  out->Do(ListRemovals{.operation = *asked_, .done = std::move(closed)});
}

void RemovalUpkeep::Handle(RemovalsDone done, Outbox* out) {
  if (asked_ != done.operation) return;
  asked_.reset();
  const Scene& scene = out->scene();
  const bool has_work = done.status.ok() && !done.open.empty() && scene.self != kNoMember;
  if (!has_work || scene.mutations.removals_stay_open) return Rest(out);
  const std::string bucket = done.open.front().bucket;
  std::vector<ChunkInfo> chunks;  // as they are when they are removed
  for (OpenRemoval& removal : done.open) {
    if (removal.bucket != bucket) break;
    chunks.push_back({.key = removal.chunk});
    open_.push_back(std::move(removal));
  }
  // Of a bucket that is gone nothing is served.
  if (scene.state->FindBucket(bucket) == nullptr) return Ask(std::exchange(open_, {}), out);
  state_ = State::kAskingHomes;
  stats_.Start(bucket, std::move(chunks), StatRounds::Scope::kHomes, out);
  HandleAsked(out);
}

void RemovalUpkeep::HandleAsked(Outbox* out) {
  if (state_ != State::kAskingHomes || !stats_.done()) return;
  if (stats_.stale_ring()) return Rest(out);
  std::vector<ChunkKey> left;
  for (std::size_t i = 0; i < open_.size(); ++i) {
    if (!stats_.IsAgreed(i)) left.push_back(open_[i].chunk);
  }
  state_ = State::kRemoving;
  removals_.Start(open_.front().bucket, left, out);
  HandleRemoved(out);
}

void RemovalUpkeep::HandleRemoved(Outbox* out) {
  if (state_ != State::kRemoving) return;
  if (removals_.verdict() == ChunkRemovals::Verdict::kWaiting) return;
  if (removals_.verdict() != ChunkRemovals::Verdict::kMet) return Rest(out);
  Ask(std::exchange(open_, {}), out);
}

void RemovalUpkeep::Handle(StatDone done, Outbox* out) {
  stats_.Handle(std::move(done), out);
  HandleAsked(out);
}

void RemovalUpkeep::Handle(const WriteDone& done, Outbox* out) {
  removals_.Handle(done, out);
  HandleRemoved(out);
}

void RemovalUpkeep::HandleTime(Outbox* out) {
  stats_.HandleTime(out);
  HandleAsked(out);
  removals_.HandleTime(out);
  HandleRemoved(out);
  if (state_ == State::kIdle && out->scene().time.now >= look_at_) Ask({}, out);
}

// Members may have other numbers: what is under way is looked at again later.
void RemovalUpkeep::HandleNewState(Outbox* out) {
  stats_ = StatRounds();
  removals_ = ChunkRemovals();
  if (state_ == State::kAskingHomes || state_ == State::kRemoving) Rest(out);
}

}  // namespace carillon
