#pragma once

#include <string>
#include <vector>

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

namespace carillon {

// Runs a program that has the general options of `carillon` and the commands that `add_commands`
// adds. `arguments` do not include the program's name. Prints any error, and returns the exit code.
int RunCommandLine(const std::vector<std::string>& arguments,
                   void (*add_commands)(CommandParser*, Session*));

}  // namespace carillon
