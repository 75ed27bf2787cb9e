#pragma once

#include <string>

#include "collector/config.h"

namespace carillon {

// What is wrong with the configuration and the tenants that it names; OK: nothing. `file`: as of
// CollectorCommand. An optional part that does not work yet is only logged as a warning.
Status CheckCollector(const CollectorConfig& config, const std::string& file);

// Opens, serves until SIGTERM or SIGINT, and stops in order: sockets, answers, pipeline.
Status RunCollector(const CollectorConfig& config, const std::string& file);

}  // namespace carillon
