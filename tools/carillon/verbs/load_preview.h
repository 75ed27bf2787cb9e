#pragma once

#include "tools/carillon/outcome.h"
#include "tools/carillon/verbs/load_options.h"

namespace carillon {

// `carillon load --dry-run`: reads the inputs as a load does, without a node. Prints the first
// events of each file, and the decisions, problems, and warnings. Writes no reject file.
Outcome PreviewLoad(const LoadOptions& options, const LoadPlan& plan);

}  // namespace carillon
