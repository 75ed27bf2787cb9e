#include "server/query/columns/column_upkeep.h"

#include <algorithm>

#include "base/model/epoch_set.h"

namespace carillon {
namespace {

bool IsOver(const HourName& hour, std::uint64_t now) {
  return (hour.hour + 1) * kHourSeconds + ColumnUpkeep::kDelay <= now;
}

}  // namespace

void ColumnUpkeep::HandleHours(const Hours& hours, std::uint64_t now, bool may_grow) {
  may_grow_ = may_grow;
  std::erase_if(hours_, [&](const auto& known) { return !hours.contains(known.first); });
  for (const auto& [hour, state] : hours) {
    Known& known = hours_[hour];
    if (known.state == state) continue;
    if (known.waits_since == 0 || known.looked_at == known.state) known.waits_since = now;
    known.state = state;
    known.changed_at = now;
  }
}

void ColumnUpkeep::HandleFile(const HourName& hour, const Digest& state) {
  const auto known = hours_.find(hour);
  if (known == hours_.end()) return;
  known->second.looked_at = state;
  known->second.reached = ColumnGoal::kClose;
}

void ColumnUpkeep::HandleRemoval(const std::string& bucket) {
  for (auto& [hour, known] : hours_) {
    if (hour.bucket != bucket) continue;
    known.may_have_removed = true;
    known.rests_until = 0;
  }
}

void ColumnUpkeep::HandleOutdated(const HourName& hour) {
  const auto known = hours_.find(hour);
  if (known != hours_.end()) known->second.reached = ColumnGoal::kCheck;
}

bool ColumnUpkeep::ExtendsByNewest(const HourName& hour, const Known& known, std::uint64_t now) {
  return !IsOver(hour, now) && known.looked_since != 0 && known.looked_since + kRest <= now &&
         known.looked_at != known.state;
}

std::optional<ColumnGoal> ColumnUpkeep::GoalOf(const HourName& hour, const Known& known,
                                               bool has_files, std::uint64_t now) const {
  const bool is_over = IsOver(hour, now);
  if (!is_over && !may_grow_) return std::nullopt;
  const bool is_quiet =
      is_over ? known.changed_at + kQuiet <= now || known.waits_since + kLongRest <= now
              : known.changed_at + kPause <= now;
  const ColumnGoal last = is_over ? ColumnGoal::kClose : ColumnGoal::kComplete;
  // Files that were built and are missing were lost or damaged, or held removed chunks.
  if (known.looked_at && !known.needs_none && !has_files && is_quiet) return last;
  if (known.rests_until > now) return std::nullopt;
  const bool is_changed = known.looked_at != known.state;
  if (is_quiet && (is_changed || known.reached < last)) return last;
  if (!is_changed) return std::nullopt;
  if (!is_over) return ColumnGoal::kExtend;
  return has_files && known.may_have_removed ? std::optional(ColumnGoal::kCheck) : std::nullopt;
}

std::optional<ColumnUpkeep::Step> ColumnUpkeep::Next(const std::map<HourName, std::uint64_t>& files,
                                                     std::uint64_t room, std::uint64_t now) {
  std::uint64_t used = 0;
  const HourName* oldest = nullptr;
  for (const auto& [hour, size] : files) {
    if (!hours_.contains(hour)) return Step{.hour = hour, .removes = true};
    used += size;
    if (oldest == nullptr || hour.hour < oldest->hour) oldest = &hour;
  }
  if (used > room) {
    first_ = std::max(first_, oldest->hour + 1);
    return Step{.hour = *oldest, .removes = true};
  }
  if (used < room / 4 * 3) first_ = 0;
  has_room_ = room > 0;
  if (!has_room_) return std::nullopt;
  std::optional<Step> newest;
  for (const auto& [hour, known] : hours_) {
    if (hour.hour < first_ || (newest && hour.hour <= newest->hour.hour)) continue;
    const std::optional<ColumnGoal> goal = GoalOf(hour, known, files.contains(hour), now);
    if (goal) {
      newest = Step{.hour = hour, .goal = *goal, .may_have_removed = known.may_have_removed};
    } else if (may_grow_ && ExtendsByNewest(hour, known, now)) {
      newest = Step{.hour = hour, .goal = ColumnGoal::kExtend, .from = known.looked_since - kDelay};
    }
  }
  return newest;
}

std::optional<std::uint64_t> ColumnUpkeep::WaitingSince(std::uint64_t now) const {
  std::optional<std::uint64_t> since;
  for (const auto& [hour, known] : hours_) {
    const bool gets_files = has_room_ && hour.hour >= first_ && (may_grow_ || IsOver(hour, now));
    if (!gets_files || known.looked_at == known.state) continue;
    const std::uint64_t due = may_grow_ ? 0 : (hour.hour + 1) * kHourSeconds;
    since = std::min(since.value_or(now), std::max(known.waits_since, due));
  }
  return since;
}

void ColumnUpkeep::HandleLooked(const Step& step, const Digest& state, const Look& look,
                                std::uint64_t began) {
  const auto found = hours_.find(step.hour);
  if (found == hours_.end()) return;
  Known& known = found->second;
  known.waits_since = began;
  known.needs_none = look.result == Looked::kNeedsNone;
  const bool is_reached = look.result == Looked::kKept || look.result == Looked::kNeedsNone;
  known.looked_since = is_reached ? began : 0;
  if (look.result == Looked::kFailed) {
    known.rests_until = began + kLongRest;
    known.looked_at.reset();
    return;
  }
  if (step.from == 0) {
    known.rests_until = began + std::max(kRest, look.listed_chunks / kChunksPerRestSecond);
    known.may_have_removed = false;
  }
  known.looked_at = state;
  known.reached = look.result == Looked::kRemoved ? ColumnGoal::kCheck : step.goal;
}

}  // namespace carillon
