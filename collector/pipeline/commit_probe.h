#pragma once

#include <algorithm>

#include "base/status.h"
#include "base/time/backoff.h"
#include "base/time/clock.h"

namespace carillon {

// Finds out whether giving up the check for duplicates would get events stored any sooner. While
// claims fail, the collector repeats its announcement each second, a *probe*. If probes fail too,
// the events lose nothing by waiting for their claims. Pure. One caller at a time.
class CommitProbe {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // A claim has two synced writes in a row, so it can miss its time-out where a probe takes this
  // long.
  static constexpr Duration kSlow = std::chrono::milliseconds(300);
  // A probe that takes this long has waited out an outage in the client's retries.
  static constexpr Duration kOutage = std::chrono::seconds(5);
  // How long claims may take in a cluster that is slow, or has just returned.
  static constexpr Duration kGrace = std::chrono::seconds(30);

  // A probe that takes `slow` shows an impaired cluster.
  explicit CommitProbe(Duration slow) : slow_(slow) {}

  // Whether to send a probe now. If so, HandleEnd must follow.
  bool Begin(Instant now) {
    if (is_running_ || now < ended_at_ + kInterval) return false;
    began_at_ = now;
    is_running_ = true;
    return true;
  }
  void HandleEnd(const Status& status, Instant now) {
    is_running_ = false;
    ended_at_ = now;
    // Waiting cures no other error, such as a missing bucket.
    fails_ = IsAway(status) || status.code() == StatusCode::kResourceExhausted;
    if (fails_ || now - began_at_ >= kOutage) failed_at_ = now;
    if (fails_ || now - began_at_ >= slow_) slow_at_ = now;
  }

  bool is_running() const { return is_running_; }
  // A probe has just succeeded.
  bool CanCommit(Instant now) const { return !fails_ && now < ended_at_ + kInterval; }
  // A recent probe has failed or was slow.
  bool IsImpaired(Instant now) const {
    return now < slow_at_ + kGrace || (is_running_ && now >= began_at_ + slow_);
  }
  // For events that have waited since `since`.
  bool IsGraceOver(Instant since, Instant now) const {
    return now >= std::max(since, failed_at_) + kGrace;
  }

 private:
  Duration slow_;
  bool is_running_ = false;
  bool fails_ = false;
  Instant began_at_;
  Instant ended_at_ = Instant::min();
  Instant failed_at_ = Instant::min();
  Instant slow_at_ = Instant::min();
};

}  // namespace carillon
