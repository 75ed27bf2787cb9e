#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/model/listings.h"
#include "base/time/clock.h"

namespace carillon {

class BasicBucketStore;
class NodeLoop;
class Store;

// Keeps the losses in the cluster state (ring/state/losses.h) up to date with what this node knows:
//
//   * A reader has met a listed chunk that no node returns (SuspectLoss). A list of that second
//     must confirm it, because a client can claim that any key is listed. Other bytes that hold
//     the chunk's events are no loss: they are merged, as are two such entries (MergeChunk).
//   * The store has found new damage in a closed loss. No reader would meet that chunk, because
//     lists leave out the missing chunks of a closed loss.
//   * An admin has accepted a loss of this node's store (storage/accepted_loss.h).
//   * A loss gets its end once no running node is being removed, and goes when the ttl passes it.
//
// Threads: one caller at a time, which may wait for seconds. A poll without losses does no I/O.
class LossRecorder {
 public:
  // `node`, `store`, `buckets`, and `clock` outlive it. `directories`: the node's data directories.
  // Create it before the node serves, because the damage that the store knows by then counts as
  // old.
  LossRecorder(NodeLoop* node, const Store* store, BasicBucketStore* buckets, const Clock* clock,
               std::vector<std::string> directories);

  void Poll();

 private:
  // The store's counts of quarantined records and of missing segments.
  using DamageCounts = std::pair<std::uint64_t, std::uint64_t>;

  // nullopt: there is no complete list now.
  std::optional<std::vector<ChunkInfo>> ListLost(const std::string& bucket, Epoch second,
                                                 LostChunks lost);
  StatusOr<bool> Merge(const std::string& bucket, const ChunkInfo& entry);
  bool RecordLostSecond(const std::string& bucket, Epoch second);
  void RecordNewDamage();
  bool RecordAcceptedLoss(const std::string& directory);
  void UpdateLosses();

  NodeLoop* const node_;
  const Store* const store_;
  BasicBucketStore* const buckets_;
  const Clock* const clock_;
  std::vector<std::string> unchecked_;  // directories that may have an accepted loss
  std::optional<DamageCounts> counts_;  // when `damaged_` was found; nullopt: it must be done again
  std::unordered_set<std::uint64_t> damaged_;  // hashes of the damaged chunks that are not new
};

}  // namespace carillon
