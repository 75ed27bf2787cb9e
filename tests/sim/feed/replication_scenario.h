#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// The ReplicationService copies between the clusters of a CopyWorld. The link is cut, and the
// service is killed.
//   I31 no event is in the target twice at any time.
//   I32 a second is complete in the target only with every event that the source's seal promised.
//       A second with an unacknowledged commit is excused: docs/design/0023-copier.md, Limits.
//   I33 in the end the target lists what the source lists, and a pass in either direction copies
//       nothing.
//   I34 the service refuses to copy within one cluster, in a circle, into a dc with writers, into a
//       system bucket, or the removals of a removed bucket.
//   I35 the target keeps its events when the source shortens its ttl or removes its bucket, and its
//       status names a deletion that the source's ttl hides.
Scenario ReplicationScenario();

}  // namespace carillon
