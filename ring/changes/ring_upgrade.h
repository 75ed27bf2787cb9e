#pragma once

#include <string>
#include <vector>

#include "ring/report/cluster_view.h"

// How a ring comes to a newer level (ring_level.h). Pure.
namespace carillon {

// Why the members cannot work on `level`, a sentence for each that stands in the way: it runs an
// older version, was not heard yet, or does not run. Empty: they can.
std::vector<std::string> MissingForLevel(const ClusterView& view, RingLevel level);

// The next state, on `level`. FAILED_PRECONDITION: `state` is on that level or a higher one.
// INVALID_ARGUMENT: this program does not know the level.
StatusOr<ClusterState> WithLevel(const ClusterState& state, RingLevel level);

// Whether a program that knows levels up to `newest` may join. FAILED_PRECONDITION says which
// version it has to be. kLevelUnknown: version 0.1, which does not say.
Status CheckNewcomer(const ClusterState& state, RingLevel newest);

}  // namespace carillon
