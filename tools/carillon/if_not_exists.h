#pragma once

#include <functional>

#include "tools/carillon/command.h"

namespace carillon {

// Returns ALREADY_EXISTS if the object exists, OK if it does not, or the error of the lookup.
using CheckAbsent = std::function<Status()>;

// As Command::OnRun, for a command that creates an object. Adds the flag --if-not-exists, with
// which an existing object is a success: the command then prints a note on standard error, and
// nothing on standard output.
//
// Without `check_absent`, the object exists if `create` fails with ALREADY_EXISTS. Give
// `check_absent` if `create` never returns that code, or also returns it for other reasons.
void OnCreate(Command* command, Command::Run create, CheckAbsent check_absent = nullptr);

}  // namespace carillon
