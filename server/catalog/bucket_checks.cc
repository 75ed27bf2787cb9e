#include "server/catalog/bucket_checks.h"

#include <utility>

#include "base/model/system_buckets.h"
#include "server/catalog/catalog_host.h"
#include "server/catalog/copies.h"
#include "server/catalog/jobs.h"

namespace carillon {

void IfBucketIsUnused(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                      ViewRemoval view, std::function<void(const Status&)> then) {
  if (catalog == nullptr) return then(OkStatus());
  const auto check = [bucket, view](const CatalogCall& call) {
    RETURN_IF_ERROR(CheckNoReplication(call.host, bucket));
    return CheckBucketUnused(call.store(), call.host->state()->tenants, bucket, view);
  };
  catalog->Run(std::move(caller), check, std::move(then));
}

void IfBucketMayChange(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                       const BucketChange& change, std::function<void(const Status&)> then) {
  if (catalog == nullptr || !IsSystemBucket(bucket)) return then(OkStatus());
  const auto check = [bucket, change](const CatalogCall& call) {
    return CheckBucketChange(call.store(), bucket, change);
  };
  catalog->Run(std::move(caller), check, std::move(then));
}

void FinishBucketRemoval(CatalogService* catalog, CallerRef caller, const std::string& bucket,
                         std::function<void(const Status&)> then) {
  if (catalog == nullptr) return then(Unimplemented("this node runs no jobs"));
  const auto finish = [bucket](const CatalogCall& call) {
    RETURN_IF_ERROR(AwaitClosedBucket(call.host, bucket));
    return call.host->RemoveBucket(bucket);
  };
  catalog->Run(std::move(caller), finish, std::move(then));
}

}  // namespace carillon
