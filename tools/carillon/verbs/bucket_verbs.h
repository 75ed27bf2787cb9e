#pragma once

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

// The subcommands of `carillon bucket` that have a source file of their own.
namespace carillon {

// Adds `carillon bucket remove`.
void AddBucketCloseLoss(Command* bucket, Session* session);
void AddBucketRemove(Command* bucket, Session* session);

}  // namespace carillon
