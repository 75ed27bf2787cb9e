#include "feed/tail_marks.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/model/epoch_set.h"
#include "base/model/settled.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

// A node that has just started can lack the watermarks in its first lists.
constexpr Duration kNoWriterPatience = std::chrono::seconds(1);
// Lists are frequent from kFastBefore before the expected advance until kFastAfter after it.
constexpr Duration kFastBefore = std::chrono::milliseconds(100);
constexpr Duration kFastAfter = std::chrono::seconds(3);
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
  return EpochRange{.first = listed_, .limit = std::clamp(complete_, EpochAfter(listed_), limit_)};
}

void TailMarks::HandleList(const List& list, std::vector<std::string>* notices) {
  const bool has_next_second = list.range.first <= listed_ && listed_ < list.range.limit;
  if (!list.partial) {
    HandleWatermarks(list, notices);
    if (has_next_second) listed_ = std::min({list.range.limit, complete_, limit_});
  }
  if (has_next_second) {
    is_due_ = false;
    list_at_ = NextListAt(list);
  }
  is_due_ = is_due_ || (!list.partial && listed_ < complete_);
}

// A dc counts as idle only in the second list that says so: a writer may have committed its last
// chunk, and left, while the first one ran.
void TailMarks::HandleWatermarks(const List& list, std::vector<std::string>* notices) {
  const std::set<std::string> idle_before =
      std::exchange(idle_dcs_, {list.idle_dcs.begin(), list.idle_dcs.end()});
  const std::pair<std::string, Epoch>* slowest = nullptr;
  Epoch greatest_limit;
  for (const auto& watermark : list.watermarks) {
    const auto& [dc, epoch] = watermark;
    if (!dc_.empty() && dc != dc_) continue;
    greatest_limit = std::max(greatest_limit, EpochAfter(epoch));
    if (idle_dcs_.contains(dc) && idle_before.contains(dc)) continue;
    if (slowest == nullptr || epoch < slowest->second) slowest = &watermark;
  }
  if (slowest == nullptr) {
    HandleSealed(greatest_limit, list.answered_at);
    return HandleNoWriter(list, notices);
  }
  const auto& [dc, epoch] = *slowest;
  HandleSealed(EpochAfter(epoch), list.answered_at);
  idle_since_.reset();
  told_of_no_writer_ = false;
  if (idle_dcs_.contains(dc)) return;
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
  if (list.partial || idle_since_ || now > advance_at_ + kFastAfter) return slow;
  const Instant fast = now + std::max(kFastInterval, kPausePerListTime * (now - list.asked_at));
  return std::min(slow, std::max(fast, advance_at_ - kFastBefore));
}

// The replicas may list a removed chunk for a moment longer, so the next list is not due at once.
void TailMarks::Reopen(Epoch epoch) {
  if (epoch < unmarked_ || epoch >= listed_) return;
  listed_ = epoch;
  is_due_ = false;
}

std::optional<TailMark> TailMarks::Take(Epoch unread) {
  const bool is_sealed = unmarked_ < sealed_;
  const Epoch limit = std::min({listed_, unread, is_sealed ? sealed_ : listed_});
  if (limit <= unmarked_) return std::nullopt;
  unmarked_ = limit;
  return TailMark{.epoch = Epoch(limit.value() - 1), .is_sealed = is_sealed};
}

}  // namespace carillon
