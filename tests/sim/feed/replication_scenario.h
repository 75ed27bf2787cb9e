#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// Two clusters, each with faults and admins of its own. The writers and deleters of a FeedLedger
// work on the first, and the Replicator that ships copies to the second. The link is cut, and the
// replicator is killed.
//   I31 no event is in the target twice at any time.
//   I32 a second is complete in the target only with every event that the source's seal promised.
//       A second with an unacknowledged commit is excused: docs/design/0023-copier.md, Limits.
//   I33 in the end the target lists what the source lists, and a pass in either direction copies
//       nothing.
Scenario ReplicationScenario();

}  // namespace carillon
