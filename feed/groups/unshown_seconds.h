#pragma once

#include "base/model/bucket_edges.h"
#include "base/model/epoch_set.h"

namespace carillon {

// The seconds in which an export's files may have events that the cluster does not show: those of
// open losses up to `now`, and those that a shortened ttl hides. Pure.
EpochSet UnshownSecondsOf(const BucketEdges& edges, Epoch now);

}  // namespace carillon
