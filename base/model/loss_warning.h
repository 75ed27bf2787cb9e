#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/bucket_edges.h"

// How every interface words a bucket's losses. Pure.
namespace carillon {

// "a node was given up with --accept-loss", and so on.
std::string_view TextOfLossCause(LossCause cause);

// "events of BUCKET before TIME may be missing: CAUSE".
std::string DescribeLoss(std::string_view bucket, const BucketLoss& loss);

// One warning for each loss that may have taken events of `range`.
std::vector<std::string> LossWarnings(std::string_view bucket, const BucketEdges& edges,
                                      const EpochRange& range);

// The command that ends the warnings of a bucket's recorded losses.
std::string CommandToCloseLoss(std::string_view bucket);

}  // namespace carillon
