#pragma once

#include <memory>
#include <string>

#include "storage/rocksdb_key_value.h"
#include "storage/store.h"

namespace carillon {

// A store that a benchmark opens itself, while no node runs on the directory.
struct StoppedStore {
  // Opens the store of a stopped node, or creates one. Of `options`, it sets the files, indexes,
  // clock, directories, identity, seed, and min_free.
  static StatusOr<StoppedStore> Open(const std::string& directory, StoreOptions options = {},
                                     const RocksdbOptions& index = {});
  Store* operator->() const { return store.get(); }

  std::unique_ptr<KeyValueFactory> indexes;
  std::unique_ptr<Store> store;
};

// Builds the storage request that a node issues for a put of a chunk. `crc` is the CRC32C of
// `value`.
WriteRequest ChunkWriteOf(const std::string& bucket, const ChunkKey& key, const SharedBytes& value,
                          std::uint32_t crc, std::uint64_t ttl_seconds, SyncMode sync);

}  // namespace carillon
