#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "feed/services/replication/replication_link.h"

namespace carillon {

// Runs a replication for a user, once or as a service. Threads: one caller at a time.
class ReplicationService {
 public:
  struct Console {
    std::function<void(std::string_view line)> print;
    // Waits until the time. True: the user has asked the service to stop.
    std::function<bool(Instant)> wait_until;

    void Warn(std::string_view text) const { print(fmt::format("warning: {}", text)); }
  };
  struct PassResult {
    CopyTotals totals;
    bool is_complete = false;  // no conflict, no chunk left out or lost, no deletion to repeat
  };

  explicit ReplicationService(Console console) : console_(std::move(console)) {}

  // Replicates until the user stops it, and reports its status to the target. True: a cluster was
  // unreachable at the start, or was replaced; call it again with new connections. Errors: the
  // replication cannot be set up, it would copy the dc back into the cluster where it is written,
  // or the source's bucket was removed.
  StatusOr<bool> Serve(ReplicationLink* link);
  // Copies what the target lacks, in one pass. It seals nothing and stores no status, so it may
  // also copy a dc back into the cluster where it is written. CANCELLED: the user has stopped it.
  StatusOr<PassResult> CopyOnce(ReplicationLink* link) const;

 private:
  const Console console_;
  std::optional<v1::Copy> earlier_;  // the status at the last successful start
  std::string printed_failure_;
};

}  // namespace carillon
