#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "base/status.h"
#include "base/time/clock.h"
#include "feed/services/destination/aws_settings.h"

namespace carillon {

// Keeps the settings of S3, and finds them again before their credentials expire. It has no thread:
// the caller that finds them due renews them, and the others go on with the old ones meanwhile.
// Threads: any.
class AwsSession {
 public:
  // Credentials are renewed this long before they expire, or after half of their life if that is
  // later.
  static constexpr Duration kRenewBefore = std::chrono::minutes(15);
  static constexpr Duration kRefusalPause = std::chrono::minutes(1);

  using Find = std::function<StatusOr<AwsSettings>()>;
  // `clock` outlives this.
  explicit AwsSession(Find find, const Clock* clock = &SystemClock())
      : find_(std::move(find)), clock_(clock) {}

  // A failed renewal is repeated with a backoff, and the old credentials serve until they expire.
  // UNAVAILABLE: there are none that are valid.
  StatusOr<AwsSettings> Get();

  // Call it when S3 has refused the credentials of `used`. Returns other settings to try, if there
  // are any. It searches for new ones at most once in kRefusalPause. Denied reads are timed
  // separately, because they are normal for a user who may only write.
  std::optional<AwsSettings> RenewRefused(const AwsSettings& used, bool is_denied_read);

 private:
  // These require `mutex_`.
  bool IsDue() const;
  bool IsUsable() const;

  void Renew();  // requires `renewing_`

  const Find find_;
  const Clock* const clock_;
  std::mutex renewing_;       // held while `find_` runs; taken before `mutex_`
  mutable std::mutex mutex_;  // guards what follows
  std::optional<AwsSettings> settings_;
  std::optional<WallTime> renew_at_;  // by the wall clock, which also runs while a machine sleeps
  Instant next_attempt_{};
  Instant next_after_refusal_{};
  Instant next_after_denied_read_{};
  std::uint64_t failures_ = 0;  // in a row
  Status failure_;              // of the last attempt
};

}  // namespace carillon
