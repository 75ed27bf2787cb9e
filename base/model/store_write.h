#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"

// What is to be stored, as it goes from the node that is asked, between nodes, and to the disk.
namespace carillon {

// How a key is hashed to the ring: the top 16 bits of its hash (HashOfKey of base/hash.h), which
// alone count for the store; `partition` is their top bits, as the caller numbers partitions.
struct StorePlace {
  PartitionId partition;
  std::uint16_t ring_position = 0;
};

struct ChunkWrite {
  StorePlace place;
  std::string bucket;
  ChunkKey key;
  Rope value;                     // empty: the chunk is removed, for good
  std::uint32_t value_crc = 0;    // checked by the caller; checked again by every reader
  std::uint64_t ttl_seconds = 0;  // 0: for ever
  SyncMode sync = SyncMode::kAlways;
  // Other bytes under the key give way to these; else they stay, and this write is refused. Only
  // for bytes that no others can win against (docs/design/0012-one-key-one-value.md). A removal
  // always replaces, and is never replaced. The same bytes are replaced if they would expire
  // sooner.
  bool replaces = false;
  // A full disk takes it into half of the space that it keeps free, because a drop waits for it.
  // Known on this node alone.
  bool uses_reserve = false;
};

// A chunk that its manifest calls removed, and that may still be stored at its homes.
struct OpenRemoval {
  std::string bucket;
  ChunkKey chunk;
  friend auto operator<=>(const OpenRemoval&, const OpenRemoval&) = default;
};

struct CommitWrite {
  StorePlace place;
  Commit commit;
  std::uint64_t ttl_seconds = 0;
  SyncMode sync = SyncMode::kAlways;
  // Lines that another home has: those of removed chunks are stored, too. Else a commit of a chunk
  // that was removed is refused with ALREADY_EXISTS. Known on this node alone.
  bool merges = false;
  bool uses_reserve = false;  // as in ChunkWrite
};

}  // namespace carillon
