#include "feed/follower.h"

#include <algorithm>
#include <set>
#include <utility>

namespace carillon {

StatusOr<std::uint64_t> ReadFloor(BucketStore* store, const std::string& system_bucket,
                                  const std::string& cell, const std::string& name,
                                  const std::string& bucket) {
  const EpochRange days = EpochsFrom(0, store->NowSeconds() + kDaySeconds);
  ASSIGN_OR_RETURN(
      const VersionsBySecond documents,
      ListVersions(store, system_bucket, {Epoch(0), "1", cell, kCheckpointType, name, 0},
                   Checkpoint::DocumentsOf(days)));
  if (documents.empty()) return 0;
  // Each day has the floor.
  ASSIGN_OR_RETURN(const StoredDocument day,
                   ReadDocument(store, system_bucket, documents.begin()->second));
  Checkpoint checkpoint;
  RETURN_IF_ERROR(checkpoint.AddDay(day.lines));
  const std::uint64_t floor = checkpoint.floor.value_or(0);
  const bool has_expired =
      !store->FindBucket(bucket) || Epoch(floor) < store->Edges(bucket).ShownFor(1);
  return has_expired ? 0 : floor;
}

Follower::Follower(BucketStore* store, SharedFeed* feed, FollowerSpec spec,
                   std::shared_ptr<Sink> sink, const FeedMutations& mutations)
    : store_(store),
      feed_(feed),
      spec_(std::move(spec)),
      sink_(std::move(sink)),
      mutations_(mutations),
      versions_(store, spec_.system_bucket) {}

void Follower::Unload(const Status& why) {
  state_.reset();
  sink_->Unload(why);
}

void Follower::Close(const Status& why, bool is_kept) {
  if (state_ && is_kept) (void)sink_->Flush();  // else the next owner repeats a few seconds
  if (state_ && !is_kept) sink_->End();
  Unload(why);
}

Status Follower::Load() {
  Loaded state;
  if (!spec_.bucket.empty()) {
    const EpochRange days = EpochsFrom(0, store_->NowSeconds() + kDaySeconds);
    ASSIGN_OR_RETURN(const std::vector<StoredLine> lines,
                     ReadLines(store_, spec_.system_bucket, Checkpoint::DocumentsOf(days),
                               {.type = kCheckpointType, .subtype = spec_.checkpoint_key.subtype}));
    for (const StoredLine& one : lines) {
      if (one.key.cell != spec_.checkpoint_key.cell) continue;
      state.stored[Checkpoint::DayOf(one.key)].push_back(one.key);
      (void)state.checkpoint.AddDay(one.line);  // the hours that it lacks are compared again
    }
    // Otherwise the sink would take all seconds until the end of such an hour for late ones.
    std::erase_if(state.checkpoint.hours, [now = store_->NowSeconds()](const auto& one) {
      return IsFromFuture(EpochsOfHour(one.first).limit.value(), now);
    });
  }
  ASSIGN_OR_RETURN(const std::uint64_t floor, sink_->Load(state.checkpoint));
  if (!state.checkpoint.floor) state.checkpoint.floor = floor;
  state_ = std::move(state);
  return OkStatus();
}

// Before the sink's first record: records without a checkpoint are those of version 0.2.
Status Follower::Prepare() {
  if (!state_) RETURN_IF_ERROR(Load());
  const bool is_first = !spec_.bucket.empty() && state_->stored.empty();
  return is_first ? StoreDay(0) : OkStatus();
}

void Follower::AddPending(EpochSet changed) {
  changed.Erase(EpochsFrom(0, std::max(spec_.since, state_->checkpoint.floor.value_or(0))));
  state_->pending.Add(changed);
  for (const EpochRange& range : changed.ranges()) state_->unquiet.Add(WholeHoursOf(range));
}

// Before new changes are added: a comparison of tokens adds whole hours, with or without events.
// Returns Sink::Turn::loss.
std::string Follower::NoteMissedSeconds() {
  const Sink::Backlog backlog = sink_->BacklogOf(state_->pending);
  if (spec_.bucket.empty() || (!backlog.undelivered && !backlog.position)) return "";
  const BucketEdges edges = store_->Edges(spec_.bucket);
  const std::uint64_t now = store_->NowSeconds();
  if (backlog.undelivered) missed_.Observe(Epoch(*backlog.undelivered), edges.ttl_seconds, now);
  // A loss can take whole seconds, which then are not pending.
  const Epoch oldest(std::min(backlog.undelivered.value_or(now), backlog.position.value_or(now)));
  lost_.ObserveLosses(oldest, edges, now);
  const std::optional<EpochRange> lost = lost_.Recent(now);
  return lost ? DescribePassedLoss(spec_.name, spec_.bucket, edges, *lost) : "";
}

Status Follower::CompareTokens() {
  ASSIGN_OR_RETURN(const HoursAnswer hours, feed_->Tokens(spec_.bucket, kEveryEpoch));
  AddPending(state_->checkpoint.Differences(hours.tokens));
  state_->has_gap = false;
  return OkStatus();
}

StatusOr<Duration> Follower::RunTurn(const Subscription::Inbox& inbox, std::uint64_t known_until,
                                     const PeekInbox& peek) {
  if (!inbox.is_owner || (inbox.was_lost && state_)) {
    Unload(Unavailable("another node runs {}", spec_.name));
  }
  if (!inbox.is_owner) return kNoTurn;
  if (const Status loaded = Prepare(); !loaded.ok()) {
    Unload(loaded);
    return loaded;
  }
  std::string loss = NoteMissedSeconds();
  EpochSet changed = inbox.changed;
  if (mutations_.ignores_late) changed.Erase(EpochsFrom(0, known_until - kHourSeconds));
  AddPending(std::move(changed));
  if (inbox.has_gap) state_->has_gap = true;
  const Status trouble = state_->has_gap && !spec_.bucket.empty() ? CompareTokens() : OkStatus();
  StatusOr<Duration> next = sink_->Follow({.pending = &state_->pending,
                                           .known_until = trouble.ok() ? known_until : 0,
                                           .trouble = trouble,
                                           .loss = std::move(loss)});
  if (next.ok() && !trouble.ok()) return trouble;
  if (next.ok()) {
    const StatusOr<Duration> look_after = UpdateCheckpoint(peek);
    next = look_after.ok() ? std::min(*next, *look_after) : look_after;
  }
  if (next.status().code() == StatusCode::kAborted) Unload(next.status());
  return next;
}

// Returns when it is to be called again, if the follower has no turn before.
StatusOr<Duration> Follower::UpdateCheckpoint(const PeekInbox& peek) {
  Loaded& state = *state_;
  if (state.unrecorded.empty() && state.unquiet.empty()) return kNoTurn;
  const Instant now = store_->clock().Now();
  if (now < state.look_at) return state.look_at - now;
  state.look_at = now + kQuietTime;
  const std::uint64_t second = store_->NowSeconds();
  const EpochRange over = EpochsFrom(0, second / kHourSeconds * kHourSeconds);
  std::map<std::uint64_t, std::uint64_t> notes;  // by hour
  EpochRange left = over;
  while (const std::optional<EpochRange> next = state.unrecorded.FirstIn(left)) {
    const std::uint64_t hour = next->first.value() / kHourSeconds;
    const EpochRange range = EpochsOfHour(hour);
    left.first = range.limit;
    if (state.unquiet.Overlaps(range)) continue;
    const auto note = state.pending.Overlaps(range) ? std::nullopt : sink_->NoteIfDone(hour);
    if (note || mutations_.checkpoints_early) notes[hour] = note.value_or(0);
  }
  const bool has_unquiet = state.unquiet.Overlaps(over);
  state.unrecorded.Add(std::exchange(state.unquiet, {}));
  if (!notes.empty()) RETURN_IF_ERROR(Record(notes, peek));
  if (has_unquiet || !notes.empty()) return kQuietTime;
  if (!state.unrecorded.Overlaps({.first = over.limit, .limit = kEveryEpoch.limit})) return kNoTurn;
  return std::chrono::seconds(over.limit.value() + kHourSeconds - second);
}

// A token may contain changes that the sink has not seen. Those are in the inbox by then.
Status Follower::Record(const std::map<std::uint64_t, std::uint64_t>& notes,
                        const PeekInbox& peek) {
  RETURN_IF_ERROR(sink_->Flush());
  ASSIGN_OR_RETURN(
      const HoursAnswer hours,
      feed_->Tokens(spec_.bucket, {.first = EpochsOfHour(notes.begin()->first).first,
                                   .limit = EpochsOfHour(notes.rbegin()->first).limit}));
  const bool sees_all = feed_->SeesAll(spec_.bucket);
  const Subscription::Inbox inbox = peek();
  if (hours.partial || !sees_all || inbox.has_gap || inbox.was_lost) return OkStatus();
  const Epoch shown = store_->Edges(spec_.bucket).shown;
  std::set<std::uint64_t> days;
  EpochSet recorded;
  for (const auto& [hour, note] : notes) {
    if (inbox.changed.Overlaps(EpochsOfHour(hour))) continue;
    recorded.Add(EpochsOfHour(hour));
    const auto token = hours.tokens.find(hour);
    if (token == hours.tokens.end()) continue;
    // The token also covers hidden seconds, which the sink has not seen. Without it, the hour is
    // compared again when a longer ttl shows them.
    const bool is_whole = EpochsOfHour(hour).first >= shown;
    state_->checkpoint.hours[hour] = {.token = is_whole ? token->second.low : 0, .note = note};
    days.insert(hour * kHourSeconds / kDaySeconds);
  }
  for (const std::uint64_t day : days) RETURN_IF_ERROR(StoreDay(day));
  for (const EpochRange& range : recorded.ranges()) state_->unrecorded.Erase(range);
  return OkStatus();
}

Status Follower::StoreDay(std::uint64_t day) {
  ChunkKey key = spec_.checkpoint_key;
  key.epoch = Checkpoint::EpochOfDay(day);
  std::vector<ChunkKey>& stored = state_->stored[day];
  ASSIGN_OR_RETURN(key, versions_.Store(key, state_->checkpoint.EncodeDay(day), stored));
  stored = {key};
  return OkStatus();
}

}  // namespace carillon
