#include "server/query/views/view_erasure.h"

#include <set>
#include <utility>

#include "base/hash.h"
#include "server/query/views/piece_slices.h"

namespace carillon {

ViewErasure::ViewErasure(BucketStore* store, MaintainedView view, DeletionRequest request)
    : store_(store),
      view_(std::move(view)),
      request_(std::move(request)),
      rows_(view_.sql, request_) {}

bool ViewErasure::Covers(const ViewPiece& hour) const {
  return request_.filter == DeletionFilter() && request_.range.first.value() <= hour.start &&
         hour.end() <= request_.range.limit.value();
}

// The follower computes such an hour again after each change.
bool ViewErasure::HasAllEvents(const ViewPiece& hour) const {
  return hour.start >= FirstWholeHour(store_->FindBucket(view_.bucket), store_->NowSeconds()) &&
         hour.start >= store_->Edges(view_.bucket).whole.value();
}

Status ViewErasure::ForgetHours(const std::vector<Second>& seconds) {
  const std::uint64_t first =
      FirstWholeHour(store_->FindBucket(view_.bucket), store_->NowSeconds());
  std::set<ViewPiece> hours;
  for (const Second& second : seconds) {
    const ViewPiece hour{.start = second.epoch.value() / kHourSeconds * kHourSeconds};
    if (hour.start >= first && !HasAllEvents(hour) && !DropsAllOf(hour)) hours.insert(hour);
  }
  if (hours.empty()) return OkStatus();
  const EpochRange range =
      EpochsFrom(DayOfPiece(hours.begin()->start).start, hours.rbegin()->end());
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store_, view_, range, false));
  if (stored.partial) return ListIsPartial();
  std::set<ChunkKey> keys;
  for (const ViewPiece& hour : hours) {
    keys.insert_range(stored.Replaced(hour));
    keys.insert_range(stored.Replaced(DayOfPiece(hour.start)));
  }
  return RemoveChunks(store_, view_.name, {keys.begin(), keys.end()});
}

StatusOr<Bytes> ViewErasure::ReadPiece(const ChunkInfo& piece) const {
  const StatusOr<SharedBytes> value = store_->GetChunks(view_.name, {piece})->Next();
  // The follower has replaced the piece since the list. The next attempt finds the new one.
  if (value.status().code() == StatusCode::kNotFound) return Aborted("{}", Message(value.status()));
  RETURN_IF_ERROR(value.status());
  return JoinSlices(store_, view_.name, piece.key, value->view());
}

// Only what is outdated goes, because the follower is sure to replace that. It would not notice the
// removal of a current piece before its next audit.
Status ViewErasure::RemoveOutdated(const ViewPiece& day) {
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store_, view_, day.range(), false));
  if (stored.partial) return ListIsPartial();
  std::vector<ChunkKey> keys;
  for (const ChunkInfo& chunk : stored.HoursOf(day)) {
    const ViewPiece hour{.start = chunk.key.epoch.value()};
    if (!Overlaps(hour) || !HasAllEvents(hour)) continue;
    ASSIGN_OR_RETURN(const ListedSeconds listed, ListEventSeconds(store_, view_, hour, false));
    if (listed.partial) return ListIsPartial();
    if (IsMadeFrom(chunk.key, Hash64(view_.sql) ^ listed.digest) || listed.LacksSomeOf(chunk.key)) {
      continue;
    }
    for (const ChunkInfo& version : stored.Of(hour)) keys.append_range(SlicesOf(version.key));
  }
  const bool has_outdated_hour = !keys.empty();
  const std::optional<std::uint64_t> digest = stored.DigestOfHours(day);
  for (const ChunkInfo& version : stored.Of(day)) {
    if (has_outdated_hour || !digest || !IsMadeFrom(version.key, *digest)) {
      keys.append_range(SlicesOf(version.key));
    }
  }
  return RemoveChunks(store_, view_.name, keys);
}

bool ViewErasure::Overlaps(const ViewPiece& hour) const {
  return hour.end() > request_.range.first.value() && hour.start < request_.range.limit.value();
}

// The hours keep their digests: the follower still sees whether their events have changed. The day
// goes first, because a repeat finds no reason to touch it once the hours are corrected.
Status ViewErasure::DropSelected(const ViewPiece& day) {
  if (!rows_.may_select()) return OkStatus();
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store_, view_, day.range(), false));
  if (stored.partial) return ListIsPartial();
  const std::uint64_t first =
      FirstWholeHour(store_->FindBucket(view_.bucket), store_->NowSeconds());
  bool has_day = true;
  for (const ChunkInfo& chunk : stored.HoursOf(day)) {
    const ViewPiece hour{.start = chunk.key.epoch.value()};
    if (!Overlaps(hour) || HasAllEvents(hour) || (!Covers(hour) && hour.start >= first)) continue;
    ASSIGN_OR_RETURN(const Bytes groups, ReadPiece(chunk));
    ASSIGN_OR_RETURN(const std::optional<Bytes> kept, rows_.WithoutSelected(groups));
    if (!kept) continue;
    if (!Covers(hour)) {
      return FailedPrecondition(
          "view {0} has matching rows of an expired hour, and cannot tell which of their events "
          "the deletion covers: repeat it for whole hours and with no filter but --where, or run "
          "carillon delete --bucket {0} --from {1} --to {2}",
          view_.name, day.start, day.end());
    }
    if (std::exchange(has_day, false)) {
      RETURN_IF_ERROR(RemoveChunks(store_, view_.name, stored.Replaced(day)));
    }
    RETURN_IF_ERROR(StorePiece(store_, view_, stored,
                               {.piece = hour,
                                .cell = chunk.key.cell,
                                .digest = chunk.key.number,
                                .groups = *kept,
                                .has_gap = stored.HasGap(hour)}));
  }
  return OkStatus();
}

StatusOr<StoredPieces> ViewErasure::ListPiecesInRange() const {
  const EpochRange& range = request_.range;
  const EpochRange hours{Epoch(range.first.value() / kHourSeconds * kHourSeconds), range.limit};
  ASSIGN_OR_RETURN(StoredPieces stored, ListPieces(store_, view_, hours, false));
  if (stored.partial) return ListIsPartial();
  return stored;
}

StatusOr<std::set<ViewPiece>> ViewErasure::StoredDays() const {
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPiecesInRange());
  std::set<ViewPiece> days;
  for (const ViewPiece& piece : stored.pieces()) days.insert(DayOfPiece(piece.start));
  return days;
}

}  // namespace carillon
