#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "feed/bucket_store.h"
#include "ring/state/tenant_section.h"

// The changes of buckets that the catalog forbids, whoever asks for them.
// Threads: any that may wait for the cluster.
namespace carillon {

// The bucket that stores a view's rows may be removed only together with the view. The command line
// of 0.2.0 removes a view by closing that bucket with the RPC RemoveBucket, and removes the
// definition last.
enum class ViewRemoval : std::uint8_t { kNo, kYes };

// Whether a bucket may be closed and removed. OK if it is closed already, or does not exist.
// FAILED_PRECONDITION, with the reason: it is a system bucket or a view's own; a view, hook, group,
// unfinished export, alert, or tenant uses it; or a definition that may use it is unreadable.
// Cost: reads all definitions.
Status CheckBucketUnused(BucketStore* store, const TenantSection& tenants,
                         const std::string& bucket, ViewRemoval view = ViewRemoval::kNo);

// Removes the definitions of the finished exports of a bucket that is being removed. The exported
// files stay. A definition left behind would apply to a later bucket of this name, and would treat
// the events that the later bucket lacks as deleted.
Status RemoveFinishedExports(BucketStore* store, const std::string& bucket);

// FAILED_PRECONDITION: the change would damage a system bucket. Waits only if the bucket's name is
// reserved (IsSystemBucket).
Status CheckBucketChange(BucketStore* store, const std::string& bucket, const BucketChange& change);

// Returns a warning if a tenant's settings (`document`) are not valid TOML, because the node then
// cannot tell which buckets the tenant uses. Only collectors check the individual settings. Pure.
std::vector<std::string> WarningsOfTenantDocument(const std::string& document);

}  // namespace carillon
