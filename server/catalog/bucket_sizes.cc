#include "server/catalog/bucket_sizes.h"

#include "server/query/counts/count_block.h"

namespace carillon {

Status ListBucketSizes(const CatalogCall& call, const v1::ListBucketSizesRequest& /*request*/,
                       v1::ListBucketSizesResponse* response) {
  BucketSizes sizes = call.host->CountSizes();
  for (const auto& [name, totals] : sizes.buckets) {
    v1::BucketSize* const size = response->add_sizes();
    size->set_name(name);
    size->set_events(totals.events);
    size->set_raw_bytes(totals.raw_bytes);
    size->set_value_bytes(totals.value_bytes);
    if (sizes.cluster_bytes) size->set_cluster_bytes((*sizes.cluster_bytes)[name]);
    if (const auto overhead = sizes.overhead_bytes.find(name);
        overhead != sizes.overhead_bytes.end()) {
      size->set_disk_bytes(totals.value_bytes + overhead->second);
    }
  }
  response->set_partial(sizes.partial);
  return OkStatus();
}

}  // namespace carillon
