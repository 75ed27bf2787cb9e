#pragma once

#include "server/config.h"
#include "server/shell/server_core.h"

namespace carillon {

// Raises the process's limit on open files, and warns if the node may need more. The indexes may
// use half of the spare descriptors, so that a large one need not reopen its tables.
void PlanDescriptors(const ServerConfig& config, ServerCoreOptions* core);

}  // namespace carillon
