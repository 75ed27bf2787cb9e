#include "base/second_digest.h"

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

}  // namespace carillon
