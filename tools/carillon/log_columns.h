#pragma once

#include <string>

#include "tools/carillon/output/unfold.h"
#include "tools/carillon/session.h"

// How commands follow a bucket's definitions of log columns. Errors: those of Session::FindBucket.
namespace carillon {

// Returns `condition` as it applies to `bucket`. It asks the cluster only if a log column occurs.
StatusOr<std::string> ConditionForBucket(Session* session, const std::string& bucket,
                                         const std::string& condition);

// Prints the events of the session's bucket: on a terminal as text, and otherwise unchanged.
EventOutput EventOutputOf(Session* session);

// Prints to standard error each definition in `before` that `changed` replaces or removes.
void ShowReplacedLogColumns(const LogColumnDefinitions& before,
                            const LogColumnDefinitions& changed);
// Prints to standard error the values of the changed `columns` for some recent events of `bucket`.
void ShowLogColumns(Client* client, const std::string& bucket, const LogColumnDefinitions& columns);

}  // namespace carillon
