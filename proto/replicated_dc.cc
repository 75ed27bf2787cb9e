#include "proto/replicated_dc.h"

#include <algorithm>

#include "carillon/v1/catalog.pb.h"

namespace carillon {

Status CheckNotReplicated(std::span<const v1::Copy> copies, const std::string& bucket,
                          const std::string& dc, const EpochRange& range,
                          std::uint64_t now_seconds) {
  for (const v1::Copy& copy : copies) {
    if (copy.kind() != "replication" || copy.bucket() != bucket) continue;
    if (!dc.empty() && dc != copy.dc()) continue;
    const v1::Replication& link = copy.replication();
    const std::uint64_t ttl = link.source_ttl_seconds();
    const std::uint64_t first_kept = ttl == 0 ? 0 : now_seconds - std::min(now_seconds, ttl);
    if (range.limit.value() <= std::max(link.since(), first_kept)) continue;
    return FailedPrecondition(
        "dc {} of bucket {} is replicated from {}: change it there, and this cluster follows{}. If "
        "that replication has ended, run carillon replicate remove {}",
        copy.dc(), bucket, copy.peer(), dc.empty() ? ". Here, select another dc with --dc" : "",
        copy.name());
  }
  return OkStatus();
}

}  // namespace carillon
