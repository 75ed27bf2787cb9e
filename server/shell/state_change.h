#pragma once

#include "base/time/clock.h"
#include "ring/consensus/ring_register.h"

namespace carillon {

class NodeLoop;

// Proposes a change of the cluster state that a node makes by itself, and waits up to 2 s for it.
// True: it is made, or `change` refuses the present state, so that nothing is to be done.
// Threads: any that may wait.
bool AwaitStateChange(NodeLoop* node, const Clock& clock, const StateMaker& change);

}  // namespace carillon
