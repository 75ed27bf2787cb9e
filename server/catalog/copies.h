#pragma once

#include <string>
#include <vector>

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/catalog_host.h"

// The calls about replications and backups, as catalog.proto describes them.
// Threads: any that may wait for the cluster.
namespace carillon {

Status ReportCopy(const CatalogCall& call, const v1::ReportCopyRequest& request,
                  v1::ReportCopyResponse* response);
Status ListCopies(const CatalogCall& call, const v1::ListCopiesRequest& request,
                  v1::ListCopiesResponse* response);
Status RemoveCopy(const CatalogCall& call, const v1::RemoveCopyRequest& request,
                  v1::RemoveCopyResponse* response);
Status GetBucketRemoval(const CatalogCall& call, const v1::GetBucketRemovalRequest& request,
                        v1::GetBucketRemovalResponse* response);

// Fails if `range` of the bucket is replicated into this cluster, because only the source cluster
// may delete such events (proto/replicated_dc.h).
Status CheckNotReplicated(CatalogHost* host, const std::string& bucket, const std::string& dc,
                          const EpochRange& range);
// Returns the warnings for a user who deletes events of `bucket`: one for each backup of the bucket
// that reports its status to the cluster, because that backup keeps the events until it is pruned.
StatusOr<std::vector<std::string>> WarningsOfBackups(CatalogHost* host, const std::string& bucket);
// FAILED_PRECONDITION: a replication writes to `bucket`, so the bucket must stay.
Status CheckNoReplication(CatalogHost* host, const std::string& bucket);

// One warning for each export, backup, hook, and group that may never learn of a deletion in
// `bucket` that begins at `first`: its events are hidden or expired, or expire before it looks.
StatusOr<std::vector<std::string>> WarningsOfMissedDeletion(CatalogHost* host,
                                                            const std::string& bucket, Epoch first);

}  // namespace carillon
