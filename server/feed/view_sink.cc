#include "server/feed/view_sink.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/process/log.h"

namespace carillon {
namespace {

// All in seconds.
constexpr std::uint64_t kPiecePatience = 5;  // after a piece, for what is on its way
constexpr std::uint64_t kRetrySoon = 5;
constexpr std::uint64_t kRetryLater = 60;
constexpr std::uint64_t kRests = 9;  // times as long as a piece took, if it changes all the time
constexpr std::uint64_t kLongestRest = 30;
constexpr std::uint64_t kWarmEvery = 5;  // of the hour that has begun
constexpr std::uint64_t kWarmSeconds = 120;

// When another try can do better. A piece that exceeds the limits of a query does so until its
// events change.
std::optional<std::uint64_t> PieceRetryAfter(const Status& status) {
  const StatusCode code = status.code();
  if (code == StatusCode::kInvalidArgument || code == StatusCode::kOutOfRange) return std::nullopt;
  const bool lasts = code == StatusCode::kResourceExhausted || code == StatusCode::kDataLoss;
  return lasts ? kRetryLater : kRetrySoon;
}

}  // namespace

ViewSink::ViewSink(BucketStore* store, ViewComputer* computer, MaintainedView view)
    : store_(store), computer_(computer), view_(std::move(view)), of_sql_(Hash64(view_.sql)) {}

FollowerSpec ViewSink::SpecOf(const MaintainedView& view, const std::string& cell) {
  return {.name = "view " + view.name,
          .bucket = view.bucket,
          .since = view.since,
          .system_bucket = kViewsBucket,
          .owner_key = {Epoch(0), "1", "view", kCheckpointType, view.name, 0},
          .checkpoint_key = {Epoch(0), "1", cell, kCheckpointType, view.name, 0}};
}

StatusOr<std::uint64_t> ViewSink::Load(const Checkpoint& checkpoint) {
  for (const auto& [hour, entry] : checkpoint.hours) state_.notes[hour] = entry.note;
  return 0;
}

void ViewSink::Unload(const Status& /*why*/) {
  state_ = {};
}

std::optional<std::uint64_t> ViewSink::NoteIfDone(std::uint64_t hour) const {
  const auto found = state_.notes.find(hour);
  return found == state_.notes.end() ? std::nullopt : std::optional(found->second);
}

// An hour is not due before it is over.
Sink::Backlog ViewSink::BacklogOf(const EpochSet& pending) const {
  Backlog backlog = Sink::BacklogOf(pending);
  if (backlog.since) backlog.since = EpochsOfHour(*backlog.since / kHourSeconds).limit.value();
  for (const auto& [piece, at] : state_.due) {
    if (piece.seconds != kHourSeconds) continue;
    backlog.since = std::min(piece.end(), backlog.since.value_or(piece.end()));
    backlog.trouble = state_.trouble;
  }
  return backlog;
}

std::uint64_t ViewSink::FirstStored() const {
  return FirstWholeHour(store_->FindBucket(view_.name), store_->NowSeconds());
}

std::uint64_t ViewSink::FirstHour() const {
  const std::uint64_t since = WholeHoursOf(EpochsFrom(0, view_.since)).limit.value();
  return std::max({since, FirstStored(),
                   FirstWholeHour(store_->FindBucket(view_.bucket), store_->NowSeconds())});
}

// For pieces that are not as the notes say: somebody has removed or replaced them, or a node died
// between an hour and its day.
Status ViewSink::Audit() {
  const std::uint64_t first = FirstHour();
  const std::uint64_t now = store_->NowSeconds();
  const std::uint64_t first_day = DayOfPiece(first - std::min(first, kDaySeconds)).start;
  ASSIGN_OR_RETURN(const StoredPieces stored,
                   ListPieces(store_, view_, EpochsFrom(first_day, now), false));
  state_.notes.erase(state_.notes.begin(), state_.notes.lower_bound(first / kHourSeconds));
  for (const auto& [hour, note] : state_.notes) {
    const ViewPiece piece{.start = hour * kHourSeconds};
    const bool is_right = note == 0 ? stored.Of(piece).empty() : stored.IsRight(piece, note);
    if (!is_right || (stored.HasGap(piece) && !IsInLoss(piece))) state_.due.try_emplace(piece, 0);
  }
  for (const ViewPiece& piece : stored.pieces()) {
    const ViewPiece day = DayOfPiece(piece.start);
    if (state_.due.contains(day)) continue;
    const std::optional<std::uint64_t> digest = stored.DigestOfHours(day);
    if (!digest || !stored.IsRight(day, *digest)) state_.due[day] = day.end() + kPiecePatience;
  }
  state_.audit_at = now + kHourSeconds;
  return OkStatus();
}

// Queries compute the hour that has begun from its events. So that the members have most of it in
// memory then, it is asked for as it grows. Once a minute also a little back, for late events.
void ViewSink::WarmUp(const EpochSet& pending, std::uint64_t now) {
  const std::uint64_t limit = (now - kPiecePatience) / kWarmEvery * kWarmEvery;
  const std::uint64_t warmed = std::exchange(state_.warmed, limit);
  const bool is_new_minute = warmed / 60 != limit / 60;
  const EpochRange range =
      EpochsFrom(std::max(now / kHourSeconds * kHourSeconds,
                          is_new_minute ? (now - kWarmSeconds) / 60 * 60 : warmed),
                 limit);
  if (pending.Overlaps(range)) (void)computer_->Make(view_, range);
}

StatusOr<Duration> ViewSink::Follow(const Turn& turn) {
  if (!turn.trouble.ok()) return kNoTurn;
  const std::uint64_t now = store_->NowSeconds();
  std::vector<BucketLoss> losses = store_->Edges(view_.bucket).losses;
  if (now >= state_.audit_at || losses != state_.losses) RETURN_IF_ERROR(Audit());
  state_.losses = std::move(losses);
  turn.pending->Erase(EpochsFrom(0, FirstHour()));
  std::erase_if(state_.rests_until, [&](const auto& one) { return one.second <= now; });
  WarmUp(*turn.pending, now);
  ASSIGN_OR_RETURN(const std::optional<ViewPiece> piece, NextPiece(turn.pending, now));
  if (piece) {
    Refresh(*piece);
    return Duration(0);
  }
  std::uint64_t next = state_.audit_at;
  // No change of the events tells that a loss was closed.
  if (!std::ranges::all_of(state_.losses, &BucketLoss::is_closed)) next = now + 1;
  for (const auto& [waiting, at] : state_.due) next = std::min(next, at);
  if (const auto begun = turn.pending->FirstIn(kEveryEpoch)) {
    const std::uint64_t hour = begun->first.value() / kHourSeconds;
    next = std::min(next, EpochsOfHour(hour).limit.value() + kPiecePatience);
  }
  if (turn.pending->Overlaps(EpochsFrom(state_.warmed, now + 1))) {
    next = std::min(next, state_.warmed + kWarmEvery + kPiecePatience);
  }
  return UntilSecond(next, store_->clock());
}

// Hours that have changed, the newest first; then what is due, a day after its hours.
StatusOr<std::optional<ViewPiece>> ViewSink::NextPiece(EpochSet* pending, std::uint64_t now) {
  const EpochRange over = EpochsFrom(0, (now - kPiecePatience) / kHourSeconds * kHourSeconds);
  while (const std::optional<EpochRange> changed = pending->LastIn(over)) {
    std::uint64_t hour = (changed->limit.value() - 1) / kHourSeconds;
    // Without tokens a long range may be pending. One list passes over its empty hours.
    if (std::exchange(state_.last_was_empty, false)) {
      ASSIGN_OR_RETURN(const SecondsAnswer page, store_->ListSeconds(view_.bucket, *changed, {}));
      const Epoch first = page.seconds.empty()
                              ? std::min(page.next_from.value_or(changed->limit), changed->limit)
                              : page.seconds.front().epoch;
      pending->Erase({.first = changed->first, .limit = first});
      if (page.seconds.empty()) continue;
      hour = first.value() / kHourSeconds;
    }
    pending->Erase(EpochsOfHour(hour));
    state_.notes.erase(hour);
    const ViewPiece piece{.start = hour * kHourSeconds};
    const auto rest = state_.rests_until.find(piece);
    if (rest == state_.rests_until.end()) return std::optional(piece);
    state_.due[piece] = rest->second;
  }
  std::optional<ViewPiece> next;
  for (const auto& [piece, at] : state_.due) {
    if (at <= now && (!next || piece.seconds <= next->seconds)) next = piece;
  }
  return next;
}

void ViewSink::Refresh(const ViewPiece& piece) {
  const bool is_hour = piece.seconds == kHourSeconds;
  state_.due.erase(piece);
  if (piece.start < (is_hour ? FirstHour() : FirstStored())) return;
  const Instant began = store_->clock().Now();
  const Status status = is_hour ? RefreshHour(piece) : RefreshDay(piece);
  const std::uint64_t now = store_->NowSeconds();
  const auto took = std::chrono::duration_cast<std::chrono::seconds>(store_->clock().Now() - began);
  if (took.count() > 0) {
    state_.rests_until[piece] =
        now + std::min(static_cast<std::uint64_t>(took.count()) * kRests, kLongestRest);
  }
  if (is_hour) {
    const ViewPiece day = DayOfPiece(piece.start);
    state_.due[day] = std::max(day.end() + kPiecePatience, state_.rests_until[day]);
  }
  if (is_hour) state_.trouble = PieceRetryAfter(status) ? Message(status) : "";
  if (status.ok()) return;
  if (const auto after = PieceRetryAfter(status)) state_.due[piece] = now + *after;
  if (status.code() != StatusCode::kCancelled && !std::exchange(state_.has_warned, true)) {
    LogWarning("view {}: {}; queries read the events instead", view_.name, Message(status));
  }
}

bool ViewSink::IsInLoss(const ViewPiece& hour) const {
  return !store_->Edges(view_.bucket).LossesIn(hour.range()).empty();
}

Status ViewSink::RefreshHour(const ViewPiece& hour) {
  state_.notes.erase(hour.start / kHourSeconds);
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store_, view_, hour.range(), false));
  ASSIGN_OR_RETURN(const ListedSeconds listed, ListEventSeconds(store_, view_, hour, false));
  if (listed.partial) return ListIsPartial();
  state_.last_was_empty = listed.count == 0;
  const std::vector<ChunkInfo>& versions = stored.Of(hour);
  const auto has_outlived = [&](const ListedSeconds& events) {
    return !versions.empty() && events.LacksSomeOf(versions.back().key);
  };
  std::uint64_t note = versions.empty() ? 0 : versions.back().key.number;
  const bool is_empty = listed.count == 0 && stored.Replaced(hour).empty();
  // Queries take a stored hour for whole, whatever early removal has taken since.
  const bool is_short =
      versions.empty() && store_->Edges(view_.bucket).WasRemovedEarly(hour.range());
  const bool is_in_loss = IsInLoss(hour);
  // A refill changes no digest, so the hour is computed again when its loss is closed.
  const bool ends_gap = stored.HasGap(hour) && !is_in_loss;
  if (is_short && !is_empty) RETURN_IF_ERROR(LeaveOnlyGap(stored, hour));
  if (ends_gap && has_outlived(listed)) {
    RETURN_IF_ERROR(RemoveChunks(store_, view_.name, {stored.gaps().find(hour.start)->second}));
  }
  if (!is_empty && !is_short && !has_outlived(listed) &&
      (ends_gap || !stored.IsRight(hour, of_sql_ ^ listed.digest))) {
    StatusOr<ViewComputer::Part> made = computer_->Make(view_, hour.range());
    // What was committed since the list is in it, and what has expired since is not.
    const ListedSeconds& events = made.ok() ? made->listed : listed;
    if (events.partial) return ListIsPartial();
    if (!has_outlived(events)) {
      note = of_sql_ ^ events.digest;
      RETURN_IF_ERROR(Replace(stored,
                              {.piece = hour,
                               .cell = events.Cell(),
                               .digest = note,
                               .groups = {},
                               .has_gap = is_in_loss || IsInLoss(hour)},
                              made.ok() ? StatusOr<Bytes>(made->partial) : made.status()));
    }
  }
  state_.notes[hour.start / kHourSeconds] = note;
  return OkStatus();
}

Status ViewSink::RefreshDay(const ViewPiece& day) {
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store_, view_, day.range(), false));
  const std::optional<std::uint64_t> digest = stored.DigestOfHours(day);
  if (!digest) return RemoveChunks(store_, view_.name, stored.Replaced(day));
  if (stored.IsRight(day, *digest)) return OkStatus();
  return Replace(stored,
                 {.piece = day, .cell = ListedSeconds().Cell(), .digest = *digest, .groups = {}},
                 computer_->Merge(view_, stored.HoursOf(day)));
}

// The old versions go also if the new one cannot be had for long: they may hold deleted events, and
// would be taken for right once the events have expired.
Status ViewSink::Replace(const StoredPieces& stored, NewPiece next,
                         const StatusOr<Bytes>& partial) {
  if (partial.ok()) next.groups = *partial;
  const Status status = partial.ok() ? StorePiece(store_, view_, stored, next) : partial.status();
  if (status.ok() || PieceRetryAfter(status) == kRetrySoon) return status;
  // A full disk takes removals, but no mark.
  if (next.piece.seconds != kHourSeconds || !LeaveOnlyGap(stored, next.piece).ok()) {
    RETURN_IF_ERROR(RemoveChunks(store_, view_.name, stored.Replaced(next.piece)));
  }
  return status;
}

Status ViewSink::LeaveOnlyGap(const StoredPieces& stored, const ViewPiece& hour) {
  if (stored.HasGap(hour) && stored.Replaced(hour).size() == 1) return OkStatus();
  return StorePiece(store_, view_, stored,
                    {.piece = hour, .cell = ListedSeconds().Cell(), .groups = {}, .has_gap = true});
}

}  // namespace carillon
