#include "server/node/read/range_coordinator.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "base/invariant.h"
#include "ring/state/bucket_ttl.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

// Checks bucket, filter, and range; cuts off what has expired.
StatusOr<EpochRange> CheckRead(const Scene& scene, const std::string& bucket, EpochRange range,
                               const ChunkFilter& filter, bool with_hidden = false) {
  RETURN_IF_ERROR(FindBucket(*scene.state, bucket).status());
  RETURN_IF_ERROR(Validate(filter));
  return ReadableRange(range, *scene.state, bucket, scene.now_seconds(), with_hidden);
}

// Keeps the chunks that match and are not removed; seconds without any go. One whose matching
// chunks were all removed stays, so that whoever keeps what it was sees its new revision.
// Returns the keys of matching chunks that were removed.
std::vector<ChunkKey> ApplyFilter(const ChunkFilter& filter, std::vector<Second>* seconds,
                                  RemovedCrcs* crcs = nullptr) {
  for (Second& second : *seconds) {
    std::erase_if(second.chunks,
                  [&](const ChunkInfo& chunk) { return !filter.Matches(chunk.key); });
  }
  std::erase_if(*seconds, [](const Second& second) { return second.chunks.empty(); });
  std::vector<ChunkKey> removed;
  for (Second& second : *seconds) {
    for (const ChunkInfo& line : second.chunks) {
      if (IsRemoval(line.key)) removed.push_back(RemovedBy(line.key));
    }
    LeaveOutRemoved(&second.chunks, crcs);
  }
  return removed;
}

// Whether a page must be read again, and cannot yet.
bool IsBehind(const PageReads& page, const Scene& scene) {
  return page.stale_ring() && scene.state->version <= page.version();
}

// With all members up but one, a page is partial only for a moment: during a handoff, until a node
// that has started knows what it holds, or until a new cluster state arrives.
bool IsPartialBriefly(const Scene& scene) {
  const auto members = std::views::iota(std::size_t{0}, scene.state->members.size());
  return std::ranges::count_if(members, [&](std::size_t member) {
           return !scene.IsUp(static_cast<MemberIndex>(member));
         }) <= 1;
}

}  // namespace

ListCoordinator::ListCoordinator(ListSecondsInput input) : input_(std::move(input)) {}

void ListCoordinator::Fail(Status status, Outbox* out) {
  INVARIANT(!done_);
  out->AnswerError(std::move(status));
  done_ = true;
}

void ListCoordinator::Start(Outbox* out) {
  const auto range =
      CheckRead(out->scene(), input_.bucket, input_.range, input_.filter, input_.with_hidden);
  if (!range.ok()) return Fail(range.status(), out);
  const std::uint32_t wanted =
      input_.max_chunks == 0 ? kMaxListedChunks : std::min(input_.max_chunks, kMaxListedChunks);
  wait_.End();
  retry_.Cancel();
  unchecked_.reset();
  begins_expired_ = range->first > input_.range.first;
  page_.Start(input_.bucket, *range, input_.filter.dc, wanted, out, input_.wait_seconds);
  Conclude(out);
}

void ListCoordinator::Handle(ScanDone done, Outbox* out) {
  if (done_ || page_.done()) return;
  page_.Handle(std::move(done), out);
  Conclude(out);
}

void ListCoordinator::Handle(StatDone done, Outbox* out) {
  if (done_ || !unchecked_) return;
  stats_.Handle(std::move(done), out);
  HandleChecked(out);
}

void ListCoordinator::HandleNewState(Outbox* out) {
  if (!done_) Start(out);
}

void ListCoordinator::HandleTime(Outbox* out) {
  if (done_) return;
  if (wait_.IsOver(out->scene())) return Fail(StateWait::Error(), out);
  if (retry_.IsDue(out->scene())) return Start(out);
  if (unchecked_) {
    stats_.HandleTime(out);
    return HandleChecked(out);
  }
  if (page_.done()) return;
  page_.HandleTime(out);
  Conclude(out);
}

void ListCoordinator::Conclude(Outbox* out) {
  if (done_ || !page_.done()) return;
  const Scene& scene = out->scene();
  if (page_.stale_ring()) {
    return IsBehind(page_, scene) ? wait_.Begin(out) : Start(out);
  }
  Status status = page_.StatusUnlessPartial(input_.allow_partial);
  if (!status.ok()) return Fail(std::move(status), out);
  const bool reads_again = page_.partial() && !input_.allow_partial &&
                           (!input_.handles_partial || IsPartialBriefly(scene));
  if (reads_again && retry_.Schedule(out)) return;
  std::optional<Shortfall> shortfall;
  if (!input_.handles_partial)
    shortfall = ShortfallOfPage(page_, input_.bucket, input_.range, scene);
  if (shortfall && !input_.allow_partial) return Fail(shortfall->Refusal(), out);
  std::vector<Second> seconds = page_.TakeSeconds();
  INVARIANT(!page_.partial() || std::ranges::none_of(seconds, &Second::complete));
  for (Second& second : seconds) second.complete = second.complete && !shortfall;
  RemovedCrcs crcs;
  std::vector<ChunkKey> removed = ApplyFilter(input_.filter, &seconds, &crcs);
  std::vector<ChunkKey> unconfirmed = page_.unconfirmed();
  std::erase_if(unconfirmed, [&](const ChunkKey& key) { return !input_.filter.Matches(key); });
  std::set<std::string> dcs;
  for (const auto& [dc, mark] : page_.marks()) dcs.insert(dc);
  for (const Second& second : seconds) dcs.insert(second.dc);  // its writers may never seal
  std::vector<std::string> idle_dcs;
  for (const std::string& dc : dcs) {
    if (!scene.watermarks->HasLiveWriter(input_.bucket, dc)) idle_dcs.push_back(dc);
  }
  CheckDisputed(SecondsAnswer{.seconds = std::move(seconds),
                              .next_from = page_.next_from(),
                              .watermarks = {page_.marks().begin(), page_.marks().end()},
                              .partial = page_.partial() || shortfall.has_value(),
                              .removed = std::move(removed),
                              .idle_dcs = std::move(idle_dcs),
                              .unconfirmed = std::move(unconfirmed),
                              .removed_crcs = std::move(crcs),
                              .begins_expired = begins_expired_,
                              .without = page_.without(),
                              .waited_to = page_.waited_to()},
                out);
}

// A chunk that is about to expire may be gone for that reason.
bool ListCoordinator::SeparatesLostAt(Epoch epoch) const {
  constexpr std::uint64_t kExpiresSoon = 60;  // seconds
  if (input_.lost == LostChunks::kSought && epoch >= edges_.ShownFor(kExpiresSoon)) {
    return true;
  }
  return input_.lost != LostChunks::kListed && edges_.HasOpenLossAt(epoch);
}

void ListCoordinator::CheckDisputed(SecondsAnswer answer, Outbox* out) {
  edges_ = EdgesOf(*out->scene().state, input_.bucket, out->scene().now_seconds());
  std::vector<ChunkInfo> disputed;
  for (const Second& second : answer.seconds) {
    if (!edges_.ExcusesMissingChunkAt(second.epoch) && !SeparatesLostAt(second.epoch)) continue;
    disputed.insert(disputed.end(), second.chunks.begin(), second.chunks.end());
  }
  if (disputed.empty()) {
    out->AnswerWith(std::move(answer));
    done_ = true;
    return;
  }
  unchecked_ = std::move(answer);
  stats_.Start(input_.bucket, std::move(disputed), StatRounds::Scope::kHomes, out);
}

// A chunk stays listed if a node that may have it has not answered.
void ListCoordinator::HandleChecked(Outbox* out) {
  if (!stats_.done()) return;
  SecondsAnswer answer = *std::exchange(unchecked_, std::nullopt);
  if (stats_.stale_ring()) {
    return out->scene().state->version <= page_.version() ? wait_.Begin(out) : Start(out);
  }
  std::set<ChunkKey> missing;
  for (std::size_t i = 0; i < stats_.chunks().size() && stats_.doubt().ok(); ++i) {
    const ChunkInfo& chunk = stats_.chunks()[i];
    const Epoch epoch = chunk.key.epoch;
    const bool was_removed = std::ranges::any_of(  // since the list
        stats_.Others(i), [](const StatRounds::Other& one) { return one.second.value_bytes == 0; });
    if (stats_.IsFound(i) || was_removed) continue;
    if (stats_.IsContested(i) && epoch < edges_.disputed) continue;  // nothing expires that way
    missing.insert(chunk.key);
    // The entry of a chunk that was given up still holds its key, which a refill must know.
    const bool names_closed = input_.lost == LostChunks::kListed && epoch >= edges_.disputed;
    if (names_closed || !edges_.ExcusesMissingChunkAt(epoch)) answer.lost.push_back(chunk);
  }
  for (Second& second : answer.seconds) {
    const auto is_missing = [&](const ChunkInfo& one) { return missing.contains(one.key); };
    std::vector<ChunkInfo> taken;
    std::ranges::copy_if(second.chunks, std::back_inserter(taken), is_missing);
    std::erase_if(second.chunks, is_missing);
    second.revision -= RevisionOf(taken);  // so that a refill outdates what was computed of it
  }
  std::erase_if(answer.seconds, [&](const Second& second) {
    return second.chunks.empty() && std::ranges::none_of(answer.removed, [&](const ChunkKey& key) {
             return IsOfSecond(key, second);
           });
  });
  out->AnswerWith(std::move(answer));
  done_ = true;
}

RangeCoordinator::RangeCoordinator(ReadRangeInput input) : input_(std::move(input)) {}

void RangeCoordinator::End(Status status, Outbox* out) {
  INVARIANT(!done_);
  INVARIANT(!status.ok() || (!scanning_ && !again_ && seconds_.empty() && reads_.empty()));
  out->EndStream(std::move(status));
  done_ = true;
}

void RangeCoordinator::Start(Outbox* out) {
  const auto range = CheckRead(out->scene(), input_.bucket, input_.range, input_.filter);
  if (!range.ok()) return End(range.status(), out);
  input_.range = *range;
  next_from_ = range->first;
  Scan(out);
}

void RangeCoordinator::Scan(Outbox* out) {
  if (out->scene().state->FindBucket(input_.bucket) == nullptr) {
    return End(NotFound("no bucket '{}'", input_.bucket), out);
  }
  scanning_ = true;
  retry_.Cancel();
  wait_.End();
  page_.Start(input_.bucket, {.first = *next_from_, .limit = input_.range.limit}, input_.filter.dc,
              kPageChunks, out);
  Conclude(out);
}

void RangeCoordinator::Handle(ScanDone done, Outbox* out) {
  if (done_) return;
  if (reads_.Handle(done, out)) GoOn(out);
  if (done_) return;
  if (again_) {
    again_->Handle(done, out);
    ConcludeAgain(out);
    if (done_) return;
  }
  page_.Handle(std::move(done), out);
  Conclude(out);
}

void RangeCoordinator::LookAgain(Outbox* out) {
  if (out->scene().state->FindBucket(input_.bucket) == nullptr) {
    return End(NotFound("no bucket '{}'", input_.bucket), out);
  }
  INVARIANT(reads_.IsAtChangedSecond());
  const StreamItem& end = reads_.front();
  again_retry_.Cancel();
  again_.emplace();
  again_->Start(input_.bucket, {.first = end.epoch, .limit = Epoch(end.epoch.value() + 1)}, end.dc,
                kPageChunks, out);
  ConcludeAgain(out);
}

void RangeCoordinator::ConcludeAgain(Outbox* out) {
  if (!again_ || !again_->done() || again_retry_.is_scheduled()) return;
  if (again_->stale_ring()) {  // HandleNewState looks again
    if (!IsBehind(*again_, out->scene())) LookAgain(out);
    return;
  }
  Status status = again_->StatusUnlessPartial(input_.allow_partial);
  if (!status.ok()) return End(std::move(status), out);
  if (again_->partial()) {
    if (!input_.allow_partial && again_retry_.Schedule(out)) return;
    const Epoch epoch = reads_.front().epoch;
    const EpochRange second{.first = epoch, .limit = Epoch(epoch.value() + 1)};
    if (!HandleShortfall(ShortfallOfReplicas(input_.bucket, second), out)) return;
  }
  std::vector<Second> seconds = again_->TakeSeconds();
  again_.reset();
  again_retry_ = {};
  ApplyFilter(input_.filter, &seconds);
  const auto second = std::ranges::find(seconds, reads_.front().dc, &Second::dc);
  StatusOr<std::vector<ChunkInfo>> rest = reads_.RestOfSecond(
      second == seconds.end() ? std::vector<ChunkInfo>() : std::move(second->chunks));
  if (!rest.ok()) return End(rest.status(), out);
  for (ChunkInfo& chunk : *rest) AddRead(std::move(chunk), out);
  reads_.PutFirst(rest->size());
  GoOn(out);
}

void RangeCoordinator::HandleNewState(Outbox* out) {
  if (done_) return;
  reads_.HandleNewState(out);
  if (again_) LookAgain(out);
  if (done_) return;
  if (scanning_) return Scan(out);
  GoOn(out);
}

void RangeCoordinator::Conclude(Outbox* out) {
  if (!scanning_ || !page_.done() || retry_.is_scheduled()) return;
  if (page_.stale_ring()) {
    return IsBehind(page_, out->scene()) ? wait_.Begin(out) : Scan(out);
  }
  Status status = page_.StatusUnlessPartial(input_.allow_partial);
  if (!status.ok()) return End(std::move(status), out);
  if (page_.partial() && !input_.allow_partial && retry_.Schedule(out)) return;
  scanning_ = false;
  retry_ = {};
  const Scene& scene = out->scene();
  const EpochRange rest{.first = *next_from_, .limit = input_.range.limit};
  std::optional<Shortfall> shortfall = ShortfallOfPage(page_, input_.bucket, rest, scene);
  if (!shortfall && reads_.expiry().IsOvertakenAt(scene.time.now)) {
    const auto left = CheckRead(scene, input_.bucket, rest, input_.filter);
    if (left.ok() && left->first > rest.first)
      shortfall = ShortfallOfExpiry(input_.bucket, rest.first);
  }
  if (shortfall && !HandleShortfall(*shortfall, out)) return;
  std::vector<Second> seconds = page_.TakeSeconds();
  ApplyFilter(input_.filter, &seconds);
  for (Second& second : seconds) seconds_.push_back(std::move(second));
  next_from_ = page_.next_from();
  GoOn(out);
}

bool RangeCoordinator::HandleShortfall(const Shortfall& shortfall, Outbox* out) {
  if (input_.allow_partial) {
    MarkPartial(out);
  } else {
    End(shortfall.Refusal(), out);
  }
  return !done_;
}

void RangeCoordinator::MarkPartial(Outbox* out) {
  if (std::exchange(partial_, true)) return;
  StreamItem item;
  item.kind = StreamItem::Kind::kPartial;
  out->Emit(std::move(item));
}

void RangeCoordinator::AddRead(ChunkInfo chunk, Outbox* out) {
  StreamItem item;
  item.key = ToString(chunk.key);
  const StorePlace place = PlaceOf(*out->scene().state, input_.bucket, item.key);
  const ChunkPlace at{.partition = place.partition, .key = chunk.key};
  const std::size_t bytes = chunk.value_bytes;
  events_ += chunk.events;
  item.info = std::move(chunk);
  reads_.AddRead(std::move(item), input_.bucket, at, bytes, OrderedReads::Kind::kOfRange, out);
}

// Adds the next chunk of `second`, or, when all are added, its end.
void RangeCoordinator::AddFrom(Second* second, Outbox* out) {
  if (next_chunk_ < second->chunks.size()) {
    return AddRead(std::move(second->chunks[next_chunk_++]), out);
  }
  StreamItem item;
  item.kind = StreamItem::Kind::kSecondEnd;
  item.epoch = second->epoch;
  item.dc = second->dc;
  // As of when the page was read, however late the reader takes it.
  item.complete = !partial_ && second->complete;
  item.revision = second->revision;
  reads_.AddReady(std::move(item));
  const Epoch ended = second->epoch;
  seconds_.pop_front();
  next_chunk_ = 0;
  const bool enough = input_.max_events != 0 && events_ >= input_.max_events;
  if (enough && (seconds_.empty() || seconds_.front().epoch != ended)) {
    seconds_.clear();
    next_from_.reset();
  }
}

void RangeCoordinator::GoOn(Outbox* out) {
  reads_.EmitReady(out);
  while (!seconds_.empty() && reads_.HasRoom()) AddFrom(&seconds_.front(), out);
  reads_.EmitReady(out);
  const std::optional<Shortfall>& shortfall = reads_.shortfall();
  const bool may_wait = shortfall && shortfall->cause != Shortfall::Cause::kExpiry;
  if (shortfall && (input_.allow_partial || !may_wait) && !HandleShortfall(*shortfall, out)) return;
  if (reads_.IsAtChangedSecond()) {
    if (!again_) LookAgain(out);
    return;
  }
  if (!seconds_.empty() || scanning_) return;
  if (next_from_) return Scan(out);
  if (reads_.empty() && (!shortfall || HandleShortfall(*shortfall, out))) End(OkStatus(), out);
}

void RangeCoordinator::Handle(ReadDone done, Outbox* out) {
  if (done_) return;
  reads_.Handle(std::move(done), out);
  GoOn(out);
}

void RangeCoordinator::HandleTime(Outbox* out) {
  if (done_) return;
  if (wait_.IsOver(out->scene())) return End(StateWait::Error(), out);
  if (retry_.IsDue(out->scene())) {
    Scan(out);
    if (done_) return;
  }
  if (again_retry_.IsDue(out->scene())) {
    LookAgain(out);
    if (done_) return;
  }
  if (scanning_ && !page_.done()) {
    page_.HandleTime(out);
    Conclude(out);
    if (done_) return;
  }
  if (again_) {
    again_->HandleTime(out);
    ConcludeAgain(out);
    if (done_) return;
  }
  reads_.HandleTime(out);
  GoOn(out);
}

void RangeCoordinator::Handle(const CreditInput& credit, Outbox* out) {
  if (done_) return;
  reads_.AddCredit(credit.items);
  GoOn(out);
}

}  // namespace carillon
