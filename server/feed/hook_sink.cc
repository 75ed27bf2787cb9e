#include "server/feed/hook_sink.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "server/feed/hook_results.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSaveEvery = 5;   // seconds
constexpr std::uint64_t kNoteEvery = 60;  // seconds of progress in which nothing was delivered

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

}  // namespace

HookSink::HookSink(BucketStore* store, SharedFeed* feed, Hook hook, Post post)
    : store_(store),
      feed_(feed),
      hook_(std::move(hook)),
      post_(std::move(post)),
      opener_(store),
      versions_(store, kHooksBucket) {}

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

// The hook's status is that of the record with the greatest end.
Status HookSink::NoteEnd(const std::optional<std::string>& trouble) {
  ASSIGN_OR_RETURN(Hour* const hour, HourOf(state_.end));
  hour->delivered.AdvanceTo(state_.end);
  if (trouble) hour->delivered.trouble = *trouble;
  hour->is_changed = true;
  state_.noted_end = state_.end;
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
  std::erase_if(state_.hours, [this](const auto& one) {
    return one.first != HourStartOf(state_.end) && one.second.delivered.put_off().empty();
  });
  return kNoTurn;
}

std::optional<std::uint64_t> HookSink::NoteIfDone(std::uint64_t hour) const {
  const auto found = state_.hours.find(hour * kHourSeconds);
  const bool is_done = found == state_.hours.end() || found->second.delivered.put_off().empty();
  return is_done ? std::optional<std::uint64_t>(0) : std::nullopt;
}

Sink::Backlog HookSink::BacklogOf(const EpochSet& pending) const {
  Backlog backlog = Sink::BacklogOf(pending);
  const std::optional<EpochRange> next = pending.FirstIn(EpochsFrom(state_.end, kMaxEpoch));
  if (next) backlog.undelivered = next->first.value();
  backlog.position = state_.end;
  if (state_.was_failing) backlog.undelivered = state_.end;
  // A second that has failed can expire, and then no delivery clears its error.
  if (state_.failed) backlog.trouble = state_.trouble;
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

StatusOr<std::optional<HookSink::Work>> HookSink::NextWork(const EpochSet& pending,
                                                           std::uint64_t limit) {
  if (state_.failed) return std::exchange(state_.failed, std::nullopt);
  std::optional<EpochRange> range = pending.FirstIn(EpochsFrom(state_.end, limit));
  state_.end = std::max(state_.end, range ? range->first.value() : limit);
  if (!range) range = pending.FirstIn(EpochsFrom(0, std::min(state_.end, limit)));
  if (range) return std::optional(Work{*range, Reason::kChange});
  range = state_.retries.FirstIn(kEveryEpoch);
  if (range) return std::optional(Work{*range, Reason::kPostponed});
  while (state_.replay_left.empty()) {
    RETURN_IF_ERROR(ChangeReplay());
    if (!state_.replay) return std::optional<Work>();
  }
  return std::optional(Work{*state_.replay_left.FirstIn(kEveryEpoch), Reason::kReplay});
}

StatusOr<Duration> HookSink::Follow(const Turn& turn) {
  state_.was_failing = false;
  const std::uint64_t retry_at = QueueRetries();
  const StatusOr<Duration> more = turn.trouble.ok() ? DeliverSome(turn) : kNoTurn;
  if (more.status().code() == StatusCode::kAborted) return more;
  if (state_.end / kNoteEvery != state_.noted_end / kNoteEvery) {
    RETURN_IF_ERROR(NoteEnd(std::nullopt));
  }
  ASSIGN_OR_RETURN(const Duration save_after, SaveIfDue());
  RETURN_IF_ERROR(more.status());
  return std::min({*more, save_after, UntilSecond(retry_at, store_->clock())});
}

StatusOr<Duration> HookSink::DeliverSome(const Turn& turn) {
  const std::uint64_t limit = turn.known_until - std::min(turn.known_until, hook_.delay);
  const Instant until = store_->clock().Now() + kTimeSlice;
  for (Instant now = store_->clock().Now();; now = store_->clock().Now()) {
    if (now < state_.paused_until) return state_.paused_until - now;
    if (now >= until) return Duration(0);
    ASSIGN_OR_RETURN(const std::optional<Work> work, NextWork(*turn.pending, limit));
    if (!work) return UntilDue(*turn.pending, store_->clock(), hook_.delay);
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
  ASSIGN_OR_RETURN(const Feed::Page page, feed_->List(hook_.bucket, work.range));
  std::map<std::uint64_t, Listed> seconds;
  for (const ChunkKey& key : page->removed) {
    if (hook_.Wants(key)) seconds[key.epoch.value()].removals.push_back(RemovalLine(key));
  }
  for (const Second& second : page->seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (hook_.Wants(chunk.key)) seconds[second.epoch.value()].chunks.push_back(chunk);
    }
  }
  for (const ChunkInfo& chunk : page->lost) {
    if (hook_.Wants(chunk.key)) seconds[chunk.key.epoch.value()].lost.push_back(chunk);
  }
  for (const auto& [epoch, listed] : seconds) {
    ASSIGN_OR_RETURN(const bool is_over, DeliverIfNeeded(epoch, listed, work.reason));
    if (!is_over) {
      state_.failed = Work{EpochsFrom(epoch, epoch + 1), work.reason};
      return Epoch(epoch);
    }
    const Instant now = store_->clock().Now();
    if (now >= until || now < state_.paused_until) return Epoch(epoch + 1);
  }
  const Epoch reached = std::min(page->next_from.value_or(work.range.limit), work.range.limit);
  if (work.reason != Reason::kPostponed || !store_->clock().SettledNow()) return reached;
  for (std::uint64_t epoch = work.range.first.value(); epoch < reached.value(); ++epoch) {
    if (seconds.contains(epoch) || page->partial) continue;
    ASSIGN_OR_RETURN(Hour* const hour, HourOf(epoch));
    hour->delivered.Forget(epoch);  // its events have expired
    hour->is_changed = true;
  }
  return reached;
}

StatusOr<bool> HookSink::DeliverIfNeeded(std::uint64_t epoch, const Listed& listed, Reason reason) {
  const std::vector<ChunkInfo>& chunks = listed.chunks;
  // With the removals: a deletion may undo a change whose delivery was never recorded.
  const std::uint64_t revision = RevisionOf(chunks) + RevisionOf(listed.removals);
  ASSIGN_OR_RETURN(Hour* const hour, HourOf(epoch));
  // A loss is no deletion: the program's result of the whole second stands.
  const bool is_delivered = hour->delivered.Has(epoch, revision) ||
                            hour->delivered.Has(epoch, revision + RevisionOf(listed.lost));
  const auto refused = hour->refused.find(epoch);
  const bool waits = refused != hour->refused.end() && refused->second == revision;
  if (reason == Reason::kChange && (is_delivered || waits)) return true;
  // Whether the program works or not: its answer may hold what was deleted. An earlier hook of this
  // name may have stored one, too.
  if (chunks.empty() && !is_delivered) RETURN_IF_ERROR(RemoveHookResult(store_, hook_, epoch));
  const bool may_have_had =
      hour->delivered.Knows(epoch) || (reason == Reason::kChange && !state_.is_first_owner);
  if (chunks.empty() && listed.lost.empty() && !may_have_had) return true;
  if (reason == Reason::kPostponed && !hour->delivered.put_off().contains(epoch)) return true;
  ASSIGN_OR_RETURN(const HookAnswer answer, PostSecond(epoch, listed, reason));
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

// Stores the answer, too.
StatusOr<HookAnswer> HookSink::PostSecond(std::uint64_t epoch, const Listed& listed,
                                          Reason reason) {
  const std::vector<ChunkInfo>& chunks = listed.chunks;
  ASSIGN_OR_RETURN(const Bytes body, BodyOf(chunks));
  std::string query = fmt::format("epoch={}", epoch);
  if (reason == Reason::kReplay) {
    query += "&replay=1";
  } else if (epoch < state_.end) {
    query += "&late=1";
  }
  if (!listed.lost.empty()) query += fmt::format("&lost={}", listed.lost.size());
  HookAnswer answer = post_(hook_, query, body);
  if (answer.body.empty()) return answer;
  const Status stored = StoreHookResult(store_, hook_, epoch, RevisionOf(chunks), answer.body);
  if (!IsPermanentRefusal(stored)) return stored.ok() ? StatusOr<HookAnswer>(answer) : stored;
  return HookAnswer{.kind = HookAnswer::Kind::kRefused,
                    .trouble = fmt::format("cannot store the response: {}", Message(stored)),
                    .body = {}};
}

StatusOr<Bytes> HookSink::BodyOf(const std::vector<ChunkInfo>& chunks) {
  Bytes body;
  if (!hook_.events) {
    for (const ChunkInfo& chunk : chunks) {
      body += fmt::format("{}\"{}\"", body.empty() ? "" : ",", ToString(chunk.key));
    }
    return "[" + body + "]";
  }
  if (chunks.empty()) return body;
  const std::unique_ptr<ValueStream> values = store_->GetChunks(hook_.bucket, chunks);
  for (const ChunkInfo& chunk : chunks) {
    ASSIGN_OR_RETURN(const SharedBytes value, values->Next());
    ASSIGN_OR_RETURN(const Bytes events, opener_.Open(hook_.bucket, chunk.key, value.view()));
    body += events;
    if (!body.empty() && body.back() != '\n') body += '\n';
  }
  return body;
}

}  // namespace carillon
