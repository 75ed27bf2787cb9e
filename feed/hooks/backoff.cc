#include "feed/hooks/backoff.h"

#include "base/time/backoff.h"

namespace carillon {
namespace {

constexpr std::uint64_t kMaxRefusals = 3;   // of one second, before it is put off
constexpr std::uint64_t kMaxFailures = 20;  // the same

}  // namespace

bool HookBackoff::HandleFailure(std::uint64_t epoch, Failure failure) {
  if (failures_ > 0 && epoch != epoch_) {
    others_failed_ = true;
    of_epoch_ = 0;
  }
  epoch_ = epoch;
  ++failures_;
  ++of_epoch_;
  if (failure == Failure::kAway) return false;
  if (others_failed_) {
    put_off_in_haste_ = true;
    return true;
  }
  return of_epoch_ >= (failure == Failure::kRefused ? kMaxRefusals : kMaxFailures);
}

bool HookBackoff::HandleSuccess() {
  const bool is_recovery = put_off_in_haste_;
  *this = HookBackoff();
  return is_recovery;
}

Duration HookBackoff::pause() const {
  return BackoffAfter(failures_, kFirstPause, kLongestPause);
}

}  // namespace carillon
