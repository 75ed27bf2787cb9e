#pragma once

#include <functional>
#include <string>

#include "client/range_removal.h"
#include "feed/jobs/deletion.h"
#include "tools/carillon/session.h"

// Nodes of 0.2.0 have no jobs. While a cluster is being upgraded, the command line does their work.
namespace carillon {

// Requires: CheckDeletion(request) is OK.
StatusOr<RemovedSoFar> DeleteThroughOlderNode(
    Session* session, const DeletionRequest& request,
    const std::function<void(const RemovedSoFar&)>& report);

// FAILED_PRECONDITION: a system bucket, or a definition or a tenant mentions the bucket's name.
Status CheckUnusedOnOlderNode(Session* session, const std::string& bucket);
Status RemoveBucketThroughOlderNode(Session* session, const std::string& bucket);

}  // namespace carillon
