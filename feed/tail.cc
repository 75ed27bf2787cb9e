#include "feed/tail.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "base/model/event_origin.h"
#include "base/model/second_digest.h"
#include "base/time/event_time.h"
#include "feed/change_cursor.h"

namespace carillon {
namespace {

// One list costs about as much as this many seconds more in another.
constexpr std::uint64_t kTailJoinSeconds = 10;
// After a gap, this many seconds before the last poll count as new, and wait for no check.
constexpr std::uint64_t kTailRecentSeconds = 10;
// A check covers this many seconds, or this share of their age if that is more.
constexpr std::uint64_t kTailCheckSeconds = 10;
constexpr std::uint64_t kTailChecksPerAge = 60;
// All tails of a cluster check at the same time. Each pauses this many times as long as its last
// check took, so that the checks leave room for new chunks however many tails there are.
constexpr int kPausePerCheckTime = 8;
constexpr Duration kMaxCheckPause = std::chrono::seconds(5);
// A second without a digest counts as changed.
constexpr std::size_t kMaxTailDigests = 2 * Tail::kWindowSeconds;

EpochRange SecondsFrom(Epoch first) {
  return {.first = first, .limit = Epoch(kMaxEpoch)};
}

EpochRange OnlySecond(Epoch epoch) {
  return EpochsFrom(epoch.value(), epoch.value() + 1);
}

Epoch SecondsBefore(Epoch epoch, std::uint64_t seconds) {
  return Epoch(epoch.value() - std::min(epoch.value(), seconds));
}

bool AreClose(const EpochRange& older, const EpochRange& newer) {
  return newer.first.value() <= older.limit.value() + kTailJoinSeconds;
}

// One digest for all dcs of a second.
std::map<Epoch, std::uint64_t> DigestsByEpoch(std::span<const Second> seconds) {
  std::map<Epoch, std::uint64_t> digests;
  for (const Second& second : seconds) {
    digests[second.epoch] = DigestWith(digests[second.epoch], second);
  }
  return digests;
}

}  // namespace

Tail::Tail(Epoch from, Epoch now, TailLimits limits, const std::optional<MarkOptions>& marks)
    : limits_(limits),
      from_(from),
      floor_(from > now || (marks && (marks->to || marks->replaces)) ? from : Epoch(0)),
      window_first_(from),
      first_after_gap_(from) {
  pending_.Add(SecondsFrom(from));
  BeginMarks(marks, {});
}

Tail::Tail(const TailPosition& position, TailLimits limits, const std::optional<MarkOptions>& marks)
    : limits_(limits),
      from_(position.first),
      floor_(position.floor),
      cursor_(position.log_cursor),
      is_resumed_(true),
      window_first_(position.first),
      first_after_gap_(position.first_after_gap) {
  pending_.Add(SecondsFrom(position.first));
  BeginMarks(marks, position.sent.value_or(TailPosition::Digests()));
}

// A tail that begins at its end still gives the last mark, unless that would replace a second.
void Tail::BeginMarks(const std::optional<MarkOptions>& marks, TailPosition::Digests sent) {
  if (!marks) return;
  ceiling_ = marks->to.value_or(ceiling_);
  waits_for_complete_ = marks->waits_for_complete;
  const Epoch last = marks->replaces ? ceiling_ : SecondsBefore(ceiling_, 1);
  marks_.emplace(EpochRange{.first = std::min(window_first_, last), .limit = ceiling_}, marks->dc);
  if (!marks->replaces) return;
  sent_.emplace(EpochRange{.first = floor_, .limit = window_first_}, std::move(sent));
  Settle();
}

// A resumed tail lists the seconds without a mark anyway.
void Tail::Settle() {
  const EpochRange marked{.first = Epoch(0), .limit = marks_->unmarked()};
  if (pending_.Overlaps(marked) || again_.Overlaps(marked) || unchecked_.Overlaps(marked)) return;
  settled_ = {.log_cursor = cursor_, .first_after_gap = first_after_gap_, .floor = floor_};
}

// Before the window, only the names in memory tell new chunks from old ones.
std::optional<TailPosition> Tail::Position() const {
  if (sent_) {
    TailPosition position = settled_;
    position.first = std::max(marks_->unmarked(), position.first_after_gap);
    position.sent = sent_->newest();
    return position;
  }
  const std::optional<Epoch> oldest = OldestUnread();
  const EpochRange before{.first = Epoch(0), .limit = window_first_};
  if (!oldest || was_partial_ || pending_.FirstIn(before) || again_.FirstIn(before))
    return std::nullopt;
  const Epoch first = std::min({*oldest, FirstUnchecked(), marks_ ? marks_->unmarked() : *oldest});
  return TailPosition{.log_cursor = cursor_,
                      .first = first,
                      .first_after_gap = std::min(first_after_gap_, first),
                      .floor = floor_};
}

// Empty: the logs have no gap.
std::string_view Tail::CauseOfGap(const BucketChanges& changes) const {
  if (!changes.has_gap || (!polled_at_ && !is_resumed_)) return "";
  const ChangeCursor before = ParseChangeCursor(cursor_).value_or(ChangeCursor());
  const ChangeCursor after = ParseChangeCursor(changes.cursor).value_or(ChangeCursor());
  for (const auto& [node, position] : before) {
    if (!after.contains(node)) return "a node has left";
    if (after.at(node).boot != position.boot) return "a node has restarted";
  }
  if (after.size() > before.size()) return "a node has joined or returned";
  return "this reader fell behind";
}

// The first poll comes before the first list, so that no commit falls between them. Polls go on
// during a long backlog: the nodes' logs are short.
Tail::Step Tail::Next(Instant now) {
  if (!polled_at_) return Step::kPoll;
  asked_at_ = now;
  if (sent_) Settle();
  if (marks_) marks_->HandleTime(now);
  const bool is_idle = !PendingRange() && !(marks_ && marks_->Wanted());
  is_checking_ = IsCheckDue(now, is_idle);
  if (is_idle && !is_checking_) return now < poll_at_ ? Step::kWait : Step::kPoll;
  const bool has_had_turn = is_checking_ ? has_checked_ : has_listed_;
  const bool may_poll = has_had_turn && named_count_ < limits_.max_remembered;
  return may_poll && now >= poll_at_ ? Step::kPoll : Step::kList;
}

// Unchecked seconds cannot leave the window, so checks go first when the memory runs out.
bool Tail::IsCheckDue(Instant now, bool is_idle) const {
  if (unchecked_.empty()) return false;
  if (is_idle && now >= check_at_) return true;
  const std::optional<EpochRange> pending = PendingRange();
  return window_.size() > limits_.max_remembered / 4 * 3 &&
         (!pending || pending->first > FirstUnchecked());
}

// After all seconds if none is unchecked.
Epoch Tail::FirstUnchecked() const {
  const std::optional<EpochRange> range = unchecked_.FirstIn(kEveryEpoch);
  return range ? range->first : kEveryEpoch.limit;
}

Instant Tail::wake_at() const {
  return std::min({poll_at_, marks_ ? marks_->list_at() : Instant::max(),
                   unchecked_.empty() ? Instant::max() : check_at_});
}

// The chunks from this second on are not printed now. They stay pending.
Epoch Tail::Horizon() const {
  return marks_ && (waits_for_complete_ || IsWindowFull()) ? marks_->listed() : ceiling_;
}

std::optional<EpochRange> Tail::PendingRange() const {
  const Epoch horizon = Horizon();
  std::optional<EpochRange> range = pending_.FirstIn({.first = Epoch(0), .limit = horizon});
  if (!range) return std::nullopt;
  while (const auto next = pending_.FirstIn({.first = range->limit, .limit = horizon})) {
    if (!AreClose(*range, *next)) break;
    range->limit = next->limit;
  }
  return range;
}

EpochRange Tail::NextRange() const {
  if (is_checking_) {
    const EpochRange range = unchecked_.FirstIn(kEveryEpoch).value_or(EpochRange());
    const std::uint64_t age =
        SecondsBefore(polled_at_.value_or(Epoch()), range.first.value()).value();
    const Epoch limit(range.first.value() + std::max(kTailCheckSeconds, age / kTailChecksPerAge));
    return {.first = range.first, .limit = std::min(range.limit, limit)};
  }
  const std::optional<EpochRange> pending = PendingRange();
  const std::optional<EpochRange> wanted = marks_ ? marks_->Wanted() : std::nullopt;
  if (!wanted) return pending.value_or(EpochRange());
  if (!pending) return *wanted;
  const auto& [older, newer] =
      std::minmax(*pending, *wanted,
                  [](const EpochRange& a, const EpochRange& b) { return a.first < b.first; });
  if (*wanted == TailMarks::kEmptySecond || !AreClose(older, newer)) return older;
  return {.first = older.first, .limit = std::max(older.limit, newer.limit)};
}

void Tail::HandleChanges(const BucketChanges& changes, Instant now, Epoch second) {
  const Epoch last = polled_at_.value_or(second);
  if (polled_at_ && !PendingRange()) {
    ShrinkWindow(SecondsBefore(last, kWindowSeconds));
    // All were listed: the names that are left are of other types, or of commits that failed.
    if (named_count_ + unread_.size() > limits_.max_remembered / 2) {
      named_.clear();
      named_count_ = 0;
      unread_.clear();
    }
  }
  pending_.Add(std::exchange(again_, {}));
  const std::string_view gap = CauseOfGap(changes);
  AddChanges(changes);
  if (!gap.empty()) {
    window_first_ = first_after_gap_;
    // A tail that has just resumed has no digests, and catches up in the order of the seconds.
    const Epoch recent = polled_at_
                             ? std::max(window_first_, SecondsBefore(last, kTailRecentSeconds))
                             : window_first_;
    pending_.Add(SecondsFrom(recent));
    unchecked_.Add({.first = window_first_, .limit = std::min(recent, ceiling_)});
    if (floor_ < window_first_) gap_before_ = window_first_;
    if (floor_ < window_first_ || !sent_) {
      notices_.push_back(fmt::format(
          "the change log has a gap, because {}: late events for the time before {} may be missing",
          gap, TextOfTime(static_cast<std::int64_t>(window_first_.value()) * kSecondUs)));
    }
  }
  pending_.Erase({.first = ceiling_, .limit = kEveryEpoch.limit});
  polled_at_ = second;
  poll_at_ = now + kPollInterval;
  has_listed_ = has_checked_ = is_checking_ = false;
}

std::optional<Epoch> Tail::OldestUnread() const {
  // A mark would make an expired second look complete and empty.
  if (!polled_at_) return is_resumed_ || marks_ ? std::optional(window_first_) : std::nullopt;
  Epoch oldest = std::max(*polled_at_, floor_);
  for (const EpochSet* seconds : {&pending_, &again_}) {
    if (const auto first = seconds->FirstIn(kEveryEpoch)) oldest = std::min(oldest, first->first);
  }
  return oldest;
}

void Tail::CheckTtl(std::string_view bucket, std::uint64_t ttl_seconds, Epoch second) {
  if (const auto oldest = OldestUnread()) {
    missed_.Observe(*oldest, ttl_seconds, second.value());
    const Epoch shown = EdgesOf({.ttl_seconds = ttl_seconds}, second.value()).shown;
    if (marks_ && *oldest < shown) short_seconds_.Add({.first = *oldest, .limit = shown});
    if (!shortfall_ && *oldest < shown && expiry_.IsOvertakenAt(asked_at_)) {
      shortfall_ = ShortfallOfExpiry(bucket, *oldest);
    }
  }
  if (const auto missed = missed_.TakeReport(second.value())) {
    notices_.push_back(DescribeMissed("this tail", bucket, *missed));
  }
}

void Tail::CheckLosses(std::string_view bucket, const BucketEdges& edges, Epoch second) {
  const Epoch oldest = OldestUnread().value_or(window_first_);
  const EpochRange ahead{.first = std::max(oldest, from_),
                         .limit = std::min(ceiling_, Epoch(second.value() + 1))};
  if (!shortfall_) shortfall_ = FindLoss(bucket, edges, ahead);
  for (const BucketLoss& loss : marks_ ? edges.LossesIn(ahead) : std::vector<BucketLoss>()) {
    short_seconds_.Add({.first = std::max(loss.seconds.first, ahead.first),
                        .limit = std::min(loss.seconds.limit, ahead.limit)});
  }
  lost_.ObserveLosses(oldest, edges, second.value());
  const std::optional<EpochRange> lost = lost_.TakeReport(second.value());
  std::string notice = lost ? DescribePassedLoss("this tail", bucket, edges, *lost) : "";
  if (!notice.empty()) notices_.push_back(std::move(notice));
}

void Tail::AddChanges(const BucketChanges& changes) {
  cursor_ = changes.cursor;
  for (const auto& [epoch, hashes] : changes.added) {
    for (const std::uint64_t hash : hashes) {
      if (epoch >= floor_ && !IsSeen(hash) && named_[epoch].insert(hash).second) ++named_count_;
    }
  }
  for (const EpochRange& range : changes.changed.ranges()) {
    // The log names no deletion, which a reader of whole seconds gets at any age.
    pending_.Add(
        {.first = std::max(range.first, sent_ ? floor_ : window_first_), .limit = range.limit});
    // A repair of an older second has nothing new.
    for (auto named = named_.lower_bound(range.first);
         named != named_.end() && named->first < range.limit; ++named) {
      pending_.Add(OnlySecond(named->first));
    }
    RetryUnreadable(range);
  }
}

// A refill repeats a commit, so the log does not name the chunks that it has put back.
void Tail::RetryUnreadable(const EpochRange& changed) {
  for (auto one = unreadable_.lower_bound(changed.first);
       one != unreadable_.end() && one->first < changed.limit; one = unreadable_.erase(one)) {
    MarkUnread(one->second);
    pending_.Add(OnlySecond(one->first));
  }
}

std::vector<ChunkInfo> Tail::HandlePage(const Page& page) {
  EpochRange listed = NextRange();
  listed.limit = std::min(listed.limit, page.next_from.value_or(listed.limit));
  if (page.partial && !was_partial_ && !sent_) {
    notices_.emplace_back(
        "acknowledged events may be missing: nodes are unreachable (see carillon ring status)");
  }
  was_partial_ = page.partial;
  if (page.partial && sent_) {
    again_.Add({.first = listed.first, .limit = std::min(listed.limit, marks_->unmarked())});
  }
  if (std::exchange(is_checking_, false)) {
    HandleCheck(page, listed);
    return {};
  }
  if (marks_) {
    std::vector<std::string> unwanted;  // the flags of whole seconds say the same
    std::size_t chunks = 0;
    for (const Second& second : page.seconds) chunks += second.chunks.size();
    marks_->HandleList({.range = listed,
                        .partial = page.partial,
                        .watermarks = page.watermarks,
                        .idle_dcs = page.idle_dcs,
                        .without = page.without,
                        .waited_to = page.waited_to,
                        .second = polled_at_.value_or(Epoch()),
                        .asked_at = asked_at_,
                        .answered_at = page.answered_at,
                        .chunks = chunks},
                       sent_ ? &unwanted : &notices_);
    if (listed == TailMarks::kEmptySecond) listed = {marks_->listed(), marks_->listed()};
  }
  const Epoch horizon = Horizon();
  listed.limit = std::min(listed.limit, horizon);
  pending_.Erase(listed);
  unchecked_.Erase(listed);
  has_listed_ = true;
  expiry_.NoteDelivery(asked_at_);
  has_caught_up_ = has_caught_up_ || listed.limit >= Epoch(kMaxEpoch) ||
                   (marks_ && !marks_->Wanted() && !PendingRange());
  std::vector<ChunkInfo> fresh;
  if (page.partial && sent_) return fresh;
  const auto have_same_epoch = [](const Second& a, const Second& b) { return a.epoch == b.epoch; };
  for (const auto dcs : page.seconds | std::views::chunk_by(have_same_epoch)) {
    if (dcs.front().epoch >= horizon) break;
    AddFresh(page, dcs, &fresh);
  }
  for (const auto& [epoch, digest] : DigestsByEpoch(page.seconds)) {
    if (epoch >= window_first_ && epoch < horizon) digests_[epoch] = digest;
    if (digests_.size() > kMaxTailDigests) digests_.erase(digests_.begin());
  }
  // Within the window the lists decide, so its names need not wait.
  for (auto named = named_.lower_bound(std::max(listed.first, window_first_));
       named != named_.end() && named->first < listed.limit; named = named_.erase(named)) {
    named_count_ -= named->second.size();
  }
  FitWindow(listed.limit);
  return fresh;
}

// `dcs`: the manifests of one second.
void Tail::AddFresh(const Page& page, std::span<const Second> dcs, std::vector<ChunkInfo>* fresh) {
  const Epoch epoch = dcs.front().epoch;
  const auto is_wanted = [&](const ChunkKey& key) { return !page.wants || page.wants(key); };
  const std::span<const ChunkKey> removed =
      std::ranges::equal_range(page.removed, epoch, {}, &ChunkKey::epoch);
  std::vector<const ChunkInfo*> chunks;
  const std::size_t first = fresh->size();
  for (const Second& second : dcs) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (!is_wanted(chunk.key)) continue;
      chunks.push_back(&chunk);
      if (IsNew(chunk.key, removed)) fresh->push_back(chunk);
    }
  }
  if (!sent_) return;
  SentSeconds::Listed second{
      .epoch = epoch,
      .is_sent = epoch<marks_->unmarked(), .has_new_chunks = fresh->size()> first,
      .is_fully_known = epoch >= window_first_};
  for (const ChunkInfo* chunk : chunks) second.digest += ChunkKeyHash(chunk->key);
  for (const ChunkKey& key : removed | std::views::filter(is_wanted)) {
    const std::uint64_t hash = ~ChunkKeyHash(key);
    second.digest += hash;
    if (IsSeen(hash)) continue;
    second.has_new_removals = true;
    Remember(epoch, hash);
  }
  if (chunks.empty() && !second.is_sent) return;
  const SentSeconds::Send send = sent_->Decide(second);
  if (send == SentSeconds::Send::kNew) return;
  fresh->resize(first);
  for (const ChunkInfo* chunk : chunks) {
    if (const std::uint64_t hash = ChunkKeyHash(chunk->key); !IsSeen(hash)) Remember(epoch, hash);
    if (send == SentSeconds::Send::kWhole) fresh->push_back(*chunk);
  }
  if (send == SentSeconds::Send::kWhole && second.is_sent) replaced_.insert(epoch);
}

void Tail::HandleCheck(const Page& page, const EpochRange& checked) {
  EpochRange changed{.first = checked.limit, .limit = checked.first};  // one list takes them all
  for (const auto& [epoch, digest] : DigestsByEpoch(page.seconds)) {
    const auto known = digests_.find(epoch);
    if (known != digests_.end() && known->second == digest) continue;
    changed = {.first = std::min(changed.first, epoch), .limit = OnlySecond(epoch).limit};
  }
  pending_.Add(changed);
  unchecked_.Erase(checked);
  has_checked_ = true;
  const Duration pause = kPausePerCheckTime * (page.answered_at - asked_at_);
  check_at_ = page.answered_at + std::clamp(pause, Duration::zero(), kMaxCheckPause);
  FitWindow(checked.limit);
}

std::optional<TailMark> Tail::TakeMark(std::optional<Epoch> unread) {
  if (!marks_) return std::nullopt;
  const Epoch first = marks_->unmarked();
  Epoch limit = unread.value_or(kEveryEpoch.limit);
  // The seconds of one mark are all whole, or all partial.
  const std::optional<EpochRange> next = short_seconds_.FirstIn(SecondsFrom(first));
  const bool is_partial = next && next->first == first;
  if (next) limit = std::min(limit, is_partial ? next->limit : next->first);
  std::optional<TailMark> mark = marks_->Take(limit);
  if (!mark) return mark;
  mark->is_partial = mark->is_partial || is_partial;
  short_seconds_.Erase({.first = Epoch(), .limit = marks_->unmarked()});
  FitWindow(marks_->unmarked());
  return mark;
}

// Frees memory by moving seconds before `limit` out of the window.
void Tail::FitWindow(Epoch limit) {
  if (marks_) limit = std::min(limit, marks_->unmarked());
  // The change log has not named the chunks that a check finds, or has yet to find.
  limit = std::min(limit, FirstUnchecked());
  if (const auto pending = pending_.FirstIn({.first = window_first_, .limit = kEveryEpoch.limit})) {
    limit = std::min(limit, pending->first);
  }
  const std::size_t least_seconds = marks_ ? 0 : 1;
  while (IsWindowFull() && window_seconds_.size() > least_seconds &&
         window_seconds_.begin()->first < limit) {
    ShrinkWindow(Epoch(window_seconds_.begin()->first.value() + 1));
  }
}

// The remainder of a chunk is new only if the chunk itself was new, and was never printed.
bool Tail::IsNew(const ChunkKey& chunk, std::span<const ChunkKey> removed) {
  const std::uint64_t hash = ChunkKeyHash(chunk);
  if (IsSeen(hash)) return false;
  const ChunkKey* original = &chunk;
  bool was_printed = false;
  bool was_unread = unread_.erase(hash) > 0;
  for (const ChunkKey& key : removed) {
    if (!IsRemainderOf(chunk, key)) continue;
    was_printed = was_printed || IsSeen(ChunkKeyHash(key));
    was_unread = unread_.erase(ChunkKeyHash(key)) > 0 || was_unread;
    if (original == &chunk || IsRemainderOf(*original, key)) original = &key;
  }
  const bool is_named = TakeName(*original);
  TakeName(chunk);
  const bool is_wanted = is_named || was_unread || chunk.epoch >= window_first_;
  if (is_wanted || was_printed) Remember(chunk.epoch, hash);
  return is_wanted && !was_printed;
}

bool Tail::TakeName(const ChunkKey& chunk) {
  const auto named = named_.find(chunk.epoch);
  if (named == named_.end() || named->second.erase(ChunkKeyHash(chunk)) == 0) return false;
  --named_count_;
  if (named->second.empty()) named_.erase(named);
  return true;
}

void Tail::HandleRemoved(const ChunkKey& chunk) {
  MarkUnread(ChunkKeyHash(chunk));
  again_.Add(OnlySecond(chunk.epoch));
  if (marks_) marks_->Reopen(chunk.epoch);
}

void Tail::HandleSent(Epoch epoch, bool is_partial) {
  sent_->HandleSent(epoch, is_partial);
  if (!sent_->has_unsent_changes()) Settle();
}

void Tail::HandleDropped(Epoch epoch, std::span<const ChunkInfo> chunks) {
  for (const ChunkInfo& chunk : chunks) HandleRemoved(chunk.key);
  again_.Add(OnlySecond(epoch));
  sent_->HandleDropped(epoch);
}

void Tail::HandleUnreadable(const ChunkKey& chunk) {
  if (marks_ && chunk.epoch >= marks_->unmarked()) short_seconds_.Add(OnlySecond(chunk.epoch));
  RetryAtChange(chunk);
}

void Tail::RetryAtChange(const ChunkKey& chunk) {
  if (unreadable_.size() >= limits_.max_remembered / 4) return;
  unreadable_.emplace(chunk.epoch, ChunkKeyHash(chunk));
}

void Tail::MarkUnread(std::uint64_t hash) {
  window_.erase(hash);
  outside_.erase(hash);
  earlier_outside_.erase(hash);
  unread_.insert(hash);
}

bool Tail::IsSeen(std::uint64_t hash) const {
  return window_.contains(hash) || outside_.contains(hash) || earlier_outside_.contains(hash);
}

void Tail::Remember(Epoch epoch, std::uint64_t hash) {
  if (epoch < window_first_) return RememberOutside(hash);
  window_.insert(hash);
  window_seconds_[epoch].push_back(hash);
}

void Tail::RememberOutside(std::uint64_t hash) {
  if (outside_.size() > limits_.max_remembered / 4) earlier_outside_ = std::exchange(outside_, {});
  outside_.insert(hash);
}

// A slow replica may name a chunk after its second has left the window.
void Tail::ShrinkWindow(Epoch first) {
  if (marks_) first = std::min(first, marks_->unmarked());
  first = std::min(first, FirstUnchecked());
  window_first_ = std::max(window_first_, first);
  digests_.erase(digests_.begin(), digests_.lower_bound(window_first_));
  first_after_gap_ = std::max(first_after_gap_, first);
  while (!window_seconds_.empty() && window_seconds_.begin()->first < window_first_) {
    for (const std::uint64_t hash : window_seconds_.begin()->second) {
      if (window_.erase(hash) > 0) RememberOutside(hash);
    }
    window_seconds_.erase(window_seconds_.begin());
  }
}

}  // namespace carillon
