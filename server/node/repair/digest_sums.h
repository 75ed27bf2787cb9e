#pragma once

#include <span>

#include "ring/placement/bucket_replicas.h"
#include "server/node/protocol/peer_messages.h"

// Sums of a partition's digests, without bucket and hour. Pure.
namespace carillon {

inline void AddDigest(const DigestLine& line, DigestLine* sum) {
  sum->count += line.count;
  sum->sum.low ^= line.sum.low;
  sum->sum.high ^= line.sum.high;
}

// The sum of the digests of `self` that anti-entropy compares with the same sum of `other`. It
// leaves out the buckets that only `self` is meant to keep. So the two sums agree at rest, and
// differ while one of the nodes has a surplus copy.
inline DigestLine ComparedSum(const ClusterState& state, PartitionId partition,
                              std::span<const DigestLine> lines, const NodeId& self,
                              const NodeId& other) {
  DigestLine sum;
  for (const DigestLine& line : lines) {
    if (IsReplica(state, partition, line.bucket, other) ||
        !IsReplica(state, partition, line.bucket, self)) {
      AddDigest(line, &sum);
    }
  }
  return sum;
}

}  // namespace carillon
