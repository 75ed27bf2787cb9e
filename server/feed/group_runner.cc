#include "server/feed/group_runner.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/log.h"
#include "base/second_digest.h"
#include "feed/documents.h"
#include "server/query/query_run.h"
#include "server/query/view_pieces.h"

namespace carillon {
namespace {

constexpr std::uint64_t kHour = 3600;
constexpr std::uint64_t kGroupDelay = 2;                  // seconds, for what is on its way
constexpr std::uint64_t kGroupRecent = 60;                // seconds that are listed each time
constexpr std::uint64_t kGroupLookBack = 9 * 24 * kHour;  // for late events
constexpr std::uint64_t kSealPatience = 600;              // seconds, for writers that do not seal
constexpr std::size_t kMaxOpen = 64;  // batches; more are made when these are done
constexpr auto kTick = std::chrono::milliseconds(200);
constexpr auto kGroupPollEvery = std::chrono::seconds(1);
constexpr auto kLongestWait = std::chrono::seconds(10);
constexpr std::size_t kMostAtOnce = 100;  // batches of one answer
constexpr std::size_t kMaxTrouble = 300;  // bytes of what a member says is wrong

// When an hour is listed again, in seconds, so long after its end. A list takes some 20 ms.
std::uint64_t LookAtHourAfter(std::uint64_t age) {
  if (age == 0) return 10;
  return age < 24 * kHour ? 60 : 600;
}

}  // namespace

GroupRunner::GroupRunner(const NodeContext& parts, Group group)
    : parts_(parts),
      group_(std::move(group)),
      versions_(parts.store, kGroupsBucket),
      thread_([this] { Loop(); }) {}

GroupRunner::~GroupRunner() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  thread_.join();
  for (const GroupCall& call : calls_) call.done(Unavailable("the node is shutting down"));
  for (const Waiting& one : waiting_) one.call.done(Unavailable("the node is shutting down"));
}

void GroupRunner::Take(GroupCall call) {
  const std::lock_guard lock(mutex_);
  calls_.push_back(std::move(call));
  wake_.notify_all();
}

void GroupRunner::SetRanges(std::map<ChunkKey, EpochRange> ranges) {
  const std::lock_guard lock(mutex_);
  ranges_ = std::move(ranges);
}

void GroupRunner::Loop() {
  Instant look_at{};
  while (true) {
    std::vector<GroupCall> calls;
    {
      std::unique_lock lock(mutex_);
      wake_.wait_for(lock, kTick, [this] { return stopping_ || !calls_.empty(); });
      if (stopping_) return;
      calls.swap(calls_);
    }
    Serve(std::move(calls));
    if (!is_loaded_ || parts_.clock->Now() < look_at) continue;
    const Status status = Look();
    if (!status.ok() && trouble_.empty()) LogWarning("group {}: {}", group_.name, ToString(status));
    trouble_ = status.ok() ? "" : Message(status);
    // Another node has written: what it had counts.
    if (status.code() == StatusCode::kAborted) is_loaded_ = false;
    look_at = parts_.clock->Now() + kGroupPollEvery;
    Serve({});
  }
}

// UNAVAILABLE: another node shares the group's batches.
Status GroupRunner::Prepare() {
  const bool is_ours = IsFirstReplica(parts_, kGroupsBucket,
                                      {Epoch(0), "1", "group", kGroupWindowType, group_.name, 0});
  if (!is_ours) {
    is_loaded_ = false;
    leases_ = {};
    return Unavailable("another node coordinates group {}", group_.name);
  }
  return is_loaded_ ? OkStatus() : Load();
}

Status GroupRunner::Load() {
  const std::uint64_t now = WallSeconds(parts_.clock->WallNow());
  windows_.clear();
  look_again_.clear();
  ranges_done_.clear();
  std::vector<std::uint64_t> to_read;
  std::optional<Epoch> from(OldestRecord(now));
  while (from) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     parts_.store->ListSeconds(kGroupsBucket,
                                               {.first = *from, .limit = Epoch(now + kHour)}, {}));
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (chunk.key.type != kGroupWindowType || chunk.key.subtype != group_.name ||
            chunk.key.cell != group_.RecordCell()) {
          continue;
        }
        const std::uint64_t start = second.epoch.value();
        windows_[start].stored.push_back(chunk.key);
        const bool is_open = chunk.events > 1;
        if (is_open && (to_read.empty() || to_read.back() != start)) to_read.push_back(start);
      }
    }
    from = page.next_from;
  }
  if (!windows_.empty() && (to_read.empty() || to_read.back() != windows_.rbegin()->first)) {
    to_read.push_back(windows_.rbegin()->first);
  }
  for (const std::uint64_t start : to_read) RETURN_IF_ERROR(ReadWindow(start));
  end_ = group_.since;
  if (!windows_.empty()) end_ = std::max(end_, windows_.rbegin()->second.window->end());
  is_loaded_ = true;
  return OkStatus();
}

// What a group has had is known as long as there can be events of it: else it would have them
// again. And as long as late ones are looked for: the ttl may be raised, and an export would then
// write a late event over the file of those that have expired.
std::uint64_t GroupRunner::OldestRecord(std::uint64_t now) const {
  constexpr std::uint64_t kMargin = 60;  // seconds, for clocks and for what is under way
  const std::optional<std::uint64_t> ttl = Ttl();
  if (!ttl) return 0;
  return now -
         std::min(now, std::max(*ttl, kGroupLookBack) + kMargin + kHour);  // no window is longer
}

// Nobody looks farther back than kMaxBack, but for an export, which may be asked for a range
// again. The newest record stays, and those just before it: by them the group knows where it is.
std::uint64_t GroupRunner::OldestNeeded(std::uint64_t now) const {
  const std::uint64_t oldest = OldestRecord(now);
  if (group_.files || windows_.empty()) return oldest;
  const std::uint64_t looked_at =
      std::min(now - std::min(now, kGroupLookBack), windows_.rbegin()->first);
  return std::max(oldest, looked_at - std::min(looked_at, kHour));
}

// Of the events' bucket; nullopt: for ever.
std::optional<std::uint64_t> GroupRunner::Ttl() const {
  const SharedState state = parts_.node->state();
  const BucketProperties* const bucket = state->FindBucket(group_.bucket);
  if (bucket == nullptr || bucket->ttl_seconds == 0) return std::nullopt;
  return bucket->ttl_seconds;
}

Status GroupRunner::ReadWindow(std::uint64_t start) {
  Held& held = windows_[start];
  if (held.window != nullptr) return OkStatus();
  held.window = std::make_unique<GroupWindow>(start);
  if (held.stored.empty()) return OkStatus();
  const Epoch epoch(start);
  auto lines = ReadLines(parts_.store, kGroupsBucket, {.first = epoch, .limit = Epoch(start + 1)},
                         {.type = kGroupWindowType, .subtype = group_.name});
  Status status = lines.status();
  if (status.ok()) {
    std::erase_if(*lines, [&](const StoredLine& one) { return one.key != held.stored.back(); });
    if (lines->empty()) status = Aborted("another node has changed the record of window {}", start);
  }
  if (status.ok()) {
    StatusOr<GroupWindow> window = GroupWindow::Decode(lines->back().line);
    status = window.status();
    if (status.ok()) *held.window = *std::move(window);
  }
  if (!status.ok()) held.window.reset();
  return status;
}

Status GroupRunner::Save() {
  for (auto& [start, held] : windows_) {
    if (!held.is_changed) continue;
    const ChunkKey key{Epoch(start), "1", group_.RecordCell(), kGroupWindowType, group_.name, 0};
    const StatusOr<ChunkKey> stored = versions_.Store(key, held.window->Encode(), held.stored);
    if (!stored.ok()) {
      is_loaded_ = false;  // written, or not, or by another node: what is there counts
      const bool is_others = stored.status().code() == StatusCode::kAborted;
      return is_others ? Unavailable("{}", Message(stored.status())) : stored.status();
    }
    held.stored = {*stored};
    held.is_changed = false;
  }
  return OkStatus();
}

void GroupRunner::Serve(std::vector<GroupCall> calls) {
  if (calls.empty() && waiting_.empty()) return;
  Status status = Prepare();
  for (GroupCall& call : calls) {
    if (status.ok()) {
      waiting_.push_back(Hear(std::move(call)));
    } else {
      call.done(status);
    }
  }
  if (status.ok()) status = Save();
  if (!status.ok()) {
    for (const Waiting& one : waiting_) one.call.done(status);
    waiting_.clear();
    return;
  }
  const Instant now = parts_.clock->Now();
  std::erase_if(waiting_, [&](const Waiting& one) { return Answer(one, now >= one.until); });
}

// A batch of a window that is in memory, as all are in which something is open.
StatusOr<BatchId> GroupRunner::FindBatch(const std::string& text, Held** held) {
  ASSIGN_OR_RETURN(const BatchId id, ParseBatchId(text));
  const auto found = windows_.find(id.window);
  const bool is_known = id.generation == group_.generation && found != windows_.end() &&
                        found->second.window != nullptr;
  if (!is_known) return NotFound("no batch {}", text);
  *held = &found->second;
  return id;
}

// Takes down what the member says.
GroupRunner::Waiting GroupRunner::Hear(GroupCall call) {
  const v1::TakeBatchesRequest& request = call.request;
  const Instant now = parts_.clock->Now();
  const auto wait = std::min<Duration>(std::chrono::milliseconds(request.wait_ms()), kLongestWait);
  Waiting waiting{.call = {}, .lost = {}, .until = now + wait};
  for (const v1::DoneBatch& one : request.done()) {
    Held* held = nullptr;
    const StatusOr<BatchId> id = FindBatch(one.id(), &held);
    // Whoever has it now does it again: what is done twice is told once.
    const bool is_lost = !id.ok() || leases_.IsOthers(*id, request.member(), now) ||
                         !held->window->Finish(*id, one.result());
    if (is_lost) waiting.lost.push_back(one.id());
    if (!is_lost) held->is_changed = true;
    if (id.ok()) leases_.GiveBack(*id, request.member());
  }
  for (const std::string& text : request.held()) {
    Held* held = nullptr;
    const StatusOr<BatchId> id = FindBatch(text, &held);
    const bool is_held =
        id.ok() && held->window->IsOpen(group_, *id) && leases_.Renew(*id, request.member(), now);
    if (!is_held) waiting.lost.push_back(text);
  }
  for (const std::string& text : request.returned()) {
    Held* held = nullptr;
    if (const auto id = FindBatch(text, &held); id.ok()) leases_.GiveBack(*id, request.member());
  }
  if (!request.member().empty()) {
    leases_.Hear(
        request.member(), now,
        {.text = request.trouble().substr(0, kMaxTrouble), .since = request.trouble_since()});
  }
  if (request.leaves()) leases_.Leave(request.member());
  waiting.call = std::move(call);
  return waiting;
}

// False: it waits on.
bool GroupRunner::Answer(const Waiting& waiting, bool is_over) {
  const v1::TakeBatchesRequest& request = waiting.call.request;
  v1::TakeBatchesResponse response;
  const bool wants = !request.member().empty() && !request.leaves() && request.max_batches() > 0;
  if (wants) HandOut(request.member(), request.max_batches(), &response);
  if (wants && response.batches().empty() && waiting.lost.empty() && !is_over) return false;
  for (const std::string& id : waiting.lost) response.add_lost(id);
  response.set_lease_ms(static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(BatchLeases::kLease).count()));
  Tell(response.mutable_status());
  waiting.call.done(std::move(response));
  return true;
}

void GroupRunner::HandOut(const std::string& member, std::size_t most,
                          v1::TakeBatchesResponse* response) {
  const Instant now = parts_.clock->Now();
  most = std::min(most, kMostAtOnce);
  const auto is_full = [&] { return static_cast<std::size_t>(response->batches_size()) >= most; };
  for (const auto& [start, held] : windows_) {
    if (is_full()) return;
    if (held.window == nullptr) continue;
    const auto add = [&, first = start](const BatchId& id) -> v1::Batch* {
      if (is_full() || !leases_.Take(id, member, now)) return nullptr;
      v1::Batch* const batch = response->add_batches();
      batch->set_id(ToString(id));
      batch->set_first_epoch(first);
      batch->set_limit_epoch(first + group_.window);
      return batch;
    };
    for (const GroupBatch& one : held.window->batches()) {
      if (one.done) continue;
      v1::Batch* const batch = add(held.window->IdOf(group_, one));
      if (batch == nullptr) continue;
      for (const std::string& key : one.chunks) batch->add_chunks(key);
      for (const std::string& key : one.removed) batch->add_removed(key);
      batch->set_late(one.late);
      batch->set_bytes(one.bytes);
    }
    if (!held.window->IsReportDue(group_)) continue;
    v1::Batch* const report = add({.generation = group_.generation, .window = start});
    if (report == nullptr) continue;
    report->set_digest(held.window->ResultsDigest());
    for (const GroupBatch& one : held.window->batches()) {
      v1::DoneBatch* const result = report->add_results();
      result->set_id(ToString(held.window->IdOf(group_, one)));
      result->set_result(one.result);
    }
  }
}

void GroupRunner::Tell(v1::GroupStatus* status) const {
  status->set_bucket(group_.bucket);
  status->set_position(end_ == Group::kNever ? 0 : end_);
  status->set_trouble(trouble_);
  std::uint64_t bytes = 0;
  for (const auto& [start, held] : windows_) {
    if (held.window == nullptr || !held.window->HasOpen(group_)) continue;
    if (status->oldest_open() == 0) status->set_oldest_open(start);
    for (const GroupBatch& batch : held.window->batches()) {
      if (!batch.done) bytes += batch.bytes;
    }
  }
  status->set_open(static_cast<std::uint32_t>(OpenBatches()));
  status->set_open_bytes(bytes);
  for (const BatchLeases::MemberWork& one : leases_.Members(parts_.clock->Now())) {
    v1::GroupMember* const member = status->add_members();
    member->set_name(one.member);
    member->set_batches(static_cast<std::uint32_t>(one.batches));
    member->set_trouble(one.trouble.text);
    member->set_trouble_since(one.trouble.since);
  }
}

std::size_t GroupRunner::OpenBatches() const {
  std::size_t open = 0;
  for (const auto& [start, held] : windows_) {
    if (held.window == nullptr) continue;
    const std::vector<GroupBatch>& batches = held.window->batches();
    open += static_cast<std::size_t>(std::count_if(
        batches.begin(), batches.end(), [](const GroupBatch& batch) { return !batch.done; }));
    open += held.window->IsReportDue(group_) ? 1 : 0;
  }
  return open;
}

Status GroupRunner::Look() {
  const std::uint64_t now = WallSeconds(parts_.clock->WallNow());
  RETURN_IF_ERROR(Prepare());
  RETURN_IF_ERROR(LookForward(now));
  RETURN_IF_ERROR(LookBack(now));
  RETURN_IF_ERROR(LookAtRanges());
  RETURN_IF_ERROR(Forget(OldestNeeded(now)));
  for (auto& [start, held] : windows_) Evict(start, &held);
  return OkStatus();
}

// What is done and old is read again when it is needed.
void GroupRunner::Evict(std::uint64_t start, Held* held) const {
  const bool is_old = start + group_.window + kGroupRecent < end_ || end_ == Group::kNever;
  if (held->window != nullptr && is_old && !held->is_changed && !held->window->HasOpen(group_)) {
    held->window.reset();
  }
}

Status GroupRunner::LookForward(std::uint64_t now) {
  if (end_ == Group::kNever) return OkStatus();
  if (!group_.files) {
    if (end_ + kGroupDelay >= now) return OkStatus();
    const std::uint64_t first = std::max(end_ - std::min(end_, kGroupRecent), group_.since);
    ASSIGN_OR_RETURN(const std::uint64_t reached,
                     Compare({.first = Epoch(first), .limit = Epoch(now - kGroupDelay)}, end_));
    end_ = std::max(end_, reached);
    return OkStatus();
  }
  const std::uint64_t patience = std::min(kSealPatience, Ttl().value_or(2 * kSealPatience) / 2);
  const std::uint64_t old = group_.WindowOf(now - std::min(now, patience));
  if (end_ < old) {
    ASSIGN_OR_RETURN(end_, Compare({.first = Epoch(end_), .limit = Epoch(old)}, 0));
  }
  while (end_ >= old) {
    const EpochRange range{.first = Epoch(end_),
                           .limit = Epoch(group_.WindowOf(end_) + group_.window)};
    if (range.limit.value() + kGroupDelay > now) return OkStatus();
    ASSIGN_OR_RETURN(const bool is_complete, IsComplete(range));
    if (!is_complete) return OkStatus();
    ASSIGN_OR_RETURN(end_, Compare(range, 0));
    if (end_ < range.limit.value()) return OkStatus();
  }
  return OkStatus();
}

// Every live writer has said that it is done with `range`.
StatusOr<bool> GroupRunner::IsComplete(const EpochRange& range) {
  std::optional<Epoch> from = range.first;
  while (from) {
    ASSIGN_OR_RETURN(
        const SecondsAnswer page,
        parts_.store->ListSeconds(group_.bucket, {.first = *from, .limit = range.limit}, {}));
    const auto is_idle = [&](const std::string& dc) {
      return !page.partial && std::ranges::find(page.idle_dcs, dc) != page.idle_dcs.end();
    };
    for (const auto& [dc, sealed] : page.watermarks) {
      if (sealed.value() + 1 < range.limit.value() && !is_idle(dc)) return false;
    }
    for (const Second& second : page.seconds) {
      if (!second.complete && !is_idle(second.dc)) return false;
    }
    from = page.next_from;
  }
  return true;
}

// For what was added late, and for what was removed.
Status GroupRunner::LookBack(std::uint64_t now) {
  if (end_ == Group::kNever) return OkStatus();
  const std::uint64_t oldest = std::max(now - std::min(now, kGroupLookBack), group_.since);
  const auto next_window = [&](std::uint64_t epoch) {
    return group_.WindowOf(epoch + group_.window - 1);
  };
  // LookForward lists the last seconds again, but not of files.
  const std::uint64_t recent =
      group_.WindowOf(end_ - std::min(end_, group_.files ? 0 : kGroupRecent));
  for (std::uint64_t hour = oldest / kHour * kHour; hour < end_; hour += kHour) {
    std::uint64_t& again = look_again_[hour];
    if (again > now) continue;
    again = now + LookAtHourAfter(now - std::min(now, hour + kHour));
    // The group's first second may be in the middle of a window.
    const bool is_begin = oldest == group_.since && hour <= oldest;
    const std::uint64_t first = is_begin ? oldest : next_window(std::max(hour, oldest));
    const std::uint64_t limit = std::min(next_window(hour + kHour), recent);
    if (first >= limit) continue;
    ASSIGN_OR_RETURN(const std::uint64_t reached,
                     Compare({.first = Epoch(first), .limit = Epoch(limit)}, Group::kNever));
    if (reached < limit) {
      again = now;
      return OkStatus();
    }
  }
  return OkStatus();
}

Status GroupRunner::LookAtRanges() {
  std::map<ChunkKey, EpochRange> ranges;
  {
    const std::lock_guard lock(mutex_);
    ranges = ranges_;
  }
  for (const auto& entry : ranges) {
    const ChunkKey& key = entry.first;
    const EpochRange& range = entry.second;
    std::uint64_t& done = ranges_done_.try_emplace(key, range.first.value()).first->second;
    if (done < range.limit.value()) {
      ASSIGN_OR_RETURN(done, Compare({.first = Epoch(done), .limit = range.limit}, 0));
    }
    const bool is_open = std::any_of(windows_.begin(), windows_.end(), [&](const auto& one) {
      const auto& [start, held] = one;
      return start + group_.window > range.first.value() && start < range.limit.value() &&
             held.window != nullptr && held.window->HasOpen(group_);
    });
    if (done < range.limit.value() || is_open) continue;
    {
      const std::lock_guard lock(mutex_);
      ranges_.erase(key);
    }
    RETURN_IF_ERROR(RemoveChunks(parts_.store, kGroupsBucket, {key}));
  }
  return OkStatus();
}

// The records of windows before `oldest`, unless something in them is to be done.
Status GroupRunner::Forget(std::uint64_t oldest) {
  for (auto at = windows_.begin(); at != windows_.end() && at->first < oldest;) {
    const auto& [start, held] = *at;
    if (held.window != nullptr && held.window->HasOpen(group_)) {
      ++at;
      continue;
    }
    RETURN_IF_ERROR(RemoveChunks(parts_.store, kGroupsBucket, held.stored));
    at = windows_.erase(at);
  }
  return OkStatus();
}

StatusOr<std::uint64_t> GroupRunner::Compare(const EpochRange& range, std::uint64_t on_time) {
  std::uint64_t at = range.first.value();
  while (at < range.limit.value()) {
    if (OpenBatches() >= kMaxOpen) return at;
    std::map<std::uint64_t, Listed> windows;
    std::uint64_t end = at;  // whole windows are listed up to here
    for (std::optional<Epoch> from(at); end == at;) {
      ASSIGN_OR_RETURN(
          const SecondsAnswer page,
          parts_.store->ListSeconds(group_.bucket, {.first = *from, .limit = range.limit}, {}));
      for (const Second& second : page.seconds) {
        Listed& listed = windows[group_.WindowOf(second.epoch.value())];
        listed.digest = DigestWith(listed.digest, second);
        std::copy_if(second.chunks.begin(), second.chunks.end(), std::back_inserter(listed.chunks),
                     [&](const ChunkInfo& chunk) {
                       return group_.types.empty() || IsInNameList(chunk.key.type, group_.types);
                     });
      }
      for (const ChunkKey& key : page.removed) {
        windows[group_.WindowOf(key.epoch.value())].removed.push_back(key);
      }
      from = page.next_from;
      end = from ? std::max(at, group_.WindowOf(from->value())) : range.limit.value();
    }
    for (const auto& [start, listed] : windows) {
      if (start >= end) break;
      const EpochRange part{.first = std::max(range.first, Epoch(start)),
                            .limit = std::min(range.limit, Epoch(start + group_.window))};
      ASSIGN_OR_RETURN(const bool has_new, CompareWindow(part, on_time, listed));
      if (has_new && OpenBatches() >= kMaxOpen) return part.limit.value();
    }
    at = end;
  }
  return at;
}

StatusOr<bool> GroupRunner::CompareWindow(const EpochRange& range, std::uint64_t on_time,
                                          const Listed& listed) {
  const std::uint64_t start = group_.WindowOf(range.first.value());
  // With the ends: a part of a window is another thing than all of it.
  const std::uint64_t digest =
      listed.digest ^ range.first.value() << 32 ^ range.limit.value() << 1 ^ 1;
  const auto found = windows_.find(start);
  if (found != windows_.end() && found->second.digest == digest) return false;
  if (found == windows_.end() && listed.chunks.empty()) return false;
  RETURN_IF_ERROR(ReadWindow(start));
  Held& held = windows_[start];
  // What comes to a window of files later is late, whoever asks for it.
  const bool is_late = on_time == 0 && !held.window->batches().empty();
  const Epoch first_on_time(is_late ? Group::kNever : on_time);
  const bool has_new =
      held.window->Compare(group_, range.limit, listed.chunks, listed.removed, first_on_time);
  held.is_changed = held.is_changed || has_new;
  if (has_new) RETURN_IF_ERROR(Save());
  held.digest = digest;
  Evict(start, &held);
  return has_new;
}

}  // namespace carillon
