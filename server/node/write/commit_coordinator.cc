#include "server/node/write/commit_coordinator.h"

#include <algorithm>
#include <map>

#include "base/invariant.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "base/reason.h"
#include "ring/changes/bucket_change.h"
#include "ring/state/bucket_ttl.h"
#include "server/node/protocol/request_checks.h"
#include "server/node/write/expiry_span.h"

namespace carillon {
namespace {

std::vector<ChunkInfo> AddedBy(const Commit& commit) {
  std::vector<ChunkInfo> added = commit.chunks;
  std::erase_if(added, [](const ChunkInfo& chunk) { return IsRemoval(chunk.key); });
  return added;
}

std::vector<ChunkKey> RemovedIn(const Commit& commit) {
  std::vector<ChunkKey> removed;
  for (const ChunkInfo& chunk : commit.chunks) {
    if (IsRemoval(chunk.key)) removed.push_back(RemovedBy(chunk.key));
  }
  return removed;
}

Status CheckRemovals(const Commit& commit) {
  const std::vector<ChunkKey> removed = RemovedIn(commit);
  if (removed.empty()) return OkStatus();
  for (const ChunkInfo& chunk : AddedBy(commit)) {
    if (std::find(removed.begin(), removed.end(), chunk.key) == removed.end()) continue;
    return InvalidArgument("chunk {} is both added and removed", ToString(chunk.key));
  }
  return OkStatus();
}

}  // namespace

CommitCoordinator::CommitCoordinator(CommitInput input, std::uint64_t max_future_seconds)
    : input_(std::move(input)), max_future_seconds_(max_future_seconds) {}

void CommitCoordinator::Fail(Status status, Outbox* out) {
  INVARIANT(phase_ != Phase::kAnswered);
  out->AnswerError(std::move(status));
  phase_ = Phase::kAnswered;
}

Status CommitCoordinator::Check(const Scene& scene) const {
  const Commit& commit = input_.commit;
  ASSIGN_OR_RETURN(const BucketProperties* bucket, FindBucket(*scene.state, commit.bucket));
  RETURN_IF_ERROR(Validate(commit));
  RETURN_IF_ERROR(CheckRemovals(commit));
  const bool adds = !AddedBy(commit).empty();
  if (adds) RETURN_IF_ERROR(CheckOpen(commit.bucket, *bucket));
  const std::uint64_t max_future = max_future_seconds_ + scene.set_back_seconds;
  // Chunks that a shortened ttl hides can be removed or replaced. ChooseTtl refuses a second that
  // is gone.
  const bool may_be_hidden = !RemovedIn(commit).empty();
  const BucketProperties forever{.ttl_seconds = 0};
  RETURN_IF_ERROR(
      CheckEpoch(commit.epoch, may_be_hidden ? forever : *bucket, scene.now_seconds(), max_future));
  // A seal far ahead would call seconds complete that have not happened yet.
  if (commit.seal) {
    RETURN_IF_ERROR(
        Annotate(CheckEpoch(commit.seal->epoch, forever, scene.now_seconds(), max_future), "seal"));
  }
  const StorePlace place =
      PlaceOf(*scene.state, commit.bucket, ManifestKey(commit.epoch, commit.dc));
  return CheckRoute(*scene.state, input_.route, place.partition);
}

void CommitCoordinator::Start(Outbox* out) {
  if (Status status = Check(out->scene()); !status.ok()) return Fail(std::move(status), out);
  const Commit& commit = input_.commit;
  if (commit.seal) seal_.Prepare(commit, out->scene());
  version_ = out->scene().state->version;
  wait_.End();
  phase_ = Phase::kChecking;
  filled_ = durable_ = false;
  repairs_ = ChunkRepairs();
  removals_ = ChunkRemovals();
  stats_ = StatRounds();
  removed_stats_ = StatRounds();
  ttl_.reset();
  extensions_wanted_.clear();
  if (commit.chunks.empty()) return WriteSeal(out);
  std::vector<ChunkInfo> added = AddedBy(commit);
  if (added.empty()) return Write(out);
  // The successor of a chunk has one key, which every deletion of the chunk puts.
  const auto scope = added.size() < commit.chunks.size() ? StatRounds::Scope::kContestedHomes
                                                         : StatRounds::Scope::kHomes;
  stats_.Start(commit.bucket, std::move(added), scope, out);
  const ClusterState& state = *out->scene().state;
  if (state.FindBucket(commit.bucket)->ttl_seconds == 0) return;
  std::vector<ChunkInfo> removed;
  for (ChunkKey& key : RemovedIn(commit)) removed.push_back({.key = std::move(key)});
  if (removed.empty()) return;
  removed_stats_.Start(commit.bucket, std::move(removed), StatRounds::Scope::kAnyBytes, out);
}

void CommitCoordinator::BeginAgain(Outbox* out) {
  if (out->scene().state->version > version_) return Start(out);
  wait_.Begin(out);
}

// Of a chunk that a home has with other bytes.
Status CommitCoordinator::CheckContested(std::size_t chunk) const {
  if (stats_.IsAgreed(chunk)) return OkStatus();
  const ChunkInfo& info = stats_.chunks()[chunk];
  const auto& others = stats_.Others(chunk);
  if (std::ranges::any_of(others, [](const auto& one) { return one.second.value_bytes == 0; })) {
    return CommitNamesRemoved(info.key);
  }
  if (stats_.IsFound(chunk) && stats_.MayBeAgreed(chunk)) {
    return Unavailable(
        "chunk {} is also stored with other bytes, and too few replicas respond to decide between "
        "them",
        ToString(info.key));
  }
  const ChunkFound other = others.empty() ? ChunkFound() : others.front().second;
  return WithReason(
      FailedPrecondition(
          "chunk {} is stored with {} bytes and crc {:08x}, the commit says {} and {:08x}",
          ToString(info.key), other.value_bytes, other.value_crc, info.value_bytes, info.value_crc),
      ErrorReason::kChunkDiffers);
}

Status CommitCoordinator::CheckStored() const {
  const std::vector<ChunkInfo>& chunks = stats_.chunks();
  std::size_t missing = 0;
  std::string first_missing;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    if (stats_.IsContested(i)) {
      RETURN_IF_ERROR(CheckContested(i));
    } else if (!stats_.IsFound(i)) {
      if (missing++ == 0) first_missing = ToString(chunks[i].key);
    } else if (!stats_.IsAgreed(i) && stats_.IsUnclaimed(i)) {
      return Unavailable(
          "chunk {} is on too few of its replicas. Fallbacks do not count, because the chunk "
          "number contains no writer id, so another writer may have used the key",
          ToString(chunks[i].key));
    }
  }
  if (missing == 0) return OkStatus();
  if (!stats_.doubt().ok()) {
    return Unavailable(
        "{} of {} chunks were not found, the first is {}; not all replicas could be checked: {}",
        missing, chunks.size(), first_missing, Message(stats_.doubt()));
  }
  return WithReason(FailedPrecondition("{} of {} chunks are not stored, the first is {}", missing,
                                       chunks.size(), first_missing),
                    ErrorReason::kChunkNotStored);
}

// Has a chunk that fewer than w homes have sent to those that are up and lack it: a write that was
// acknowledged by others in their place, or never.
bool CommitCoordinator::Fill(Outbox* out) {
  if (std::exchange(filled_, true)) return false;
  std::vector<ChunkRepairs::Order> orders;
  for (std::size_t i = 0; i < stats_.chunks().size(); ++i) {
    if (!stats_.IsFound(i) || stats_.IsAgreed(i)) continue;
    std::vector<MemberIndex> lacking = stats_.HomesLacking(i);
    if (lacking.empty()) continue;
    orders.push_back({.id = i,
                      .info = stats_.chunks()[i],
                      .from = stats_.Having(i),
                      .to = std::move(lacking),
                      .ttl_seconds = ttl_});
  }
  if (orders.empty()) return false;
  phase_ = Phase::kFilling;
  repairs_.Add(input_.commit.bucket, std::move(orders), out);
  return true;
}

void CommitCoordinator::HandleFilled(Outbox* out) {
  for (const ChunkRepairs::Result& result : repairs_.TakeResults()) {
    if (result.status.ok() || result.status.code() == StatusCode::kAlreadyExists) {
      stats_.NoteSent(result.id, result.home, result.status.ok());
    }
  }
  HandleChecked(out);
}

Status CommitCoordinator::ChooseTtl(const Scene& scene) {
  if (ttl_) return OkStatus();
  const Epoch epoch = input_.commit.epoch;
  ASSIGN_OR_RETURN(const BucketProperties* bucket, FindBucket(*scene.state, input_.commit.bucket));
  for (std::size_t i = 0; i < removed_stats_.chunks().size(); ++i) {
    if (removed_stats_.IsFound(i) || removed_stats_.doubt().ok()) continue;
    return Unavailable("the replicas of chunk {}, which is to be replaced, do not respond: {}",
                       ToString(removed_stats_.chunks()[i].key), Message(removed_stats_.doubt()));
  }
  std::optional<ExpirySpan> span = removed_stats_.Expiry();
  // The successor of a hidden chunk was put with an expiry that only lasts until this commit.
  const BucketEdges edges = EdgesOf(*scene.state, input_.commit.bucket, scene.now_seconds());
  const bool replaces_hidden = !removed_stats_.chunks().empty() && epoch < edges.ShownFor(1);
  if (!replaces_hidden) Widen(stats_.Expiry(), &span);
  const std::uint64_t expire_at = span ? span->latest : ExpireAt(epoch, bucket->ttl_seconds);
  if (IsExpired(expire_at, scene.now_seconds())) {
    RETURN_IF_ERROR(CheckEpoch(epoch, *bucket, scene.now_seconds(), kMaxEpoch));
  }
  ttl_ = TtlUntil(epoch, expire_at);
  return OkStatus();
}

bool CommitCoordinator::ExpiresEarly(std::size_t chunk) const {
  const std::optional<ExpirySpan>& span = stats_.Expiry(chunk);
  return ttl_ && span &&
         LaterExpiry(span->earliest, ExpireAt(input_.commit.epoch, *ttl_)) != span->earliest;
}

// Requires: CheckStored has passed, so that these bytes replace no committed ones.
bool CommitCoordinator::Extend(Outbox* out) {
  std::vector<ChunkRepairs::Order> orders;
  for (std::size_t i = 0; i < stats_.chunks().size(); ++i) {
    if (!ExpiresEarly(i)) continue;
    orders.push_back({.id = i,
                      .info = stats_.chunks()[i],
                      .from = stats_.Having(i),
                      .to = stats_.Having(i),
                      .replaces = true,
                      .ttl_seconds = ttl_});
    extensions_wanted_[i] =
        std::min<std::size_t>(orders.back().to.size(),
                              out->scene().state->FindBucket(input_.commit.bucket)->AcksWanted());
  }
  if (orders.empty()) return false;
  phase_ = Phase::kExtending;
  repairs_.Add(input_.commit.bucket, std::move(orders), out);
  return true;
}

void CommitCoordinator::HandleExtended(Outbox* out) {
  for (const ChunkRepairs::Result& result : repairs_.TakeResults()) {
    std::size_t& wanted = extensions_wanted_[result.id];
    // ALREADY_EXISTS: the chunk was removed meanwhile, which the manifest's replicas will report.
    const bool counts = result.status.ok() || result.status.code() == StatusCode::kAlreadyExists;
    if (counts && wanted > 0) --wanted;
  }
  for (const auto& [chunk, wanted] : extensions_wanted_) {
    if (wanted == 0) continue;
    return Fail(Unavailable("too few replicas have stored chunk {} with its longer ttl: try again",
                            ToString(stats_.chunks()[chunk].key)),
                out);
  }
  Write(out);
}

void CommitCoordinator::HandleChecked(Outbox* out) {
  if (stats_.stale_ring() || removed_stats_.stale_ring()) return BeginAgain(out);
  if (Status status = ChooseTtl(out->scene()); !status.ok()) return Fail(std::move(status), out);
  if (Fill(out)) return;
  if (Status status = CheckStored(); !status.ok()) return Fail(std::move(status), out);
  if (!Extend(out)) Write(out);
}

void CommitCoordinator::Write(Outbox* out) {
  const Scene& scene = out->scene();
  Commit commit = input_.commit;
  const BucketProperties* const bucket = scene.state->FindBucket(commit.bucket);
  if (bucket == nullptr) return Fail(NotFound("no bucket '{}'", commit.bucket), out);
  phase_ = Phase::kWriting;
  if (!scene.mutations.seals_with_chunks) commit.seal.reset();
  if (scene.state->level < kLevelOfLinesCrcs) {
    for (ChunkInfo& chunk : commit.chunks) chunk.lines_crc = 0;
  }
  const StorePlace place =
      PlaceOf(*scene.state, commit.bucket, ManifestKey(commit.epoch, commit.dc));
  writes_.Start(ReplicaCommit{.place = place,
                              .commit = std::move(commit),
                              .ttl_seconds = ttl_.value_or(bucket->ttl_seconds),
                              .sync = bucket->sync},
                input_.commit.bucket, out);
}

// Once the manifest is durable other bytes under its keys can never be committed, and give way.
void CommitCoordinator::Repair(Outbox* out) {
  if (!durable_ || out->scene().mutations.commit_repairs_nothing) return;
  std::vector<ChunkRepairs::Order> orders;
  for (std::size_t i = 0; i < stats_.chunks().size(); ++i) {
    if (!stats_.IsContested(i)) continue;
    std::vector<MemberIndex> differing = stats_.HomesDiffering(i);
    if (differing.empty() || !stats_.IsFound(i)) continue;
    orders.push_back({.id = i,
                      .info = stats_.chunks()[i],
                      .from = stats_.Having(i),
                      .to = differing,
                      .replaces = true,
                      .ttl_seconds = ttl_});
    for (const MemberIndex home : differing) stats_.NoteSent(i, home, /*stored=*/true);
  }
  if (!orders.empty()) repairs_.Add(input_.commit.bucket, std::move(orders), out);
}

void CommitCoordinator::Remove(Outbox* out) {
  INVARIANT(writes_.verdict() == ReplicaWrites::Verdict::kMet);  // the entries go before the bytes
  const std::vector<ChunkKey> removed = RemovedIn(input_.commit);
  if (!removed.empty() && !out->scene().mutations.removes_lines_only) {
    removals_.Start(input_.commit.bucket, removed, out);
  }
}

bool CommitCoordinator::AddsNewChunks() const {
  const std::vector<ChunkInfo>& chunks = input_.commit.chunks;
  if (chunks.empty()) return input_.follows_chunks;
  return !writes_.already_stored() &&
         std::ranges::any_of(chunks, [](const ChunkInfo& one) { return !IsRemoval(one.key); });
}

void CommitCoordinator::WriteSeal(Outbox* out) {
  const Commit& commit = input_.commit;
  INVARIANT(durable_ || commit.chunks.empty());  // a seal promises its commit
  if (out->scene().state->FindBucket(commit.bucket) == nullptr) {
    return Fail(NotFound("no bucket '{}'", commit.bucket), out);
  }
  phase_ = Phase::kSealing;
  seal_.Start(input_, AddsNewChunks(), out);
}

void CommitCoordinator::Handle(StatDone done, Outbox* out) {
  removed_stats_.Handle(done, out);
  stats_.Handle(std::move(done), out);
  Repair(out);
  GoOn(out);
}

void CommitCoordinator::Handle(ReadDone done, Outbox* out) {
  repairs_.Handle(std::move(done), out);
  GoOn(out);
}

void CommitCoordinator::Handle(const WriteDone& done, Outbox* out) {
  repairs_.Handle(done, out);
  writes_.Handle(done, out);
  seal_.Handle(done, out);
  removals_.Handle(done, out);
  GoOn(out);
}

void CommitCoordinator::HandleTime(Outbox* out) {
  if (phase_ != Phase::kAnswered && wait_.IsOver(out->scene()))
    return Fail(StateWait::Error(), out);
  if (!wait_.waits()) {
    stats_.HandleTime(out);
    removed_stats_.HandleTime(out);
  }
  if (phase_ >= Phase::kWriting && !input_.commit.chunks.empty()) writes_.HandleTime(out);
  removals_.HandleTime(out);
  if (phase_ >= Phase::kSealing) seal_.HandleTime(out);
  GoOn(out);
}

// Members have other places in a newer cluster state: nothing goes on that names them.
void CommitCoordinator::HandleNewState(Outbox* out) {
  writes_.AskNobodyElse();
  seal_.AskNobodyElse();
  removals_.Stop();
  repairs_ = ChunkRepairs();
  stats_ = StatRounds();
  removed_stats_ = StatRounds();
  if (phase_ != Phase::kAnswered) Start(out);
}

void CommitCoordinator::GoOn(Outbox* out) {
  if (wait_.waits()) return;
  const bool knows_removed = removed_stats_.chunks().empty() || removed_stats_.done();
  if (phase_ == Phase::kChecking && stats_.done() && knows_removed) HandleChecked(out);
  if (phase_ == Phase::kFilling && repairs_.done()) HandleFilled(out);
  if (phase_ == Phase::kExtending && repairs_.done()) HandleExtended(out);
  if (phase_ == Phase::kWriting || phase_ == Phase::kSealing) HandleVerdict(out);
  if (phase_ != Phase::kRepairing || !repairs_.done()) return;
  if (!stats_.idle() && !stats_.late()) return;
  switch (removals_.verdict()) {
    case ReplicaWrites::Verdict::kWaiting:
      return;
    case ReplicaWrites::Verdict::kStale:
      return BeginAgain(out);
    case ReplicaWrites::Verdict::kLost:
      return Fail(
          Unavailable("the chunks are removed from the list, but their bytes are still stored: {}",
                      Message(removals_.error())),
          out);
    case ReplicaWrites::Verdict::kMet:
      break;
  }
  return input_.commit.seal ? WriteSeal(out) : Answer(out);
}

void CommitCoordinator::HandleVerdict(Outbox* out) {
  const bool sealing = phase_ == Phase::kSealing;
  const ReplicaWrites& writes = sealing ? seal_.writes() : writes_;
  switch (writes.verdict()) {
    case ReplicaWrites::Verdict::kWaiting:
      return;
    case ReplicaWrites::Verdict::kStale:
      return BeginAgain(out);
    case ReplicaWrites::Verdict::kLost:
      // Of a chunk that was removed: its writer is to put it again, and hears so.
      if (writes.error().code() == StatusCode::kAlreadyExists) {
        return Fail(
            Restate(writes.error(), StatusCode::kFailedPrecondition, Message(writes.error())), out);
      }
      return Fail(writes.error(), out);
    case ReplicaWrites::Verdict::kMet:
      if (sealing) {
        const std::vector<ChunkInfo>& chunks = input_.commit.chunks;
        if (!chunks.empty()) input_.origin.cell = chunks.back().key.cell;
        if (seal_.Finish(input_.origin, out)) Answer(out);
        return;
      }
      phase_ = Phase::kRepairing;
      durable_ = true;
      stats_.AskAgain(out);
      Remove(out);
      return Repair(out);
  }
}

void CommitCoordinator::Answer(Outbox* out) {
  const Commit& commit = input_.commit;
  const ReplicaWrites& writes = commit.chunks.empty() ? seal_.writes() : writes_;
  INVARIANT(phase_ != Phase::kAnswered && writes.verdict() == ReplicaWrites::Verdict::kMet);
  phase_ = Phase::kAnswered;
  out->AnswerWith(WriteAnswer{.cost = {.replicas_written = writes.acks()},
                              .already_stored = writes.already_stored(),
                              .is_late = seal_.is_late()});
}

}  // namespace carillon
