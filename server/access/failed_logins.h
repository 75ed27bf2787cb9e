#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// Rate-limits password guesses: after kBurst wrong passwords, one more attempt is allowed every
// kEvery. Pure. Threads: one caller at a time.
class FailedLogins {
 public:
  static constexpr int kBurst = 10;
  static constexpr Duration kEvery = std::chrono::seconds(3);
  static constexpr std::size_t kMaxKnown = 10'000;

  // How long `who` must wait before the next login attempt; zero: no wait. `who` is the client's IP
  // address together with the user name that it tries.
  Duration WaitOf(const std::string& who, Instant now) const;
  void Count(const std::string& who, Instant now);

  std::size_t known() const { return paid_up_.size(); }

 private:
  // For each client address and user name with wrong passwords: the time at which all those
  // failures are forgotten. Each failure moves that time kEvery further into the future.
  std::map<std::string, Instant> paid_up_;
};

}  // namespace carillon
