#include "feed/services/cluster/remaining_loss.h"

#include <algorithm>

#include "base/model/loss_warning.h"
#include "base/text/units.h"
#include "feed/services/copy/time_text.h"

namespace carillon {
namespace {

Status CountLostChunks(CopySide* side, EpochRange range, const CopyFilter& filter,
                       LostTally* tally) {
  while (range.first < range.limit) {
    ASSIGN_OR_RETURN(const SidePage page,
                     side->ListSeconds(range, filter, CopySide::Detail::kDigests));
    for (const SideSecond& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (second.lost.contains(chunk.key)) tally->Add(chunk);
      }
    }
    range.first = page.next_from.value_or(range.limit);
  }
  return OkStatus();
}

}  // namespace

std::string AdviceToCloseLoss(const std::string& bucket) {
  return "if no other backup, cluster, or file has more of them, close the loss: " +
         CommandToCloseLoss(bucket);
}

void LostTally::Add(const ChunkInfo& chunk) {
  ++chunks;
  events += chunk.events;
  seconds = {.first = std::min(seconds.first, chunk.key.epoch),
             .limit = std::max(seconds.limit, Epoch(chunk.key.epoch.value() + 1))};
}

RemainingLoss DescribeRemainingLoss(ClusterSide* bucket, const EpochRange& range,
                                    const CopyFilter& filter,
                                    const std::map<ChunkKey, ChunkInfo>& refused) {
  const std::string& name = bucket->bucket();
  Status counted = bucket->GetBucket().status();
  const BucketEdges now = bucket->edges().value_or(BucketEdges());
  std::vector<BucketLoss> open = now.LossesIn(range);
  std::erase_if(open, [](const BucketLoss& one) { return one.cause == LossCause::kEarlyRemoval; });
  EpochSet seconds;
  for (const BucketLoss& loss : open) {
    seconds.Add({.first = std::max(loss.seconds.first, range.first),
                 .limit = std::min(loss.seconds.limit, range.limit)});
  }
  LostTally lost;
  for (const EpochRange& part : seconds.ranges()) {
    if (counted.ok()) counted = CountLostChunks(bucket, part, filter, &lost);
  }
  for (const auto& [key, chunk] : refused) {
    if (!now.HasOpenLossAt(key.epoch)) lost.Add(chunk);
  }
  std::vector<std::string> sentences;
  if (lost.chunks > 0) {
    sentences.push_back(
        fmt::format("bucket {} still lacks {} in {}, from {} to {}", name,
                    Counted(lost.events, "event"), Counted(lost.chunks, "lost chunk"),
                    TimeText(lost.seconds.first.value()), TimeText(lost.seconds.limit.value())));
  }
  if (open.empty()) return {.sentences = std::move(sentences)};
  if (!counted.ok()) {
    sentences.push_back(
        fmt::format("cannot count the lost chunks of bucket {}: {}", name, Message(counted)));
  } else if (lost.chunks == 0) {
    return {.sentences = {fmt::format("bucket {} lists no lost chunk in these seconds; events "
                                      "whose manifest is lost cannot be counted; {}",
                                      name, AdviceToCloseLoss(name))},
            .is_warning = false};
  }
  sentences.back() += "; events whose manifest is lost cannot be counted";
  for (const BucketLoss& loss : open) sentences.push_back(DescribeLoss(name, loss));
  sentences.back() += "; " + AdviceToCloseLoss(name);
  return {.sentences = std::move(sentences)};
}

}  // namespace carillon
