#include "feed/services/replication/applied_changes.h"

#include <algorithm>

namespace carillon {

void AppliedChanges::HandleChanges(const BucketChanges& changes, std::uint64_t asked_at) {
  if (changes.has_gap) HandleMissed();
  if (changes.silent_members == 0) named_until_ = asked_at;
}

void AppliedChanges::HandleNamedSecondsCopied() {
  if (!has_missed_) until_ = std::max(until_, named_until_);
}

void AppliedChanges::HandleMissed() {
  has_missed_ = true;
  if (round_) round_->covers_misses = false;
}

void AppliedChanges::HandleTokens(const std::vector<std::uint64_t>& unfinished,
                                  std::uint64_t asked_at) {
  if (!round_) round_ = Round{.began = asked_at, .hours = {unfinished.begin(), unfinished.end()}};
  std::erase_if(round_->hours,
                [&](std::uint64_t hour) { return !std::ranges::binary_search(unfinished, hour); });
  EndRoundIfDone();
}

void AppliedChanges::HandleComparing(std::uint64_t hour) {
  if (round_) round_->comparing = hour;
}

void AppliedChanges::HandleCompared() {
  if (!round_ || !round_->comparing) return;
  round_->hours.erase(*round_->comparing);
  EndRoundIfDone();
}

void AppliedChanges::EndRoundIfDone() {
  if (!round_ || !round_->hours.empty()) return;
  until_ = std::max(until_, round_->began);
  if (round_->covers_misses) has_missed_ = false;
  round_.reset();
}

}  // namespace carillon
