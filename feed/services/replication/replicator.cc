#include "feed/services/replication/replicator.h"

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "feed/services/copy/difference.h"

namespace carillon {
namespace {

// Comparisons that find nothing get one part in so many of the time, and may use so much at once.
constexpr int kTimePerComparison = 20;
constexpr Duration kComparisonBurst = std::chrono::seconds(5);
// A comparison can also be long because a machine stood still.
constexpr Duration kLongestComparisonPause = std::chrono::minutes(1);

// A slice grows and shrinks so that it takes between these times.
constexpr Duration kShortSlice = std::chrono::milliseconds(250);
constexpr Duration kLongSlice = std::chrono::seconds(1);
constexpr std::uint64_t kMinSliceBytes = std::uint64_t{256} << 10;
constexpr std::uint64_t kFirstSliceBytes = std::uint64_t{4} << 20;
constexpr std::uint64_t kMaxSliceBytes = std::uint64_t{256} << 20;

// The change feed brings late commits at once, so the tokens of a busy hour are only a safeguard.
constexpr HourSchedule::Options kReplicationRests = {.busy_rest = std::chrono::minutes(1),
                                                     .retry_rest = std::chrono::seconds(10)};

EpochRange UpTo(Epoch last) {
  return EpochsFrom(0, last.value() + 1);
}

// The newest range of `seconds`, cut to one hour. Each range costs round trips, so many ranges of
// that hour become one. Requires: there is one.
EpochRange NewestPart(const EpochSet& seconds) {
  constexpr int kMaxSeparateRanges = 4;
  const Epoch limit = seconds.LastIn(kEveryEpoch).value_or(EpochRange()).limit;
  const EpochRange hour = EpochsOfHour((limit.value() - 1) / kHourSeconds);
  EpochRange rest = hour;
  for (int i = 0; i < kMaxSeparateRanges; ++i) {
    rest.limit = seconds.LastIn(rest).value_or(rest).first;
  }
  const auto first = seconds.Overlaps(rest) ? seconds.FirstIn(hour) : seconds.LastIn(hour);
  return {.first = first.value_or(hour).first, .limit = limit};
}

}  // namespace

Replicator::Replicator(CopySide* source, CopySide* target, const Clock* clock,
                       ReplicationOptions options)
    : source_(source),
      target_(target),
      clock_(clock),
      options_(std::move(options)),
      copier_(source, target, clock,
              {.range = {.first = options_.since, .limit = kEveryEpoch.limit},
               .filter = {.dc = options_.dc},
               .source_removed_at = options_.source_removed_at,
               .repeats_from = Epoch()}),
      hours_(kReplicationRests),
      bandwidth_(options_.bytes_per_second),
      slice_bytes_(kFirstSliceBytes) {}

// One thing at a time. New seconds and all other work alternate, so that neither starves.
StatusOr<Duration> Replicator::Step() {
  if (!target_mark_) RETURN_IF_ERROR(ReadTargetMark());
  if (!has_tokens_) RETURN_IF_ERROR(ReadTokens());
  const Instant now = clock_->Now();
  if (now < bandwidth_.free_at()) return bandwidth_.free_at() - now;
  if (!is_backlogs_turn_ && (!new_.is_idle() || now >= new_at_)) {
    RETURN_IF_ERROR(CopyNewSeconds());
    is_backlogs_turn_ = new_.is_idle();
    return Duration(0);
  }
  is_backlogs_turn_ = false;
  if (now >= tokens_at_ || (source_mark_ && !has_tokens_after_mark_)) {
    RETURN_IF_ERROR(ReadTokens());
  } else if (now >= changes_at_) {
    RETURN_IF_ERROR(ReadChanges());
    is_backlogs_turn_ = !backlog_.is_idle();
  } else {
    // The pause counts from here: on a busy link the changes would be due at every turn.
    changes_at_ = std::min(changes_at_, now + kChangesEvery);
    ASSIGN_OR_RETURN(const bool has_worked, CopyBacklog());
    if (!has_worked) return std::max(new_at_, now) - now;
  }
  return Duration(0);
}

// A watermark never goes back, unless its cluster has lost its data.
Status Replicator::ReadTargetMark() {
  const std::uint64_t now = NowSeconds();
  ASSIGN_OR_RETURN(SidePage page,
                   target_->ListSeconds(EpochsFrom(now, now + 1), {.dc = options_.dc},
                                        CopySide::Detail::kDigests));
  const Epoch mark = page.watermarks[options_.dc];
  if (!target_mark_ || mark < *target_mark_) {
    verified_ = {};
    if (mark != Epoch()) verified_.Add(UpTo(mark));
    // Sealed seconds were acknowledged. If one replica has a late commit and loses it, the hour's
    // token changes, and the commit is copied again.
    copier_.RepeatFrom(VerifiedLimit());
    sealed_ = mark;
    new_ = backlog_ = {};
    hours_ = HourSchedule(kReplicationRests);
    applied_ = {};
    has_tokens_ = has_tokens_after_mark_ = false;
  }
  target_mark_ = mark;
  return OkStatus();
}

Status Replicator::ReadTokens() {
  const std::uint64_t asked_at = NowSeconds();
  RETURN_IF_ERROR(copier_.Refresh(&hours_));
  applied_.HandleTokens(hours_.UnfinishedHours(), asked_at);
  has_tokens_ = true;
  tokens_at_ = clock_->Now() + kTokensEvery;
  resting_ = {};
  if (!source_mark_) return OkStatus();
  has_tokens_after_mark_ = true;
  EpochSet unchanged;
  unchanged.Add(UpTo(*source_mark_));
  for (const std::uint64_t hour : hours_.UnfinishedHours()) unchanged.Erase(EpochsOfHour(hour));
  verified_.Add(unchanged);
  return OkStatus();
}

Status Replicator::ReadChanges() {
  if (late_.empty() && !new_.plan && !backlog_.plan) applied_.HandleNamedSecondsCopied();
  const std::uint64_t asked_at = NowSeconds();
  StatusOr<BucketChanges> changes = source_->ListChanges(cursor_);
  changes_at_ = Instant::max();
  if (changes.status().code() == StatusCode::kUnimplemented) return OkStatus();
  RETURN_IF_ERROR(changes.status());
  // After a gap, the next tokens show what has changed.
  cursor_ = std::move(changes->cursor);
  late_.Add(changes->changed);
  applied_.HandleChanges(*changes, asked_at);
  return OkStatus();
}

Status Replicator::CopyNewSeconds() {
  if (new_.is_idle()) {
    new_at_ = clock_->Now() + kNewSecondsEvery;
    new_began_ = NowSeconds();
    const Epoch first = std::max(VerifiedLimit(), Epoch(new_began_ - kNewSeconds));
    new_ = {.rest = {.first = first, .limit = kEveryEpoch.limit}};
  }
  const Status status = Advance(&new_);
  // When the source answers again, other seconds are new.
  if (!status.ok() && !new_.plan) new_ = {};
  RETURN_IF_ERROR(status);
  if (new_.is_idle() && IsCurrent()) current_at_ = new_began_;
  return OkStatus();
}

void Replicator::ChooseBacklog() {
  EpochSet wanted = late_;
  wanted.Erase({.first = std::max(VerifiedLimit(), Epoch(NowSeconds() - kNewSeconds)),
                .limit = kEveryEpoch.limit});
  if (!wanted.empty()) {
    backlog_ = {.rest = NewestPart(wanted)};
    return;
  }
  if (has_tokens_after_mark_) wanted = Unverified();
  for (const EpochRange& range : resting_.ranges()) wanted.Erase(range);
  if (std::optional<EpochRange> newest = wanted.LastIn(kEveryEpoch)) {
    // A day at a time, so that hours with few events share their round trips.
    const Epoch day((newest->limit.value() - 1) / kDaySeconds * kDaySeconds);
    backlog_ = {.rest = {.first = std::max(newest->first, day), .limit = newest->limit}};
    return;
  }
  if (clock_->Now() < hours_at_) return;
  const std::vector<HourSchedule::Task> due = hours_.DueTasks(clock_->Now(), NowSeconds());
  if (due.empty()) return;
  backlog_ = {.rest = EpochsOfHour(due.front().hour), .task = due.front()};
  applied_.HandleComparing(due.front().hour);
}

StatusOr<bool> Replicator::CopyBacklog() {
  if (backlog_.is_idle()) ChooseBacklog();
  if (backlog_.is_idle()) return false;
  const Instant began = clock_->Now();
  RETURN_IF_ERROR(Advance(&backlog_));
  if (!backlog_.task) {
    // The next page is chosen anew, so that a late commit waits for one page at most.
    backlog_.rest = {};
    return true;
  }
  const Instant now = clock_->Now();
  if (!backlog_.has_copied) {
    hours_at_ = std::max(hours_at_, began - kComparisonBurst * kTimePerComparison) +
                (now - began) * kTimePerComparison;
    hours_at_ = std::min(hours_at_, now + kLongestComparisonPause);
  }
  if (!backlog_.is_idle()) return true;
  hours_.HandleCompared(*backlog_.task, backlog_.is_whole, now);
  if (backlog_.is_whole) applied_.HandleCompared();
  return true;
}

// The source withdraws a watermark that it had set while its clock was ahead.
void Replicator::DropFutureMark(const Lane& lane) {
  const std::uint64_t now = NowSeconds();
  if (!source_mark_ || !IsFromFuture(source_mark_->value(), now)) return;
  const auto& marks = lane.plan->watermarks;
  const auto mark = marks.find(options_.dc);
  if (mark == marks.end() ? &lane != &new_ : IsFromFuture(mark->second.value(), now)) return;
  source_mark_.reset();
  target_mark_.reset();  // the next step begins again at the target's watermark
  verified_ = {};
  sealed_ = Epoch();
}

// Compares a page if the lane has no plan, and applies a slice of the plan.
Status Replicator::Advance(Lane* lane) {
  if (!lane->plan) {
    ASSIGN_OR_RETURN(lane->plan, copier_.Compare(lane->rest));
    lane->rest.first = lane->plan->range.limit;
    late_.Erase(lane->plan->range);
    lane->has_copied = lane->has_copied || lane->plan->has_repeated;
    DropFutureMark(*lane);
    if (const auto mark = lane->plan->watermarks.find(options_.dc);
        mark != lane->plan->watermarks.end()) {
      source_mark_ = mark->second;
      is_source_idle_ = Contains(lane->plan->idle_dcs, options_.dc);
    } else if (lane == &new_) {
      is_source_idle_ = true;  // as a restored cluster, whose writers have not sealed yet
    }
    lane->mark = source_mark_;
  }
  PendingCopy& plan = *lane->plan;
  if (!plan.commits.empty()) {
    lane->has_copied = true;
    RETURN_IF_ERROR(ApplySlice(&plan));
    if (!plan.commits.empty()) return OkStatus();
  }
  if (!plan.is_whole) {
    lane->is_whole = false;
    resting_.Add(plan.range);
    applied_.HandleMissed();
  } else if (lane->mark && plan.range.first <= *lane->mark) {
    verified_.Add(
        {.first = plan.range.first, .limit = std::min(plan.range.limit, UpTo(*lane->mark).limit)});
  }
  lane->plan.reset();
  return OkStatus();
}

Status Replicator::ApplySlice(PendingCopy* plan) {
  const std::uint64_t rate = bandwidth_.bytes_per_second();
  const std::uint64_t allowed = rate == 0 ? slice_bytes_ : std::min(slice_bytes_, rate / 2);
  const std::uint64_t bytes = BytesOfBatch(*plan, allowed);
  const Instant began = clock_->Now();
  bandwidth_.Use(bytes, began);
  const Status status = copier_.Apply(plan, allowed);
  const Duration time = clock_->Now() - began;
  if (!status.ok() || time > kLongSlice) {
    slice_bytes_ = std::max(slice_bytes_ / 2, kMinSliceBytes);
  } else if (time < kShortSlice && !plan->commits.empty()) {
    slice_bytes_ = std::min(slice_bytes_ * 2, kMaxSliceBytes);
  }
  return status;
}

Epoch Replicator::VerifiedLimit() const {
  const std::optional<EpochRange> first = verified_.FirstIn(kEveryEpoch);
  return first && first->first == Epoch() ? first->limit : Epoch();
}

EpochSet Replicator::Unverified() const {
  EpochSet seconds;
  if (!source_mark_) return seconds;
  seconds.Add({.first = Epoch(),
               .limit = std::min(UpTo(*source_mark_).limit, Epoch(NowSeconds() - kNewSeconds))});
  for (const EpochRange& range : verified_.ranges()) seconds.Erase(range);
  return seconds;
}

// Without a live watermark, only a comparison shows that an hour lacks nothing.
bool Replicator::IsCurrent() const {
  if (backlog_.plan || (!backlog_.is_idle() && backlog_.has_copied)) return false;
  if (!Unverified().empty()) return false;
  if (late_.Overlaps(EpochsFrom(0, new_began_ - kNewSeconds))) return false;
  return (source_mark_ && !is_source_idle_) || hours_.DueTasks(clock_->Now(), new_began_).empty();
}

Status Replicator::Seal() {
  const auto is_new = [&] { return VerifiedLimit().value() > sealed_.value() + 1; };
  // The target waits while the source has live writers, or complete seconds that the target lacks.
  const auto must_hold = [&] {
    return !is_source_idle_ || (source_mark_ && VerifiedLimit() <= *source_mark_);
  };
  const auto turns = [&] {
    return sealed_ != Epoch() && source_mark_ && must_hold() != is_holding_;
  };
  if (target_mark_ && !is_new() && !turns() && clock_->Now() < seal_at_) return OkStatus();
  RETURN_IF_ERROR(ReadTargetMark());
  const bool holds = must_hold();
  if (is_new() || turns() || (holds && sealed_ != Epoch())) {
    const Epoch complete(VerifiedLimit().value() - 1);
    // Without a process: each seal is true by itself, so a second service may share the name.
    const carillon::Seal seal = SealOf(options_.writer, complete, holds ? 0 : Seal::kLeaves);
    const Commit commit{
        .bucket = target_->bucket(), .epoch = Epoch(NowSeconds()), .dc = options_.dc, .seal = seal};
    RETURN_IF_ERROR(target_->CommitAll({commit}).front());
    sealed_ = complete;
    is_holding_ = holds;
  }
  seal_at_ = clock_->Now() + kRepeatSealEvery;
  return OkStatus();
}

ReplicationProgress Replicator::progress() const {
  ReplicationProgress progress{.current_at = current_at_,
                               .complete_to = sealed_,
                               .pending_hours = hours_.DueTasks(clock_->Now(), NowSeconds()).size(),
                               .left_out = {}};
  progress.applied_until = applied_.until();
  for (const Lane* lane : {&new_, &backlog_}) {
    if (!lane->plan) continue;
    for (const Commit& commit : lane->plan->commits) progress.pending_bytes += ValueBytesOf(commit);
  }
  if (hours_.CountIncomplete() != 0 || !resting_.empty()) {
    progress.left_out = totals().last_left_out;
  } else if (has_tokens_ && progress.pending_hours == 0) {
    progress.refilled_losses = copier_.target_losses();
  }
  return progress;
}

}  // namespace carillon
