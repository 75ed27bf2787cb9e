#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_info.h"

// A second's manifest as people name it and read it. Pure.
namespace carillon {

// The reverse of ManifestKey; the result has no chunks. INVALID_ARGUMENT: `key` is not EPOCH-DC.
StatusOr<Second> ParseManifestKey(std::string_view key);

// One line of JSON with the manifest `key`, whose chunks have the members of a commit's. `listed`
// is a list of only that second and dc. NOT_FOUND: it is empty. UNAVAILABLE: it `is_partial`.
StatusOr<std::string> ManifestJson(std::string_view key, const std::vector<Second>& listed,
                                   bool is_partial);

}  // namespace carillon
