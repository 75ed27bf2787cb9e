#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time/clock.h"

namespace carillon {

// Whether the call or route of this name (access_table.h) stores events.
bool StoresEvents(std::string_view call);

// Tells a lasting delay of one call's requests from a short one. A *spell* goes on while slow
// requests keep ending, and are at least a quarter of those of each kWindow. Its length is the time
// between the first and the last arrival of a slow request, so a suspended process causes none.
// Pure. One caller at a time.
class SlowWrites {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(5);
  static constexpr Duration kLasting = std::chrono::seconds(30);

  void AddFast(Instant now);
  // True: the request is the first slow one of its window.
  bool AddSlow(Duration took, Instant now);

  // The length of the current spell, if that is at least kLasting.
  std::optional<Duration> LastingFor(Instant now) const;

 private:
  void Advance(Instant now);
  bool HasSpell(Instant now) const;

  Instant first_slow_;
  Instant last_slow_;
  Instant ends_at_;  // of the spell, unless another slow request comes
  Instant window_ends_at_;
  std::uint64_t fast_ = 0;  // requests in the window
  std::uint64_t slow_ = 0;
};

}  // namespace carillon
