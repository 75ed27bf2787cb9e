#include "feed/groups/late_files.h"

#include <algorithm>
#include <chrono>

#include "base/model/bucket_edges.h"

namespace carillon {
namespace {

std::uint64_t PauseSecondsAfter(const LateFiles::Change& change, std::uint64_t second) {
  constexpr std::uint64_t kGrowth = 4;
  const std::uint64_t first = change.seconds.first.value();
  std::uint64_t longest = change.seconds.limit.value() - first;
  if (change.ttl_seconds > 0) {
    const std::uint64_t expiry =
        EdgesOf({.ttl_seconds = change.ttl_seconds}, second).HiddenAt(change.seconds.first);
    longest = std::min(longest, (expiry - std::min(expiry, second)) / 2);
  }
  std::uint64_t pause = 1;
  for (const GroupBatch& batch : change.after->batches()) {
    if (batch.late) pause = std::min(pause * kGrowth, longest);
  }
  return pause;
}

}  // namespace

bool LateFiles::Postpone(const Change& change, Instant now, std::uint64_t second) {
  const std::vector<GroupBatch>& before = change.before->batches();
  const std::vector<GroupBatch>& after = change.after->batches();
  if (before.empty() || after.size() == before.size()) return false;
  const bool has_deletion = !std::equal(
      before.begin(), before.end(), after.begin(),
      [](const GroupBatch& a, const GroupBatch& b) { return a.revision == b.revision; });
  const auto pause = pauses_.find(change.seconds.first);
  if (!has_deletion && pause != pauses_.end() && now < pause->second.until) {
    waiting_.Add(change.seconds);
    return true;
  }
  const auto seconds = static_cast<std::int64_t>(PauseSecondsAfter(change, second));
  pauses_[change.seconds.first] = {change.seconds, now + std::chrono::seconds(seconds)};
  return false;
}

void LateFiles::Resume(Instant now, EpochSet* pending) {
  std::erase_if(pauses_, [&](const auto& one) {
    const Pause& pause = one.second;
    if (now < pause.until) return false;
    if (waiting_.Overlaps(pause.seconds)) pending->Add(pause.seconds);
    waiting_.Erase(pause.seconds);
    return true;
  });
}

Duration LateFiles::UntilDue(Instant now) const {
  Duration next = Duration::max();
  for (const auto& [first, pause] : pauses_) {
    if (waiting_.Overlaps(pause.seconds)) next = std::min<Duration>(next, pause.until - now);
  }
  return std::max(next, Duration(0));
}

}  // namespace carillon
