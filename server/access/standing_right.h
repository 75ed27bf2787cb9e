#pragma once

#include <utility>

#include "server/access/access_gate.h"

namespace carillon {

// Checks the permission for a long response, such as a stream of events, again every second, so
// that a caller who loses the permission stops receiving data. Threads: one caller at a time.
class StandingRight {
 public:
  static constexpr Duration kEvery = std::chrono::seconds(1);

  // `gate` outlives it.
  StandingRight(const AccessGate* gate, Visit visit) : gate_(gate), visit_(std::move(visit)) {}

  const Visit& visit() const { return visit_; }

  // Returns an error if the caller has lost the permission (AccessGate::CheckAgain).
  Status Check(Instant now) {
    if (now - checked_ < kEvery) return OkStatus();
    checked_ = now;
    return gate_->CheckAgain(visit_);
  }

 private:
  const AccessGate* gate_;
  Visit visit_;
  Instant checked_{};
};

}  // namespace carillon
