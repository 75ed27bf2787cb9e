#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "server/query/columns/column_upkeep.h"
#include "tests/sim/feed/sim_store.h"

namespace carillon {

// The column files of the bucket kSimBucketOfFeed. Each node runs the shipped ColumnUpkeep on its
// store's digests and on the cluster's lists, and calls it as ColumnKeeper does. A file is only the
// set of its chunks' keys, and no hour is too small for one. Files outlast a crash.
class SimColumns {
 public:
  SimColumns(ClusterShared* shared, Fibers* fibers, const SimStore::Nodes* nodes)
      : shared_(shared), fibers_(fibers), nodes_(nodes) {}

  // The keepers run until the fibers end.
  void Start();
  // In the files of the cluster's members.
  std::set<ChunkKey> ChunksInFiles() const;

 private:
  class Keeper;  // of one life of a node
  struct File {
    std::set<ChunkKey> chunks;
    std::optional<Digest> completed_at;  // the hour's digest; nullopt: the file has no stamp
    std::uint64_t expires_at = 0;
  };
  using Files = std::map<HourName, File>;

  ClusterShared* const shared_;
  Fibers* const fibers_;
  const SimStore::Nodes* const nodes_;
  std::map<std::size_t, Files> files_;  // by the node's number
};

}  // namespace carillon
