#pragma once

#include "tests/sim/scenario/scenario.h"

namespace carillon {

// The logger's contract (docs/reference/HTTP.md, "Blobs"), for n_val 1, 2, and 3. Three loggers
// share their keys, and a fourth has its own. They repeat a blob after an error or a lost answer,
// and take the next number after a 409. An admin deletes chunks meanwhile.
//
// In the end each blob is listed or deleted under the key of its 200, and under no other. Odd seeds
// have all faults. In even seeds one node dies, and the loggers must finish without it.
Scenario LoggerScenario();

}  // namespace carillon
