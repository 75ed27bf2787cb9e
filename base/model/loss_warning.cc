#include "base/model/loss_warning.h"

#include <cstdint>

#include <fmt/format.h>

#include "base/time/event_time.h"

namespace carillon {
namespace {

std::string TextOfLossEdge(Epoch epoch) {
  return TextOfTime(static_cast<std::int64_t>(epoch.value()) * 1'000'000);
}

}  // namespace

std::string_view TextOfLossCause(LossCause cause) {
  switch (cause) {
    case LossCause::kEarlyRemoval:
      return "they were removed early to free disk space (watermark_free_percent)";
    case LossCause::kNodeGivenUp:
      return "a node was given up with --accept-loss";
    case LossCause::kForcedRecovery:
      return "the cluster was recovered by force";
    case LossCause::kDiskGivenUp:
      return "a node has lost a disk or a file";
    case LossCause::kLostChunk:
      return "a listed chunk is on no node";
  }
  return "the cluster has recorded a loss";
}

std::string DescribeLoss(std::string_view bucket, const BucketLoss& loss) {
  std::string seconds;
  if (loss.seconds.first != Epoch()) seconds = " from " + TextOfLossEdge(loss.seconds.first);
  if (loss.IsDated()) {
    seconds += (seconds.empty() ? " before " : " to ") + TextOfLossEdge(loss.seconds.limit);
  }
  return fmt::format("events of {}{} may be missing: {}", bucket, seconds,
                     TextOfLossCause(loss.cause));
}

std::vector<std::string> LossWarnings(std::string_view bucket, const BucketEdges& edges,
                                      const EpochRange& range) {
  std::vector<std::string> warnings;
  for (const BucketLoss& loss : edges.LossesIn(range))
    warnings.push_back(DescribeLoss(bucket, loss));
  return warnings;
}

std::string CommandToCloseLoss(std::string_view bucket) {
  return fmt::format("carillon bucket close-loss {}", bucket);
}

}  // namespace carillon
