#include "feed/tail_marks.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/model/epoch_set.h"
#include "base/model/manifest_text.h"
#include "base/model/settled.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

// A node that has just started can lack the watermarks in its first lists.
constexpr Duration kNoWriterPatience = std::chrono::seconds(1);
// Lists are frequent from kFastBefore before the expected advance. While it is overdue, the pauses
// grow, and add at most one part in kDelayPerPause to the writer's own delay.
constexpr Duration kFastBefore = std::chrono::milliseconds(100);
constexpr int kDelayPerPause = 8;
// One early advance is forgotten at this rate, for each later advance.
constexpr Duration kAdvanceDrift = std::chrono::milliseconds(10);
// A pause is this many times as long as the list before it, so busy nodes get fewer lists.
constexpr int kPausePerListTime = 4;

Epoch EpochAfter(Epoch epoch) {
  return Epoch(epoch.value() + 1);
}

}  // namespace

TailMarks::TailMarks(EpochRange range, std::string dc)
    : limit_(range.limit),
      dc_(std::move(dc)),
      unmarked_(range.first),
      listed_(range.first),
      complete_(range.first) {}

void TailMarks::HandleTime(Instant now) {
  is_due_ = is_due_ || now >= list_at_;
}

std::optional<EpochRange> TailMarks::Wanted() const {
  if (!is_due_ || listed_ >= limit_) return std::nullopt;
  if (has_many_chunks_ && std::max(complete_, waited_to_) <= listed_) return kEmptySecond;
  const Epoch limit = std::clamp(std::max(complete_, waited_to_), EpochAfter(listed_), limit_);
  return EpochRange{.first = listed_, .limit = limit};
}

void TailMarks::HandleList(const List& list, std::vector<std::string>* notices) {
  const bool has_next_second = list.range.first <= listed_ && listed_ < list.range.limit;
  if (!list.partial) HandleWatermarks(list, notices);
  if (has_next_second) {
    if (!list.partial) Advance(list);
    has_many_chunks_ = !list.partial && list.chunks >= kManyChunks;
  } else if (list.range == kEmptySecond) {
    if (!list.partial) waited_to_ = list.waited_to;
    has_many_chunks_ = !list.partial;
  }
  if (has_next_second || list.range == kEmptySecond) {
    is_due_ = false;
    list_at_ = NextListAt(list);
  }
  is_due_ = is_due_ || (!list.partial && listed_ < std::max(complete_, waited_to_));
}

// Only the list that has the seconds' chunks can say which live writers they lack.
void TailMarks::Advance(const List& list) {
  const Epoch first = listed_;
  waited_to_ = list.waited_to;
  listed_ = std::clamp(std::max(complete_, waited_to_), first, std::min(list.range.limit, limit_));
  passed_to_ = std::max(passed_to_, std::min(listed_, waited_to_));
  for (MissingWriter writer : list.without) {
    writer.seconds = {.first = std::max(writer.seconds.first, first),
                      .limit = std::min(writer.seconds.limit, listed_)};
    if (writer.seconds.first < writer.seconds.limit) without_.push_back(std::move(writer));
  }
}

// A dc counts as idle only in the second list that says so: a writer may have committed its last
// chunk, and left, while the first one ran.
void TailMarks::HandleWatermarks(const List& list, std::vector<std::string>* notices) {
  std::vector<std::string> idle = std::exchange(idle_dcs_, {std::from_range, list.idle_dcs});
  std::erase_if(idle, [&](const std::string& dc) { return !std::ranges::contains(idle_dcs_, dc); });
  const Sealed sealed = SealedOf(list.watermarks, idle, dc_);
  HandleSealed(sealed.limit, list.answered_at);
  if (!sealed.has_live_writer()) return HandleNoWriter(list, notices);
  const std::string& dc = sealed.slowest_dc;
  const Epoch epoch(sealed.limit.value() - 1);
  idle_since_.reset();
  told_of_no_writer_ = false;
  if (std::ranges::contains(idle_dcs_, dc)) return;
  const std::uint64_t lag = list.second.value() - std::min(list.second, epoch).value();
  if (lag < kLagNoticeSeconds / 2) told_of_lag_ = false;
  if (lag >= kLagNoticeSeconds && EpochAfter(epoch) < limit_ &&
      !std::exchange(told_of_lag_, true)) {
    notices->push_back(
        fmt::format("waiting for a writer of dc {}: the newest complete second is {}, {} s ago; "
                    "carillon seconds --writers names it",
                    dc, TextOfTime(static_cast<std::int64_t>(epoch.value()) * kSecondUs), lag));
  }
}

// A logger that restarts is back before its last second has settled, and causes no notice.
void TailMarks::HandleNoWriter(const List& list, std::vector<std::string>* notices) {
  if (!idle_since_) idle_since_ = list.answered_at;
  const Epoch settled = EpochAfter(SettledTo(std::nullopt, list.second.value()));
  if (list.asked_at < *idle_since_ + kNoWriterPatience || std::min(settled, limit_) <= sealed_) {
    return;
  }
  complete_ = std::max(complete_, settled);
  if (std::exchange(told_of_no_writer_, true)) return;
  notices->push_back(fmt::format(
      "no writer seals the seconds of this bucket{}: until one does, a second is delivered as "
      "unsealed {} s after its end, and events that come after that are late",
      dc_.empty() ? "" : " in dc " + dc_, kSecondsToSettle));
}

// Writers seal once a second, so the earliest recent advance predicts the next one.
void TailMarks::HandleSealed(Epoch limit, Instant now) {
  if (limit <= sealed_) return;
  const std::chrono::seconds step(
      static_cast<std::int64_t>(std::min(limit.value() - sealed_.value(), kHourSeconds)));
  const Instant in_a_second = now + std::chrono::seconds(1);
  advance_at_ = sealed_ == Epoch()
                    ? in_a_second
                    : std::clamp<Instant>(advance_at_ + step + kAdvanceDrift, now, in_a_second);
  sealed_ = limit;
  complete_ = std::max(complete_, limit);
}

Instant TailMarks::NextListAt(const List& list) const {
  const Instant now = list.answered_at;
  const Instant slow = now + kSlowInterval;
  if (list.partial || idle_since_) return slow;
  const Instant fast = now + std::max({kFastInterval, kPausePerListTime * (now - list.asked_at),
                                       (now - advance_at_) / kDelayPerPause});
  return std::min(slow, std::max(fast, advance_at_ - kFastBefore));
}

// The replicas may list a removed chunk for a moment longer, so the next list is not due at once.
void TailMarks::Reopen(Epoch epoch) {
  if (epoch < unmarked_ || epoch >= listed_) return;
  listed_ = epoch;
  is_due_ = false;
  for (MissingWriter& writer : without_)
    writer.seconds.limit = std::min(writer.seconds.limit, epoch);
  std::erase_if(without_, [&](const MissingWriter& one) { return one.seconds.first >= epoch; });
}

std::optional<TailMark> TailMarks::Take(Epoch unread) {
  const Epoch first = unmarked_;
  Epoch limit = std::min(listed_, unread);
  // The seconds of one mark are alike.
  const auto end_at = [&](Epoch edge) {
    if (edge > first) limit = std::min(limit, edge);
  };
  const Epoch by_clock = std::max(sealed_, passed_to_);
  end_at(by_clock);
  for (const MissingWriter& writer : without_) {
    end_at(writer.seconds.first);
    end_at(writer.seconds.limit);
  }
  if (limit <= first) return std::nullopt;
  unmarked_ = limit;
  std::vector<std::string> without = NamesOfMissing(without_, {.first = first, .limit = limit});
  std::erase_if(without_, [&](const MissingWriter& one) { return one.seconds.limit <= limit; });
  return TailMark{.epoch = Epoch(limit.value() - 1),
                  .is_sealed = first < by_clock,
                  .is_partial = !without.empty(),
                  .without = std::move(without)};
}

void AddFlags(const TailMark& mark, JsonWriter* json) {
  if (!mark.is_sealed) json->Key("unsealed").Bool(true);
  if (mark.is_partial) json->Key("partial").Bool(true);
  AddWithout(mark.without, json);
}

}  // namespace carillon
