#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/chunk/dictionary.h"
#include "feed/jobs/refill.h"
#include "feed/services/cluster/cluster_side.h"
#include "feed/services/cluster/remaining_loss.h"

namespace carillon {

// A bucket of a cluster as the target of a copy that may bring lost events back.
//
// The cluster itself stores and commits each chunk that a loss may have taken, so that it can apply
// its deletions (feed/jobs/refill.h). Such a chunk is visible once FinishPuts returns.
//
// Threads: one caller at a time. Memory: that of ClusterSide, and kMaxRefillBytes.
class RefillTarget final : public ClusterSide {
 public:
  // Returns OldChunk::written_at of a chunk. nullopt: its put undoes a deletion, and is no refill.
  using WrittenAt = std::function<std::optional<std::uint64_t>(const ChunkKey&)>;

  // Without `written_at`, the chunks' times are not known. The other arguments are those of
  // ClusterSide.
  RefillTarget(Environment* environment, Client* client, Catalog* catalog, RefillRequest request,
               WrittenAt written_at = {}, std::string label = {});

  // Without an open loss, it names the chunks that were given up, because their entries hold keys.
  StatusOr<SidePage> ListSeconds(const EpochRange& range, const CopyFilter& filter,
                                 Detail detail) override {
    return List(range, filter, detail, /*separate_lost=*/!edges() || !losses().empty());
  }
  bool TakeRemovedDictionary(const ChunkKey& chunk, const Bytes& bytes) override;
  void StartPut(const ChunkInfo& chunk, SharedBytes value) override;
  std::vector<Status> FinishPuts() override;
  std::vector<Status> CommitAll(const std::vector<Commit>& commits) override;

  // The events that deletions have taken out of the refilled chunks.
  std::uint64_t deleted_events() const { return deleted_events_; }

  // As DescribeRemainingLoss, with the lost chunks that its commits have met.
  RemainingLoss DescribeRest(const EpochRange& range, const CopyFilter& filter) {
    return DescribeRemainingLoss(this, range, filter, refused_);
  }

 private:
  // The keys in `refused_` of `chunk`, its predecessors, and its successors.
  std::vector<ChunkKey> FindRefused(const ChunkKey& chunk) const;
  // nullopt: the chunk is put as it is.
  StatusOr<std::optional<OldChunk>> ToRefill(const ChunkInfo& chunk, const SharedBytes& value);
  void SendWaiting();
  void NoteCommit(const Commit& commit, const Status& result);

  Catalog* const refill_calls_;
  const RefillRequest request_;
  const WrittenAt written_at_;
  std::map<ChunkKey, std::shared_ptr<const Dictionary>> removed_dictionaries_;
  std::vector<std::optional<Status>> puts_;  // their results; nullopt: ClusterSide has it
  std::vector<OldChunk> waiting_;
  std::vector<std::size_t> waiting_puts_;  // for each of `waiting_`, its index in `puts_`
  std::size_t waiting_bytes_ = 0;
  Status refill_outage_;                   // of this batch
  std::set<ChunkKey> refilled_;            // by the last batch; its commits leave them out
  std::map<ChunkKey, ChunkInfo> refused_;  // lost chunks that commits have met, and that stay lost
  std::uint64_t deleted_events_ = 0;
};

}  // namespace carillon
