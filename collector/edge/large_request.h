#pragma once

#include <cstddef>
#include <functional>

#include "collector/pipeline/intake.h"

namespace carillon {

// KeepInParts splits a request that is larger than this, so that each part fits in one spool record
// (kMaxRecordValueBytes). kMaxRequestEvents limits the number of events in a part too.
inline constexpr std::size_t kMaxPartBytes = std::size_t{15} << 20;

// Spools a request of any size through `intake`, split into parts if it exceeds kMaxPartBytes or
// kMaxRequestEvents. Calls `done` once, as Intake::Keep does: with OK if all parts are stored, or
// else with the error of the first failed part. Other parts may be stored nevertheless; the client
// resends the whole request.
void KeepInParts(Intake* intake, const IntakeRequest& request, std::function<void(Status)> done);

}  // namespace carillon
