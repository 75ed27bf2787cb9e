#pragma once

#include <functional>
#include <string>

#include "server/catalog/bucket_rules.h"
#include "server/catalog/catalog_service.h"

// The rules of bucket_rules.h for the threads that serve. Nothing here waits. `then` is called once
// with the verdict, from any thread, and must not block. Without a `catalog` the verdict is OK.
namespace carillon {

void IfBucketIsUnused(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                      ViewRemoval view, std::function<void(const Status&)> then);
void IfBucketMayChange(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                       const BucketChange& change, std::function<void(const Status&)> then);

// Removes a closed bucket with all its chunks. Errors: as of AwaitClosedBucket and
// RemoveBucketAndWait. UNIMPLEMENTED: there is no `catalog`.
void FinishBucketRemoval(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                         std::function<void(const Status&)> then);

}  // namespace carillon
