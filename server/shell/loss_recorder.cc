#include "server/shell/loss_recorder.h"

#include <algorithm>
#include <future>
#include <memory>
#include <optional>

#include "base/chunk/chunk_rewrite.h"
#include "base/hash.h"
#include "base/model/epoch_set.h"
#include "ring/state/bucket_ttl.h"
#include "ring/state/losses.h"
#include "server/node/node.h"
#include "server/node/node_view.h"
#include "server/shell/node_loop.h"
#include "server/shell/state_change.h"
#include "storage/accepted_loss.h"
#include "storage/store.h"

namespace carillon {
namespace {

std::pair<std::uint64_t, std::uint64_t> DamageCountsOf(const Store& store) {
  const StoreStats stats = store.stats();
  return {stats.records_quarantined, stats.segments_missing};
}

std::vector<SyncEntry> DamagedChunksOf(const Store& store) {
  std::vector<SyncEntry> chunks;
  for (std::uint32_t p = 0; p < 1U << store.partition_bits(); ++p) {
    for (SyncEntry& entry : store.DamagedEntries(PartitionId(static_cast<std::uint16_t>(p)))) {
      if (entry.kind == SyncEntry::Kind::kChunk) chunks.push_back(std::move(entry));
    }
  }
  return chunks;
}

std::uint64_t HashOfDamaged(const SyncEntry& chunk) {
  return Hash64(chunk.bucket + " " + ToString(chunk.info.key));
}

}  // namespace

LossRecorder::LossRecorder(NodeLoop* node, const Store* store, BasicBucketStore* buckets,
                           const Clock* clock, std::vector<std::string> directories)
    : node_(node),
      store_(store),
      buckets_(buckets),
      clock_(clock),
      unchecked_(std::move(directories)),
      counts_(DamageCountsOf(*store)) {
  for (const SyncEntry& chunk : DamagedChunksOf(*store)) damaged_.insert(HashOfDamaged(chunk));
}

void LossRecorder::Poll() {
  for (const MergeChunk& one : node_->TakeChunksToMerge()) {
    // A reader that fails because of such a chunk brings it up again.
    if (!Merge(one.bucket, one.entry).ok()) break;
  }
  const auto suspected = node_->TakeSuspectedLosses();
  for (const auto& [bucket, second] : suspected) {
    const std::uint64_t now = WallSeconds(clock_->WallNow());
    if (!WithLostSecond(*node_->state(), bucket, second, now).ok()) continue;
    // After a failure, the next reader of that second raises the suspicion again.
    const auto lost = ListLost(bucket, second, LostChunks::kSought);
    const auto is_gone = [&](const ChunkInfo& entry) {
      return !Merge(bucket, entry).value_or(true);
    };
    if (lost && std::ranges::any_of(*lost, is_gone) && !RecordLostSecond(bucket, second)) break;
  }
  RecordNewDamage();
  std::erase_if(unchecked_, [this](const std::string& one) { return RecordAcceptedLoss(one); });
  if (!node_->state()->losses.empty()) UpdateLosses();
}

StatusOr<bool> LossRecorder::Merge(const std::string& bucket, const ChunkInfo& entry) {
  const SharedState state = node_->state();
  const BucketProperties* const properties = state->FindBucket(bucket);
  if (properties == nullptr) return true;
  ChunkOpener opener(buckets_);
  return MergeCompressions(&opener, bucket, entry, properties->max_chunk_bytes);
}

bool LossRecorder::RecordLostSecond(const std::string& bucket, Epoch second) {
  const std::uint64_t now = WallSeconds(clock_->WallNow());
  return AwaitStateChange(node_, *clock_, [bucket, second, now](const ClusterState& state) {
    return WithLostSecond(state, bucket, second, now);
  });
}

void LossRecorder::RecordNewDamage() {
  const DamageCounts counts = DamageCountsOf(*store_);
  if (std::exchange(counts_, counts) == counts) return;
  std::unordered_set<std::uint64_t> handled;
  const auto handle = [this](const SyncEntry& chunk) {
    const Epoch second = chunk.info.key.epoch;
    const std::uint64_t now = WallSeconds(clock_->WallNow());
    if (!EdgesOf(*node_->state(), chunk.bucket, now).ExcusesMissingChunkAt(second)) return true;
    if (!counts_) return false;  // one failure ends the attempts of this poll
    const auto lost = ListLost(chunk.bucket, second, LostChunks::kListed);
    if (!lost) return false;
    const bool is_lost = std::ranges::count(*lost, chunk.info.key, &ChunkInfo::key) > 0;
    return !is_lost || RecordLostSecond(chunk.bucket, second);
  };
  for (const SyncEntry& chunk : DamagedChunksOf(*store_)) {
    const std::uint64_t hash = HashOfDamaged(chunk);
    if (damaged_.contains(hash) || handle(chunk)) {
      handled.insert(hash);
    } else {
      counts_.reset();
    }
  }
  damaged_ = std::move(handled);
}

std::optional<std::vector<ChunkInfo>> LossRecorder::ListLost(const std::string& bucket,
                                                             Epoch second, LostChunks lost) {
  using Lost = std::optional<std::vector<ChunkInfo>>;
  const auto answer = std::make_shared<std::promise<Lost>>();
  std::future<Lost> future = answer->get_future();
  const RequestId request = node_->NewRequest();
  node_->Ask(request,
             ListSecondsInput{.request = request,
                              .bucket = bucket,
                              .range = EpochsFrom(second.value(), second.value() + 1),
                              .filter = {},
                              .handles_partial = true,
                              .lost = lost},
             [answer](const Answer& done) {
               const auto* const page = std::get_if<SecondsAnswer>(&done.value);
               answer->set_value(page == nullptr || page->partial ? Lost() : Lost(page->lost));
             });
  return future.wait_for(std::chrono::seconds(2)) == std::future_status::ready ? future.get()
                                                                               : Lost();
}

// True: nothing is left to do.
bool LossRecorder::RecordAcceptedLoss(const std::string& directory) {
  const StatusOr<std::optional<EpochRange>> seconds =
      ReadAcceptedLoss(MachineFileSystem(), directory);
  if (!seconds.ok() || !*seconds) return seconds.ok();
  const auto record = [seconds = **seconds](const ClusterState& state) {
    return WithDiskGivenUp(state, seconds);
  };
  return AwaitStateChange(node_, *clock_, record) &&
         ForgetAcceptedLoss(MachineFileSystem(), directory).ok();
}

void LossRecorder::UpdateLosses() {
  bool gives_up_more = false;
  node_->Look([&](const Node& node) {
    gives_up_more = RemovesRunningNode(node.state(), PlanFactsOf(node));
  });
  std::optional<Epoch> end;
  if (!gives_up_more) end = Epoch(WallSeconds(clock_->WallNow()) + 1);
  const std::uint64_t settled = WallSeconds(clock_->SettledNow().value_or(WallTime()));
  AwaitStateChange(node_, *clock_, [end, settled](const ClusterState& state) {
    return WithLossesUpdated(state, end, settled);
  });
}

}  // namespace carillon
