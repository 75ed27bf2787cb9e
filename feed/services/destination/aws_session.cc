#include "feed/services/destination/aws_session.h"

#include <algorithm>

#include "base/time/backoff.h"

namespace carillon {
namespace {

constexpr Duration kFirstRenewalPause = std::chrono::seconds(1);
constexpr Duration kLongestRenewalPause = std::chrono::seconds(30);

}  // namespace

StatusOr<AwsSettings> AwsSession::Get() {
  std::unique_lock renewing(renewing_, std::defer_lock);
  std::unique_lock lock(mutex_);
  if (IsUsable() && (!IsDue() || !renewing.try_lock())) return *settings_;
  if (!renewing.owns_lock()) {
    lock.unlock();
    renewing.lock();
    lock.lock();
  }
  if (IsDue()) {
    lock.unlock();
    Renew();
    lock.lock();
  }
  if (IsUsable()) return *settings_;
  return Unavailable("{}", Message(failure_));
}

std::optional<AwsSettings> AwsSession::RenewRefused(const AwsSettings& used, bool is_denied_read) {
  const std::lock_guard renewing(renewing_);
  std::unique_lock lock(mutex_);
  Instant& next = is_denied_read ? next_after_denied_read_ : next_after_refusal_;
  if (settings_ == used && clock_->Now() >= next) {
    next = clock_->Now() + kRefusalPause;
    lock.unlock();
    Renew();
    lock.lock();
    // The refused credentials are no longer trusted, so Get keeps asking for new ones.
    if (!failure_.ok() && !is_denied_read) settings_.reset();
  }
  return settings_ == used ? std::nullopt : settings_;
}

bool AwsSession::IsDue() const {
  if (clock_->Now() < next_attempt_) return false;
  return !settings_ || (renew_at_ && clock_->WallNow() >= *renew_at_);
}

// If the provider's last word is a credential that has expired by our clock, S3 decides.
bool AwsSession::IsUsable() const {
  if (!settings_) return false;
  const std::optional<WallTime>& expires = settings_->credentials.expires;
  return !expires || clock_->WallNow() < *expires || (failure_.ok() && !IsDue());
}

void AwsSession::Renew() {
  StatusOr<AwsSettings> found = find_();
  const std::lock_guard lock(mutex_);
  failure_ = found.status();
  failures_ = found.ok() ? 0 : failures_ + 1;
  next_attempt_ =
      clock_->Now() + BackoffAfter(failures_ + 1, kFirstRenewalPause, kLongestRenewalPause);
  if (!found.ok()) return;
  settings_ = *std::move(found);
  renew_at_ = settings_->credentials.expires;
  if (renew_at_) *renew_at_ -= std::min(kRenewBefore, (*renew_at_ - clock_->WallNow()) / 2);
}

}  // namespace carillon
