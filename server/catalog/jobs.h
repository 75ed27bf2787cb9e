#pragma once

#include <string>

#include "carillon/v1/jobs.pb.h"
#include "server/catalog/catalog_host.h"

// The calls of jobs.proto. Threads: any that may wait for the cluster.
namespace carillon {

Status StartDeletion(const CatalogCall& call, const v1::StartDeletionRequest& request,
                     v1::StartDeletionResponse* response);
Status StartBucketRemoval(const CatalogCall& call, const v1::StartBucketRemovalRequest& request,
                          v1::StartBucketRemovalResponse* response);
Status ListJobs(const CatalogCall& call, const v1::ListJobsRequest& request,
                v1::ListJobsResponse* response);
Status GetJob(const CatalogCall& call, const v1::GetJobRequest& request,
              v1::GetJobResponse* response);

// Waits briefly until this node's cluster state shows the bucket as closed for removal, which
// another node may have done. NOT_FOUND: no such bucket. FAILED_PRECONDITION: it is not closed.
Status AwaitClosedBucket(CatalogHost* host, const std::string& bucket);

// Closes a bucket even if it is in use, starts its removal, and waits for the end.
// NOT_FOUND: no such bucket. UNAVAILABLE: the removal takes long, and continues; call it again.
Status RemoveBucketAndWait(CatalogHost* host, const std::string& bucket);

}  // namespace carillon
