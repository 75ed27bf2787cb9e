#include "tools/bench/stopped_store.h"

#include "base/random.h"
#include "ring/placement/hash_ring.h"
#include "storage/data_directory.h"

namespace carillon {

StatusOr<StoppedStore> StoppedStore::Open(const std::string& directory, StoreOptions options,
                                          const RocksdbOptions& index) {
  StoppedStore stopped{.indexes = NewRocksdbFactory(index)};
  options.files = MachineFileSystem();
  options.indexes = stopped.indexes.get();
  options.clock = &SystemClock();
  options.directories = {directory};
  ASSIGN_OR_RETURN(const auto identity, ReadIdentity(options.files, directory));
  options.identity =
      identity.value_or(StoreIdentity{.cluster = RandomUuid(), .node = RandomUuid()});
  options.random_seed = RandomSeed();
  options.min_free = 0;
  ASSIGN_OR_RETURN(stopped.store, Store::Open(options));
  return stopped;
}

WriteRequest ChunkWriteOf(const std::string& bucket, const ChunkKey& key, const SharedBytes& value,
                          std::uint32_t crc, std::uint64_t ttl_seconds, SyncMode sync) {
  const KeyHash hash = HashKey(bucket, ToString(key));
  WriteRequest request;
  request.chunk =
      ChunkWrite{.place = {.partition = PartitionOf(hash, StoreOptions().partition_bits),
                           .ring_position = RingPosition(hash)},
                 .bucket = bucket,
                 .key = key,
                 .value = Rope(value),
                 .value_crc = crc,
                 .ttl_seconds = ttl_seconds,
                 .sync = sync};
  return request;
}

}  // namespace carillon
