#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// Two to five machines with one configuration (server/node/membership/formation.h) start in any
// order, crash, and are split. With odd seeds they also lose their volumes. No cluster may be
// created, or take writes, while another one takes writes. With even seeds, all nodes must be in
// one formed cluster once the faults have ended.
Scenario FormationScenario();

}  // namespace carillon
