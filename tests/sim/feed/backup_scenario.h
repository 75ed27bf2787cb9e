#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// BackupPasses saves the source of a CopyWorld to memory, and RestoreRun restores both clusters.
// Both are killed. Then events are deleted and brought back, and the source's ttl is shortened.
//   I34 a backup refuses another cluster, and a destination that has lost its files. A restore
//       refuses to undo a deletion in a dc that is replicated into the cluster.
//   I36 a restore gives exactly the events of its time, and none twice; a replication follows it.
//   I37 the definitions of views return after all events, and users only to another cluster.
Scenario BackupScenario();

}  // namespace carillon
