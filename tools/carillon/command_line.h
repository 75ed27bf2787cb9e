#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

namespace carillon {

// Runs a program that has the general options of `carillon` and the commands that `add_commands`
// adds. That function gets the first word after the general options, which may be empty.
// `arguments` do not include the program's name. Prints any error, and returns the exit code.
int RunCommandLine(const std::vector<std::string>& arguments,
                   void (*add_commands)(CommandParser*, Session*, std::string_view));

}  // namespace carillon
