#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace carillon {

// Runs a shell command that reads `input` from a pipe, and waits for it. Another process fills the
// pipe, so the command gets all of `input` even if this process is killed. The command need not
// read all of it. Requires: `input` is not empty. UNAVAILABLE: the command did not start, did not
// exit with 0, or got an incomplete input.
Status RunPipedCommand(const std::string& command, std::string_view input);

}  // namespace carillon
