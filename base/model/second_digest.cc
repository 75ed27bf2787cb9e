#include "base/model/second_digest.h"

#include "base/coding.h"
#include "base/hash.h"

namespace carillon {

std::uint64_t DigestWith(std::uint64_t digest, const Second& second) {
  Bytes bytes;
  PutFixed(&bytes, digest);
  PutFixed(&bytes, second.epoch.value());
  PutFixed(&bytes, second.revision);
  bytes += second.dc;
  return Hash64(bytes);
}

std::uint64_t DigestOfListed(const std::vector<ChunkInfo>& chunks,
                             std::span<const ChunkKey> removed) {
  std::vector<ChunkInfo> removals;
  removals.reserve(removed.size());
  for (const ChunkKey& key : removed) removals.push_back(RemovalLine(key));
  return (RevisionOf(chunks) + RevisionOf(removals)) | 1;
}

}  // namespace carillon
