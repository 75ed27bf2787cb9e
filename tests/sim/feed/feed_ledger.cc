#include "tests/sim/feed/feed_ledger.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/removed_chunk.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/cluster/retries.h"

namespace carillon {
namespace {

constexpr std::uint64_t kVisitors = 6;
constexpr std::uint64_t kOldSeconds = 6;  // of an old hour: few, so that deleters meet
constexpr std::uint64_t kMaxAge = 30;     // seconds, of the late events of a bucket with a ttl
constexpr std::string_view kIdField = "{\"id\":";

}  // namespace

EventIds IdsOfLines(ByteSpan lines) {
  EventIds ids;
  ForEachEvent(lines, [&](std::string_view event) {
    std::uint64_t id = 0;
    std::from_chars(event.data() + kIdField.size(), event.data() + event.size(), id);
    ids.insert(id);
    return true;
  });
  return ids;
}

std::string DifferenceOf(const EventIds& found, const EventIds& wanted) {
  for (const EventIds* ids : {&found, &wanted}) {
    for (const std::uint64_t id : *ids) {
      if (found.count(id) == wanted.count(id)) continue;
      return fmt::format("event {} {} times, not {}", id, found.count(id), wanted.count(id));
    }
  }
  return "";
}

bool FeedLedger::Doomed::Names(const Event& event) const {
  return event.epoch >= range.first && event.epoch < range.limit &&
         (!visitor || *visitor == event.visitor);
}

std::vector<std::uint64_t> FeedLedger::OldHours() {
  const std::uint64_t now = MachineClock::kWallBegin.count() / kHourSeconds;
  return {now - 1, now - 48, now - 49, now - 500 * 24};
}

bool FeedLedger::IsStored(const Event& event) const {
  return !expires() || ttls_.EarliestExpiry(event.epoch, event.written) > client_->NowSeconds() + 1;
}

bool FeedLedger::IsShown(Epoch epoch, std::uint64_t since) const {
  const std::uint64_t now = client_->NowSeconds();
  return !expires() || epoch.value() + ttls_.Shortest({since, now}) > now + 1;
}

const FeedLedger::Event* FeedLedger::EarlierEvent(std::uint64_t choice) const {
  if (shared_->events.suspended() == 0 || events_.empty() || choice % 2 == 0) return nullptr;
  return &events_[choice / 2 % events_.size()];
}

Epoch FeedLedger::OldEpoch() {
  if (expires()) {
    // An export may have forgotten the files of seconds that have expired.
    const Event* const event = EarlierEvent(shared_->random.Next());
    if (event != nullptr && event->is_acknowledged && IsStored(*event)) return event->epoch;
    const std::uint64_t age = std::min(ttls_.newest(), kMaxAge);
    return Epoch(client_->NowSeconds() - age + 1 + shared_->random.Below(kOldSeconds));
  }
  const std::vector<std::uint64_t> hours = OldHours();
  return Epoch(hours[shared_->random.Below(hours.size())] * kHourSeconds +
               shared_->random.Below(kOldSeconds));
}

std::uint64_t FeedLedger::StampOf(std::uint64_t hour) const {
  const auto found = hours_.find(hour);
  return found == hours_.end() ? 0 : 2 * found->second.ended + (found->second.under_way > 0);
}

void FeedLedger::InHour(Epoch epoch, const std::function<void()>& work) {
  Activity& activity = hours_[epoch.value() / kHourSeconds];
  ++activity.under_way;
  work();
  --activity.under_way;
  ++activity.ended;
}

void FeedLedger::Run(const std::function<void()>& work) {
  ++working_;
  fibers_->Spawn([this, work] {
    work();
    --working_;
  });
}

void FeedLedger::Start(RunJob run_job) {
  run_job_ = std::move(run_job);
  const auto again_and_again = [this](std::uint64_t longest_pause, auto act) {
    Run([this, longest_pause, act] {
      while (fibers_->Sleep(shared_->random.Below(longest_pause)) && !is_stopped_) act();
    });
  };
  // A hook on all nodes needs seconds with several chunks.
  again_and_again((shared_->settings.sum_hook ? 150 : 400) * kMillisecond, [this] {
    Run([this] { Write(shared_->random.OneIn(3) ? Epoch(client_->NowSeconds()) : OldEpoch()); });
  });
  again_and_again(3 * kSecond, [this] {
    const std::uint64_t seed = shared_->random.Next();
    for (int deleter = 0; deleter < 2; ++deleter) Run([this, seed] { Delete(seed); });
  });
  Run([this] { SealSeconds(); });
}

void FeedLedger::Write(Epoch epoch) {
  const std::size_t first = events_.size();
  const std::size_t count = 1 + shared_->random.Below(5);
  Bytes lines;
  for (std::size_t id = first; id < first + count; ++id) {
    Event& event = events_.emplace_back(Event{epoch, shared_->random.Below(kVisitors)});
    for (const auto& [number, doomed] : deleting_) event.may_be_deleted |= doomed.Names(event);
    lines += fmt::format("{}{},\"visitor\":{}}}\n", kIdField, id, event.visitor);
  }
  const Bytes value = EncodeChunkValue(lines);
  const ChunkInfo chunk{.key = {epoch, "1", "c", kSimBucketOfFeed, "", ++last_number_ << 32},
                        .events = count,
                        .raw_bytes = lines.size(),
                        .value_bytes = static_cast<std::uint32_t>(value.size()),
                        .value_crc = Crc32c(value)};
  shared_->Tell("{} holds {} events from {} on", ToString(chunk.key), count, first);
  const std::uint64_t began = client_->NowSeconds();
  bool is_delivered = false;
  InHour(epoch, [&] { is_delivered = Deliver(chunk, value); });
  if (!is_delivered) return;
  for (std::size_t id = first; id < first + count; ++id) {
    events_[id].is_acknowledged = true;
    events_[id].written = {began, client_->NowSeconds()};
    events_[id].is_promised = epoch > sealed_;
  }
  if (shared_->random.OneIn(3) && fibers_->Sleep(shared_->random.Below(5 * kSecond))) {
    // Once a removal has expired, a longer ttl lets a writer store the chunk anew.
    if (IsStored(events_[first])) InHour(epoch, [&] { Deliver(chunk, value); });
  }
}

bool FeedLedger::Deliver(ChunkInfo chunk, const Bytes& value) {
  const std::uint64_t began = client_->NowSeconds();
  do {
    Status status = client_->PutChunk(kSimBucketOfFeed, chunk.key, value);
    if (status.ok()) {
      status = client_->CommitSecond(
          {.bucket = kSimBucketOfFeed, .epoch = chunk.key.epoch, .dc = "1", .chunks = {chunk}});
    }
    if (status.ok()) return true;
    if (KeyConflictOf(status) != KeyConflict::kRemoved && !IsShown(chunk.key.epoch, began))
      return false;
    if (KeyConflictOf(status) != KeyConflict::kRemoved) continue;
    if (!shared_->mutations.renumbers_removed) return true;
    chunk.key.number = ++last_number_ << 32;
  } while (fibers_->Sleep(kRetryPause));
  return false;
}

// With a ttl: seconds that are hidden or gone, that expire meanwhile, or that are kept.
std::uint64_t FeedLedger::FirstDoomedSecond(std::uint64_t seed) const {
  if (const Event* const event = EarlierEvent(seed)) return event->epoch.value();
  const std::uint64_t now = client_->NowSeconds();
  if (expires()) {
    const std::uint64_t age = std::min(ttls_.newest(), kMaxAge);
    return seed % 3 == 0 ? now - seed / 3 % age : now - age - seed / 3 % kOldSeconds;
  }
  const std::vector<std::uint64_t> hours = OldHours();
  const std::uint64_t choice = seed % (hours.size() + 1);
  return choice < hours.size() ? hours[choice] * kHourSeconds : now - kOldSeconds;
}

// Deleters with the same `seed` choose the same seconds.
void FeedLedger::Delete(std::uint64_t seed) {
  const std::uint64_t first = FirstDoomedSecond(seed);
  Doomed doomed{EpochsFrom(first, first + kOldSeconds), shared_->random.Below(kVisitors)};
  if (shared_->random.OneIn(4)) doomed = {EpochsFrom(first, first + 2), std::nullopt};
  std::vector<std::size_t> acknowledged;
  for (std::size_t id = 0; id < events_.size(); ++id) {
    if (!doomed.Names(events_[id])) continue;
    events_[id].may_be_deleted = true;
    if (events_[id].is_acknowledged) acknowledged.push_back(id);
  }
  const std::uint64_t number = ++last_number_;
  deleting_[number] = doomed;
  DeletionRequest request{.bucket = kSimBucketOfFeed, .range = doomed.range};
  if (doomed.visitor) request.where = fmt::format("visitor = {}", *doomed.visitor);
  shared_->Tell("deletion {} of {} to {}: {}", number, first, doomed.range.limit,
                request.where.value_or("all"));
  InHour(Epoch(first), [&] {
    const Status status = run_job_ ? run_job_(request) : RunDeletion(request);
    if (!status.ok()) shared_->Complain("a deletion gives up: " + ToString(status));
  });
  shared_->Tell("deletion {} is done", number);
  // A job whose submission failed, or its former node, may still delete after this one has ended.
  if (!run_job_) deleting_.erase(number);
  for (const std::size_t id : acknowledged) {
    Event& event = events_[id];
    if (!IsStored(event) || event.is_deleted) continue;
    event.is_deleted = true;
    event.deleted_at = client_->NowSeconds();
  }
}

Status FeedLedger::RunDeletion(const DeletionRequest& request) {
  std::optional<Deletion> deletion;
  while (!fibers_->is_ending()) {
    // Its node may die, and another one begin anew.
    if (!deletion || shared_->random.OneIn(30)) {
      deletion.emplace(client_, request, shared_->mutations.deletion);
    }
    const StatusOr<bool> is_done = deletion->Step();
    if (is_done.value_or(false) || IsFinalJobError(is_done.status())) return is_done.status();
    if (!is_done.ok()) fibers_->Sleep(kRetryPause);
  }
  return OkStatus();
}

// So that the export need not wait for the writers.
void FeedLedger::SealSeconds() {
  constexpr std::uint64_t kWriter = 77;
  for (bool has_left = false; !has_left && fibers_->Sleep(kSecond);) {
    const bool leaves = is_stopped_;
    const Epoch epoch(client_->NowSeconds() - 1);
    sealed_ = epoch;
    const Seal seal{.writer = kWriter | (leaves ? Seal::kLeaves : 0), .epoch = epoch};
    const Status status = client_->CommitSecond(
        {.bucket = kSimBucketOfFeed, .epoch = epoch, .dc = "1", .chunks = {}, .seal = seal});
    has_left = leaves && status.ok();
  }
}

std::string FeedLedger::Check(const EventIds& stored) const {
  for (std::size_t id = 0; id < events_.size(); ++id) {
    const Event& event = events_[id];
    const std::size_t count = stored.count(id);
    if (event.is_deleted && count > 0) return fmt::format("I25: deleted event {} is stored", id);
    if (count > 1 || (count == 0 && !event.may_be_deleted)) {
      return fmt::format("I26: event {} of second {} is stored {} times", id, event.epoch, count);
    }
  }
  return "";
}

std::string FeedLedger::CheckCopy(const EventIds& stored, Epoch mark,
                                  const std::set<Epoch>& excused) const {
  for (std::size_t id = 0; id < events_.size(); ++id) {
    const Event& event = events_[id];
    const std::size_t count = stored.count(id);
    if (count > 1) return fmt::format("I31: event {} is in the copy {} times", id, count);
    if (count == 0 && event.is_promised && event.epoch <= mark && !event.may_be_deleted &&
        !excused.contains(event.epoch)) {
      return fmt::format("I32: second {} is complete without event {}", event.epoch, id);
    }
  }
  return "";
}

void FeedLedger::Expect(std::uint64_t since, Expected* expected) const {
  for (std::size_t id = 0; id < events_.size(); ++id) {
    const Event& event = events_[id];
    if (!event.is_acknowledged || !IsStored(event) || !IsShown(event.epoch, since)) continue;
    if (event.written.last < since) expected->written.insert(id);
    if (event.is_deleted && event.deleted_at < since) expected->deleted.insert(id);
  }
}

std::string FeedLedger::Check(const EventIds& stored, const Expected& expected) const {
  for (std::size_t id = 0; id < events_.size(); ++id) {
    const Event& event = events_[id];
    const std::size_t count = stored.count(id);
    if (count > 0 && expected.deleted.contains(id)) {
      return fmt::format("I25: deleted event {} of second {} is there", id, event.epoch);
    }
    if (count > 1 || (count == 0 && expected.written.contains(id) && !event.may_be_deleted)) {
      return fmt::format("I26: event {} of second {} is there {} times", id, event.epoch, count);
    }
  }
  return "";
}

std::uint64_t FeedLedger::deleted() const {
  return static_cast<std::uint64_t>(std::ranges::count_if(events_, &Event::is_deleted));
}

}  // namespace carillon
