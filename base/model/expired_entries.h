#pragma once

#include <cstdint>
#include <span>

#include "base/model/epoch_set.h"
#include "base/model/ttl_changes.h"

namespace carillon {

// The seconds in which nodes may still have entries that expired before a raise of the ttl. An
// hour's token covers such entries until their segment is removed, so it does not change when a
// load or a restore writes them again. Pure. Design: docs/design/0028-changing-a-ttl.md.
EpochSet SecondsWithExpiredEntries(std::span<const TtlChange> changes, std::uint64_t now_seconds);

}  // namespace carillon
