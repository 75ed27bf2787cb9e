#pragma once

#include <string>

#include "server/shell/server_core.h"

namespace carillon {

// Notes this start in the file STARTS of `directory`, and lets `core` report the problem
// `restarting` if the last runs have crashed. Bytes: docs/FORMATS.md, "STARTS".
void RecordStart(ServerCore* core, const std::string& directory);

// Removes the file, because this run stops on request.
void RecordCleanStop(const std::string& directory);

}  // namespace carillon
