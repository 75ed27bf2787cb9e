#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/model/chunk_info.h"

// What the manifest of kDictionaryBucket lists: dictionaries, and marks that retire them
// (docs/FORMATS.md). No writer may start to use a retired dictionary. Pure.
namespace carillon {

inline constexpr EpochRange kDictionarySecond = {.first = Epoch(0), .limit = Epoch(1)};

// The content of every retirement mark, the small chunk that records that a dictionary is retired.
inline constexpr std::string_view kRetirementValue = "retired\n";
// The key of the mark that retires `dictionary` at `now`, which is in seconds since 1970.
ChunkKey RetirementKeyOf(ChunkKey dictionary, std::uint64_t now);

struct StoredDictionary {
  ChunkInfo chunk;
  std::vector<ChunkKey> marks = {};  // more than one if it was retired twice at once
  // When it was first retired, in seconds since 1970, rounded up to a minute.
  std::optional<std::uint64_t> retired_at = {};
};
// Returns the dictionaries in a listing of kDictionaryBucket, ordered by key.
std::vector<StoredDictionary> DictionariesOf(const std::vector<Second>& seconds);

// Filters a listing of kDictionaryBucket down to the dictionaries that writers may still start to
// use, that is, those that are not retired.
void LeaveOutRetired(std::vector<Second>* seconds);

}  // namespace carillon
