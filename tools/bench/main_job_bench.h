#pragma once

#include "tools/bench/figures.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

// `carillon bench steady --beside`. The keys of a load's figures begin with its name, and with a
// number if it is repeated: `join_ratio`, `join2_ratio`. Failed calls of the main job are
// figures. A load that fails ends the run.
StatusOr<BenchFigures> MeasureMainJob(const SteadyOptions& options);

}  // namespace carillon
