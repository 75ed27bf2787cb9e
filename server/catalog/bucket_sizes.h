#pragma once

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/catalog_host.h"

namespace carillon {

// Returns the size of each bucket. Cost: reads the stored event counts of all buckets, and lists
// the hours that have no stored counts.
Status ListBucketSizes(const CatalogCall& call, const v1::ListBucketSizesRequest& request,
                       v1::ListBucketSizesResponse* response);

}  // namespace carillon
