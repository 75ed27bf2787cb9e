#include "feed/groups/unshown_seconds.h"

#include <algorithm>

namespace carillon {

EpochSet UnshownSecondsOf(const BucketEdges& edges, Epoch now) {
  EpochSet unshown;
  for (const BucketLoss& loss : edges.LossesIn(kEveryEpoch)) {
    unshown.Add({.first = std::max(loss.seconds.first, edges.shown),
                 .limit = std::min(loss.seconds.limit, Epoch(now.value() + 1))});
  }
  unshown.Add({.first = edges.stored, .limit = edges.shown});
  return unshown;
}

}  // namespace carillon
