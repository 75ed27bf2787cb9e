#include "server/feed/hook_runner.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "base/event_origin.h"
#include "base/hash.h"
#include "base/log.h"
#include "feed/documents.h"
#include "server/feed/hook_post.h"
#include "server/query/query_run.h"
#include "server/query/view_pieces.h"

namespace carillon {
namespace {

constexpr std::uint64_t kHookDelay = 2;    // seconds, for what is on its way
constexpr std::uint64_t kSaveEvery = 5;    // seconds
constexpr std::uint64_t kHookRecent = 60;  // seconds that are listed each time, for late events
constexpr std::uint64_t kHookLookBack = 9 * ViewPiece::kDay;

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

// Of a write: too large, too old for its bucket, or the bucket is gone. Trying again does not help.
bool IsRefusal(const Status& status) {
  return status.code() == StatusCode::kInvalidArgument ||
         status.code() == StatusCode::kOutOfRange || status.code() == StatusCode::kNotFound;
}

// Without its number.
ChunkKey AnswerKeyOf(const Hook& hook, std::uint64_t epoch) {
  return {Epoch(epoch), "1", kAnswerCell, hook.StoreType(), hook.name, 0};
}

// The chunks whose keys are `key` but for their numbers.
StatusOr<std::vector<ChunkKey>> VersionsOf(BucketStore* store, const std::string& bucket,
                                           ChunkKey key) {
  const EpochRange second{.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)};
  ASSIGN_OR_RETURN(const SecondsAnswer listed, store->ListSeconds(bucket, second, {.dc = key.dc}));
  std::vector<ChunkKey> versions;
  for (const Second& of_dc : listed.seconds) {
    for (const ChunkInfo& chunk : of_dc.chunks) {
      key.number = chunk.key.number;
      if (chunk.key == key) versions.push_back(key);
    }
  }
  return versions;
}

}  // namespace

HookRunner::HookRunner(const NodeContext& parts, DefinitionCache* lines, Hook hook)
    : parts_(parts),
      lines_(lines),
      hook_(std::move(hook)),
      opener_(parts.store),
      versions_(parts.store, kHooksBucket),
      thread_([this] { Loop(); }) {}

HookRunner::~HookRunner() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  thread_.join();
}

// False: it is over.
bool HookRunner::Pause(Duration time) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, time, [this] { return stopping_; });
}

bool HookRunner::IsStopping() {
  const std::lock_guard lock(mutex_);
  return stopping_;
}

void HookRunner::Loop() {
  while (Pause(std::chrono::seconds(1))) Run();
  if (is_loaded_) (void)Save(true);
}

void HookRunner::Run() {
  if (!IsOurs()) {
    is_loaded_ = false;
    return;
  }
  const std::uint64_t now = WallSeconds(parts_.clock->WallNow());
  Status status = is_loaded_ ? OkStatus() : Load();
  if (status.ok()) status = DeliverNew(now);
  if (status.ok()) status = RetryPutOff();
  if (status.ok()) status = LookBack(now);
  if (status.ok()) status = DoReplays();
  if (status.ok()) status = Save(false);
  // What failed is done the next time. Another node has written, too: what it had counts.
  if (status.code() == StatusCode::kAborted) is_loaded_ = false;
}

bool HookRunner::IsOurs() const {
  return IsFirstReplica(parts_, kHooksBucket,
                        {Epoch(0), "1", "hook", kDeliveredType, hook_.name, 0});
}

Status HookRunner::Load() {
  const std::uint64_t now = WallSeconds(parts_.clock->WallNow());
  const Epoch first(now - std::min(now, kHookLookBack));
  ASSIGN_OR_RETURN(const std::vector<StoredLine> lines,
                   ReadLines(parts_.store, kHooksBucket, {.first = first, .limit = Epoch(now + 1)},
                             {.type = kDeliveredType, .subtype = hook_.name}));
  hours_.clear();
  end_ = hook_.since;
  for (const StoredLine& one : lines) {        // of one hour the last counts
    if (one.key.cell != hook_.RecordCell()) {  // of an earlier hook of this name
      RETURN_IF_ERROR(RemoveChunks(parts_.store, kHooksBucket, {one.key}));
      continue;
    }
    ASSIGN_OR_RETURN(Delivered delivered, Delivered::Decode(one.line));
    end_ = std::max(end_, delivered.end());
    Hour& hour = hours_[delivered.hour()];
    hour.delivered = std::move(delivered);
    hour.stored.push_back(one.key);
  }
  is_loaded_ = true;
  return OkStatus();
}

bool HookRunner::Knows(std::uint64_t epoch) const {
  const auto hour = hours_.find(epoch / Delivered::kHour * Delivered::kHour);
  return hour != hours_.end() && hour->second.delivered.Knows(epoch);
}

HookRunner::Hour* HookRunner::HourOf(std::uint64_t epoch) {
  const std::uint64_t first = epoch / Delivered::kHour * Delivered::kHour;
  return &hours_.try_emplace(first, Hour{.delivered = Delivered(first)}).first->second;
}

Status HookRunner::DeliverNew(std::uint64_t now) {
  constexpr std::uint64_t kAtOnce = 600;
  while (end_ + kHookDelay < now) {
    const std::uint64_t first = std::max(end_ - std::min(end_, kHookRecent), hook_.since);
    const std::uint64_t limit = std::min(end_ + kAtOnce, now - kHookDelay);
    ASSIGN_OR_RETURN(const bool goes_on,
                     DeliverRange({.first = Epoch(first), .limit = Epoch(limit)}, "", false));
    if (!goes_on) return OkStatus();
    Hour* const hour = HourOf(limit);
    hour->is_changed = hour->is_changed || end_ / kHookRecent != limit / kHookRecent;
    hour->delivered.AdvanceTo(limit);
    end_ = limit;
    RETURN_IF_ERROR(Save(false));
  }
  return OkStatus();
}

// For events that come late, and for seconds that were put off.
Status HookRunner::LookBack(std::uint64_t now) {
  RETURN_IF_ERROR(Forget(now - std::min(now, kHookLookBack)));
  for (auto& [first, hour] : hours_) {
    // The rest of the hour that has begun is listed each second.
    const std::uint64_t limit =
        std::min(first + Delivered::kHour, end_ - std::min(end_, kHookRecent));
    if (limit <= first || hour.look_again > now) continue;
    hour.look_again = now + LookAgainAfter(now - std::min(now, limit));
    ASSIGN_OR_RETURN(const bool goes_on, DeliverRange({.first = Epoch(std::max(first, hook_.since)),
                                                       .limit = Epoch(limit)},
                                                      "&late=1", false));
    if (!goes_on) return OkStatus();
  }
  return OkStatus();
}

// What hours before `oldest` had.
Status HookRunner::Forget(std::uint64_t oldest) {
  while (!hours_.empty() && hours_.begin()->first < oldest) {
    RETURN_IF_ERROR(RemoveChunks(parts_.store, kHooksBucket, hours_.begin()->second.stored));
    hours_.erase(hours_.begin());
  }
  return OkStatus();
}

// The program was broken and is not any more.
Status HookRunner::RetryPutOff() {
  if (!std::exchange(has_recovered_, false)) return OkStatus();
  std::vector<std::uint64_t> epochs;
  for (const auto& [first, hour] : hours_) {
    for (const auto& [epoch, why] : hour.delivered.put_off()) epochs.push_back(epoch);
  }
  for (const std::uint64_t epoch : epochs) {
    ASSIGN_OR_RETURN(
        const bool goes_on,
        DeliverRange({.first = Epoch(epoch), .limit = Epoch(epoch + 1)}, "&late=1", false));
    if (!goes_on) return OkStatus();
  }
  return OkStatus();
}

Status HookRunner::DoReplays() {
  ASSIGN_OR_RETURN(const DefinitionCache::Lines lines, lines_->Read(kHookLinesAge));
  for (const StoredLine& one : *lines) {
    if (one.key.type != kReplayType || one.key.subtype != hook_.name) continue;
    ASSIGN_OR_RETURN(const Replay replay, DecodeReplay(one.line));
    ASSIGN_OR_RETURN(const bool goes_on,
                     DeliverRange({.first = Epoch(replay.first), .limit = Epoch(replay.limit)},
                                  "&replay=1", true));
    if (!goes_on) return OkStatus();
    RETURN_IF_ERROR(RemoveChunks(parts_.store, kHooksBucket, {one.key}));
    RETURN_IF_ERROR(lines_->Read().status());  // what was listed before still has it
  }
  return OkStatus();
}

StatusOr<bool> HookRunner::DeliverRange(const EpochRange& range, std::string_view why, bool again) {
  for (std::optional<Epoch> from = range.first; from && *from < range.limit;) {
    ASSIGN_OR_RETURN(
        const SecondsAnswer page,
        parts_.store->ListSeconds(hook_.bucket, {.first = *from, .limit = range.limit}, {}));
    std::set<std::uint64_t> with_deletions;
    for (const ChunkKey& key : page.removed) {
      if (hook_.Wants(key)) with_deletions.insert(key.epoch.value());
    }
    for (std::size_t i = 0; i < page.seconds.size();) {
      if (IsStopping()) return false;
      const std::uint64_t epoch = page.seconds[i].epoch.value();
      std::vector<ChunkInfo> chunks;  // of all dcs
      for (; i < page.seconds.size() && page.seconds[i].epoch.value() == epoch; ++i) {
        const std::vector<ChunkInfo>& listed = page.seconds[i].chunks;
        std::copy_if(listed.begin(), listed.end(), std::back_inserter(chunks),
                     [this](const ChunkInfo& chunk) { return hook_.Wants(chunk.key); });
      }
      // There were none, or they have expired.
      if (chunks.empty() && !with_deletions.contains(epoch)) continue;
      // A program that has had events hears that all of them are deleted.
      if (chunks.empty() && !Knows(epoch)) {
        // Of an earlier hook of this name, or older than what is written down.
        if (again || epoch >= end_) RETURN_IF_ERROR(RemoveAnswer(epoch));
        continue;
      }
      const Hour* const hour = HourOf(epoch);
      if (!again && hour->delivered.Has(epoch, RevisionOf(chunks))) continue;
      // Put off until its hour is looked at again.
      if (why.empty() && epoch < end_ && hour->delivered.put_off().contains(epoch)) continue;
      const bool is_late = epoch < end_ && why.empty();
      ASSIGN_OR_RETURN(const Next next, DeliverSecond(epoch, chunks, is_late ? "&late=1" : why));
      if (next == Next::kWait) return false;
    }
    from = page.next_from;
  }
  return true;
}

StatusOr<HookRunner::Next> HookRunner::DeliverSecond(std::uint64_t epoch,
                                                     const std::vector<ChunkInfo>& chunks,
                                                     std::string_view why) {
  const std::uint64_t revision = RevisionOf(chunks);
  Hour* const hour = HourOf(epoch);
  ASSIGN_OR_RETURN(const Bytes body, BodyOf(chunks));
  if (chunks.empty() && !hour->delivered.Has(epoch, revision)) RETURN_IF_ERROR(RemoveAnswer(epoch));
  hour->is_changed = true;
  while (true) {
    HookAnswer answer = PostToHook(hook_, fmt::format("epoch={}{}", epoch, why), body);
    const Status stored =
        answer.body.empty() ? OkStatus() : StoreAnswer(epoch, revision, answer.body);
    if (IsRefusal(stored)) {
      answer.kind = HookAnswer::Kind::kRefused;
      answer.trouble = fmt::format("cannot store the response: {}", Message(stored));
    } else {
      RETURN_IF_ERROR(stored);
    }
    if (answer.kind == HookAnswer::Kind::kDone) {
      hour->delivered.Add(epoch, revision);
      hour->delivered.trouble.clear();
      if (backoff_.HandleSuccess()) has_recovered_ = true;
      return Next::kGoOn;
    }
    const bool is_enough = backoff_.HandleFailure(epoch, FailureOf(answer));
    if (backoff_.failures() == 1) {
      LogWarning("hook {}: second {}: {}", hook_.name, epoch, answer.trouble);
    }
    hour->delivered.trouble = answer.trouble;
    if (is_enough) hour->delivered.PutOff(epoch, answer.trouble);
    RETURN_IF_ERROR(Save(false));
    if (!Pause(backoff_.pause()) || !IsOurs()) return Next::kWait;
    if (is_enough) return Next::kGoOn;
  }
}

StatusOr<Bytes> HookRunner::BodyOf(const std::vector<ChunkInfo>& chunks) {
  Bytes body;
  if (!hook_.events) {
    for (const ChunkInfo& chunk : chunks) {
      body += fmt::format("{}\"{}\"", body.empty() ? "" : ",", ToString(chunk.key));
    }
    return "[" + body + "]";
  }
  const auto values = parts_.store->GetChunks(hook_.bucket, chunks);
  for (const ChunkInfo& chunk : chunks) {
    ASSIGN_OR_RETURN(const SharedBytes value, values->Next());
    ASSIGN_OR_RETURN(const Bytes events, opener_.Open(hook_.bucket, chunk.key, value.view()));
    body += events;
    if (!body.empty() && body.back() != '\n') body += '\n';
  }
  return body;
}

// Its number follows from what was asked: a second that is delivered twice is answered once. The
// answer to a second that has changed takes the place of the one before. A node that died before it
// had committed an answer has left a number that is taken: the next one is used.
Status HookRunner::StoreAnswer(std::uint64_t epoch, std::uint64_t revision, ByteSpan lines) {
  constexpr int kMaxTries = 10;
  const std::string bucket = hook_.StoreBucket();
  ChunkKey key = AnswerKeyOf(hook_, epoch);
  key.number = Hash64(fmt::format("{} {} {}", hook_.name, epoch, revision)) >> 2;
  Status status;
  for (int i = 0; i < kMaxTries; ++i, key.number = NextChunkNumber(key.number)) {
    ASSIGN_OR_RETURN(const std::vector<ChunkKey> before, VersionsOf(parts_.store, bucket, key));
    if (std::find(before.begin(), before.end(), key) != before.end()) return OkStatus();
    status = StoreLine(parts_.store, bucket, key, lines, before);
    const bool was_removed = status.code() == StatusCode::kNotFound;
    if (was_removed && before.empty()) return OkStatus();  // somebody has deleted it
    if (!was_removed && status.code() != StatusCode::kAlreadyExists) return status;
  }
  return status;
}

// Whether the program works or not: the answer may hold what was to be deleted.
Status HookRunner::RemoveAnswer(std::uint64_t epoch) {
  if (hook_.store.empty()) return OkStatus();
  const std::string bucket = hook_.StoreBucket();
  const auto versions = VersionsOf(parts_.store, bucket, AnswerKeyOf(hook_, epoch));
  const Status status =
      versions.ok() ? RemoveChunks(parts_.store, bucket, *versions) : versions.status();
  return IsRefusal(status) ? OkStatus() : status;
}

Status HookRunner::Save(bool all) {
  const std::uint64_t now = WallSeconds(parts_.clock->WallNow());
  if (!all && saved_at_ + kSaveEvery > now) return OkStatus();
  saved_at_ = now;
  for (auto& [first, hour] : hours_) {
    if (!hour.is_changed) continue;
    ASSIGN_OR_RETURN(const ChunkKey key, versions_.Store({Epoch(first), "1", hook_.RecordCell(),
                                                          kDeliveredType, hook_.name, 0},
                                                         hour.delivered.Encode(), hour.stored));
    hour.stored = {key};
    hour.is_changed = false;
  }
  return OkStatus();
}

}  // namespace carillon
