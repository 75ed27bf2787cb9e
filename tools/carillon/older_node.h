#pragma once

#include <functional>
#include <string>

#include "client/range_removal.h"
#include "feed/jobs/deletion.h"
#include "tools/carillon/session.h"

// Nodes of version 0.2.0 cannot run deletions and bucket removals as background jobs. While a
// cluster is being upgraded, the command line does that work itself with these functions.
namespace carillon {

// Deletes the requested events, and calls `report` with the progress. Requires:
// CheckDeletion(request) is OK.
StatusOr<RemovedSoFar> DeleteThroughOlderNode(
    Session* session, const DeletionRequest& request,
    const std::function<void(const RemovedSoFar&)>& report);

// Checks that `bucket` can be removed. FAILED_PRECONDITION: it is a system bucket, or a definition
// or a tenant mentions its name.
Status CheckUnusedOnOlderNode(Session* session, const std::string& bucket);
Status RemoveBucketThroughOlderNode(Session* session, const std::string& bucket);

}  // namespace carillon
