#pragma once

#include <string>

#include "carillon/v1/catalog.pb.h"
#include "server/catalog/catalog_host.h"

namespace carillon {

// The bucket that the request names, or the default one.
std::string BucketOfWriters(const v1::ListWritersRequest& request);

// Returns the writers of a bucket to a caller who may read it. Cost: a list of one second, and a
// request to each node.
Status ListWriters(const CatalogCall& call, const v1::ListWritersRequest& request,
                   v1::ListWritersResponse* response);

}  // namespace carillon
