#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "base/bytes.h"
#include "base/model/chunk_key.h"
#include "feed/services/exports/exported_events.h"

namespace carillon {

// The events that an erasure has left in an exported file. The cluster may still have the erased
// ones, so a new version of the file takes only these from it.
//
// Pure. One caller at a time. Memory: a hash for each event.
class KeptEventSet {
 public:
  // The format of the file. If both flags are false, it is NDJSON without chunk keys.
  struct Format {
    bool is_parquet = false;
    bool with_key = false;
  };
  explicit KeptEventSet(Format format) : format_(format) {}

  // `event`: as it was read from the file.
  void Add(const KeyedEvent& event) { ++counts_[DigestOf(event.key, event.event)]; }
  // Returns the lines of a chunk that are in the set, and takes them out of it.
  Bytes Take(const ChunkKey& key, ByteSpan lines);

 private:
  std::uint64_t DigestOf(const ChunkKey& key, std::string_view stored) const;
  // An event as the file would have it.
  Bytes AsStored(std::string_view event) const;

  const Format format_;
  std::unordered_map<std::uint64_t, std::uint64_t> counts_;  // by DigestOf
};

}  // namespace carillon
