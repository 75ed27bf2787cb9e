#pragma once

#include <cstdint>

#include "base/chunk_info.h"

namespace carillon {

// Extends `digest`, the digest of the seconds before `second`, by that second. The result changes
// with the order of the seconds and with each revision. Stored keys of views contain it.
std::uint64_t DigestWith(std::uint64_t digest, const Second& second);

}  // namespace carillon
