#include "feed/services/graphite/graphite_sender.h"

#include <algorithm>
#include <utility>

#include "base/reason.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

constexpr std::uint64_t kBinsPerQuery = 600;
constexpr std::uint64_t kJoinedBins = 10;  // one query costs about as much as so many bins more
constexpr int kQueriesPerStep = 20;        // then the log is read again, for newer changes
constexpr std::uint64_t kTokenSeconds = 300;
constexpr std::uint64_t kLatelySeconds = 600;
constexpr std::size_t kMaxWarnings = 1000;
// Later than any event, and still a time that SQL takes for seconds.
constexpr Epoch kEndOfSeries{std::min<std::uint64_t>(kMaxEpoch, 32'503'680'000)};

bool IsDenied(const Status& status) {
  return status.code() == StatusCode::kPermissionDenied;
}

SqlValue ParameterOf(Epoch epoch) {
  return {.kind = SqlValue::Kind::kInteger, .integer = static_cast<std::int64_t>(epoch.value())};
}

}  // namespace

GraphiteSender::GraphiteSender(Options options, Client* client, Carbon* carbon)
    : options_(std::move(options)),
      client_(client),
      carbon_(carbon),
      bins_per_query_(kBinsPerQuery) {}

// The view may have been removed, and created again with another definition.
Status GraphiteSender::ReadSeries() {
  ASSIGN_OR_RETURN(std::string select, options_.view_sql());
  if (select == select_) return OkStatus();
  ASSIGN_OR_RETURN(series_, SeriesOf(options_.view, select, options_.paths));
  select_ = std::move(select);
  following_ = {};
  pending_ = {};
  sent_.clear();
  sent_count_ = 0;
  return OkStatus();
}

StatusOr<std::size_t> GraphiteSender::SendRecent(Epoch recent) {
  RETURN_IF_ERROR(ReadSeries());
  return SendRange({.first = recent, .limit = kEndOfSeries});
}

Status GraphiteSender::Step(Epoch recent, Epoch now) {
  RETURN_IF_ERROR(ReadSeries());
  RETURN_IF_ERROR(FollowEvents(now));
  RETURN_IF_ERROR(FollowView());
  if (carbon_->TakeBreak()) HandleBreak(recent);
  if (following_.needs_recent) {
    RETURN_IF_ERROR(SendPending({.first = recent, .limit = kEndOfSeries}));
    following_.needs_recent = false;
    if (!following_.known_from) following_.known_from = recent;
  }
  for (int i = 0; i < kQueriesPerStep && !pending_.empty(); ++i) {
    const Status sent = SendPending(NextRange());
    if (sent.code() == StatusCode::kInvalidArgument && bins_per_query_ > 1) {
      bins_per_query_ /= 2;  // the result may have been too large
      continue;
    }
    RETURN_IF_ERROR(sent);
  }
  Forget(recent);
  return OkStatus();
}

Status GraphiteSender::FollowEvents(Epoch now) {
  const StatusOr<BucketChanges> changes = client_->ListChanges(series_.bucket, following_.cursor);
  following_.is_denied = IsDenied(changes.status());
  if (!following_.is_denied) RETURN_IF_ERROR(changes.status());
  if (now.value() >= following_.period_began.value() + kLatelySeconds) {
    following_.earlier = std::exchange(following_.lately, {});
    following_.period_began = now;
  }
  if (following_.is_denied) {
    WarnOnce(
        fmt::format("without the right to read the bucket '{}', changes older than --last are "
                    "sent only when their hour is over, and emptied groups keep their values",
                    series_.bucket));
  } else {
    const bool has_gap = changes->has_gap && following_.has_begun;
    // Before the cursor moves: after an error the gap shows again.
    RETURN_IF_ERROR(CompareTokens(now, has_gap));
    following_.needs_recent = following_.needs_recent || has_gap;
  }
  following_.has_begun = true;
  if (following_.is_denied) {
    following_.needs_recent = true;
    return OkStatus();
  }
  following_.cursor = changes->cursor;
  for (const EpochRange& range : changes->changed.ranges()) NoteChange(range);
  return OkStatus();
}

// Tokens count as the state that is covered only after the next read of the log has shown no gap.
// Until then a commit that they include may be one that the log has lost.
Status GraphiteSender::CompareTokens(Epoch now, bool has_gap) {
  if (!has_gap && following_.next_tokens) {
    following_.tokens = std::exchange(following_.next_tokens, std::nullopt);
  }
  const bool is_due =
      !following_.tokens || now.value() >= following_.tokens_at.value() + kTokenSeconds;
  if (!has_gap && !is_due) return OkStatus();
  auto hours = store_.ListTokens(series_.bucket, EpochsFrom(0, kMaxEpoch));
  if (HasReason(hours.status(), ErrorReason::kPartialList))
    hours = Unavailable("too few replicas answer to list the hours");
  if (!hours.ok() && !has_gap) return OkStatus();  // the older ones do, or the next step asks again
  RETURN_IF_ERROR(hours.status());
  following_.tokens_at = now;
  if (!has_gap && following_.tokens) {
    following_.next_tokens = *std::move(hours);
    return OkStatus();
  }
  if (has_gap && !following_.tokens) {
    options_.warn("the change log has a gap: changes older than --last may have been missed");
  } else if (has_gap) {
    for (const auto& [hour, token] : *hours) {
      const auto before = following_.tokens->find(hour);
      if (before != following_.tokens->end() && before->second == token) continue;
      NoteChange(EpochsOfHour(hour.value() / kHourSeconds));
    }
  }
  following_.next_tokens.reset();
  following_.tokens = *std::move(hours);
  return OkStatus();
}

// A query may use what the view had stored of an hour before the change. So the change is queried
// again when the view stores that hour.
Status GraphiteSender::FollowView() {
  const StatusOr<BucketChanges> changes =
      client_->ListChanges(options_.view, following_.view_cursor);
  if (IsDenied(changes.status())) return OkStatus();
  RETURN_IF_ERROR(changes.status());
  EpochSet lately = following_.lately;
  lately.Add(following_.earlier);
  if (changes->has_gap) pending_.Add(lately);
  following_.view_cursor = changes->cursor;
  for (const EpochRange& stored : changes->changed.ranges()) {
    EpochRange hour = EpochsOfHour(stored.first.value() / kHourSeconds);
    if (following_.is_denied) pending_.Add(hour);
    while (const std::optional<EpochRange> changed = lately.FirstIn(hour)) {
      pending_.Add(*changed);
      hour.first = changed->limit;
    }
  }
  return OkStatus();
}

void GraphiteSender::NoteChange(const EpochRange& range) {
  pending_.Add(range);
  following_.lately.Add(range);
}

void GraphiteSender::HandleBreak(Epoch recent) {
  following_.needs_recent = true;
  EpochSet again = following_.lately;
  again.Add(following_.earlier);
  pending_.Add(again);
  again.Add({.first = recent, .limit = kEndOfSeries});
  for (auto& [epoch, bin] : sent_) {
    if (!again.Overlaps(EpochsFrom(epoch, epoch + series_.bin_seconds))) continue;
    for (auto& [path, sent] : bin) sent.is_sure = false;
  }
}

// The newest changes first: a large load of old events must not hold back the current values.
EpochRange GraphiteSender::NextRange() const {
  EpochRange range = pending_.LastIn(kEveryEpoch).value_or(EpochRange());
  const std::uint64_t longest = bins_per_query_ * series_.bin_seconds;
  const Epoch oldest(range.limit.value() - std::min(range.limit.value(), longest));
  range.first = std::max(range.first, oldest);
  while (const auto before = pending_.LastIn({.first = oldest, .limit = range.first})) {
    if (before->limit.value() + kJoinedBins * series_.bin_seconds < range.first.value()) break;
    range.first = before->first;
  }
  return range;
}

// The times of the bins that have a second of `range`.
EpochRange GraphiteSender::BinsOver(const EpochRange& range) const {
  const std::uint64_t first = range.first.value();
  return {.first = Epoch(first - std::min(first, series_.bin_seconds - 1)), .limit = range.limit};
}

// Of several numbers with one path and second carbon keeps the last: only that one stays.
GraphiteSender::Bins GraphiteSender::BinsOf(const SqlAnswer& answer) {
  Bins bins;
  for (const SeriesPoint& one : PointsOf(answer, series_)) {
    const Sent value{.value = one.point.value, .is_total = one.is_total};
    if (bins[one.point.epoch].insert_or_assign(one.point.path, value).second) continue;
    if (std::exchange(has_shared_path_, true)) continue;
    options_.warn(
        fmt::format("several numbers get the path {} in one second, and Graphite keeps one: the "
                    "view must select every GROUP BY column, use bins of 1 s or more, and have "
                    "strings that differ in more than punctuation",
                    one.point.path));
  }
  return bins;
}

StatusOr<std::size_t> GraphiteSender::SendRange(const EpochRange& range) {
  const EpochRange times = BinsOver(range);
  ASSIGN_OR_RETURN(
      const SqlAnswer answer,
      client_->Query({series_.query, {ParameterOf(times.first), ParameterOf(times.limit)}}));
  if (answer.columns != series_.names) return Aborted("the view has changed");
  Bins fresh = BinsOf(answer);
  RETURN_IF_ERROR(HandleVanished(range, &fresh));
  std::vector<GraphitePoint> points;
  for (const auto& [epoch, bin] : fresh) {
    const Bin& before = sent_[epoch];
    for (const auto& [path, one] : bin) {
      const auto sent = before.find(path);
      if (sent != before.end() && sent->second.is_sure && sent->second.value == one.value) continue;
      points.push_back({.path = path, .epoch = epoch, .value = one.value});
    }
  }
  RETURN_IF_ERROR(carbon_->Send(points));
  for (const auto& [epoch, bin] : fresh) {
    for (const auto& [path, one] : bin) {
      if (sent_[epoch].insert_or_assign(path, one).second) ++sent_count_;
    }
  }
  return points.size();
}

// Adds a 0 to `fresh` for each total that a deletion has emptied. Rows also vanish when they
// expire, and then carbon's value is the right one.
Status GraphiteSender::HandleVanished(const EpochRange& range, Bins* fresh) {
  if (following_.is_denied || !following_.known_from) return OkStatus();
  const EpochRange times = BinsOver(range);
  const auto first = sent_.lower_bound(times.first.value());
  const auto limit = sent_.lower_bound(times.limit.value());
  for (auto bin = first; bin != limit; ++bin) {
    const std::uint64_t epoch = bin->first;
    const auto now = fresh->find(epoch);
    Bin gone;
    for (const auto& [path, sent] : bin->second) {
      const bool is_zero = sent.is_total && sent.is_sure && sent.value == 0;
      if (!is_zero && (now == fresh->end() || !now->second.contains(path))) gone[path] = sent;
    }
    if (gone.empty()) continue;
    const EpochRange changed{.first = std::max(range.first, Epoch(epoch)),
                             .limit = std::min(range.limit, Epoch(epoch + series_.bin_seconds))};
    ASSIGN_OR_RETURN(const bool is_deleted, HasDeletions(changed));
    for (const auto& [path, sent] : gone) {
      if (is_deleted && sent.is_total) {
        (*fresh)[epoch][path] = {.value = 0, .is_total = true};
      } else if (is_deleted) {
        WarnOnce(
            "a deletion has emptied a group: its counts and sums are set to 0, but carbon "
            "cannot delete its other values");
      }
    }
  }
  const EpochRange unknown{.first = range.first,
                           .limit = std::min(range.limit, *following_.known_from)};
  if (unknown.first >= unknown.limit || first != limit) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_deleted, HasDeletions(unknown));
  if (!is_deleted) return OkStatus();
  WarnOnce(fmt::format(
      "events before {} were deleted. This run does not know which paths carbon "
      "has of that time, so a group without events keeps its values there",
      TextOfTime(static_cast<std::int64_t>(following_.known_from->value()) * kSecondUs)));
  return OkStatus();
}

void GraphiteSender::Forget(Epoch recent) {
  const std::uint64_t needed = BinsOver({.first = recent, .limit = recent}).first.value();
  while (sent_count_ > kMaxRemembered && sent_.begin()->first < needed) {
    following_.known_from = std::max(following_.known_from.value_or(Epoch()),
                                     Epoch(sent_.begin()->first + series_.bin_seconds));
    sent_count_ -= sent_.begin()->second.size();
    sent_.erase(sent_.begin());
  }
}

// Graphite's protocol cannot mark a value, so the bins of a loss wait. The later ones do not.
Status GraphiteSender::SendPending(const EpochRange& range) {
  Status sent = SendRange(range).status();
  if (sent.ok()) pending_.Erase(range);
  if (sent.code() != StatusCode::kDataLoss) return sent;
  EpochRange rest = range;
  const auto bucket = client_->FindBucket(series_.bucket).value_or(std::nullopt);
  if (bucket && bucket->edges) {
    for (const BucketLoss& loss : bucket->edges->LossesIn(BinsOver(range))) {
      const std::uint64_t after = loss.seconds.limit.value() + series_.bin_seconds - 1;
      rest.first = std::max(rest.first, Epoch(std::min(after, range.limit.value())));
    }
  }
  if (rest.first == range.first || rest.first == rest.limit) return sent;
  RETURN_IF_ERROR(SendRange(rest).status());
  pending_.Erase(rest);
  return sent;
}

void GraphiteSender::WarnOnce(const std::string& text) {
  if (warned_.size() >= kMaxWarnings) warned_.clear();
  if (warned_.insert(text).second) options_.warn(text);
}

StatusOr<bool> GraphiteSender::HasDeletions(const EpochRange& range) {
  return AnyPage(&store_, series_.bucket, range, {.takes_partial = true},
                 [](const SecondsAnswer& page) { return !page.removed.empty(); });
}

}  // namespace carillon
