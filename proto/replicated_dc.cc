#include "proto/replicated_dc.h"

#include <algorithm>

#include "base/model/bucket_edges.h"
#include "carillon/v1/catalog.pb.h"

namespace carillon {

Status CheckNotReplicated(std::span<const v1::Copy> copies, const std::string& bucket,
                          const std::string& dc, const EpochRange& range,
                          std::uint64_t now_seconds) {
  for (const v1::Copy& copy : copies) {
    if (copy.kind() != "replication" || copy.bucket() != bucket) continue;
    if (!dc.empty() && dc != copy.dc()) continue;
    const v1::Replication& link = copy.replication();
    Epoch first_followed =
        std::max(Epoch(link.since()),
                 EdgesOf({.ttl_seconds = link.source_ttl_seconds()}, now_seconds).shown);
    // After a change of a ttl, the replication also misses later seconds, and reports that.
    for (const v1::Deletion& missed : link.deletions_to_repeat()) {
      first_followed = std::max(first_followed, Epoch(missed.to()));
    }
    if (range.limit <= first_followed) continue;
    return FailedPrecondition(
        "dc {} of bucket {} is replicated from {}: change it there, and this cluster follows{}. If "
        "that replication has ended, run carillon replicate remove {}",
        copy.dc(), bucket, copy.peer(), dc.empty() ? ". Here, select another dc with --dc" : "",
        copy.name());
  }
  return OkStatus();
}

}  // namespace carillon
