#include "feed/subscription.h"

#include <utility>

#include "base/time/backoff.h"

namespace carillon {

void Subscription::SetOwner(bool is_owner) {
  if (is_owner == inbox_.is_owner) return;
  inbox_ = {.is_owner = is_owner,
            .was_lost = inbox_.was_lost || !is_owner,
            .has_gap = is_owner,
            .changed = {}};
  has_request_ = true;
}

void Subscription::Restart() {
  if (inbox_.is_owner) inbox_.was_lost = inbox_.has_gap = has_request_ = true;
}

void Subscription::HandleNews(const EpochSet& changed, bool has_gap) {
  if (!inbox_.is_owner) return;
  inbox_.changed.Add(changed);
  inbox_.has_gap = inbox_.has_gap || has_gap;
}

bool Subscription::IsDue(Instant now) const {
  if (is_running_) return false;
  const bool has_news = failures_ == 0 && (inbox_.has_gap || !inbox_.changed.empty());
  return has_request_ || (inbox_.is_owner && (has_news || now >= again_at_));
}

Subscription::Inbox Subscription::Begin() {
  has_request_ = false;
  return std::exchange(inbox_, {.is_owner = inbox_.is_owner, .changed = {}});
}

void Subscription::End(std::optional<Duration> again_after, Instant now) {
  is_running_ = false;
  failures_ = again_after ? 0 : failures_ + 1;
  const Duration pause = again_after.value_or(BackoffAfter(failures_, kFirstPause, kLongestPause));
  again_at_ = pause == kNoTurn ? Instant::max() : now + pause;
}

}  // namespace carillon
