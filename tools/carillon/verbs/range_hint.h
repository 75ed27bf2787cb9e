#pragma once

#include "base/ids.h"
#include "tools/carillon/session.h"

namespace carillon {

// Call it for a range without events. Prints a hint on standard error if the range lies in the
// future, or is older than the bucket's ttl.
void GiveRangeHint(Session* session, EpochRange range);

// Warns if the start of `range` is older than the bucket's ttl. If the whole range is that old,
// GiveRangeHint prints the hint instead.
void WarnOfExpiredStart(Session* session, EpochRange range);

// Prints a warning for each loss of the bucket that may have taken events of `range`.
void WarnOfLosses(const NamedBucket& bucket, EpochRange range);

}  // namespace carillon
