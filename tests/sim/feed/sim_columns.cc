#include "tests/sim/feed/sim_columns.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/model/expiry.h"
#include "server/local/local_inputs.h"
#include "tests/sim/cluster/cluster_history.h"

namespace carillon {

class SimColumns::Keeper : public std::enable_shared_from_this<Keeper> {
 public:
  Keeper(SimColumns* all, ClusterNode* node)
      : shared_(all->shared_),
        fibers_(all->fibers_),
        node_(node),
        files_(&all->files_[node->number()]),
        cluster_(shared_, fibers_, node) {}

  bool is_alive() const { return cluster_.is_alive(); }

  void Run() {
    for (bool has_worked = false;
         fibers_->Sleep(has_worked ? kMillisecond : 3 * kSecond) && is_alive();) {
      has_worked = node_->is_serving() && ReadHours().ok() && KeepNext();
    }
  }

 private:
  using Step = ColumnUpkeep::Step;
  using Look = ColumnUpkeep::Look;
  using Looked = ColumnUpkeep::Looked;

  // A crash destroys it, so check is_alive() after each wait.
  const Store& store() const { return *node_->machine()->store; }

  Status ReadHours() {
    const BucketEdges edges = cluster_.Edges(kSimBucketOfFeed);
    const std::uint64_t removed = store().stats().removed_chunks[kSimBucketOfFeed];
    ASSIGN_OR_RETURN(const std::vector<PartitionId> partitions, store().HeldPartitions());
    ColumnUpkeep::Hours hours;
    for (const PartitionId partition : partitions) {
      ASSIGN_OR_RETURN(const std::vector<HourDigest> digests, store().ListDigests(partition));
      for (const HourDigest& one : digests) {
        if (one.bucket != kSimBucketOfFeed || EpochsOfHour(one.hour).first < edges.shown) continue;
        hours[{.bucket = one.bucket, .hour = one.hour}].Add(one.digest);
      }
    }
    const StateVersion version = node_->node().state().version;
    if (std::exchange(version_, version) != version) upkeep_.HandleRingChange();
    upkeep_.HandleHours(hours, cluster_.NowSeconds());
    if (std::exchange(removed_, removed) != removed &&
        !shared_->mutations.columns_ignore_removals) {
      upkeep_.HandleRemoval(kSimBucketOfFeed);
    }
    if (std::exchange(knows_files_, true)) return OkStatus();
    for (const auto& [hour, file] : *files_) {
      if (file.completed_at) upkeep_.HandleFile(hour, *file.completed_at, file.expires_at);
    }
    return OkStatus();
  }

  // Starts a slow look unless one runs, and takes one urgent step. False: none was due.
  bool KeepNext() {
    std::map<HourName, std::uint64_t> sizes;
    for (const auto& [hour, file] : *files_) sizes[hour] = file.chunks.size();
    const auto next = [&](bool is_urgent) {
      constexpr std::uint64_t kRoom = 1'000'000;
      return upkeep_.Next(sizes, kRoom, cluster_.NowSeconds(), [is_urgent](const Step& step) {
        return (step.removes || step.purges) == is_urgent;
      });
    };
    if (const std::optional<Step> slow = has_slow_look_ ? std::nullopt : next(false)) {
      has_slow_look_ = true;
      upkeep_.HandleStarted(slow->hour);
      fibers_->Spawn(
          [self = shared_from_this(), step = *slow, state = upkeep_.StateOf(slow->hour)] {
            self->Take(step, state);
            self->has_slow_look_ = false;
          });
    }
    const std::optional<Step> step = next(true);
    if (step && step->removes) files_->erase(step->hour);
    if (step && !step->removes) Take(*step, upkeep_.StateOf(step->hour));
    return step.has_value();
  }

  void Take(const Step& step, Digest state) {
    if (!is_alive()) return;
    const std::uint64_t began = cluster_.NowSeconds();
    const StatusOr<Look> look = LookAt(step, state);
    if (!is_alive()) return;
    if (!look.ok() && step.may_have_removed) files_->erase(step.hour);
    const Look result = look.value_or(Look{.result = Looked::kFailed});
    shared_->Tell("node {} looks at the columns of hour {}: goal {}, result {}", node_->number(),
                  step.hour.hour, static_cast<int>(step.goal), static_cast<int>(result.result));
    upkeep_.HandleLooked(step, state, result, began);
  }

  // As ColumnBuilder::LookAt.
  StatusOr<Look> LookAt(const Step& step, const Digest& state) {
    const bool completes = step.goal >= ColumnGoal::kComplete;
    ASSIGN_OR_RETURN(const std::uint64_t expires_at,
                     completes ? FirstExpiry(step.hour) : std::uint64_t{0});
    if (IsExpired(expires_at, std::max(cluster_.NowSeconds(), step.must_outlast))) {
      files_->erase(step.hour);
      return Look{.result = Looked::kExpiring};
    }
    ASSIGN_OR_RETURN(const std::set<ChunkKey> ours, ListOwnChunks(step));
    if (!is_alive()) return Unavailable("the node has crashed");
    const auto before = files_->find(step.hour);
    if (step.from == 0 && before != files_->end() &&
        !std::ranges::includes(ours, before->second.chunks)) {
      files_->erase(before);
      return Look{.result = Looked::kRemoved};
    }
    if (step.goal != ColumnGoal::kCheck && !ours.empty()) {
      // A build takes time, in which its chunks may be removed.
      if (!fibers_->Sleep(shared_->random.Below(kSecond)) || !is_alive()) {
        return Unavailable("the node has crashed");
      }
      File& file = (*files_)[step.hour];
      file.chunks.insert(ours.begin(), ours.end());
      file.completed_at = completes ? std::optional(state) : std::nullopt;
      file.expires_at = expires_at;
    }
    return Look{.result = files_->contains(step.hour) ? Looked::kKept : Looked::kNeedsNone,
                .expires_at = expires_at};
  }

  // Of the node's entries of the hour; 0: never.
  StatusOr<std::uint64_t> FirstExpiry(const HourName& hour) const {
    constexpr std::size_t kAllEntries = 100'000;
    ASSIGN_OR_RETURN(const std::vector<PartitionId> partitions, store().HeldPartitions());
    std::uint64_t first = 0;
    for (const PartitionId partition : partitions) {
      ASSIGN_OR_RETURN(const EntryPage page,
                       store().ListEntries(partition, hour.bucket, hour.hour, {}, kAllEntries));
      for (const SyncEntry& entry : page.entries) {
        if (entry.expire_at != 0 && (first == 0 || entry.expire_at < first))
          first = entry.expire_at;
      }
    }
    return first;
  }

  StatusOr<std::set<ChunkKey>> ListOwnChunks(const Step& step) {
    const ChunkOwners owners = OwnersSeenBy(node_->node(), cluster_.clock().Now());
    EpochRange seconds = EpochsOfHour(step.hour.hour);
    seconds.first = std::max(seconds.first, Epoch(step.from));
    ASSIGN_OR_RETURN(const std::vector<ChunkInfo> listed,
                     ListChunks(&cluster_, step.hour.bucket, seconds, {.takes_partial = true}));
    std::set<ChunkKey> ours;
    for (const ChunkInfo& chunk : listed) {
      if (owners.IsSelf(owners.PrimaryOf(step.hour.bucket, chunk.key))) ours.insert(chunk.key);
    }
    return ours;
  }

  ClusterShared* const shared_;
  Fibers* const fibers_;
  ClusterNode* const node_;
  Files* const files_;
  SimStore cluster_;
  ColumnUpkeep upkeep_;
  StateVersion version_;
  std::uint64_t removed_ = 0;  // chunks, by the store's counter
  bool knows_files_ = false;
  bool has_slow_look_ = false;
};

void SimColumns::Start() {
  fibers_->Spawn([this] {
    std::map<std::size_t, std::shared_ptr<Keeper>> keepers;
    do {
      for (const auto& node : *nodes_) {
        std::shared_ptr<Keeper>& keeper = keepers[node->number()];
        if (!node->is_serving() || (keeper != nullptr && keeper->is_alive())) continue;
        keeper = std::make_shared<Keeper>(this, node.get());
        fibers_->Spawn([keeper] { keeper->Run(); });
      }
    } while (fibers_->Sleep(kSecond));
  });
}

std::set<ChunkKey> SimColumns::ChunksInFiles() const {
  std::set<ChunkKey> chunks;
  for (const auto& [number, files] : files_) {
    if (shared_->ring.newest()->FindMember((*nodes_)[number]->id()) == nullptr) continue;
    for (const auto& [hour, file] : files) chunks.insert(file.chunks.begin(), file.chunks.end());
  }
  return chunks;
}

}  // namespace carillon
