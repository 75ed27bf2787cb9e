#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace carillon {

// Bytes as people write them: "512000", "512k", "1.5 MB" (powers of 1000), "8MiB" (powers of 1024);
// upper and lower case are one, and the B may be left out. INVALID_ARGUMENT names the units.
StatusOr<std::uint64_t> ParseByteSize(std::string_view text);

}  // namespace carillon
