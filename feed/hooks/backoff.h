#pragma once

#include <cstdint>

#include "base/time/clock.h"

namespace carillon {

// How long a program that fails is left alone, and when a second is put off. Pauses grow while
// nothing succeeds, whichever seconds are tried. A program that has just failed for one second is
// asked once for each of the next: so it is asked every kLongestPause while it is broken, and has
// put off what it was asked for meanwhile. Pure. One caller at a time.
class HookBackoff {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(500);
  static constexpr Duration kLongestPause = std::chrono::seconds(30);

  enum class Failure : std::uint8_t {
    kRefused,  // the program does not take this second, or broke off
    kFailed,   // it takes too long, or says that it cannot now
    kAway,     // nobody listens: nothing is put off
  };

  // The program failed for `epoch`. True: the second is to be put off.
  bool HandleFailure(std::uint64_t epoch, Failure failure);
  // True: the program was broken, and what was put off is worth another try.
  bool HandleSuccess();

  // Before the next request, whatever it is about; 0 after a success.
  Duration pause() const;
  // In a row.
  std::uint64_t failures() const { return failures_; }

 private:
  std::uint64_t failures_ = 0;
  std::uint64_t epoch_ = 0;     // that failed last
  std::uint64_t of_epoch_ = 0;  // in a row
  bool others_failed_ = false;  // before it, without a success since
  bool put_off_in_haste_ = false;
};

}  // namespace carillon
