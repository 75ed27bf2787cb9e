#include "server/query/views/view_checker.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"

namespace carillon {
namespace {

// The digest covers the SELECT, and so the bucket.
std::uint64_t MatchOf(std::uint64_t token, std::uint64_t digest) {
  Bytes both;
  PutFixed(&both, token);
  PutFixed(&both, KeyOf({}, 0, digest).number);
  return Hash64(both);
}

}  // namespace

bool ViewChecker::Knows(std::uint64_t match) {
  const std::lock_guard lock(mutex_);
  return matches_.contains(match);
}

void ViewChecker::Remember(std::uint64_t match) {
  const std::lock_guard lock(mutex_);
  if (matches_.size() >= kMaxRemembered) matches_.clear();
  matches_.insert(match);
}

Status ViewChecker::Check(const MaintainedView& view, const HourTokens& tokens, bool allow_partial,
                          StoredPieces* stored, bool* partial) {
  std::vector<std::pair<ViewPiece, std::uint64_t>> doubtful;  // with their matches
  for (const auto& [hour, token] : tokens) {
    const ViewPiece piece{.start = hour * kHourSeconds};
    if (stored->Of(piece).empty()) continue;
    const std::uint64_t match = MatchOf(token.low, stored->Of(piece).back().key.number);
    if (!Knows(match)) doubtful.emplace_back(piece, match);
  }
  if (doubtful.empty()) return OkStatus();
  const EpochRange hours = EpochsFrom(doubtful.front().first.start, doubtful.back().first.end());
  const auto lines = ReadLines(store_, kViewsBucket, Checkpoint::DocumentsOf(hours),
                               {.type = kCheckpointType, .subtype = view.name});
  // It only saves lists.
  for (const StoredLine& one : lines.value_or(std::vector<StoredLine>())) {
    Checkpoint day;
    if (!day.AddDay(one.line).ok()) continue;
    for (const auto& [hour, entry] : day.hours) Remember(MatchOf(entry.token, entry.note));
  }
  for (const auto& [piece, match] : doubtful) {
    if (Knows(match)) continue;
    ASSIGN_OR_RETURN(const ListedSeconds listed,
                     ListEventSeconds(store_, view, piece, allow_partial));
    *partial = *partial || listed.partial;
    const ChunkKey& key = stored->Of(piece).back().key;
    if (!IsMadeFrom(key, Hash64(view.sql) ^ listed.digest) && !listed.LacksSomeOf(key)) {
      stored->Drop(piece);
    } else if (!listed.partial) {
      Remember(match);
    }
  }
  return OkStatus();
}

StatusOr<ViewChecker::Cover> ViewChecker::CoverOf(const MaintainedView& view, EpochRange range,
                                                  bool may_add_hours, bool allow_partial) {
  const Epoch first_minute(range.first.value() / 60 * 60);  // results are cached by the minute
  range.first = WholeHoursOf(range).first;
  const std::uint64_t day = range.first.value() / kDaySeconds * kDaySeconds;
  const EpochRange first_day = EpochsFrom(day, day + kDaySeconds);
  ASSIGN_OR_RETURN(
      StoredPieces stored,
      ListPieces(store_, view, {.first = first_day.first, .limit = range.limit}, allow_partial));
  bool partial = stored.partial;
  const std::uint64_t now = store_->NowSeconds();
  // A node whose clock was ahead may have stored an hour that still grows.
  for (const ViewPiece& piece : stored.pieces()) {
    if (piece.end() > now) stored.Drop(piece);
  }
  const std::uint64_t first_whole = FirstWholeHour(store_->FindBucket(view.bucket), now);
  std::optional<ViewPiece> gap;
  if (const auto mark = stored.gaps().lower_bound(range.first.value());
      mark != stored.gaps().end() && mark->first < std::min(first_whole, range.limit.value())) {
    gap = ViewPiece{.start = mark->first};
  }
  // The hours that are over, and whose events are all there.
  const EpochRange checked =
      EpochsFrom(std::max(day, first_whole),
                 std::min(WholeHoursOf(range).limit.value(), now / kHourSeconds * kHourSeconds));
  EpochSet empty;  // hours without events
  if (checked.first < checked.limit && !mutations_.trusts_views) {
    const StatusOr<HoursAnswer> hours = tokens_->Read(view.bucket, checked);
    if (hours.ok()) {
      RETURN_IF_ERROR(Check(view, hours->tokens, allow_partial, &stored, &partial));
      partial = partial || hours->partial;
      empty.Add(checked);
      for (const auto& [hour, token] : hours->tokens) empty.Erase(EpochsOfHour(hour));
    } else {
      if (!allow_partial) return hours.status();
      partial = true;
    }
  }
  // A whole first day costs less than its last hours.
  if (may_add_hours && first_day.limit <= range.limit) {
    const std::vector<ChunkInfo> kept = stored.CoverOf(first_day).kept;
    if (kept.size() == 1 && IsDay(kept[0].key)) range.first = first_day.first;
  }
  Cover cover{stored.CoverOf(range), partial, gap};
  const std::uint64_t shown = store_->Edges(view.bucket).shown.value();
  if (shown > kHourSeconds) empty.Add(EpochsFrom(0, shown - kHourSeconds));
  for (EpochRange& one : cover.missing) one.first = std::max(one.first, first_minute);
  std::erase_if(cover.missing, [&](const EpochRange& one) {
    return one.first >= one.limit || empty.FirstIn(one) == one;
  });
  return cover;
}

}  // namespace carillon
