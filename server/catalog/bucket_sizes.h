#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/catalog_host.h"

namespace carillon {

// Cost: the stored counts of all buckets, and lists of the hours that have none.
Status ListBucketSizes(const CatalogCall& call, const v1::ListBucketSizesRequest& request,
                       v1::ListBucketSizesResponse* response);

}  // namespace carillon
