#include "feed/alerts/alert_sink.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "feed/alerts/evaluation.h"
#include "feed/alerts/lateness.h"
#include "feed/alerts/notification.h"
#include "feed/hooks/allowed_hosts.h"

namespace carillon {
namespace {

// The first range must have the events that were stored just before the alert was created. Without
// them, an alert on silence would fire, and others would miss them for a whole interval.
std::uint64_t WaitForFirstRound(const Alert& alert) {
  constexpr std::uint64_t kLongestWait = 30;
  return alert.delay_seconds == 0 ? 0 : std::min(alert.delay_seconds + 1, kLongestWait);
}

}  // namespace

AlertSink::AlertSink(BucketStore* store, Alert alert, AlertServices services)
    : store_(store),
      alert_(std::move(alert)),
      services_(std::move(services)),
      first_round_at_(store->NowSeconds() + WaitForFirstRound(alert_)),
      records_(store, kAlertStateBucket) {}

FollowerSpec AlertSink::SpecOf(const Alert& alert) {
  const ChunkKey key{Epoch(0), "1", kAlertType, kAlertType, alert.name, 0};
  return {.name = "alert " + alert.name,
          .bucket = {},
          .since = 0,
          .system_bucket = kAlertRulesBucket,
          .owner_key = key,
          .checkpoint_key = key,
          .queried_bucket = alert.buckets.empty() ? kAlertRulesBucket : alert.buckets.front()};
}

void AlertSink::Unload(const Status& /*why*/) {
  state_ = {};
  was_read_ = is_current_ = false;
  is_stored_ = true;
  next_second_ = 0;
  conflicts_ = 0;
  store_trouble_.clear();
}

Sink::Backlog AlertSink::BacklogOf(const EpochSet& /*pending*/) const {
  Backlog backlog;
  if (state_.evaluated_at != 0) backlog.since = NextRoundAt(alert_, state_);
  for (const std::string* trouble : {&store_trouble_, &state_.delivery_trouble, &state_.trouble}) {
    if (!trouble->empty()) backlog.trouble = *trouble;
  }
  backlog.firing = std::ranges::count(state_.instances, AlertPhase::kFiring, &AlertInstance::phase);
  return backlog;
}

Status AlertSink::ReadState() {
  ASSIGN_OR_RETURN(std::optional<AlertRecord> record, ReadAlertRecord(store_, alert_));
  const bool was_read = std::exchange(was_read_, true);
  is_current_ = true;
  if (!record) return OkStatus();
  if (record->NextSecond() != next_second_) conflicts_ = 0;
  next_second_ = record->NextSecond();
  // What this node has sent without storing it must not be sent again, but deleted values must
  // not return either.
  if (was_read && !is_stored_ && state_.evaluated_at >= record->state.evaluated_at &&
      state_.erasures >= record->state.erasures) {
    return OkStatus();
  }
  const AlertState blind = std::exchange(state_, std::move(record->state));
  // The failure that this node has raised meanwhile is still to be resolved.
  if (!was_read && std::ranges::none_of(state_.instances, &AlertInstance::is_failure)) {
    std::ranges::copy(blind.instances, std::back_inserter(state_.instances));
  }
  return OkStatus();
}

// The buckets of the definition decide who sees the rows, so the query may not come to read others.
Status AlertSink::MayRead(const std::string& bucket) const {
  if (std::ranges::find(alert_.buckets, bucket) == alert_.buckets.end()) {
    if (!store_->FindBucket(bucket)) {
      return NotFound("no bucket '{}', and no view or event type of that name", bucket);
    }
    return FailedPrecondition("the query now also reads the bucket '{}': create the alert again",
                              bucket);
  }
  return services_.may_read(alert_.owner, bucket);
}

// The check reads more than the alert does, so it gets only a small share of the time.
void AlertSink::CheckLateEvents(const QueryCaller& caller) {
  constexpr Duration kMinPause = std::chrono::seconds(20);
  constexpr int kPauseFactor = 500;
  const Clock& clock = store_->clock();
  const Instant began = clock.Now();
  if (began < late_check_at_) return;
  late_warning_ =
      MissedEventsWarning(alert_, store_->NowSeconds(), clock, services_.run_query, caller)
          .value_or(late_warning_);
  late_check_at_ = began + std::max<Duration>(kMinPause, kPauseFactor * (clock.Now() - began));
}

StatusOr<Duration> AlertSink::Follow(const Turn& /*turn*/) {
  constexpr Duration kAfterConflict = std::chrono::seconds(1);
  constexpr Duration kWhileOthersRun = std::chrono::milliseconds(200);
  const Status read = is_current_ ? OkStatus() : ReadState();
  const std::uint64_t now = store_->NowSeconds();
  if (state_.evaluated_at == 0 && now < first_round_at_ &&
      first_round_at_ <= now + WaitForFirstRound(alert_)) {
    is_current_ = false;  // another node may begin the alert meanwhile
    return UntilSecond(first_round_at_, store_->clock());
  }
  const std::uint64_t due_at = NextRoundAt(alert_, state_);
  // A state from a clock that was far ahead does not stop the alert.
  if (now < due_at && due_at <= now + 2 * alert_.every_seconds) {
    return UntilSecond(due_at, store_->clock());
  }
  Lease round(services_.rounds);
  if (!round.Resize(1).ok()) return kWhileOthersRun;
  const QueryCaller caller{
      .may_read = [this](const std::string& bucket, const std::string&) { return MayRead(bucket); },
      .as_of = RangeEndOf(alert_, state_, now),
      .name_rules = NameRulesOf(alert_)};
  const StatusOr<AlertEvaluation> evaluation =
      was_read_ ? Evaluate(alert_, state_, now, services_.run_query, caller)
                : Annotate(read, "cannot read the alert's state");
  if (evaluation.ok()) CheckLateEvents(caller);
  round = Lease();
  if (evaluation.status().code() == StatusCode::kCancelled) return evaluation.status();

  AlertState next = state_;
  const std::size_t dropped = Advance(
      alert_, evaluation.ok() ? *evaluation : FailedEvaluation(evaluation.status()), now, &next);
  if (!late_warning_.empty()) next.warnings.push_back(late_warning_);
  if (!StoreState(next)) return kAfterConflict;
  if (dropped > 0) {
    services_.warn(fmt::format(
        "alert {} has dropped its oldest {} changes, because more than {} were waiting to be sent "
        "or stored",
        alert_.name, dropped, kMaxWaitingChanges));
  }
  if (state_.read_until != 0 && next.read_until > state_.read_until + alert_.every_seconds) {
    services_.warn(fmt::format("alert {} was behind, and has skipped the {} s before second {}",
                               alert_.name,
                               next.read_until - state_.read_until - alert_.every_seconds,
                               next.read_until - alert_.every_seconds));
  }
  state_ = next;
  Deliver();
  if (state_ != next && !StoreState(state_)) {
    is_stored_ = false;
    return kAfterConflict;
  }
  const std::uint64_t next_at = std::min(NextRoundAt(alert_, state_), now + alert_.every_seconds);
  return UntilSecond(next_at, store_->clock());
}

bool AlertSink::StoreState(const AlertState& state) {
  // More conflicts without a new record mean that the bucket refuses the write.
  constexpr int kMaxConflicts = 3;
  if (!was_read_) return true;
  const std::uint64_t now = store_->NowSeconds();
  // Two nodes that both begin an alert most likely choose the same key.
  if (next_second_ < OldestAlertRecord(now)) next_second_ = now - now % 60;
  // A key takes equal bytes twice, and two nodes may well come to the same state.
  const std::string lines =
      fmt::format("{}{{\"writer\":\"{:x}\"}}\n", EncodeAlertState(state), services_.writer);
  const Status stored = records_.Store(AlertRecordKey(alert_, next_second_), lines, {}).status();
  if (stored.code() == StatusCode::kAborted) {
    is_current_ = false;
    if (++conflicts_ <= kMaxConflicts) return false;
  }
  is_stored_ = stored.ok();
  store_trouble_ =
      stored.ok() ? "" : fmt::format("the alert cannot store its state: {}", Message(stored));
  if (stored.ok()) {
    next_second_ = AlertRecord{.second = next_second_, .state = state}.NextSecond();
    conflicts_ = 0;
  }
  return true;
}

// One chunk for each round. Its key follows from its bytes, so a repetition adds nothing.
Status AlertSink::StoreHistory() {
  std::map<std::uint64_t, std::string> lines;  // by second
  for (const AlertChange& change : state_.changes) {
    if (change.is_stored) continue;
    lines[change.instance.changed_at()] += HistoryEventOf(alert_, change.instance);
  }
  if (!lines.empty() && !store_->FindBucket(kAlertHistoryBucket)) {
    return NotFound("no bucket '{0}' (create it: carillon bucket create {0})", kAlertHistoryBucket);
  }
  for (const auto& [second, events] : lines) {
    const ChunkKey key{Epoch(second),     "1",         alert_.RecordCell(),
                       kAlertHistoryType, alert_.name, Hash64(events) >> 2};
    const Status stored = StoreLine(store_, kAlertHistoryBucket, key, events);
    const bool is_deleted_or_expired =
        stored.code() == StatusCode::kNotFound || stored.code() == StatusCode::kOutOfRange;
    if (!is_deleted_or_expired) RETURN_IF_ERROR(stored);
    for (AlertChange& change : state_.changes) {
      if (change.instance.changed_at() == second) change.is_stored = true;
    }
  }
  return OkStatus();
}

// A receiver that hangs gets a pause, in which the alert catches up with its ranges.
Status AlertSink::Post(const std::string& url, const std::string& body) {
  constexpr Duration kSlow = std::chrono::seconds(2);
  constexpr Duration kPause = std::chrono::seconds(15);
  const Instant began = store_->clock().Now();
  const auto failure = slow_failures_.find(url);
  if (failure != slow_failures_.end() && began < failure->second.until)
    return failure->second.status;
  Status sent = services_.post(alert_, url, body);
  const Instant ended = store_->clock().Now();
  if (!sent.ok() && ended - began >= kSlow) slow_failures_[url] = {ended + kPause, sent};
  return sent;
}

// Alertmanagers share their alerts, so one that accepts the message is enough.
Status AlertSink::Notify(const Alert& alert) {
  const std::optional<std::string> body = NotificationOf(alert, state_);
  if (!body) return OkStatus();
  Status trouble;
  for (const std::string& url : alert_.Urls()) {
    const Status sent = Post(url, *body);
    if (sent.ok()) {
      if (IsMuted(alert, state_)) continue;  // the body had no change
      for (AlertChange& change : state_.changes) change.is_sent = true;
    } else {
      const std::string origin = ParseUrlOrigin(url).value_or(UrlOrigin()).ToString();
      trouble = Annotate(alert_.more_urls.empty() ? sent : Annotate(sent, origin), "cannot notify");
    }
  }
  return trouble;
}

// People are told even if the history cannot be stored.
void AlertSink::Deliver() {
  const Status stored =
      Annotate(StoreHistory(), "cannot store the history of the alert's state changes");
  const Status sent = Notify(alert_);
  state_.delivery_trouble = Message(sent.ok() ? stored : sent);
}

// The stored state makes the next round of the alert's owner fail before it sends anything.
Status AlertSink::Finish() {
  constexpr int kMaxAttempts = 10;
  // No evaluation follows that could send the changes after a mute.
  Alert unmuted = alert_;
  unmuted.muted_until = 0;
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    RETURN_IF_ERROR(ReadState());
    if (state_.instances.empty() && !HasNews(unmuted, state_)) return OkStatus();
    AlertState last = state_;
    EndAllInstances(alert_, store_->NowSeconds(), &last);
    // Only this call sends the changes.
    AlertState fence = last;
    fence.changes.clear();
    if (!StoreState(fence)) continue;
    state_ = std::move(last);
    (void)StoreHistory();  // best effort: nobody could try again
    return Notify(unmuted);
  }
  return Aborted(
      "the alert's state keeps changing, because another node is also running the alert");
}

}  // namespace carillon
