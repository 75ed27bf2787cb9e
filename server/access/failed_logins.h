#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// Slows down whoever guesses passwords: after kBurst wrong ones, one more is looked at every
// kEvery. Pure. Threads: one caller at a time.
class FailedLogins {
 public:
  static constexpr int kBurst = 10;
  static constexpr Duration kEvery = std::chrono::seconds(3);
  static constexpr std::size_t kMaxKnown = 10'000;

  // How long `who`, an address and a user, has to wait for the next look; zero: not at all.
  Duration WaitOf(const std::string& who, Instant now) const;
  void Count(const std::string& who, Instant now);

  std::size_t known() const { return paid_up_.size(); }

 private:
  // When all that `who` has done would be forgotten.
  std::map<std::string, Instant> paid_up_;
};

}  // namespace carillon
