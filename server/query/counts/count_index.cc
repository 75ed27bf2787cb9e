#include "server/query/counts/count_index.h"

#include <algorithm>
#include <utility>

#include "ring/changes/bucket_change.h"

namespace carillon {
namespace {

// The steps of the two kinds of blocks, in seconds.
constexpr std::uint64_t kStepOfMinutes = 1;
constexpr std::uint64_t kStepOfHours = 60;
// A block is made when its time has been over for so many steps: commits are on their way.
constexpr std::uint64_t kStepsOfDelay = 2;
constexpr std::uint64_t kSecondsInMinuteBlocks = 2 * kHourSeconds;  // for one query
constexpr std::size_t kMaxMinuteBlocks = 240;                       // of a bucket
constexpr std::size_t kBytesOfEntry = 200;
// Tokens also show what the feed does not: data that was lost, or removed for space.
constexpr Duration kTokensLast = std::chrono::seconds(60);
// For Tokens. CountKeeper renews them sooner, also on an idle node.
constexpr Duration kKeptTokensLast = std::chrono::minutes(6);
constexpr Duration kRemakeAfter = std::chrono::minutes(10);

EpochRange CommonSeconds(const EpochRange& a, const EpochRange& b) {
  const Epoch first = std::max(a.first, b.first);
  return {.first = first, .limit = std::max(first, std::min(a.limit, b.limit))};
}

std::uint64_t LengthOf(const EpochRange& range) {
  return range.limit.value() - range.first.value();
}

// The ranges of `set`, cut to `within`.
std::vector<EpochRange> RangesWithin(const EpochSet& set, EpochRange within) {
  std::vector<EpochRange> ranges;
  while (const std::optional<EpochRange> next = set.FirstIn(within)) {
    ranges.push_back(*next);
    within.first = next->limit;
  }
  return ranges;
}

std::uint64_t SecondsWithin(const EpochSet& set, const EpochRange& within) {
  std::uint64_t seconds = 0;
  for (const EpochRange& range : RangesWithin(set, within)) seconds += LengthOf(range);
  return seconds;
}

// Adds the gaps of `set` in which nothing is `occupied`, so that one list passes over them.
EpochSet Bridged(EpochSet set, const EpochSet& occupied) {
  const std::vector<EpochRange> ranges = set.ranges();
  for (std::size_t i = 1; i < ranges.size(); ++i) {
    const EpochRange gap{.first = ranges[i - 1].limit, .limit = ranges[i].first};
    if (!occupied.Overlaps(gap)) set.Add(gap);
  }
  return set;
}

EpochRange WholeBlocksOf(const EpochRange& range, std::uint64_t step) {
  const std::uint64_t size = step * kBlockSteps;
  return EpochsFrom(range.first.value() / size * size,
                    (range.limit.value() + size - 1) / size * size);
}

EpochRange SecondsOfBlock(std::uint64_t first, std::uint64_t step) {
  return EpochsFrom(first, first + step * kBlockSteps);
}

// The first second that is sure not to expire during a query.
std::uint64_t FirstUnexpired(std::uint64_t ttl, std::uint64_t now) {
  constexpr std::uint64_t kMargin = 2;
  return ttl == 0 || ttl > now ? 0 : now - ttl + kMargin;
}

}  // namespace

struct CountIndex::Call {
  const std::string& bucket;
  const Check& check;
  std::uint64_t ttl = 0;
  std::uint64_t now = 0;
  EpochSet occupied = {};  // as of Bucket

  // The seconds that blocks of this step may be made of.
  EpochRange Over(std::uint64_t step) const {
    const std::uint64_t size = step * kBlockSteps;
    const std::uint64_t limit = (now - std::min(now, kStepsOfDelay * step)) / size * size;
    return EpochsFrom(std::min(FirstUnexpired(ttl, now), limit), limit);
  }
};

CountIndex::CountIndex(BucketStore* store, SharedFeed* feed) : store_(store), feed_(feed) {
  feed_->SetListener(this, [this](const Feed::News& news, std::uint64_t) { HandleNews(news); });
}

CountIndex::~CountIndex() {
  feed_->SetListener(this, nullptr);
}

void CountIndex::HandleNews(const Feed::News& news) {
  // A list may have missed a commit that only the silent member would have reported again.
  const bool has_gap = news.has_gap || news.has_lost_member || !news.suspected.empty();
  const std::lock_guard lock(mutex_);
  for (auto& [name, bucket] : buckets_) {
    const EpochSet changed = news.Of(name);
    std::erase_if(bucket.watches, [](const auto& watch) { return watch.expired(); });
    for (const std::weak_ptr<Watch>& weak : bucket.watches) {
      const std::shared_ptr<Watch> watch = weak.lock();
      if (watch == nullptr) continue;
      watch->changed.Add(changed);
      watch->has_gap = watch->has_gap || has_gap;
    }
    if (has_gap) {
      bucket.compared_at.reset();
      bucket.with_tokens = {};
      bucket.minutes.clear();
      for (auto& [first, hour] : bucket.hours) hour.is_compared = false;
    }
    bucket.occupied.Add(changed);
    for (const EpochRange& range : changed.ranges()) {
      bucket.with_tokens.Erase(WholeHoursOf(range));
      const EpochRange minutes = WholeBlocksOf(range, kStepOfMinutes);
      bucket.minutes.erase(bucket.minutes.lower_bound(minutes.first.value()),
                           bucket.minutes.lower_bound(minutes.limit.value()));
      for (auto hour = bucket.hours.lower_bound(WholeHoursOf(range).first.value());
           hour != bucket.hours.end() && hour->first < range.limit.value(); ++hour) {
        hour->second.outdated.Add(
            CommonSeconds(minutes, SecondsOfBlock(hour->first, kStepOfHours)));
      }
    }
  }
}

std::shared_ptr<CountIndex::Watch> CountIndex::StartWatch(const std::string& bucket) {
  auto watch = std::make_shared<Watch>();
  const std::lock_guard lock(mutex_);
  buckets_[bucket].watches.push_back(watch);
  return watch;
}

// nullopt: no block may be used now.
std::optional<CountIndex::Call> CountIndex::Begin(const std::string& bucket, Duration max_age,
                                                  const Check& check) {
  const std::optional<BucketProperties> properties = store_->FindBucket(bucket);
  if (!properties || IsClosed(*properties) || !store_->IsUpgraded()) return std::nullopt;
  if (!feed_->Poll().ok() || !feed_->SeesAll(bucket)) return std::nullopt;
  Call call{.bucket = bucket,
            .check = check,
            .ttl = properties->ttl_seconds,
            .now = store_->NowSeconds()};
  std::unique_lock lock(mutex_);
  const Bucket& known = buckets_[bucket];
  if (known.ttl != call.ttl || !known.compared_at ||
      *known.compared_at + max_age <= store_->clock().Now()) {
    lock.unlock();
    if (!CompareTokens(call)) return std::nullopt;
    lock.lock();
  }
  call.occupied = known.occupied;
  return call;
}

bool CountIndex::CompareTokens(const Call& call) {
  const Instant began = store_->clock().Now();
  const std::shared_ptr<Watch> watch = StartWatch(call.bucket);
  const StatusOr<HoursAnswer> hours = ListTokens(store_, call.bucket, kEveryEpoch);
  const std::lock_guard lock(mutex_);
  if (!hours.ok() || hours->partial || watch->has_gap) return false;
  Bucket& bucket = buckets_[call.bucket];
  bucket.compared_at = began;
  bucket.ttl = call.ttl;
  KeepTokens(WholeHoursOf(kEveryEpoch), hours->tokens, *watch, &bucket);
  bucket.tokens_until = began + kKeptTokensLast;
  bucket.occupied = watch->changed;
  for (const auto& [hour, token] : hours->tokens) bucket.occupied.Add(EpochsOfHour(hour));
  for (auto hour = bucket.hours.begin(); hour != bucket.hours.end();) {
    Entry& entry = hour->second;
    const auto token = hours->tokens.find(hour->first / kHourSeconds);
    const std::uint64_t unexpired = FirstUnexpired(entry.ttl, call.now);
    // Late events and expiry change a token too, and the block is right for its other seconds.
    const bool is_explained =
        entry.is_compared && (!entry.outdated.empty() || hour->first < unexpired);
    entry.is_compared = true;
    const bool stays = token != hours->tokens.end() && hour->first + kHourSeconds > unexpired &&
                       (token->second == entry.token || is_explained);
    hour = stays ? std::next(hour) : EraseHour(&bucket, hour);
  }
  std::erase_if(bucket.minutes, [&](const auto& minute) {
    return minute.second.made_at + kRemakeAfter * 6 < began;
  });
  if (bytes_ < kMaxBytes / 2) first_kept_ = 0;
  return true;
}

// `watch` began before the tokens were read.
void CountIndex::KeepTokens(const EpochRange& hours, const HourTokens& tokens, const Watch& watch,
                            Bucket* bucket) {
  if (watch.has_gap) return;
  bucket->tokens.erase(bucket->tokens.lower_bound(hours.first.value() / kHourSeconds),
                       bucket->tokens.lower_bound(hours.limit.value() / kHourSeconds));
  bucket->tokens.insert(tokens.begin(), tokens.end());
  bucket->with_tokens.Add(hours);
  for (const EpochRange& one : watch.changed.ranges()) bucket->with_tokens.Erase(WholeHoursOf(one));
}

// A digest costs a step for each write to it that the index has not flushed, so reading all tokens
// for each query could cost more than the query. The feed's own tokens never expire, and one that a
// repair has outdated would never match a column file again.
std::optional<HourTokens> CountIndex::Tokens(const std::string& bucket, const EpochRange& range) {
  constexpr std::size_t kMaxRequests = 8;
  if (!store_->IsUpgraded() || !feed_->Poll().ok() || !feed_->SeesAll(bucket)) return std::nullopt;
  const std::shared_ptr<Watch> watch = StartWatch(bucket);
  const EpochRange hours = WholeHoursOf(range);
  HourTokens tokens;
  EpochSet unknown;
  unknown.Add(hours);
  {
    const std::lock_guard lock(mutex_);
    Bucket& known = buckets_[bucket];
    if (const Instant now = store_->clock().Now(); known.tokens_until <= now) {
      known.with_tokens = {};
      known.tokens_until = now + kKeptTokensLast;
    }
    for (const EpochRange& one : RangesWithin(known.with_tokens, hours)) {
      tokens.insert(known.tokens.lower_bound(one.first.value() / kHourSeconds),
                    known.tokens.lower_bound(one.limit.value() / kHourSeconds));
      unknown.Erase(one);
    }
  }
  std::vector<EpochRange> requests = unknown.ranges();
  if (requests.size() > kMaxRequests) {
    requests = {{.first = requests.front().first, .limit = requests.back().limit}};
  }
  for (const EpochRange& one : requests) {
    const StatusOr<HoursAnswer> read = ListTokens(store_, bucket, one);
    if (!read.ok() || read->partial) return std::nullopt;
    for (const auto& [hour, token] : read->tokens) tokens[hour] = token;
    const std::lock_guard lock(mutex_);
    KeepTokens(one, read->tokens, *watch, &buckets_[bucket]);
  }
  return tokens;
}

CountIndex::Entries::iterator CountIndex::EraseHour(Bucket* bucket, Entries::iterator hour) {
  bytes_ -= hour->second.block->size() + kBytesOfEntry;
  bucket->changed_days.insert(hour->first / kDaySeconds);
  bucket->minutes.erase(bucket->minutes.lower_bound(hour->first),
                        bucket->minutes.lower_bound(hour->first + kHourSeconds));
  return bucket->hours.erase(hour);
}

// The blocks that overlap `range` and are worth using.
CountIndex::Entries CountIndex::Find(const Call& call, std::uint64_t step,
                                     const EpochRange& range) {
  const std::lock_guard lock(mutex_);
  const Bucket& bucket = buckets_[call.bucket];
  const Entries& all = step == kStepOfHours ? bucket.hours : bucket.minutes;
  Entries found;
  for (auto entry = all.lower_bound(WholeBlocksOf(range, step).first.value());
       entry != all.end() && entry->first < range.limit.value(); ++entry) {
    const bool is_mostly_right =
        SecondsWithin(entry->second.outdated, kEveryEpoch) <= kHourSeconds / 2;
    if (entry->second.is_compared && is_mostly_right) found.insert(found.end(), *entry);
  }
  return found;
}

StatusOr<EpochSet> CountIndex::Read(const std::string& bucket, const EpochRange& range,
                                    BlockReader* reader, const Check& check) {
  EpochSet left;
  const std::optional<Call> call = Begin(bucket, kTokensLast, check);
  // Events keep the ttl with which they were written, so the oldest may expire before the bucket's
  // ttl says. A list does not show them.
  const StatusOr<SecondsAnswer> oldest =
      call ? store_->ListSeconds(bucket, range, {.max_chunks = 1}) : Unavailable("no blocks");
  if (!oldest.ok() || oldest->partial) {
    left.Add(range);
    return left;
  }
  const Epoch first = oldest->seconds.empty() ? oldest->next_from.value_or(range.limit)
                                              : oldest->seconds.front().epoch;
  for (const EpochRange& one : RangesWithin(call->occupied, {.first = first, .limit = range.limit}))
    left.Add(one);
  EpochSet wanted;
  for (const EpochRange& one : RangesWithin(left, call->Over(kStepOfHours))) {
    const std::uint64_t middle = (one.first.value() + LengthOf(one) / 2) / kStepOfHours;
    const std::uint64_t minute = middle * kStepOfHours;
    if (reader->TakesMinute(minute) || reader->TakesMinute(minute + kStepOfHours)) wanted.Add(one);
  }
  RETURN_IF_ERROR(ReadLevel(*call, kStepOfHours, wanted, reader, &left));
  wanted = {};
  EpochRange before = call->Over(kStepOfMinutes);
  for (std::uint64_t room = kSecondsInMinuteBlocks; room > 0;) {
    std::optional<EpochRange> last = left.LastIn(before);
    if (!last) break;
    last->first = Epoch(last->limit.value() - std::min(room, LengthOf(*last)));
    wanted.Add(*last);
    room -= std::min(room, LengthOf(WholeBlocksOf(*last, kStepOfMinutes)));
    before.limit = last->first;
  }
  RETURN_IF_ERROR(ReadLevel(*call, kStepOfMinutes, wanted, reader, &left));
  return Bridged(std::move(left), call->occupied);
}

Status CountIndex::ReadLevel(const Call& call, std::uint64_t step, const EpochSet& wanted,
                             BlockReader* reader, EpochSet* left) {
  const auto read = [&](const Entries& entries) -> Status {
    for (const auto& [first, entry] : entries) {
      ASSIGN_OR_RETURN(const CountBlock block, CountBlock::Decode(*entry.block));
      EpochSet usable;
      for (const EpochRange& one : RangesWithin(wanted, SecondsOfBlock(first, step))) {
        usable.Add(one);
      }
      usable.Erase(EpochsFrom(0, FirstUnexpired(entry.ttl, call.now)));
      for (const EpochRange& one : entry.outdated.ranges()) usable.Erase(one);
      for (const EpochRange& one : usable.ranges()) RETURN_IF_ERROR(reader->Read(block, one, left));
    }
    return OkStatus();
  };
  if (wanted.empty()) return OkStatus();
  EpochSet missing;
  for (const EpochRange& one : wanted.ranges()) missing.Add(WholeBlocksOf(one, step));
  const Entries found = Find(
      call, step,
      {.first = wanted.FirstIn(kEveryEpoch)->first, .limit = wanted.LastIn(kEveryEpoch)->limit});
  for (const auto& [first, entry] : found) missing.Erase(SecondsOfBlock(first, step));
  RETURN_IF_ERROR(read(found));
  if (step == kStepOfHours) missing = Bridged(std::move(missing), call.occupied);
  while (const std::optional<EpochRange> next = missing.LastIn(kEveryEpoch)) {
    const std::uint64_t most = std::min(LengthOf(*next), kDaySeconds);
    const EpochRange range = EpochsFrom(next->limit.value() - most, next->limit.value());
    missing.Erase(range);
    // A few minutes of an hour are not worth its list.
    if (step == kStepOfHours && SecondsWithin(wanted, range) < kHourSeconds / 2) continue;
    const StatusOr<Entries> made = Make(call, step, range);
    RETURN_IF_ERROR(call.check());
    if (!made.ok()) return OkStatus();  // the caller's list reports why
    RETURN_IF_ERROR(read(*made));
  }
  return OkStatus();
}

// Of whole blocks. What it returns is right as of the call's beginning. Each block is kept as soon
// as it is finished, so a caller that gives up has shortened the work of the next.
StatusOr<CountIndex::Entries> CountIndex::Make(const Call& call, std::uint64_t step,
                                               const EpochRange& range) {
  const std::shared_ptr<Watch> watch = StartWatch(call.bucket);
  HoursAnswer hours;
  if (step == kStepOfHours) {
    ASSIGN_OR_RETURN(hours, ListTokens(store_, call.bucket, range));
  }
  Entries made;
  std::uint64_t first = range.first.value();
  CountBlockBuilder builder(first, step);
  const auto finish_until = [&](std::uint64_t second) {
    Entries finished;
    for (; first + step * kBlockSteps <= second; first += step * kBlockSteps) {
      const CountBlockBuilder full =
          std::exchange(builder, CountBlockBuilder(first + step * kBlockSteps, step));
      if (step == kStepOfHours && !hours.tokens.contains(first / kHourSeconds)) continue;
      Entry& entry = finished[first];
      entry.block = std::make_shared<const Bytes>(full.Finish());
      entry.token = hours.tokens[first / kHourSeconds];
      entry.ttl = call.ttl;
      entry.made_at = store_->clock().Now();
    }
    if (finished.empty()) return;
    Keep(call, step, *watch, &finished);
    made.merge(finished);
  };
  RETURN_IF_ERROR(ForEachPage(store_, call.bucket, range, {}, [&](SecondsAnswer& page) -> Status {
    if (page.partial || hours.partial) return Unavailable("too few nodes respond");
    for (const Second& second : page.seconds) {
      finish_until(second.epoch.value());
      builder.Add(second);
    }
    return call.check();
  }));
  finish_until(range.limit.value());
  return made;
}

void CountIndex::Keep(const Call& call, std::uint64_t step, const Watch& watch, Entries* made) {
  const std::lock_guard lock(mutex_);
  if (watch.has_gap) return;
  Bucket& bucket = buckets_[call.bucket];
  for (auto& [first, entry] : *made) {
    const EpochRange range = SecondsOfBlock(first, step);
    if (step == kStepOfMinutes) {
      if (!watch.changed.Overlaps(range)) bucket.minutes[first] = entry;
      continue;
    }
    if (const auto old = bucket.hours.find(first); old != bucket.hours.end()) {
      // Events keep the ttl with which they were written.
      const std::uint64_t before = old->second.ttl;
      if (before != 0 && (entry.ttl == 0 || before < entry.ttl)) entry.ttl = before;
      EraseHour(&bucket, old);
    }
    Entry& kept = bucket.hours[first] = entry;
    for (const EpochRange& one : RangesWithin(watch.changed, range)) {
      kept.outdated.Add(WholeBlocksOf(one, kStepOfMinutes));
    }
    bytes_ += kept.block->size() + kBytesOfEntry;
    bucket.changed_days.insert(first / kDaySeconds);
  }
  while (bucket.minutes.size() > kMaxMinuteBlocks) {
    bucket.minutes.erase(std::ranges::min_element(
        bucket.minutes, {}, [](const auto& minute) { return minute.second.made_at; }));
  }
  while (bytes_ > kMaxBytes) {
    const auto oldest = std::ranges::min_element(buckets_, {}, [](const auto& one) {
      return one.second.hours.empty() ? kMaxEpoch : one.second.hours.begin()->first;
    });
    first_kept_ = std::max(first_kept_, oldest->second.hours.begin()->first + kHourSeconds);
    EraseHour(&oldest->second, oldest->second.hours.begin());
  }
}

bool CountIndex::MakeSome(const std::string& bucket, const Check& check) {
  const std::optional<Call> call = Begin(bucket, kTokensLast / 2, check);
  if (!call) return false;
  std::unique_lock lock(mutex_);
  const Bucket& known = buckets_[bucket];
  EpochSet missing;
  for (const EpochRange& one : RangesWithin(call->occupied, call->Over(kStepOfHours))) {
    missing.Add(WholeHoursOf(one));
  }
  missing.Erase(EpochsFrom(0, first_kept_));
  const Instant now = store_->clock().Now();
  for (const auto& [first, hour] : known.hours) {
    if (hour.outdated.empty() || now < hour.made_at + kRemakeAfter) {
      missing.Erase(SecondsOfBlock(first, kStepOfHours));
    }
  }
  lock.unlock();
  const std::optional<EpochRange> last = Bridged(missing, call->occupied).LastIn(kEveryEpoch);
  if (!last) return false;
  const Epoch day((last->limit.value() - 1) / kDaySeconds * kDaySeconds);
  const StatusOr<Entries> made =
      Make(*call, kStepOfHours, {.first = std::max(last->first, day), .limit = last->limit});
  return made.ok() && !made->empty();
}

void CountIndex::Restore(const std::string& bucket, Hours hours) {
  const std::lock_guard lock(mutex_);
  Bucket& known = buckets_[bucket];
  // A comparison that is under way may have read its tokens too early for these.
  for (const std::weak_ptr<Watch>& weak : known.watches) {
    if (const std::shared_ptr<Watch> watch = weak.lock()) watch->has_gap = true;
  }
  known.compared_at.reset();
  for (auto& [number, hour] : hours) {
    const auto [entry, is_new] = known.hours.try_emplace(number * kHourSeconds);
    if (!is_new) continue;
    bytes_ += hour.block->size() + kBytesOfEntry;
    static_cast<Hour&>(entry->second) = std::move(hour);
    entry->second.is_compared = false;
  }
}

std::map<std::uint64_t, CountIndex::Hours> CountIndex::TakeChangedDays(const std::string& bucket) {
  const std::lock_guard lock(mutex_);
  Bucket& known = buckets_[bucket];
  std::map<std::uint64_t, Hours> days;
  for (const std::uint64_t day : std::exchange(known.changed_days, {})) {
    Hours& hours = days[day];
    for (auto hour = known.hours.lower_bound(day * kDaySeconds);
         hour != known.hours.end() && hour->first < (day + 1) * kDaySeconds; ++hour) {
      hours[hour->first / kHourSeconds] = static_cast<const Hour&>(hour->second);
    }
  }
  return days;
}

void CountIndex::Forget(const std::string& bucket) {
  const std::lock_guard lock(mutex_);
  Bucket& known = buckets_[bucket];
  while (!known.hours.empty()) EraseHour(&known, known.hours.begin());
  known.minutes.clear();
  known.tokens.clear();
  known.with_tokens = {};
  known.compared_at.reset();
}

}  // namespace carillon
