#include "server/feed/group_sink.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <utility>

#include "base/model/event_origin.h"
#include "base/process/log.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSealPatience = 600;        // seconds, for writers that do not seal
constexpr std::size_t kMaxOpen = 64;                // batches; more are made when these are done
constexpr std::size_t kMaxPostponedBatches = 1000;  // further ones count for kMaxOpen
// A full group takes only one window of a page. A larger window takes several pages.
constexpr std::uint32_t kChunksInGroupPage = 1000;
constexpr auto kLookAtSealsEvery = std::chrono::seconds(1);
constexpr auto kCompareAgainAfter = std::chrono::seconds(1);  // a failure

}  // namespace

GroupSink::GroupSink(BucketStore* store, SharedFeed* feed, Group group,
                     const FeedMutations& mutations)
    : store_(store),
      feed_(feed),
      group_(std::move(group)),
      mutations_(mutations),
      versions_(store, kGroupsBucket) {}

ChunkKey GroupSink::OwnerKeyOf(const std::string& group) {
  return {Epoch(0), "1", "group", kGroupWindowType, group, 0};
}

FollowerSpec GroupSink::SpecOf(const Group& group) {
  return {.name = "group " + group.name,
          .bucket = group.since == Group::kNever ? "" : group.bucket,
          .since = group.since,
          .system_bucket = kGroupsBucket,
          .owner_key = OwnerKeyOf(group.name),
          .checkpoint_key = {Epoch(0), "1", group.RecordCell(), kCheckpointType, group.name, 0}};
}

ChunkKey GroupSink::RecordKey(std::uint64_t start) const {
  return {Epoch(start), "1", group_.RecordCell(), kGroupWindowType, group_.name, 0};
}

void GroupSink::SetRanges(std::map<ChunkKey, EpochRange> ranges) {
  const std::lock_guard lock(mutex_);
  ranges_ = std::move(ranges);
}

StatusOr<std::uint64_t> GroupSink::Load(const Checkpoint& checkpoint) {
  end_ = std::max(group_.since, checkpoint.end());
  if (group_.since == Group::kNever) return 0;
  const std::uint64_t now = store_->NowSeconds();
  const EpochRange rest = EpochsFrom(group_.WindowOf(end_), now + kHourSeconds);
  ASSIGN_OR_RETURN(const auto newest, FindNewest(store_, kGroupsBucket, RecordKey(0), rest));
  if (!newest) return 0;
  ASSIGN_OR_RETURN(const Held* const held, WindowAt(*newest));
  end_ = std::max(end_, held->window.end());
  if (checkpoint.floor || group_.files) return 0;
  RETURN_IF_ERROR(ReadOpenWindows(rest));
  const std::uint64_t kept = std::min(*newest, now - std::min(now, kOldLookBack));
  return std::min(kept - std::min(kept, kHourSeconds), windows_.begin()->first);
}

StatusOr<VersionsBySecond> GroupSink::ListRecords(const EpochRange& starts) {
  const ChunkKey name = RecordKey(0);
  VersionsBySecond records;
  const auto add = [&](const SecondsAnswer& page) {
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (chunk.key.cell == name.cell) records[second.epoch.value()].push_back(chunk);
      }
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(ForEachPage(store_, kGroupsBucket, starts,
                              {.dc = name.dc, .type = name.type, .subtype = name.subtype}, add));
  return records;
}

StatusOr<GroupSink::Held*> GroupSink::WindowAt(std::uint64_t start) {
  if (const auto found = windows_.find(start); found != windows_.end()) return &found->second;
  ASSIGN_OR_RETURN(const VersionsBySecond records, ListRecords(EpochsFrom(start, start + 1)));
  return ReadWindow(start, records);
}

// `records`: as listed of the window's second, if the window is not in memory.
StatusOr<GroupSink::Held*> GroupSink::ReadWindow(std::uint64_t start,
                                                 const VersionsBySecond& records) {
  if (const auto found = windows_.find(start); found != windows_.end()) return &found->second;
  Held held{.window = GroupWindow(start), .stored = {}};
  if (const auto versions = records.find(start); versions != records.end()) {
    ASSIGN_OR_RETURN(StoredDocument record, ReadDocument(store_, kGroupsBucket, versions->second));
    ASSIGN_OR_RETURN(held.window, GroupWindow::Decode(record.lines));
    held.stored = std::move(record.versions);
    held.lacks_entries = true;
    // Its writer may have died with the commit on one replica, where the next leader does not look.
    held.is_changed = held.window.HasOpen(group_);
    for (const GroupBatch& batch : held.window.batches()) {
      if (batch.postponed) retries_.Restore(held.window.IdOf(group_, batch));
    }
  }
  return &windows_.emplace(start, std::move(held)).first->second;
}

// A record has a line for each open batch.
Status GroupSink::ReadOpenWindows(const EpochRange& range) {
  ASSIGN_OR_RETURN(
      const VersionsBySecond records,
      ListRecords({.first = Epoch(group_.WindowOf(range.first.value())), .limit = range.limit}));
  for (const auto& [start, versions] : records) {
    if (versions.back().events > 1) RETURN_IF_ERROR(ReadWindow(start, records).status());
  }
  return OkStatus();
}

void GroupSink::Held::AddEntries(const std::vector<ChunkInfo>& chunks) {
  for (const ChunkInfo& chunk : chunks) {
    entries[ToString(chunk.key)] = {.value_bytes = chunk.value_bytes, .value_crc = chunk.value_crc};
  }
}

// Requires: the window at `start` is in memory. The feed's lists may be older than its record.
Status GroupSink::ListEntries(std::uint64_t start) {
  Held& held = windows_.at(start);
  if (!held.lacks_entries) return OkStatus();
  const ListFilter filter{.type = group_.types, .with_hidden = true, .lost = LostChunks::kListed};
  RETURN_IF_ERROR(ForEachSecond(store_, group_.bucket, EpochsFrom(start, start + group_.window),
                                filter, [&held](const Second& second) {
                                  held.AddEntries(second.chunks);
                                  return OkStatus();
                                }));
  held.lacks_entries = false;
  return OkStatus();
}

// ABORTED: it is not known what is stored.
Status GroupSink::Save() {
  for (auto& [start, held] : windows_) {
    if (!held.is_changed) continue;
    const StatusOr<ChunkKey> stored =
        versions_.Store(RecordKey(start), held.window.Encode(), held.stored);
    if (!stored.ok()) return Aborted("cannot store its progress: {}", Message(stored.status()));
    held.stored = {*stored};
    held.is_changed = false;
  }
  return OkStatus();
}

// What is done and old is read again when it is needed.
void GroupSink::Evict() {
  std::erase_if(windows_, [this](const auto& one) {
    const bool is_old = one.first + 2 * group_.window < end_;
    return is_old && !one.second.is_changed && !one.second.window.HasOpen(group_);
  });
}

std::size_t GroupSink::OpenBatches() const {
  std::size_t open = 0;
  for (const auto& [start, held] : windows_) {
    open += static_cast<std::size_t>(std::ranges::count_if(
        held.window.batches(), [](const GroupBatch& batch) { return !batch.done; }));
    open += held.window.IsReportDue(group_) ? 1 : 0;
  }
  return open;
}

// A consumer skips expired chunks permanently, and they may only seem expired to a wrong clock. A
// longer ttl of the past does not help, because a late chunk may have the present one.
bool GroupSink::IsInDoubt(std::uint64_t window) const {
  return !store_->clock().SettledNow() && window + group_.window + kClockToleranceSeconds <
                                              store_->Edges(group_.bucket).shown.value();
}

bool GroupSink::IsFull() const {
  const std::size_t postponed = group_.files ? 0 : retries_.Postponed().size();
  std::size_t open = OpenBatches();
  if (open >= kMaxOpen) {
    for (const auto& [start, held] : windows_) {
      if (!IsInDoubt(start)) break;  // no consumer gets those batches
      for (const GroupBatch& batch : held.window.batches()) open -= batch.done ? 0 : 1;
      open -= held.window.IsReportDue(group_) ? 1 : 0;
    }
  }
  return open >= kMaxOpen + std::min(postponed, kMaxPostponedBatches);
}

std::size_t GroupSink::FreeBatches() const {
  const Instant now = store_->clock().Now();
  std::size_t free = 0;
  for (const auto& [start, held] : windows_) {
    const auto is_free = [&, &window = held.window](const GroupBatch& batch) {
      return !batch.postponed && window.IsReady(batch) &&
             leases_.IsFree(window.IdOf(group_, batch), now);
    };
    const auto count = std::ranges::count_if(held.window.batches(), is_free);
    if (count > 0 && !IsInDoubt(start)) free += static_cast<std::size_t>(count);
  }
  return free;
}

// One batch is kept ready, so that a consumer need not wait until it is stored.
bool GroupSink::LacksBatches() {
  std::size_t wanted = 0;
  {
    const std::lock_guard lock(mutex_);
    for (const GroupCall& call : calls_) wanted += call.request.max_batches();
  }
  for (const Waiting& one : waiting_) wanted += one.call.request.max_batches();
  return group_.files || FreeBatches() < std::max<std::size_t>(wanted, 1);
}

// A batch ends with its window, so nothing gathers for longer.
void GroupSink::DecideWhatGathers(std::uint64_t limit) {
  const bool lacks_batches = LacksBatches();
  const std::uint64_t from = lacks_batches ? limit : group_.WindowOf(limit);
  if (lacks_batches || from > gathers_from_) gathers_late_ = false;
  gathers_from_ = std::clamp(gathers_from_, from, limit);
}

bool GroupSink::HasOpenIn(const EpochRange& range) const {
  return std::any_of(windows_.lower_bound(group_.WindowOf(range.first.value())),
                     windows_.lower_bound(std::max(range.first, range.limit).value()),
                     [this](const auto& one) { return one.second.window.HasOpen(group_); });
}

std::optional<std::uint64_t> GroupSink::NoteIfDone(std::uint64_t hour) const {
  const EpochRange range = EpochsOfHour(hour);
  if (!knows_open_windows_ || HasOpenIn(range) || postponed_.Overlaps(range)) return std::nullopt;
  if (late_files_.HasWaitingIn(range)) return std::nullopt;
  return 0;
}

// A window of files is not due before it is over.
Sink::Backlog GroupSink::BacklogOf(const EpochSet& pending) const {
  Backlog backlog{.since = Sink::BacklogOf(pending).since,
                  .trouble = trouble_.empty() ? DescribeFailures() : trouble_,
                  .oldest_lease = leases_.Oldest(store_->clock().Now())};
  const auto open = std::ranges::find_if(
      windows_, [this](const auto& one) { return one.second.window.HasOpen(group_); });
  if (open != windows_.end()) {
    backlog.since = std::min(open->first, backlog.since.value_or(open->first));
  }
  if (backlog.since && group_.files)
    backlog.since = group_.WindowOf(*backlog.since) + group_.window;
  backlog.position = end_;
  const auto unbatched = pending.FirstIn(EpochsFrom(std::min(end_, kMaxEpoch), kMaxEpoch));
  if (unbatched) backlog.undelivered = unbatched->first.value();
  for (auto held = open; held != windows_.end(); ++held) {
    const std::optional<Epoch> oldest = held->second.window.OldestUndelivered();
    if (!oldest) continue;
    backlog.undelivered = std::min(oldest->value(), backlog.undelivered.value_or(kMaxEpoch));
    break;
  }
  return backlog;
}

// Members are served also while no batches can be made.
StatusOr<Duration> GroupSink::Follow(const Turn& turn) {
  const StatusOr<Duration> more = turn.trouble.ok() ? MakeBatches(turn) : turn.trouble;
  if (more.status().code() == StatusCode::kAborted) return more;
  if (!more.ok() && turn.trouble.ok() && trouble_.empty()) {
    LogWarning("group {}: {}", group_.name, ToString(more.status()));
  }
  loss_ = turn.loss;
  trouble_ = more.ok() ? "" : Message(more.status());
  const std::size_t open = OpenBatches();
  const bool was_full = IsFull();
  const std::size_t free = FreeBatches();
  ASSIGN_OR_RETURN(const Duration answer_after, Serve());
  Evict();
  if (more.ok() && FreeBatches() < free) return Duration(0);  // what has gathered may be wanted
  if (more.ok() && OpenBatches() < open) return Duration(0);  // there is room, or a range is done
  if (more.ok() && was_full && !IsFull()) return Duration(0);
  return std::min(more.value_or(kCompareAgainAfter), answer_after);
}

StatusOr<Duration> GroupSink::MakeBatches(const Turn& turn) {
  if (!knows_open_windows_) {
    for (const EpochRange& range : turn.pending->ranges()) RETURN_IF_ERROR(ReadOpenWindows(range));
    knows_open_windows_ = true;
  }
  RETURN_IF_ERROR(FindDeletions(turn.pending));
  const std::uint64_t limit = turn.known_until - std::min(turn.known_until, kDeliveryDelay);
  const Instant until = store_->clock().Now() + kTimeSlice;
  late_files_.Resume(store_->clock().Now(), turn.pending);
  turn.pending->Erase(EpochsFrom(0, group_.since));  // a resumed window may begin before that
  DecideWhatGathers(limit);
  while (true) {
    ASSIGN_OR_RETURN(const Duration of_postponed, CompareNextPostponed());
    ASSIGN_OR_RETURN(const Duration of_changes, group_.files
                                                    ? CompareNextWindows(turn.pending, limit)
                                                    : CompareNextSeconds(turn.pending, limit));
    ASSIGN_OR_RETURN(const Duration of_ranges, CompareNextRange());
    Evict();
    const Duration next = std::min({of_postponed, of_changes, of_ranges});
    if (next > Duration(0) && !group_.files && !IsFull()) gathers_late_ = true;
    if (next > Duration(0) || store_->clock().Now() >= until) {
      return std::min(next, late_files_.UntilDue(store_->clock().Now()));
    }
  }
}

// A deletion changes batches that are about to be handed out, so it is handled first, and however
// many batches are open. Late events wait for room.
Status GroupSink::FindDeletions(EpochSet* pending) {
  for (auto& [start, held] : windows_) {
    const EpochRange compared =
        EpochsFrom(start, std::clamp(held.window.end(), start, start + group_.window));
    std::optional<EpochRange> changed = pending->FirstIn(compared);
    if (!changed || !held.window.HasOpen(group_)) continue;
    changed->limit = pending->LastIn(compared).value_or(compared).limit;
    ASSIGN_OR_RETURN(ListedWindows listed, ListWindows(*changed));
    const Listed& lines = listed.windows[start];
    if (held.window.HasAnyOf(lines.removed)) {
      RETURN_IF_ERROR(CompareWindow(&held, changed->limit, lines));
    } else {
      postponed_.Add(*changed);
    }
    pending->Erase(*changed);
  }
  return OkStatus();
}

Duration GroupSink::UntilNextWindow() const {
  const std::uint64_t end = group_.WindowOf(gathers_from_) + group_.window;
  return UntilSecond(end + kDeliveryDelay, store_->clock());
}

// Extends `range` by the `changed` seconds of its last window before `until`. Otherwise each second
// without a change would end a batch.
EpochRange GroupSink::WithRestOfWindow(EpochRange range, const EpochSet& changed,
                                       std::uint64_t until) const {
  const std::uint64_t end = group_.WindowOf(range.limit.value() - 1) + group_.window;
  const auto last = changed.LastIn(EpochsFrom(range.first.value(), std::min(end, until)));
  if (last && !group_.files) range.limit = std::max(range.limit, last->limit);
  return range;
}

StatusOr<Duration> GroupSink::CompareNextPostponed() {
  const std::optional<EpochRange> next = postponed_.FirstIn(kEveryEpoch);
  if (!next || IsFull()) return kNoTurn;
  if (gathers_late_) return UntilNextWindow();
  ASSIGN_OR_RETURN(const Epoch reached, Compare(WithRestOfWindow(*next, postponed_, kMaxEpoch)));
  postponed_.Erase({.first = next->first, .limit = reached});
  return Duration(0);
}

// New seconds first, in their order.
StatusOr<Duration> GroupSink::CompareNextSeconds(EpochSet* pending, std::uint64_t limit) {
  std::optional<EpochRange> next = pending->FirstIn(EpochsFrom(end_, limit));
  end_ = std::max(end_, next ? next->first.value() : limit);
  const bool has_new = next.has_value();
  std::uint64_t until = gathers_from_;
  next = pending->FirstIn(EpochsFrom(end_, until));
  if (!next) {
    until = std::min(end_, limit);
    next = pending->FirstIn(EpochsFrom(0, until));
    if (next && gathers_late_) return UntilNextWindow();
  }
  if (IsFull()) return kNoTurn;
  if (!next) return has_new ? UntilNextWindow() : UntilDue(*pending, store_->clock());
  ASSIGN_OR_RETURN(const Epoch reached, Compare(WithRestOfWindow(*next, *pending, until)));
  pending->Erase({.first = next->first, .limit = reached});
  end_ = std::max(end_, reached.value());
  return Duration(0);
}

// Of files: whole windows, when their writers are done with them.
StatusOr<Duration> GroupSink::CompareNextWindows(EpochSet* pending, std::uint64_t limit) {
  const std::uint64_t over = group_.WindowOf(limit);
  const std::optional<EpochRange> ahead = pending->FirstIn(EpochsFrom(end_, over));
  end_ = std::max(end_, ahead ? group_.WindowOf(ahead->first.value()) : over);
  const std::optional<EpochRange> next = pending->FirstIn(kEveryEpoch);
  if (!next || IsFull()) return kNoTurn;
  const std::uint64_t start = group_.WindowOf(next->first.value());
  bool is_due = start < over;
  // A clock that was ahead may have ended the window early. Its files must follow its changes.
  if (!is_due && start + group_.window <= end_) {
    ASSIGN_OR_RETURN(const Held* const held, WindowAt(start));
    is_due = !held->window.batches().empty();
  }
  if (!is_due) return UntilSecond(start + group_.window + kDeliveryDelay, store_->clock());
  const std::uint64_t ttl =
      store_->FindBucket(group_.bucket).value_or(BucketProperties()).ttl_seconds;
  const std::uint64_t patience = ttl == 0 ? kSealPatience : std::min(kSealPatience, ttl / 2);
  const std::uint64_t old = group_.WindowOf(limit - std::min(limit, patience));
  EpochRange range = EpochsFrom(std::max(start, group_.since), start + group_.window);
  if (start < old) {
    range.limit = Epoch(std::min(old, group_.WindowOf(next->limit.value() + group_.window - 1)));
  } else {
    ASSIGN_OR_RETURN(const Held* const held, WindowAt(start));
    if (held->window.batches().empty()) {
      ASSIGN_OR_RETURN(const bool is_complete, IsComplete(range));
      if (!is_complete) return kLookAtSealsEvery;
    }
  }
  ASSIGN_OR_RETURN(const Epoch reached, Compare(range));
  pending->Erase({.first = Epoch(start), .limit = reached});
  return Duration(0);
}

// Every live writer has sealed `range`, or is waited for no longer.
StatusOr<bool> GroupSink::IsComplete(const EpochRange& range) {
  bool is_complete = true;
  RETURN_IF_ERROR(ForEachPage(
      store_, group_.bucket, range, {.takes_partial = true}, [&](const SecondsAnswer& page) {
        const Sealed sealed = SealedOf(page.watermarks, page.idle_dcs);
        const bool waits = sealed.has_live_writer() && sealed.limit < range.limit;
        // The writers of a dc without a watermark have yet to seal their first second.
        const auto has_new_writers = [&](const Second& second) {
          return !std::ranges::contains(page.idle_dcs, second.dc) &&
                 !std::ranges::contains(page.watermarks | std::views::keys, second.dc);
        };
        const bool is_overdue = page.waited_to >= range.limit;
        if (page.partial ||
            (!is_overdue && (waits || std::ranges::any_of(page.seconds, has_new_writers)))) {
          is_complete = false;
        }
        return OkStatus();
      }));
  return is_complete;
}

// A range's definition is removed when all its batches are done.
StatusOr<Duration> GroupSink::CompareNextRange() {
  std::unique_lock lock(mutex_);
  const std::map<ChunkKey, EpochRange> ranges = ranges_;
  lock.unlock();
  std::erase_if(ranges_done_, [&](const auto& one) { return !ranges.contains(one.first); });
  for (const auto& [key, range] : ranges) {
    Epoch& done = ranges_done_.try_emplace(key, range.first).first->second;
    if (done < range.limit && !IsFull()) {
      if (done == range.first) RETURN_IF_ERROR(feed_->Poll());  // no list from before the request
      ASSIGN_OR_RETURN(done, Compare({.first = done, .limit = range.limit}));
      return Duration(0);
    }
    if (done < range.limit || HasOpenIn(range)) continue;
    RETURN_IF_ERROR(RemoveChunks(store_, kGroupsBucket, {key}));
    lock.lock();
    ranges_.erase(key);
    lock.unlock();
  }
  return kNoTurn;
}

StatusOr<GroupSink::ListedWindows> GroupSink::ListWindows(const EpochRange& range) {
  std::map<std::uint64_t, Listed> windows;
  Epoch end = range.first;
  for (Epoch from = range.first; end == range.first;) {
    ASSIGN_OR_RETURN(
        const Feed::Page page,
        feed_->List(group_.bucket, {.first = from, .limit = range.limit}, kChunksInGroupPage));
    if (page->partial) return ListIsPartial();  // it may lack events and deletions
    for (const Second& second : page->seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (!group_.types.empty() && !IsInNameList(chunk.key.type, group_.types)) continue;
        windows[group_.WindowOf(second.epoch.value())].chunks.push_back(chunk);
      }
    }
    for (const ChunkInfo& chunk : page->lost) {
      if (!group_.types.empty() && !IsInNameList(chunk.key.type, group_.types)) continue;
      windows[group_.WindowOf(chunk.key.epoch.value())].lost.push_back(chunk);
    }
    for (const ChunkKey& key : page->removed) {
      windows[group_.WindowOf(key.epoch.value())].removed.push_back(key);
    }
    from = std::min(page->next_from.value_or(range.limit), range.limit);
    end = from == range.limit ? from : std::max(range.first, Epoch(group_.WindowOf(from.value())));
  }
  windows.erase(windows.lower_bound(end.value()), windows.end());
  return ListedWindows{.windows = std::move(windows), .end = end};
}

StatusOr<Epoch> GroupSink::Compare(const EpochRange& range) {
  ASSIGN_OR_RETURN(const ListedWindows all, ListWindows(range));
  const std::map<std::uint64_t, Listed>& windows = all.windows;
  VersionsBySecond records;
  if (std::ranges::any_of(windows,
                          [this](const auto& one) { return !windows_.contains(one.first); })) {
    const EpochRange starts = EpochsFrom(windows.begin()->first, windows.rbegin()->first + 1);
    ASSIGN_OR_RETURN(records, ListRecords(starts));
  }
  for (const auto& [start, listed] : windows) {
    const Epoch limit = std::min(range.limit, Epoch(start + group_.window));
    ASSIGN_OR_RETURN(Held* const held, ReadWindow(start, records));
    RETURN_IF_ERROR(CompareWindow(held, limit, listed));
    if (IsFull()) return limit;
  }
  return all.end;
}

// Without its remainder, a removed chunk looks as if all its events were deleted. A file would then
// lose the others, of which it may be the only copy. A consumer would get them again from a refill.
StatusOr<std::vector<ChunkInfo>> GroupSink::FindLostRemainders(const GroupWindow& window,
                                                               const Listed& listed) {
  std::vector<ChunkInfo> lost;
  if (listed.removed.empty()) return lost;
  const BucketEdges edges = store_->Edges(group_.bucket);
  if (listed.lost.empty() && edges.losses.empty()) return lost;
  const std::set<std::string> had = window.CurrentChunks();
  std::vector<ChunkKey> gone = listed.removed;
  std::erase_if(gone, [&](const ChunkKey& key) { return !had.contains(ToString(key)); });
  lost = listed.lost;
  const auto is_excused = [&](const ChunkKey& key) {
    return edges.ExcusesMissingChunkAt(key.epoch);
  };
  if (std::ranges::any_of(gone, is_excused)) {  // the feed's lists lack a closed loss
    const EpochRange seconds =
        EpochsFrom(gone.front().epoch.value(), gone.back().epoch.value() + 1);
    RETURN_IF_ERROR(ForEachPage(store_, group_.bucket, seconds, {.lost = LostChunks::kListed},
                                [&lost](const SecondsAnswer& page) {
                                  lost.append_range(page.lost);
                                  return OkStatus();
                                }));
  }
  std::erase_if(lost, [&](const ChunkInfo& chunk) {
    return std::ranges::none_of(
        std::ranges::equal_range(gone, chunk.key.epoch, {}, &ChunkKey::epoch),
        [&](const ChunkKey& key) { return IsRemainderOf(chunk.key, key); });
  });
  return lost;
}

Status GroupSink::CompareWindow(Held* held, Epoch limit, const Listed& listed) {
  // What comes to a window of files later is late, whoever asks for it.
  const std::uint64_t of_files = held->window.batches().empty() ? 0 : Group::kNever;
  const Epoch on_time(group_.files ? of_files : std::max(end_, held->window.end()));
  // A range that somebody has requested is written at once.
  const bool may_wait = group_.files && ranges_done_.empty();
  std::optional<GroupWindow> before;
  if (may_wait) before = held->window;
  // A consumer gets the key of a lost chunk once, in its turn, so that it can name what it lacks.
  std::vector<ChunkInfo> with_lost;
  const auto by_time = [](const ChunkInfo& one) { return one.key.epoch; };
  ASSIGN_OR_RETURN(std::vector<ChunkInfo> lost, FindLostRemainders(held->window, listed));
  lost.insert(lost.end(), std::ranges::lower_bound(listed.lost, on_time, {}, by_time),
              listed.lost.end());
  std::ranges::sort(lost, {}, &ChunkInfo::key);
  lost.erase(std::ranges::unique(lost, {}, &ChunkInfo::key).begin(), lost.end());
  if (!lost.empty()) {
    std::ranges::merge(listed.chunks, lost, std::back_inserter(with_lost), {}, by_time, by_time);
  }
  const std::vector<ChunkInfo>& chunks = with_lost.empty() ? listed.chunks : with_lost;
  held->AddEntries(chunks);
  if (!held->window.Compare(group_, limit, chunks, listed.removed, on_time)) return Save();
  if (before) {
    const std::uint64_t start = group_.WindowOf(limit.value() - 1);
    const LateFiles::Change change{
        .seconds = EpochsFrom(start, start + group_.window),
        .before = &*before,
        .after = &held->window,
        .ttl_seconds = store_->FindBucket(group_.bucket).value_or(BucketProperties()).ttl_seconds};
    if (late_files_.Postpone(change, store_->clock().Now(), store_->NowSeconds())) {
      held->window = *std::move(before);
      return Save();
    }
  }
  held->is_changed = true;
  return Save();
}

}  // namespace carillon
