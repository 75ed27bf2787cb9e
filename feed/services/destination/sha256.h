#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"

namespace carillon {

// Returns the SHA-256 digest as 32 raw bytes.
std::string Sha256(ByteSpan bytes);
// Two lower-case digits for each byte.
std::string HexOf(std::string_view bytes);

}  // namespace carillon
