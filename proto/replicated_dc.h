#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "base/ids.h"
#include "base/status.h"

namespace carillon {

namespace v1 {
class Copy;
}

// Checks that this cluster may delete events of a dc. If both the source and the target of a
// replication rewrote a chunk, one key would get different bytes, and each cluster would keep the
// events that the other has deleted. So only the cluster where a dc is written may remove or
// replace its chunks. A node cannot tell such a commit from one of the replication, so all code
// that decides to remove events must ask here first.
//
// `copies`: the cluster's replications and backups, from ListCopies. An empty `dc` means all.
// FAILED_PRECONDITION: `dc` of `bucket` is replicated into the cluster, and the replication covers
// a part of `range`. Pure.
Status CheckNotReplicated(std::span<const v1::Copy> copies, const std::string& bucket,
                          const std::string& dc, const EpochRange& range,
                          std::uint64_t now_seconds);

}  // namespace carillon
