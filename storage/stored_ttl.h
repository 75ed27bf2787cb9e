#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "storage/store.h"

namespace carillon {

// Estimates how soon the stored records of `bucket` expire; they may have been written with another
// ttl than the bucket's current one, `ttl_seconds`. From each partition it samples one unexpired
// record, the oldest from the hour of `from` on. Returns the shortest of their ttls and
// `ttl_seconds`; 0 means forever. A partition that cannot be read is skipped. Cost: a few seeks for
// each partition, until it has sampled 16 records.
std::uint64_t ShortestStoredTtl(const Store& store, const std::string& bucket, Epoch from,
                                std::uint64_t ttl_seconds);

}  // namespace carillon
