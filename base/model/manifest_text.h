#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/model/completeness.h"
#include "base/text/json_writer.h"

// A second's manifest as people name it and read it. Pure.
namespace carillon {

// The reverse of ManifestKey; the result has no chunks. INVALID_ARGUMENT: `key` is not EPOCH-DC.
StatusOr<Second> ParseManifestKey(std::string_view key);

// Adds the member `without` with the names of missing writers, unless there are none.
void AddWithout(const std::vector<std::string>& names, JsonWriter* json);

// Returns the name of the node that a reader asks first for a chunk.
using PrimaryOf = std::function<std::string(const ChunkKey&)>;

// One line of JSON with the manifest `key`, whose chunks have the members of a commit's. With
// `primary_of`, it has `primaries`. `listed` and `without` are of a list of only that second and
// dc. NOT_FOUND: it is empty. UNAVAILABLE: it `is_partial`.
StatusOr<std::string> ManifestJson(std::string_view key, const std::vector<Second>& listed,
                                   std::span<const MissingWriter> without, bool is_partial,
                                   const PrimaryOf& primary_of = {});

}  // namespace carillon
