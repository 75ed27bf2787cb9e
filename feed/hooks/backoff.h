#pragma once

#include <cstdint>

#include "base/time/clock.h"

namespace carillon {

// Decides the pause after a hook's program fails, and when a second is postponed. Pauses grow until
// a request succeeds, whichever seconds are tried. After one second was postponed, each following
// second gets one attempt. So a broken program gets a request every kLongestPause, and the seconds
// of those requests are postponed. Pure. One caller at a time.
class HookBackoff {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(500);
  static constexpr Duration kLongestPause = std::chrono::seconds(30);

  enum class Failure : std::uint8_t {
    kRefused,  // the program rejects this second, or closes the connection
    kFailed,   // the request times out, or the program reports a temporary error
    kAway,     // the program is unreachable; no second is postponed
  };

  // The program failed for `epoch`. True: the second is postponed.
  bool HandleFailure(std::uint64_t epoch, Failure failure);
  // Records a successful request. True: several different seconds had failed in a row, so the fault
  // was the program's and not theirs, and the postponed seconds should be retried.
  bool HandleSuccess();

  // The pause before the next request, for any second; 0 after a success.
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
