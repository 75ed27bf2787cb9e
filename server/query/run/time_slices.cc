#include "server/query/run/time_slices.h"

#include <algorithm>

#include "base/model/epoch_set.h"

namespace carillon {
namespace {

constexpr std::size_t kAssumedBytesOfEvent = 100;
constexpr std::uint64_t kMaxSliceGrowth = 4;

}  // namespace

TimeSlices::TimeSlices(const EpochRange& range, std::size_t slice_bytes, Count count)
    : left_(range),
      slice_bytes_(slice_bytes),
      count_(std::move(count)),
      wanted_events_(slice_bytes / kAssumedBytesOfEvent + 1) {}

Status TimeSlices::CountInFront(const EpochRange& range, std::uint64_t seconds) {
  if (range.first >= range.limit) return OkStatus();
  ASSIGN_OR_RETURN(const auto counts, count_(range, seconds));
  for (auto bin = counts.rbegin(); bin != counts.rend(); ++bin) {
    bins_.push_front({.first = bin->first, .seconds = seconds, .events = bin->second});
  }
  return OkStatus();
}

StatusOr<EpochRange> TimeSlices::Next() {
  if (!std::exchange(is_counted_, true)) RETURN_IF_ERROR(CountInFront(left_, kHourSeconds));
  // Whole hours are the cheapest to read, so an hour may be somewhat too large.
  while (!bins_.empty() && bins_[0].seconds > 1 && bins_[0].events > wanted_events_ * 3 / 2) {
    const Bin bin = bins_[0];
    bins_.pop_front();
    RETURN_IF_ERROR(CountInFront({.first = std::max(Epoch(bin.first), left_.first),
                                  .limit = std::min(Epoch(bin.first + bin.seconds), left_.limit)},
                                 bin.seconds / 60));
  }
  taken_events_ = 0;
  for (taken_bins_ = 0; taken_bins_ < bins_.size(); ++taken_bins_) {
    if (taken_bins_ > 0 && taken_events_ + bins_[taken_bins_].events > wanted_events_) {
      return EpochRange{.first = left_.first, .limit = Epoch(bins_[taken_bins_].first)};
    }
    taken_events_ += bins_[taken_bins_].events;
  }
  return left_;
}

bool TimeSlices::Advance(std::size_t bytes) {
  bins_.erase(bins_.begin(), bins_.begin() + static_cast<std::ptrdiff_t>(taken_bins_));
  if (bins_.empty()) return false;
  left_.first = Epoch(bins_[0].first);
  const double fitting = static_cast<double>(taken_events_) * static_cast<double>(slice_bytes_) /
                         static_cast<double>(bytes + 1);
  const std::uint64_t most = std::max(wanted_events_, taken_events_ * kMaxSliceGrowth);
  wanted_events_ = static_cast<std::uint64_t>(std::clamp(fitting, 1.0, static_cast<double>(most)));
  return true;
}

bool TimeSlices::Shrink() {
  wanted_events_ = taken_events_ / kMaxSliceGrowth + 1;
  return taken_events_ > 1 && (taken_bins_ > 1 || bins_[0].seconds > 1);
}

}  // namespace carillon
