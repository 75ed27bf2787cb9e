#pragma once

#include <atomic>
#include <cstddef>
#include <string>

#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

struct CommandLimits {
  Duration timeout{0};
  std::size_t max_bytes = 0;
  // The command stays in our process group, so that it can read the terminal. Then only the shell
  // is killed at a limit, and not the programs that it has started.
  bool uses_terminal = false;
  const std::atomic<bool>* is_stopping = nullptr;  // may be null
};

// Runs `command` in /bin/sh, and returns its standard output. It shares our standard input and
// error. UNAVAILABLE: it failed, or was killed at a limit. Threads: any.
StatusOr<std::string> CommandOutput(const std::string& command, const CommandLimits& limits);

}  // namespace carillon
