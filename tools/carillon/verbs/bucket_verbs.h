#pragma once

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

// Verbs below `carillon bucket` that have a file of their own.
namespace carillon {

// Removes a bucket and all that is in it, without a question.
Status RemoveBucket(Session* session, const std::string& name);

// remove.
void AddBucketRemove(Command* bucket, Session* session);

}  // namespace carillon
