#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// The source of a CopyWorld keeps its events for seconds or for days. An admin shortens and raises
// that ttl, and changes the ring meanwhile. Days pass while all machines pause. Chunks expire while
// deletions, an export, a replication, a backup, and the upkeep of column files work on them. The
// target and the backup keep events forever.
//   I38 no deletion, replication, or backup reports an expired chunk as lost or left out.
//   I39 I25 and I26 hold for the events that are within their ttl: in the source, in the export,
//       and in a copy after each complete pass. No event is anywhere twice.
//   I40 after a complete pass, each chunk that the target lists is committed on two disks.
//   I41 a copy or an export never loses an event that it had, unless somebody deletes it.
//   I42 removed and expired chunks leave the column files; without faults, within a minute.
Scenario RetentionScenario();

}  // namespace carillon
