#include "base/time/clock_correction.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include <fmt/format.h>

#include "base/text/units.h"

namespace carillon {
namespace {

// A correction ends only below this difference, so that it does not come and go at kTolerance.
constexpr Duration kSameTime = std::chrono::seconds(2);
// Ends in the year 2223, so that sums of nanoseconds do not overflow.
constexpr std::uint64_t kMaxClusterTimeMs = 8'000'000'000'000;

bool IsSameTime(Duration a, Duration b) {
  return std::chrono::abs(a - b) <= kSameTime;
}

}  // namespace

std::optional<ClusterTime> ClusterTime::OfMs(std::uint64_t ms, bool is_settled) {
  if (ms == 0 || ms > kMaxClusterTimeMs) return std::nullopt;
  return ClusterTime{.wall = WallTime(std::chrono::milliseconds(ms)), .is_settled = is_settled};
}

std::uint64_t ClusterTime::ms() const {
  return static_cast<std::uint64_t>(wall.time_since_epoch() / std::chrono::milliseconds(1));
}

std::string ToString(const ClockError& error) {
  const double seconds = std::min(std::abs(error.ahead_seconds), kMaxClusterTimeMs / 1e3);
  // The error of the measurement must not turn 2 hours into "1 h 59 min".
  const double unit = seconds < 600 ? 1 : 60;
  return fmt::format("clock is {} {} the cluster's time, which {}",
                     FormatSeconds(std::round(seconds / unit) * unit),
                     error.ahead_seconds > 0 ? "ahead of" : "behind",
                     error.is_corrected ? "is used instead" : "is not used until it has settled");
}

Duration ClockCorrection::Sample::DistanceTo(Duration offset) const {
  return std::max({least - offset, offset - most, Duration(0)});
}

bool ClockCorrection::MayUse(const Sample& sample) const {
  return sample.is_settled || unsettled_ == UnsettledTime::kUse ||
         (unsettled_ == UnsettledTime::kUseIfEarlier && sample.most < machine_);
}

void ClockCorrection::Hear(std::size_t source, const ClusterTime& time, Instant asked,
                           const Local& local) {
  if (local.now - asked > kMaxRoundTrip) return;
  heard_at_ = local.now;
  machine_ = WallOffset(local.wall, local.now);
  std::erase_if(samples_, [&](const auto& one) { return local.now - one.second.at > kFresh; });
  samples_[source] = {.least = WallOffset(time.wall, local.now),
                      .most = WallOffset(time.wall, asked),
                      .at = local.now,
                      .is_settled = time.is_settled};
  const Duration tolerance = is_wrong_ ? kSameTime : kTolerance;
  const auto rank = [&](const auto& one) {
    const Duration distance = one.second.DistanceTo(machine_);
    return std::tuple(distance > tolerance, !MayUse(one.second), distance);
  };
  nearest_ = std::ranges::min_element(samples_, {}, rank)->second;
  is_wrong_ = nearest_->DistanceTo(machine_) > tolerance;
  if (!is_wrong_) {
    const bool is_confirmed = nearest_->is_settled || (used_ && IsSameTime(*used_, machine_));
    used_ = is_confirmed ? std::optional(machine_) : std::nullopt;
  } else if (MayUse(*nearest_) && (!used_ || nearest_->DistanceTo(*used_) > kSameTime / 4)) {
    used_ = nearest_->least;
  }
}

WallTime ClockCorrection::TimeAt(const Local& local) const {
  const Duration machine = WallOffset(local.wall, local.now);
  if (!used_ || IsSameTime(*used_, machine)) return local.wall;
  if (!IsSameTime(machine_, machine) && local.now - heard_at_ > kFresh) return local.wall;
  return WallTime(local.now.time_since_epoch() + *used_);
}

std::optional<ClusterTime> ClockCorrection::ClusterTimeAt(const Local& local) const {
  if (!nearest_ || local.now - heard_at_ > kFresh) return std::nullopt;
  const Duration offset = std::clamp(used_.value_or(machine_), nearest_->least, nearest_->most);
  return ClusterTime{.wall = WallTime(local.now.time_since_epoch() + offset),
                     .is_settled = nearest_->is_settled};
}

std::optional<ClockError> ClockCorrection::ErrorAt(const Local& local) const {
  if (!is_wrong_ || !IsSameTime(machine_, WallOffset(local.wall, local.now))) return std::nullopt;
  return ClockError{
      .ahead_seconds = std::chrono::duration<double>(machine_ - nearest_->least).count(),
      .is_corrected = used_ && nearest_->DistanceTo(*used_) <= kSameTime};
}

}  // namespace carillon
