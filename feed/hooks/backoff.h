#pragma once

#include <cstdint>

#include "base/time/clock.h"

namespace carillon {

// Decides how long a hook pauses after a failed HTTP request, and when it postpones a second to go
// on with the next. Pauses grow until a request succeeds, whichever seconds are tried. After one
// second was postponed, each following second gets one attempt. So a broken receiver gets a request
// every kLongestPause, and the seconds of those requests are postponed. Pure. One caller at a time.
class HookBackoff {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(500);
  static constexpr Duration kLongestPause = std::chrono::seconds(30);

  enum class Failure : std::uint8_t {
    kRefused,  // the program rejects this second, or closes the connection
    kFailed,   // the request times out, or the program reports a temporary error
    kAway,     // the program is unreachable; no second is postponed
  };

  // Records that the hook's HTTP request with the events of `epoch` has failed. True: the caller
  // should postpone that second, and go on with the following ones.
  bool HandleFailure(std::uint64_t epoch, Failure failure);
  // Records a successful request. True: several different seconds had failed in a row, and at least
  // one was postponed early for that reason. The fault then lay with the hook's HTTP receiver and
  // not with the events of those seconds, so the caller should retry the postponed seconds.
  bool HandleSuccess();

  // The pause before the hook's next HTTP request, whichever second that request delivers. It grows
  // with each consecutive failure, and is 0 after a success.
  Duration pause() const;
  // Consecutive failures.
  std::uint64_t failures() const { return failures_; }

 private:
  std::uint64_t failures_ = 0;
  std::uint64_t epoch_ = 0;     // that failed last
  std::uint64_t of_epoch_ = 0;  // consecutive failures of epoch_
  bool others_failed_ = false;  // other seconds failed before epoch_, with no success since
  bool put_off_in_haste_ = false;
};

}  // namespace carillon
