#pragma once

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

namespace carillon {

// status, verify, prune, and forget, below `backup`. All pointers outlive the verb's run.
void AddBackupUpkeep(Command* backup, const CommandParser* parser, Session* session);

}  // namespace carillon
