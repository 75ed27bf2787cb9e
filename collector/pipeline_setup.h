#pragma once

#include <optional>
#include <string>

#include "collector/agent.h"
#include "collector/config.h"
#include "collector/pipeline/pipeline.h"

namespace carillon {

// The absolute path of the spool.
std::string SpoolOf(const CollectorConfig& config);

// The options that follow from the configuration. `agent` outlives the pipeline.
PipelineOptions PipelineOptionsOf(const CollectorConfig& config, Agent* agent,
                                  const std::optional<CopierOptions>& copies);

}  // namespace carillon
