#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/status.h"

namespace carillon {

struct ChildOptions {
  int input = -1;   // the descriptor that becomes its standard input; -1: that of this process
  int output = -1;  // the descriptor that becomes its standard output
  int errors = -1;  // the same for its standard error; -1: that of this process
  bool has_own_group = false;  // a terminal's signals do not reach it
};

// Starts the program `arguments[0]`, which is a path or is searched in PATH. Servers block and
// ignore signals, and hold sockets and locks; the child inherits none of that. The caller waits for
// the child. UNAVAILABLE: it cannot be started. Threads: any.
StatusOr<pid_t> StartChild(std::vector<std::string> arguments, const ChildOptions& options);

}  // namespace carillon
