#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/model/epoch_set.h"
#include "feed/services/cluster/cluster_side.h"

// What a restore, a replication, and a load say at the end of a refill.
namespace carillon {

struct LostTally {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  EpochRange seconds = {.first = kEveryEpoch.limit, .limit = Epoch()};  // the first to the last

  void Add(const ChunkInfo& chunk);
};

struct RemainingLoss {
  std::vector<std::string> sentences;  // none: the bucket has no loss
  bool is_warning = true;              // false: no listed chunk is lost; a manifest may be
};

// Says what `bucket` still lacks in `range`, and how to close its losses there. `refused`: chunks
// that commits have proved lost; a list finds only those of recorded losses. Cost: a list of the
// seconds of these losses.
RemainingLoss DescribeRemainingLoss(ClusterSide* bucket, const EpochRange& range,
                                    const CopyFilter& filter,
                                    const std::map<ChunkKey, ChunkInfo>& refused);

// "if no other backup, cluster, or file has more of them, close the loss: COMMAND".
std::string AdviceToCloseLoss(const std::string& bucket);

}  // namespace carillon
