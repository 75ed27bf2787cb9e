#pragma once

#include "base/ids.h"
#include "tools/carillon/session.h"

namespace carillon {

// For a range without events: says on standard error when there can be none, because it lies ahead
// or is older than the bucket keeps its events.
void GiveRangeHint(Session* session, EpochRange range);

// Warns if the start of a range has expired. GiveRangeHint covers a range that has expired whole.
void WarnOfExpiredStart(Session* session, EpochRange range);

}  // namespace carillon
