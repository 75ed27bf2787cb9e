#pragma once

#include "base/time/clock.h"

// A deadline for the retries of all clients in a process that was asked to stop. Later calls still
// make their first attempt, and try other nodes at once, but do not wait for a backoff.
// Threads: any.
namespace carillon {

// Sets the time after which no client in this process waits to retry a call. Instant::max(), the
// default, means no deadline. A signal handler may call it.
void SetRetryDeadline(Instant deadline);

// How long a call may still spend on retries: `left`, its own remaining time, or the time until the
// deadline of SetRetryDeadline if that is shorter.
Duration TimeForRetries(Duration left);

}  // namespace carillon
