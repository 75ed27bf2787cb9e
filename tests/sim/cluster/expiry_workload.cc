#include "tests/sim/cluster/expiry_workload.h"

#include "base/checksum.h"
#include "tests/sim/cluster/cluster_history.h"

namespace carillon {

void ExpiryWorkload::Start() {
  if (!shared_->settings.expiry) return;
  shared_->events.After(shared_->random.Below(200 * kMillisecond), [this] {
    if (stopped_) return;
    Put();
    Start();
  });
}

// Without retries: a write that fails half-way must expire like any other.
void ExpiryWorkload::Put() {
  ClusterNode* node = (*nodes_)[shared_->random.Below(nodes_->size())].get();
  if (!node->is_serving()) return;
  const Bytes value = fmt::format("value {}", ++last_);
  const ChunkInfo info{
      .key = {.epoch = Epoch(MachineClock::kWallBegin.count() + shared_->events.now() / kSecond),
              .dc = "1",
              .cell = "c",
              .type = kSimBucketOfExpiry,
              .subtype = "",
              .number = last_},
      .events = 1,
      .raw_bytes = value.size(),
      .value_bytes = static_cast<std::uint32_t>(value.size()),
      .value_crc = Crc32c(value)};
  PutChunkInput put;
  put.request = node->NewRequest();
  put.bucket = kSimBucketOfExpiry;
  put.key = ToString(info.key);
  put.value = Rope(value);
  put.value_crc = put.computed_crc = info.value_crc;
  const RequestId request = put.request;
  node->Ask(request, std::move(put), [this, node, info](const Answer& stored) {
    if (!stored.status.ok() || !node->is_serving()) return;
    CommitInput commit;
    commit.request = node->NewRequest();
    commit.commit = {
        .bucket = kSimBucketOfExpiry, .epoch = info.key.epoch, .dc = info.key.dc, .chunks = {info}};
    const RequestId next = commit.request;
    node->Ask(next, std::move(commit),
              [this](const Answer& answer) { committed_ += answer.status.ok() ? 1 : 0; });
  });
}

std::string ExpiryWorkload::Unrest() const {
  if (!shared_->settings.expiry) return "";
  for (const auto& node : *nodes_) {
    if (!node->is_up() || shared_->ring.newest()->FindMember(node->id()) == nullptr) continue;
    const Store& store = *node->machine()->store;
    if (store.stats().segments_missing > 0) {
      return fmt::format("node {} misses a segment", node->number());
    }
    const auto held = store.HeldPartitions();
    for (const PartitionId partition : held.value()) {
      if (store.ListDigestsOf(partition, kSimBucketOfExpiry, 0, 1).value().empty()) continue;
      return fmt::format("node {} counts expired entries in partition {}", node->number(),
                         partition);
    }
  }
  return "";
}

}  // namespace carillon
