#include "server/feed/hook_sink.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/process/log.h"
#include "server/feed/hook_body.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSaveEvery = 5;   // seconds
constexpr std::uint64_t kNoteEvery = 60;  // seconds of progress in which nothing was delivered
// The seconds that a hook on all nodes may have started. There are enough new ones for a program
// whose calls take kHookTimeout.
constexpr std::size_t kMaxStartedNew = 64;
constexpr std::size_t kMaxStartedOld = 32;
constexpr std::uint32_t kMinListedChunks = 64;
constexpr Duration kCollectEvery = std::chrono::milliseconds(100);

HookBackoff::Failure FailureOf(const HookAnswer& answer) {
  switch (answer.kind) {
    case HookAnswer::Kind::kRefused:
      return HookBackoff::Failure::kRefused;
    case HookAnswer::Kind::kAway:
      return HookBackoff::Failure::kAway;
    case HookAnswer::Kind::kFailed:
    case HookAnswer::Kind::kDone:
      break;
  }
  return HookBackoff::Failure::kFailed;
}

// In seconds, of a postponed second that is so old.
std::uint64_t RetryAfter(std::uint64_t age) {
  constexpr std::uint64_t kMinute = 60;
  if (age < kHourSeconds) return kMinute;
  return age < kDaySeconds ? 5 * kMinute : kHourSeconds;
}

std::uint64_t HourStartOf(std::uint64_t epoch) {
  return epoch / kHourSeconds * kHourSeconds;
}

// The outcome of a delivery whose response could not be stored.
HookAnswer NotStored(const Status& why) {
  return {.kind = IsPermanentRefusal(why) ? HookAnswer::Kind::kRefused : HookAnswer::Kind::kAway,
          .trouble = fmt::format("cannot store the response: {}", Message(why))};
}

}  // namespace

HookSink::HookSink(BucketStore* store, SharedFeed* feed, Hook hook, HookPost post, HookPeers peers)
    : store_(store),
      feed_(feed),
      hook_(std::move(hook)),
      post_(std::move(post)),
      peers_(std::move(peers)),
      opener_(store),
      versions_(store, kHooksBucket),
      pace_(store, feed, &hook_) {}

FollowerSpec HookSink::SpecOf(const Hook& hook) {
  return {.name = "hook " + hook.name,
          .bucket = hook.bucket,
          .since = hook.since,
          .system_bucket = kHooksBucket,
          .owner_key = {Epoch(0), "1", "hook", kDeliveredType, hook.name, 0},
          .checkpoint_key = {Epoch(0), "1", hook.RecordCell(), kCheckpointType, hook.name, 0}};
}

ChunkKey HookSink::RecordKey(std::uint64_t hour) const {
  return {Epoch(hour), "1", hook_.RecordCell(), kDeliveredType, hook_.name, 0};
}

void HookSink::SetReplays(std::map<ChunkKey, EpochRange> replays) {
  const std::lock_guard lock(mutex_);
  replays_ = std::move(replays);
}

StatusOr<std::uint64_t> HookSink::Load(const Checkpoint& checkpoint) {
  const std::uint64_t now = store_->NowSeconds();
  if (hook_.all_nodes()) {
    state_.shares = std::make_unique<HookShares>(hook_, peers_, &store_->clock());
  }
  state_.end = std::max(hook_.since, checkpoint.end());
  // A replay may have left a record ahead of the others: it has no end.
  for (std::uint64_t limit = now + 1;;) {
    ASSIGN_OR_RETURN(const auto newest, FindNewest(store_, kHooksBucket, RecordKey(0),
                                                   EpochsFrom(HourStartOf(state_.end), limit)));
    state_.is_first_owner = !newest && limit > now && !checkpoint.floor;
    if (!newest) return 0;
    ASSIGN_OR_RETURN(const Hour* const hour, HourOf(*newest));
    limit = *newest;
    if (hour->delivered.end() == 0) continue;
    state_.noted_end = state_.end = std::max(state_.end, hour->delivered.end());
    state_.was_failing = !hour->delivered.trouble.empty();
    return std::min(state_.end, HourStartOf(now - std::min(now, kOldLookBack)) + kHourSeconds);
  }
}

void HookSink::Unload(const Status& /*why*/) {
  state_ = {};
  pace_.Reset();
}

StatusOr<HookSink::Hour*> HookSink::HourOf(std::uint64_t epoch) {
  const std::uint64_t first = HourStartOf(epoch);
  if (const auto found = state_.hours.find(first); found != state_.hours.end()) {
    return &found->second;
  }
  ASSIGN_OR_RETURN(const VersionsBySecond records,
                   ListVersions(store_, kHooksBucket, RecordKey(0), EpochsFrom(first, first + 1)));
  Hour hour{.delivered = Delivered(first)};
  if (!records.empty()) {
    ASSIGN_OR_RETURN(StoredDocument record,
                     ReadDocument(store_, kHooksBucket, records.begin()->second));
    ASSIGN_OR_RETURN(hour.delivered, Delivered::Decode(record.lines));
    hour.stored = std::move(record.versions);
  }
  return &state_.hours.emplace(first, std::move(hour)).first->second;
}

std::uint64_t HookSink::DoneEnd() const {
  for (const auto& [epoch, started] : state_.started) {
    if (started.mark == HookMark::kNew) return std::min(epoch, state_.end);
  }
  return state_.end;
}

// The hook's status is that of the record with the greatest end.
Status HookSink::NoteEnd(const std::optional<std::string>& trouble) {
  const std::uint64_t end = DoneEnd();
  ASSIGN_OR_RETURN(Hour* const hour, HourOf(end));
  hour->delivered.AdvanceTo(end);
  if (trouble) hour->delivered.trouble = *trouble;
  if (state_.shares) {
    state_.noted_nodes = state_.shares->DescribeNodes();
    // The error of a failed second is mostly that of one of the nodes.
    const std::string& nodes = state_.noted_nodes;
    const bool is_named = nodes.contains(state_.trouble);
    hour->delivered.trouble =
        is_named ? nodes : state_.trouble + (nodes.empty() ? "" : "; ") + nodes;
  }
  hour->is_changed = true;
  state_.noted_end = end;
  return OkStatus();
}

Status HookSink::Flush() {
  const auto is_changed = [](const auto& one) { return one.second.is_changed; };
  if (std::ranges::any_of(state_.hours, is_changed)) RETURN_IF_ERROR(NoteEnd(std::nullopt));
  for (auto& [first, hour] : state_.hours) {
    if (!hour.is_changed) continue;
    ASSIGN_OR_RETURN(const ChunkKey key,
                     versions_.Store(RecordKey(first), hour.delivered.Encode(), hour.stored));
    hour.stored = {key};
    hour.is_changed = false;
  }
  return OkStatus();
}

StatusOr<Duration> HookSink::SaveIfDue() {
  const std::uint64_t now = store_->NowSeconds();
  if (std::ranges::any_of(state_.hours, [](const auto& one) { return one.second.is_changed; })) {
    if (now < state_.saved_at + kSaveEvery) {
      return UntilSecond(state_.saved_at + kSaveEvery, store_->clock());
    }
    state_.saved_at = now;
    RETURN_IF_ERROR(Flush());
  }
  std::erase_if(state_.hours, [current = HourStartOf(DoneEnd())](const auto& one) {
    return one.first != current && one.second.delivered.put_off().empty();
  });
  return kNoTurn;
}

std::optional<std::uint64_t> HookSink::NoteIfDone(std::uint64_t hour) const {
  const auto started = state_.started.lower_bound(hour * kHourSeconds);
  if (started != state_.started.end() && started->first / kHourSeconds == hour) return std::nullopt;
  const auto found = state_.hours.find(hour * kHourSeconds);
  const bool is_done = found == state_.hours.end() || found->second.delivered.put_off().empty();
  return is_done ? std::optional<std::uint64_t>(0) : std::nullopt;
}

Sink::Backlog HookSink::BacklogOf(const EpochSet& pending) const {
  Backlog backlog = Sink::BacklogOf(pending);
  const std::optional<EpochRange> next = pending.FirstIn(EpochsFrom(state_.end, kMaxEpoch));
  if (next) backlog.undelivered = next->first.value();
  backlog.position = DoneEnd();
  if (state_.was_failing) backlog.undelivered = state_.end;
  // A second that has failed can expire, and then no delivery clears its error.
  if (state_.failed) backlog.trouble = state_.trouble;
  for (const auto& [epoch, started] : state_.started) {
    if (started.has_failed) backlog.trouble = state_.trouble;
    if (started.reason != Reason::kChange) continue;
    backlog.since = std::min(epoch, backlog.since.value_or(epoch));
    if (started.mark != HookMark::kNew) continue;
    backlog.undelivered = std::min(epoch, backlog.undelivered.value_or(epoch));
  }
  for (const auto& [first, hour] : state_.hours) {
    if (hour.delivered.put_off().empty()) continue;
    const std::uint64_t postponed = hour.delivered.put_off().begin()->first;
    backlog.since = std::min(postponed, backlog.since.value_or(postponed));
    backlog.undelivered = std::min(postponed, backlog.undelivered.value_or(postponed));
    backlog.trouble = state_.trouble;
  }
  return backlog;
}

// Returns the second at which more are due; at the latest, the start of the next hour.
std::uint64_t HookSink::QueueRetries() {
  const std::uint64_t now = store_->NowSeconds();
  std::uint64_t next = HourStartOf(now) + kHourSeconds + hook_.delay;
  for (auto& [first, hour] : state_.hours) {
    if (hour.delivered.put_off().empty()) continue;
    if (hour.retry_at <= now) {
      hour.retry_at = now + RetryAfter(now - std::min(now, first + kHourSeconds));
      for (const auto& [epoch, why] : hour.delivered.put_off()) {
        state_.retries.Add(EpochsFrom(epoch, epoch + 1));
      }
    }
    next = std::min(next, hour.retry_at);
  }
  return next;
}

// Removes the definition of the replay that is done, and begins the next one.
Status HookSink::ChangeReplay() {
  if (state_.replay) RETURN_IF_ERROR(RemoveChunks(store_, kHooksBucket, {*state_.replay}));
  const std::lock_guard lock(mutex_);
  if (state_.replay) {
    state_.replayed.insert(*state_.replay);
    state_.replay.reset();
  }
  std::erase_if(state_.replayed, [this](const ChunkKey& key) { return !replays_.contains(key); });
  for (const auto& [key, range] : replays_) {
    if (state_.replayed.contains(key)) continue;
    state_.replay = key;
    state_.replay_left.Add(range);
    break;
  }
  return OkStatus();
}

// A second that changes while it is being delivered waits for the end of that delivery.
std::optional<EpochRange> HookSink::FirstNotStarted(const EpochSet& seconds,
                                                    EpochRange within) const {
  while (std::optional<EpochRange> range = seconds.FirstIn(within)) {
    const auto next = state_.started.lower_bound(range->first.value());
    if (next != state_.started.end()) range->limit = std::min(range->limit, Epoch(next->first));
    if (range->first < range->limit) return range;
    within.first = Epoch(range->first.value() + 1);
  }
  return std::nullopt;
}

StatusOr<std::optional<HookSink::Work>> HookSink::NextWork(const EpochSet& pending,
                                                           std::uint64_t limit) {
  if (state_.failed) return state_.failed;
  bool is_replaying = false;
  for (const auto& [epoch, started] : state_.started) {
    if (!started.is_running)
      return std::optional(Work{EpochsFrom(epoch, epoch + 1), started.reason});
    is_replaying = is_replaying || started.reason == Reason::kReplay;
  }
  std::optional<EpochRange> range = FirstNotStarted(pending, EpochsFrom(state_.end, limit));
  state_.end = std::max(state_.end, range ? range->first.value() : limit);
  if (!range) range = FirstNotStarted(pending, EpochsFrom(0, std::min(state_.end, limit)));
  if (range) return std::optional(Work{*range, Reason::kChange});
  range = FirstNotStarted(state_.retries, kEveryEpoch);
  if (range) return std::optional(Work{*range, Reason::kPostponed});
  while (state_.replay_left.empty() && !is_replaying) {
    RETURN_IF_ERROR(ChangeReplay());
    if (!state_.replay) break;
  }
  range = FirstNotStarted(state_.replay_left, kEveryEpoch);
  return range ? std::optional(Work{*range, Reason::kReplay}) : std::nullopt;
}

StatusOr<Duration> HookSink::Follow(const Turn& turn) {
  state_.was_failing = false;
  if (state_.shares) RETURN_IF_ERROR(CollectResults(turn.pending));
  const std::uint64_t retry_at = QueueRetries();
  const StatusOr<Duration> more = turn.trouble.ok() ? DeliverSome(turn) : kNoTurn;
  if (more.status().code() == StatusCode::kAborted) return more;
  if (DoneEnd() / kNoteEvery != state_.noted_end / kNoteEvery ||
      (state_.shares && state_.shares->DescribeNodes() != state_.noted_nodes)) {
    RETURN_IF_ERROR(NoteEnd(std::nullopt));
  }
  ASSIGN_OR_RETURN(const Duration save_after, SaveIfDue());
  RETURN_IF_ERROR(more.status());
  const Duration collect_after = state_.started.empty() ? kNoTurn : kCollectEvery;
  const Duration seal_after = pace_.SealResults(DoneEnd(), may_seal_);
  return std::min(
      {*more, save_after, collect_after, seal_after, UntilSecond(retry_at, store_->clock())});
}

StatusOr<Duration> HookSink::DeliverSome(const Turn& turn) {
  ASSIGN_OR_RETURN(const std::uint64_t limit, pace_.FindLimit(state_.end, turn.known_until));
  const Instant until = store_->clock().Now() + kTimeSlice;
  for (Instant now = store_->clock().Now();; now = store_->clock().Now()) {
    if (now < state_.paused_until) return state_.paused_until - now;
    if (now >= until) return Duration(0);
    ASSIGN_OR_RETURN(const std::optional<Work> work, NextWork(*turn.pending, limit));
    if (!work) return pace_.UntilDue(*turn.pending);
    if (!HasRoomFor(work->range.first.value(), work->reason, /*needs_list=*/true)) return kNoTurn;
    state_.failed.reset();
    ASSIGN_OR_RETURN(const Epoch reached, Deliver(*work, until));
    const EpochRange done{.first = work->range.first, .limit = reached};
    if (work->reason == Reason::kPostponed) state_.retries.Erase(done);
    if (work->reason == Reason::kReplay) state_.replay_left.Erase(done);
    if (work->reason != Reason::kChange) continue;
    turn.pending->Erase(done);
    state_.end = std::max(state_.end, reached.value());
  }
}

StatusOr<Epoch> HookSink::Deliver(const Work& work, Instant until) {
  if (work.reason != Reason::kChange) RETURN_IF_ERROR(feed_->Poll());  // for a list of now
  const std::uint32_t max_chunks = kMinListedChunks + (2 * std::exchange(state_.used_chunks, 0));
  ASSIGN_OR_RETURN(const Feed::Page page, feed_->List(hook_.bucket, work.range, max_chunks));
  const auto stop_at = [&](std::uint64_t limit) {
    for (const Second& second : page->seconds) {
      if (second.epoch.value() >= limit) break;
      state_.used_chunks += static_cast<std::uint32_t>(second.chunks.size());
    }
    return Epoch(limit);
  };
  const std::map<std::uint64_t, HookSecond> seconds = HookSecondsOf(hook_, *page);
  // A second that has failed can expire before its next try.
  if (seconds.empty()) state_.started.erase(work.range.first.value());
  for (const auto& [epoch, listed] : seconds) {
    if (!HasRoomFor(epoch, work.reason, /*needs_list=*/false)) return stop_at(epoch);
    ASSIGN_OR_RETURN(const bool is_over, DeliverIfNeeded(epoch, listed, work.reason));
    if (!is_over) {
      state_.failed = Work{EpochsFrom(epoch, epoch + 1), work.reason};
      return Epoch(epoch);
    }
    const Instant now = store_->clock().Now();
    if (now >= until || now < state_.paused_until) return stop_at(epoch + 1);
  }
  const Epoch reached =
      stop_at(std::min(page->next_from.value_or(work.range.limit), work.range.limit).value());
  if (work.reason != Reason::kPostponed || !store_->clock().SettledNow()) return reached;
  for (std::uint64_t epoch = work.range.first.value(); epoch < reached.value(); ++epoch) {
    if (seconds.contains(epoch) || page->partial) continue;
    ASSIGN_OR_RETURN(Hour* const hour, HourOf(epoch));
    hour->delivered.Forget(epoch);  // its events have expired
    hour->is_changed = true;
  }
  return reached;
}

StatusOr<bool> HookSink::DeliverIfNeeded(std::uint64_t epoch, const HookSecond& listed,
                                         Reason reason) {
  const std::vector<ChunkInfo>& chunks = listed.chunks;
  const std::uint64_t revision = listed.Revision();
  ASSIGN_OR_RETURN(Hour* const hour, HourOf(epoch));
  // A loss is no deletion: the program's result of the whole second stands.
  const bool is_delivered = hour->delivered.Has(epoch, revision) ||
                            hour->delivered.Has(epoch, revision + RevisionOf(listed.lost));
  const auto refused = hour->refused.find(epoch);
  const bool waits = refused != hour->refused.end() && refused->second == revision;
  // The programs have had parts of a started second, so it is delivered in any state.
  const bool is_started = state_.started.contains(epoch);
  if (reason == Reason::kChange && (is_delivered || waits) && !is_started) return true;
  // Whether the program works or not: its answer may hold what was deleted. An earlier hook of this
  // name may have stored one, too.
  if (chunks.empty() && !is_delivered) {
    IsCurrentRevision is_current;
    if (state_.shares) is_current = std::bind_front(&HookSink::IsCurrent, this, epoch, revision);
    RETURN_IF_ERROR(RemoveHookResult(store_, hook_, epoch, is_current));
  }
  const bool may_have_had = is_started || hour->delivered.Knows(epoch) ||
                            (reason == Reason::kChange && !state_.is_first_owner);
  if (chunks.empty() && listed.lost.empty() && !may_have_had) return true;
  if (reason == Reason::kPostponed && !hour->delivered.put_off().contains(epoch) && !is_started) {
    return true;
  }
  if (state_.shares) {
    StartSecond(epoch, listed, reason);
    return true;
  }
  ASSIGN_OR_RETURN(const HookAnswer answer, PostSecond(epoch, listed, reason));
  return NoteAnswer(epoch, revision, answer);
}

StatusOr<bool> HookSink::NoteAnswer(std::uint64_t epoch, std::uint64_t revision,
                                    const HookAnswer& answer) {
  ASSIGN_OR_RETURN(Hour* const hour, HourOf(epoch));
  hour->is_changed = true;
  state_.trouble = answer.trouble;
  if (answer.kind == HookAnswer::Kind::kDone) {
    hour->delivered.Add(epoch, revision);
    hour->refused.erase(epoch);
    if (state_.backoff.HandleSuccess()) {  // the program was broken
      for (auto& [first, other] : state_.hours) other.retry_at = 0;
      QueueRetries();
    }
    RETURN_IF_ERROR(NoteEnd(""));
    return true;
  }
  const bool is_enough = state_.backoff.HandleFailure(epoch, FailureOf(answer));
  if (state_.backoff.failures() == 1) {
    LogWarning("hook {}: second {}: {}", hook_.name, epoch, answer.trouble);
  }
  state_.paused_until = store_->clock().Now() + state_.backoff.pause();
  if (is_enough) {
    const std::uint64_t now = store_->NowSeconds();
    if (hour->delivered.put_off().empty()) {
      hour->retry_at = now + RetryAfter(now - std::min(now, epoch));
    }
    hour->delivered.PutOff(epoch, answer.trouble);
    hour->refused[epoch] = revision;
  }
  RETURN_IF_ERROR(NoteEnd(answer.trouble));
  return is_enough;
}

HookMark HookSink::MarkOf(std::uint64_t epoch, Reason reason) const {
  if (reason == Reason::kReplay) return HookMark::kReplay;
  return epoch < state_.end ? HookMark::kLate : HookMark::kNew;
}

// Stores the answer, too.
StatusOr<HookAnswer> HookSink::PostSecond(std::uint64_t epoch, const HookSecond& listed,
                                          Reason reason) {
  const std::vector<ChunkInfo>& chunks = listed.chunks;
  ASSIGN_OR_RETURN(const Bytes body, ReadHookBody(&opener_, hook_, chunks));
  HookAnswer answer = post_(
      hook_, HookQuery(epoch, MarkOf(epoch, reason), listed.Lack(), store_->Edges(hook_.bucket)),
      body);
  if (!answer.is_done()) return answer;
  const Status stored = StoreHookResult(store_, hook_, epoch, RevisionOf(chunks), answer.body, {});
  if (!IsPermanentRefusal(stored)) return stored.ok() ? StatusOr<HookAnswer>(answer) : stored;
  return NotStored(stored);
}

// After a failure, seconds go one at a time, as on one node: the backoff then sees the same
// sequence of outcomes. A list is worth its cost only if several seconds can start from it.
bool HookSink::HasRoomFor(std::uint64_t epoch, Reason reason, bool needs_list) const {
  const bool is_new = MarkOf(epoch, reason) == HookMark::kNew;
  std::size_t alike = 0;
  for (const auto& [other, started] : state_.started) {
    if (started.is_running && state_.backoff.failures() > 0) return false;
    if (started.has_failed && !state_.started.contains(epoch)) return false;
    if ((started.mark == HookMark::kNew) == is_new) ++alike;
  }
  const std::size_t most = is_new ? kMaxStartedNew : kMaxStartedOld;
  return state_.started.contains(epoch) || alike < (needs_list ? most / 2 : most);
}

void HookSink::StartSecond(std::uint64_t epoch, const HookSecond& listed, Reason reason) {
  const Started first_try{.reason = reason, .mark = MarkOf(epoch, reason)};
  Started& started = state_.started.emplace(epoch, first_try).first->second;
  started.revision = listed.Revision();
  started.failures = state_.backoff.failures();
  started.is_running = true;
  state_.shares->Start(epoch, started.mark, listed.Lack(), listed.chunks);
}

Status HookSink::CollectResults(EpochSet* pending) {
  state_.shares->Poll();
  for (auto next = state_.started.begin(); next != state_.started.end();) {
    const std::uint64_t epoch = next->first;
    Started& started = (next++)->second;
    if (!started.is_running) continue;
    std::optional<HookAnswer> answer = state_.shares->Take(epoch);
    if (!answer) continue;
    started.is_running = false;
    RETURN_IF_ERROR(FinishSecond(epoch, *std::move(answer), pending));
  }
  return OkStatus();
}

// Stores and records the outcome of a try. After an error, the second is tried again.
Status HookSink::FinishSecond(std::uint64_t epoch, HookAnswer answer, EpochSet* pending) {
  Started& started = state_.started.at(epoch);
  const EpochRange second = EpochsFrom(epoch, epoch + 1);
  bool is_outdated = false;
  const auto is_current = [&] {
    StatusOr<bool> current = IsCurrent(epoch, started.revision);
    is_outdated = !current.value_or(true);
    return current;
  };
  if (answer.is_done()) {
    const Status stored =
        StoreHookResult(store_, hook_, epoch, started.revision, answer.body, is_current);
    if (!stored.ok()) answer = NotStored(stored);
  }
  if (is_outdated && answer.is_done()) {
    pending->Add(second);
    state_.started.erase(epoch);
    return OkStatus();
  }
  if (!answer.is_done()) {
    started.has_failed = true;
    // The seconds that were running during one failure do not count as further failures.
    if (started.failures != state_.backoff.failures()) return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool is_over, NoteAnswer(epoch, started.revision, answer));
  if (!is_over) {
    state_.failed = Work{second, started.reason};
    return OkStatus();
  }
  state_.started.erase(epoch);
  return NoteEnd(std::nullopt);
}

StatusOr<bool> HookSink::IsCurrent(std::uint64_t epoch, std::uint64_t revision) const {
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store_->ListSeconds(hook_.bucket, EpochsFrom(epoch, epoch + 1), {}));
  return HookSecondsOf(hook_, page)[epoch].Revision() == revision;
}

}  // namespace carillon
